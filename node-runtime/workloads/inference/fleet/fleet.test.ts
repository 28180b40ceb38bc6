/** Tests the fleet with one store and several nodes. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { openTestStore } from "../../../store/testing/test-store.ts";
import { StoreUnavailableError } from "../../../store/errors.ts";
import type { Store } from "../../../store/store.ts";
import { backendsPrefix } from "./announcer.ts";
import { createFleet, runner, startStubOllama, tagEntry, testSettings, waitForFleet } from "./testing/fixtures.ts";

const succeeded = { kind: "succeeded", firstTokenMilliseconds: 5 } as const;
const unreachable = { kind: "unreachable" } as const;

function settingsWith(url: string, more: Record<string, unknown> = {}) {
  const settings = testSettings({
    backends: [{ name: "local", url }],
    breaker: { open_for: "100ms", slow_start: "0s" },
    ...more,
  });
  return () => settings;
}

const none = testSettings({ backends: [] });

describe("fleets on one store", () => {
  it("see each other's model servers, with their available and loaded models", async (test) => {
    const store = await openTestStore(test);
    const first = await startStubOllama(test);
    const second = await startStubOllama(test, ["qwen:0.5b", "llama3:latest"]);
    second.processes = [{ name: "qwen:0.5b", size: 10, size_vram: 9, expires_at: "2026-01-01T00:00:00Z" }];
    const { fleet: one } = createFleet(test, store, { nodeId: "node-1", settings: settingsWith(first.url) });
    const { fleet: two } = createFleet(test, store, { nodeId: "node-2", settings: settingsWith(second.url) });
    await Promise.all([one.start(), two.start()]);
    await Promise.all(
      [one, two].map((fleet) =>
        waitForFleet(fleet, () => fleet.list().every(({ healthy }) => healthy) && fleet.list().length === 2),
      ),
    );
    for (const fleet of [one, two]) {
      assert.deepEqual(
        fleet.list().map(({ id, version }) => [id, version]),
        [
          ["node-1/local", "0.9.6"],
          ["node-2/local", "0.9.6"],
        ],
      );
      assert.deepEqual(fleet.models(), ["llama3:latest", "qwen:0.5b"]);
      assert.deepEqual(
        fleet.holders("QWEN:0.5B").map(({ id }) => id),
        ["node-2/local"],
      );
      assert.equal(fleet.find("node-2/local")?.memory.isLoaded(runner("qwen:0.5b"), 0), true);
      assert.equal(fleet.find("node-2/local")?.via, "node");
      assert.equal(fleet.find("node-2/local")?.nodeUrl, "http://node-2:8080");
    }
    assert.equal(one.find("node-1/local")?.local, true);
    assert.equal(one.find("node-2/local")?.local, false);
  });

  it("report changes after a refresh, and nothing if nothing changed", async (test) => {
    const store = await openTestStore(test);
    const stub = await startStubOllama(test);
    const { fleet: one } = createFleet(test, store, { nodeId: "node-1", settings: settingsWith(stub.url) });
    const { fleet: two } = createFleet(test, store, { nodeId: "node-2", settings: () => none });
    await Promise.all([one.start(), two.start()]);
    await waitForFleet(two, () => two.models().includes("llama3:latest"));
    await one.refresh("local");
    const before = await store.get(`${backendsPrefix}node-1/local`);
    await one.refresh("local");
    stub.tags.push(tagEntry("new:latest"));
    const seen = waitForFleet(two, () => two.models().includes("new:latest"));
    await one.refresh("local");
    assert.deepEqual(one.models(), ["llama3:latest", "new:latest"], "known when the refresh is over");
    await seen;
    const after = await store.get(`${backendsPrefix}node-1/local`);
    assert.equal((after?.version ?? 0) - (before?.version ?? 0), 1);
  });

  it("withdraw their announcements when they stop", async (test) => {
    const store = await openTestStore(test);
    const stub = await startStubOllama(test);
    const { fleet: one, stop } = createFleet(test, store, { nodeId: "node-1", settings: settingsWith(stub.url) });
    const { fleet: two } = createFleet(test, store, { nodeId: "node-2", settings: () => none });
    await Promise.all([one.start(), two.start()]);
    await waitForFleet(two, () => two.list().length === 1);
    await stop();
    await waitForFleet(two, () => two.list().length === 0);
    assert.equal(await store.get(`${backendsPrefix}node-1/local`), null);
  });

  it("list a lost node's backends as unhealthy for ten minutes, and restore them when it returns", async (test) => {
    const store = await openTestStore(test);
    const stub = await startStubOllama(test);
    let time = 1_700_000_000_000;
    const now = () => time;
    const { fleet: two } = createFleet(test, store, { nodeId: "node-2", settings: () => none, now });
    await two.start();
    const { fleet: one } = createFleet(test, store, { nodeId: "node-1", settings: settingsWith(stub.url), now });
    await one.start();
    await waitForFleet(two, () => two.find("node-1/local")?.healthy === true);
    // Simulates lease expiry, bypassing the announcer.
    await store.txn({ then: [{ operation: "delete", key: `${backendsPrefix}node-1/local` }] });
    await waitForFleet(two, () => two.find("node-1/local")?.gone === true);
    const gone = two.find("node-1/local");
    assert.deepEqual([gone?.healthy, gone?.reason], [false, "its node is down"]);
    assert.deepEqual(two.models(), ["llama3:latest"]);
    stub.tags.push(tagEntry("new:latest"));
    await one.refresh("local");
    await waitForFleet(two, () => two.find("node-1/local")?.gone === false);
    assert.equal(two.find("node-1/local"), gone, "what was learnt of it is kept");
    await store.txn({ then: [{ operation: "delete", key: `${backendsPrefix}node-1/local` }] });
    await waitForFleet(two, () => two.find("node-1/local")?.gone === true);
    time += 10 * 60_000;
    await waitForFleet(two, () => two.list().length === 0);
  });

  it("announce again after losing the lease", async (test) => {
    const store = await openTestStore(test);
    const stub = await startStubOllama(test);
    const leases: string[] = [];
    const watched: Store = Object.assign(Object.create(store) as Store, {
      grantLease: async (ttl: number) => {
        const lease = await store.grantLease(ttl);
        leases.push(lease.id);
        return lease;
      },
    });
    for (const method of ["range", "watch", "txn", "keepAliveLease", "revokeLease"] as const) {
      Object.assign(watched, { [method]: store[method].bind(store) });
    }
    const { fleet: one } = createFleet(test, watched, {
      nodeId: "node-1",
      settings: settingsWith(stub.url),
      leaseMilliseconds: 1_500,
    });
    const { fleet: two } = createFleet(test, store, { nodeId: "node-2", settings: () => none });
    await Promise.all([one.start(), two.start()]);
    await waitForFleet(two, () => two.find("node-1/local")?.healthy === true);
    await store.revokeLease(leases[0] ?? "");
    await waitForFleet(two, () => two.find("node-1/local")?.gone === true);
    await waitForFleet(two, () => two.find("node-1/local")?.gone === false);
    assert.equal(leases.length, 2);
  });

  it("apply drains requested on any node", async (test) => {
    const store = await openTestStore(test);
    const stub = await startStubOllama(test);
    const { fleet: one } = createFleet(test, store, { nodeId: "node-1", settings: settingsWith(stub.url) });
    const { fleet: two } = createFleet(test, store, { nodeId: "node-2", settings: () => none });
    await Promise.all([one.start(), two.start()]);
    await waitForFleet(two, () => two.list().length === 1);
    await two.drain("node-1/local", true);
    assert.equal(two.find("node-1/local")?.draining, true, "known at once where it was ordered");
    await waitForFleet(one, () => one.find("node-1/local")?.draining === true);
    await one.drain("node-1/local", false);
    assert.equal(one.find("node-1/local")?.draining, false);
    await waitForFleet(two, () => two.find("node-1/local")?.draining === false);
  });

  it("merge a server that several nodes announce", async (test) => {
    const store = await openTestStore(test);
    const fetchJson = (_url: string, path: string) =>
      Promise.resolve(
        path === "/api/version" ? { version: "1" } : { models: path === "/api/ps" ? [] : [tagEntry("m:1")] },
      );
    const shared = settingsWith("http://gpu.example:11434/");
    const { fleet: one } = createFleet(test, store, { nodeId: "node-1", settings: shared, fetchJson });
    const { fleet: two } = createFleet(test, store, { nodeId: "node-2", settings: shared, fetchJson });
    const { fleet: three } = createFleet(test, store, { nodeId: "node-3", settings: () => none, fetchJson });
    await Promise.all([one.start(), two.start(), three.start()]);
    await waitForFleet(
      three,
      () => three.find("node-2/local") !== undefined && three.find("node-1/local")?.healthy === true,
    );
    await waitForFleet(two, () => two.find("node-1/local") !== undefined);
    assert.deepEqual(
      three.list().map(({ id, via }) => [id, via]),
      [["node-1/local", "direct"]],
    );
    assert.equal(three.find("node-2/local"), three.find("node-1/local"));
    assert.deepEqual(
      two.list().map(({ id, local }) => [id, local]),
      [["node-2/local", true]],
    );
    await two.drain("node-1/local", true);
    assert.equal(two.list()[0]?.draining, true);
    await waitForFleet(three, () => three.list()[0]?.draining === true);
    await two.drain("node-2/local", false);
    assert.equal(two.list()[0]?.draining, false, "under whichever of its ids");
  });
});

describe("a fleet", () => {
  it("keeps working without the store", async (test) => {
    const stub = await startStubOllama(test);
    const fail = () => Promise.reject(new StoreUnavailableError("no quorum", "not-applied"));
    const store = {
      range: fail,
      txn: fail,
      grantLease: fail,
      keepAliveLease: fail,
      revokeLease: fail,
      watch: () => {
        throw new StoreUnavailableError("no quorum", "not-applied");
      },
    };
    const { fleet } = createFleet(test, store, { nodeId: "node-1", settings: settingsWith(stub.url) });
    await fleet.start();
    assert.deepEqual(
      fleet.holders("llama3:latest").map(({ id, healthy }) => [id, healthy]),
      [["node-1/local", true]],
    );
    await assert.rejects(fleet.drain("node-1/local", true), StoreUnavailableError);
    assert.equal(fleet.list()[0]?.draining, false);
  });

  it("polls immediately after a failed request, and closes the breaker when the probe succeeds", async (test) => {
    const store = await openTestStore(test);
    const stub = await startStubOllama(test);
    const { fleet, metrics } = createFleet(test, store, { nodeId: "node-1", settings: settingsWith(stub.url) });
    await fleet.start();
    const backend = fleet.find("node-1/local");
    assert.ok(backend);
    await stub.stop();
    backend.end(unreachable, backend.begin(runner("llama3:latest")));
    assert.equal(backend.breaker, "open");
    await waitForFleet(fleet, () => !backend.healthy);
    assert.equal(backend.reason, "connection refused");
    const text = await metrics.text();
    assert.match(text, /ollama_inference_backend_healthy\{backend="node-1\/local"\} 0/);
    assert.match(text, /ollama_inference_breaker_open\{backend="node-1\/local"\} (1|0\.5)/);
    await stub.start();
    await waitForFleet(fleet, () => backend.healthy && backend.breaker === "closed");
    assert.match(await metrics.text(), /ollama_inference_breaker_open\{backend="node-1\/local"\} 0\n/);
  });

  it("counts the model loads that it observes, and reports loaded models", async (test) => {
    const store = await openTestStore(test);
    const stub = await startStubOllama(test);
    const { fleet, metrics } = createFleet(test, store, { nodeId: "node-1", settings: settingsWith(stub.url) });
    await fleet.start();
    stub.processes = [{ name: "llama3:latest", size: 10, size_vram: 9, expires_at: "2026-01-01T00:00:00Z" }];
    const backend = fleet.find("node-1/local");
    assert.ok(backend);
    backend.end(succeeded, backend.begin(runner("llama3:latest")));
    await waitForFleet(fleet, () => backend.findCopy("llama3:latest")?.loaded !== null);
    const text = await metrics.text();
    assert.match(text, /ollama_inference_model_loads_total\{model="llama3:latest"\} 1/);
    assert.match(text, /ollama_inference_model_loaded\{backend="node-1\/local",model="llama3:latest"\} 1/);
    assert.match(text, /ollama_inference_model_copies\{model="llama3:latest"\} 1/);
  });

  it("applies config changes at runtime", async (test) => {
    const store = await openTestStore(test);
    const first = await startStubOllama(test);
    const second = await startStubOllama(test, ["qwen:0.5b"]);
    let settings = testSettings({ backends: [{ name: "a", url: first.url }] });
    const { fleet } = createFleet(test, store, { nodeId: "node-1", settings: () => settings });
    await fleet.start();
    settings = testSettings({ backends: [{ name: "b", url: second.url, weight: 3 }] });
    await fleet.refresh("b");
    assert.deepEqual(
      fleet.list().map(({ id, weight }) => [id, weight]),
      [["node-1/b", 3]],
    );
    assert.deepEqual(fleet.models(), ["qwen:0.5b"]);
  });

  it("accepts no more forwarded requests than its backend can handle", async (test) => {
    const store = await openTestStore(test);
    const stub = await startStubOllama(test);
    const settings = testSettings({ backends: [{ name: "local", url: stub.url, max_concurrent: 2 }] });
    const { fleet } = createFleet(test, store, { nodeId: "node-1", settings: () => settings });
    await fleet.start();
    fleet.find("node-1/local")?.begin(runner("llama3:latest"));
    const schedule = fleet.acquireSlot("local", runner("llama3:latest"));
    assert.equal(schedule?.load, 2);
    assert.equal(fleet.acquireSlot("local", runner("llama3:latest")), undefined);
    assert.equal(fleet.acquireSlot("other", runner("llama3:latest")), undefined);
    schedule.recordChunk();
    let rooms = 0;
    fleet.onSlotFreed(() => (rooms += 1));
    schedule.release(succeeded);
    schedule.release(succeeded);
    assert.equal(rooms, 1);
    assert.equal(fleet.find("node-1/local")?.load, 1);
  });

  it("suspects all backends behind an unreachable node until it responds again", async (test) => {
    const store = await openTestStore(test);
    const fetchJson = (_url: string, path: string) =>
      Promise.resolve(
        path === "/api/version" ? { version: "1" } : { models: path === "/api/ps" ? [] : [tagEntry("m:1")] },
      );
    const backends = ["a", "b"].map((name, index) => ({ name, url: `http://127.0.0.1:${1_000 + index}` }));
    const there = testSettings({ backends });
    const probed: string[] = [];
    let up = false;
    const probeThroughNode = ({ id }: { id: string }) => {
      probed.push(id);
      return up ? Promise.resolve() : Promise.reject(new Error("down"));
    };
    const { fleet: one } = createFleet(test, store, { nodeId: "node-1", settings: () => there, fetchJson });
    const here = testSettings({ backends: [], breaker: { open_for: "100ms" } });
    const { fleet: two } = createFleet(test, store, {
      nodeId: "node-2",
      settings: () => here,
      fetchJson,
      probeThroughNode,
    });
    await Promise.all([one.start(), two.start()]);
    await waitForFleet(two, () => two.list().length === 2 && two.list().every(({ healthy }) => healthy));
    const [a, b] = two.list();
    assert.ok(a && b);
    a.end(unreachable, a.begin(runner("m:1")));
    assert.deepEqual([a.breaker, b.breaker], ["open", "half-open"]);
    assert.equal(b.admits(Date.now()), false);
    await waitForFleet(two, () => b.breaker === "open");
    up = true;
    await waitForFleet(two, () => a.breaker === "closed" && b.breaker === "closed");
    assert.deepEqual([...new Set(probed)].sort(), ["node-1/a", "node-1/b"]);
  });
});
