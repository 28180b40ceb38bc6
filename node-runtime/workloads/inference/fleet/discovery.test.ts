import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import fastify from "fastify";
import { request } from "undici";
import { openTestStore } from "../../../store/testing/test-store.ts";
import type { Store } from "../../../store/store.ts";
import { ModelDiscovery } from "./discovery.ts";
import {
  createFleet,
  liveBackend,
  startStubOllama,
  type StubOllama,
  tagEntry,
  testSettings,
  waitForFleet,
} from "./testing/fixtures.ts";

/**
 * Starts a node with one backend.
 * @param peer the only other node, which it can call
 */
async function startNode(t: TestContext, store: Store, nodeId: string, peer: { url: string }, backend?: StubOllama) {
  const stub = backend ?? (await startStubOllama(t));
  const settings = testSettings({ backends: [{ name: "local", url: stub.url }] });
  const { fleet } = createFleet(t, store, { nodeId, settings: () => settings });
  await fleet.start();
  const client = {
    getFromNode: (_url: string, path: string, signal: AbortSignal) => request(peer.url + path, { signal }),
  };
  const discovery = new ModelDiscovery({
    now: Date.now,
    fleet,
    client,
    intervalMilliseconds: 20,
    timeoutMilliseconds: 30_000,
  });
  const app = fastify({ forceCloseConnections: true });
  discovery.routes(app);
  t.after(() => app.close());
  const polls = () => stub.received.filter((path) => path === "/api/tags").length;
  return { stub, fleet, discovery, polls, url: await app.listen({ port: 0, host: "127.0.0.1" }) };
}

test("another node's backend leaves the catalog incomplete until a refresh has listed it", async (t) => {
  const store = await openTestStore(t);
  const peer = { url: "" };
  const near = await startNode(t, store, "node-1", peer);
  const stub = await startStubOllama(t, ["late:1"]);
  await stub.stop();
  peer.url = (await startNode(t, store, "node-2", near, stub)).url;
  await waitForFleet(near.fleet, () => near.fleet.list().length === 2);
  assert.equal(near.fleet.isCatalogComplete(), false);
  await stub.start();
  await near.discovery.refresh();
  assert.equal(near.fleet.holders("late:1").length, 1);
  assert.equal(near.fleet.isCatalogComplete(), true);
});

test("a refresh finds new models on the backends of all nodes, and tolerates a node that is down", async (t) => {
  const store = await openTestStore(t);
  const peer = { url: "" };
  const first = await startNode(t, store, "node-1", peer);
  const second = await startNode(t, store, "node-2", peer);
  peer.url = second.url;
  await waitForFleet(first.fleet, () => first.fleet.list().filter(({ healthy }) => healthy).length === 2);
  first.stub.tags.push(tagEntry("near:latest"));
  second.stub.tags.push({ ...tagEntry("far:latest"), capabilities: ["tools"] });
  second.stub.processes = [{ name: "far:latest", size: 1, size_vram: 0, expires_at: "", context_length: 512 }];
  await first.discovery.refresh();
  assert.deepEqual(first.fleet.models(), ["far:latest", "llama3:latest", "near:latest"]);
  const far = first.fleet.served("far");
  assert.deepEqual([far?.extra, far?.loaded?.extra], [{ capabilities: ["tools"] }, { context_length: 512 }]);

  peer.url = `${second.url}/gone`;
  first.stub.tags.push(tagEntry("later:latest"));
  await first.discovery.refresh();
  assert.equal(first.fleet.holders("later").length, 1);
});

test("any number of misses share one poll per interval", async (t) => {
  const { discovery, fleet, polls } = await startNode(t, await openTestStore(t), "node-1", { url: "" });
  await fleet.refresh("local");
  const before = polls();
  const first = Array.from({ length: 100 }, discovery.refresh);
  await Promise.resolve();
  await Promise.all([...first, ...Array.from({ length: 100 }, discovery.refresh)]);
  assert.equal(polls() - before, 2);
});

test("a refresh does not wait for a backend that has stopped responding", async () => {
  const hung = Promise.withResolvers<undefined>();
  const backends = [liveBackend("node-1/local", { local: true })];
  const fleet = {
    list: () => backends,
    holders: () => [],
    refresh: () => hung.promise,
    onChange: () => () => undefined,
  };
  const client = { getFromNode: () => assert.fail("there is no other node") };
  const refreshed = new ModelDiscovery({ now: Date.now, fleet, client, timeoutMilliseconds: 10 })
    .refresh()
    .then(() => "refreshed");
  const limit = new AbortController();
  assert.equal(await Promise.race([refreshed, delay(30_000, "hung", { signal: limit.signal })]), "refreshed");
  limit.abort();
});
