import assert from "node:assert/strict";
import { test } from "node:test";
import { configChecksum } from "@quorumkit/schema";
import { version } from "@quorumkit/schema/internal/version.ts";
import { call, startTestNode, temporaryDirectory, testConfig } from "../node/testing/in-process-node.ts";

test("readiness reports the node, its system and its config", async (t) => {
  const node = await startTestNode(t);
  const { status, body } = await call(node.url, "/api/v1/ready");
  assert.equal(status, 200);
  const { started_at: startedAt, ...rest } = body;
  assert.ok(!Number.isNaN(Date.parse(String(startedAt))));
  assert.deepEqual(rest, {
    ready: true,
    node_id: "node-1",
    system: "coordinator",
    engine: "embedded",
    reasons: [],
    waiting_for_members: false,
    handing_over: [],
    leader: "node-1",
    term: 1,
    config: { checksum: configChecksum(testConfig(node.dataDirectory)), generation: 1, last_reload: null },
    version,
  });
});

test("a single node is its own leader, and its term counts its starts", async (t) => {
  const dataDirectory = await temporaryDirectory(t);
  for (const term of [1, 2]) {
    const node = await startTestNode(t, {}, { dataDirectory });
    const { body } = await call(node.url, "/api/status");
    assert.equal(body["role"], "leader");
    assert.equal(body["current_leader"], "node-1");
    assert.equal(body["term"], term);
    assert.equal(body["commit_index"], body["revision"]);
    assert.deepEqual(body["members"], [
      { node_id: "node-1", role: "member", self: true, consensus_role: "leader", status: "ready" },
    ]);
    assert.equal(body["ready"], true);
    await node.stop();
  }
});

test("the health routes return their statistics", async (t) => {
  const { url } = await startTestNode(t);
  await call(url, "/api/v1/kv/a", { method: "PUT", body: 1 });
  const [database, log, checksum, resources] = await Promise.all(
    ["db", "log", "state_checksum", "resources"].map((name) => call(url, `/api/health/${name}`)),
  );
  assert.equal(database?.body["status"], "healthy");
  assert.equal(database.body["engine"], "embedded");
  assert.equal(log?.body["first_index"], 1);
  assert.equal(log.body["last_index"], database.body["revision"]);
  assert.match(String(checksum?.body["checksum"]), /^[0-9a-f]{64}$/);
  assert.equal(checksum?.body["revision"], database.body["revision"]);
  assert.ok(Number((resources?.body["memory"] as Record<string, unknown>)["rss_bytes"]) > 0);
  const detailed = await call(url, "/api/v1/health/detailed");
  assert.equal(detailed.body["status"], "healthy");
  const names = (detailed.body["checks"] as { name: string }[]).map(({ name }) => name);
  assert.deepEqual(names.slice(0, 3), ["store", "event_loop", "config"]);
});

test("the checksum changes if and only if the state changes", async (t) => {
  const { url } = await startTestNode(t);
  const checksum = async () => (await call(url, "/api/health/state_checksum")).body["checksum"];
  const before = await checksum();
  assert.equal(await checksum(), before);
  await call(url, "/api/v1/kv/a", { method: "PUT", body: 1 });
  assert.notEqual(await checksum(), before);
});

test("the log shows the latest revisions without their values", async (t) => {
  const { url } = await startTestNode(t);
  for (const value of ["one", "secret-value"]) await call(url, "/api/v1/kv/a", { method: "PUT", body: [value] });
  await call(url, "/api/v1/kv/a", { method: "DELETE" });
  const { body } = await call(url, "/api/debug/raft_log?limit=2");
  const last = Number(body["last_index"]);
  assert.deepEqual(body["entries"], [
    { index: last - 1, operations: [{ type: "put", key: "kv/a", value_bytes: 16 }] },
    { index: last, operations: [{ type: "delete", key: "kv/a" }] },
  ]);
  assert.doesNotMatch(JSON.stringify(body), /secret-value/);
  const from = await call(url, `/api/debug/raft_log?from_index=${last + 1}`);
  assert.deepEqual(from.body["entries"], []);
});

test("reports the node's name, zone and rack", async (t) => {
  const node = { name: "Orders A", zone: "eu-west-1b", rack: "r7" };
  const { url } = await startTestNode(t, { node: { id: "node-1", ...node } });
  assert.partialDeepStrictEqual((await call(url, "/api/v1/nodes")).body["nodes"], [node]);
});
