/** Exports and imports of a collection (system grape) through the load balancer. */
import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { test } from "node:test";
import { startTestNode } from "../../node-runtime/node/testing/in-process-node.ts";
import { assertProblem, VectorClient } from "../../node-runtime/workloads/vectors/testing/client.ts";
import { until } from "../support/until.ts";
import { startBalancer } from "./running-balancer.ts";

test("a collection that is larger than every body limit is exported and imported", async (t) => {
  const spec = { system: "grape", vectors: { writes: { max_body: "1Mi" } } };
  const node = await startTestNode(t, spec);
  const balancer = await startBalancer(t, {
    backends: [{ id: "node-1", port: Number(new URL(node.url).port) }],
    loadBalancer: { max_body_size: "1Mi", rate_limits: { enabled: false } },
    more: spec,
  });
  const client = new VectorClient(balancer.url);
  await until(
    "the node is routed",
    60_000,
    async () => (await client.send("GET", "aliases")).status === 200 || undefined,
  );
  for (let at = 0; at < 12; at += 1) await client.post("documents", { content: "word ".repeat(100_000) });
  const file = await client.export("default");
  assert.equal((await client.import("sized", file)).body["imported"], 12);
  assert.equal((await client.import("chunked", Readable.from([Buffer.from(file)]))).body["imported"], 12);
  assert.equal((await client.post("documents/count", { collection: "chunked" }))["count"], 12);
  assertProblem(await client.import("cut", file.slice(0, -100)), "invalid-request", /^line 13: the file is truncated/);
  assertProblem(await client.import("sized", file), "collection-exists");
  assertProblem(await client.send("POST", "documents/batch", file), "body-too-large");
});
