/** What regions.dns.read_host relies on: the reads that a standby serves, and when it passes the health check for them. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { regionChecks } from "@quorumkit/schema";
import type { SingleNode } from "../artifacts/support.ts";
import { MockOllama } from "../support/mock-ollama/server.ts";
import { until } from "../support/until.ts";
import { createRegions } from "./loopback-regions.ts";

const recovery = { lease: "5s", replication_lag_threshold: "5s", automated_failover: false };
const staleKey = "/api/v1/kv/greeting?consistency=stale";

function untilCheck({ client }: SingleNode, check: keyof typeof regionChecks, status: number): Promise<true> {
  return until(`the ${check} check responds with ${status}`, 180_000, async () =>
    client.expect(status, "GET", regionChecks[check]).then(() => true as const),
  );
}

function untilServed({ client }: SingleNode, path: string, text: string): Promise<true> {
  return until(`${path} contains ${text}`, 180_000, async () => {
    const { bytes } = await client.expect(200, "GET", path);
    return bytes.includes(text) || undefined;
  });
}

async function startRegions(t: TestContext, config: object) {
  const regions = await createRegions(t, config, recovery);
  await regions.west.start();
  await untilCheck(regions.west, "fresh", 200);
  return regions;
}

test("coordinator: a standby passes the check only while its copy is current, or while there is no primary", async (t) => {
  const { east, west, link, witnessLink } = await createRegions(t, { system: "coordinator" }, recovery);
  await east.client.expect(200, "PUT", "/api/v1/kv/greeting", { text: "first" });
  await east.client.expect(200, "GET", regionChecks.fresh);

  await t.test("without a copy, it fails the check and rejects stale reads", async () => {
    link.budget = 0;
    await west.start();
    await until("west knows the primary", 180_000, () => west.client.reject(421, "not-primary", "GET", staleKey));
    await west.client.expect(503, "GET", regionChecks.fresh);
  });

  await t.test("with a copy, it serves stale reads and sends everything else to the primary", async () => {
    link.budget = Infinity;
    await untilCheck(west, "fresh", 200);
    await untilServed(west, staleKey, "first");
    await west.client.expect(503, "GET", regionChecks.primary);
    const write = await west.client.reject(421, "not-primary", "PUT", "/api/v1/kv/greeting", { text: "lost" });
    assert.equal(write.json["primary_url"], link.url);
    await west.client.reject(421, "not-primary", "GET", "/api/v1/kv/greeting");
    await west.client.reject(421, "not-primary", "GET", "/api/v1/tasks");
  });

  await t.test("while it lags, it fails the check but still serves its old copy", async () => {
    link.budget = 0;
    await east.client.expect(200, "PUT", "/api/v1/kv/greeting", { text: "second" });
    await untilCheck(west, "fresh", 503);
    await west.client.expect(200, "GET", regionChecks.readable);
    await untilServed(west, staleKey, "first");
    await east.client.expect(200, "GET", regionChecks.fresh);
    link.budget = Infinity;
    await untilCheck(west, "fresh", 200);
    await untilServed(west, staleKey, "second");
  });

  await t.test("without a primary, it passes despite its lag, but only while the witnesses confirm that", async () => {
    await east.stop("SIGKILL");
    await until("west lags by more than the threshold", 180_000, async () => {
      const lag = /^coordinator_region_lag_seconds (.+)$/m.exec(
        await (await fetch(`${west.setup.metricsUrl}/metrics`)).text(),
      );
      return Number(lag?.[1]) > 7 || undefined;
    });
    await untilCheck(west, "fresh", 200);
    await untilServed(west, staleKey, "second");
    await west.client.reject(503, "no-primary", "PUT", "/api/v1/kv/greeting", { text: "lost" });
    witnessLink.budget = 0;
    await untilCheck(west, "fresh", 503);
  });
});

test("maif: a standby serves pulls without a parameter, and rejects pushes", async (t) => {
  const { east, west } = await startRegions(t, {});
  await east.client.pushImage("images", "v1");
  await until("the standby serves the image", 180_000, () => west.client.pull("images", "v1").then(() => true));
  await west.client.reject(421, "DENIED", "POST", "/v2/images/blobs/uploads/");
});

test("grape: a standby serves stale reads of documents, but no searches", async (t) => {
  const { east, west } = await startRegions(t, { system: "grape" });
  await east.client.expect(200, "POST", "/api/v1/documents", { id: "raft", content: "consensus" });
  await untilServed(west, "/api/v1/documents/raft?consistency=stale", "consensus");
  await untilServed(west, "/api/v1/documents?consistency=stale", "consensus");
  await west.client.reject(421, "not-primary", "GET", "/api/v1/documents/raft");
  await west.client.reject(421, "not-primary", "POST", "/api/v1/search?consistency=stale", { query: "consensus" });
});

test("ollamamax: a standby serves inference", async (t) => {
  const mock = await MockOllama.start({});
  t.after(() => mock.refuse());
  const { west } = await startRegions(t, {
    system: "ollamamax",
    inference: { backends: [{ name: "mock", url: mock.url }] },
  });
  const generation = { model: "tiny", prompt: "Hello", stream: false };
  const { json } = await west.client.expect(200, "POST", "/api/generate", generation);
  assert.equal(json["done"], true);
  await west.client.expect(503, "GET", regionChecks.primary);
});
