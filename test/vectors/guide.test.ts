/** The curl commands of Grape's deployment guide, on one node and through the load balancer. Only hosts and keys are replaced. */
import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { readClusterSpec } from "@quorumkit/schema";
import { startBalancer } from "../support/balancer.ts";
import { run } from "../support/command.ts";
import { freePorts } from "../support/ports.ts";
import { createNodeSetup, spawnNode } from "../support/running-cluster.ts";
import { folderFor } from "../support/temporary.ts";
import { until } from "../support/until.ts";
import { GrapeCluster } from "./grape-cluster.ts";

const adminKey = "the-admin-token-of-the-guide-test";

const post = (path: string, body: string) =>
  `curl -X POST http://localhost${path} -H "X-API-Key: admin-key" -d '${body}'`;

/** Each command with a pattern for its output. */
const commands: [string, RegExp][] = [
  ["curl -s http://localhost:8080/health | jq .", /"status": "healthy"/],
  ["curl -s http://localhost/health | jq .", /healthy/],
  ["curl -s http://localhost/admin/cluster/status | jq .", /"leader": "node-\d"/],
  [
    `curl -X POST http://localhost/api/v1/documents/batch -H "Content-Type: application/json" -H "X-API-Key: your-api-key" -d @sample-data.json`,
    /"written":2/,
  ],
  ["curl -s http://localhost:8080/admin/stats | jq '.shard_distribution'", /"node-1": \{\s+"shards": 1/],
  ["curl -s http://localhost/admin/cluster/leader", /"leader":"node-\d"/],
  ["curl -s http://localhost/admin/cluster/election-history", /node-\d/],
  ["curl -s http://localhost/admin/cluster/migration-status", /"state":"idle"/],
  [post("/admin/cluster/rebalance", '{"strategy": "even_distribution"}'), /"balanced"/],
  ["curl -s http://localhost/admin/cluster/rebalance-status | jq .", /"pending_moves": 0/],
  ["curl -s http://localhost/admin/stats/shards | jq .", /"documents": 2/],
  ["curl -s http://localhost/admin/cluster/consensus | jq .", /"leader": "node-\d"/],
  ["curl -s http://localhost:8080/admin/checksum | jq .", /"checksum"/],
  [post("/admin/cluster/repair", '{"repair_type": "full_sync"}'), /node-\d/],
  ["curl -s http://localhost/admin/cluster/repair-status | jq .", /"index"/],
  [`curl -s http://localhost:8080/metrics | grep -E "(cpu|memory|disk)"`, /^grape_db_disk_usage_bytes/m],
  ["curl -s http://localhost/admin/slow-queries | jq .", /"queries"/],
  ["curl -s http://localhost/admin/stats/shards | jq '.shard_distribution'", /"node-1": \{\s+"shards": 1/],
  ["curl -s http://localhost/admin/cluster/sync-status", /node-1/],
];

/**
 * @param entry what the guide calls `localhost`
 * @param node what it calls `localhost:8080`
 * @param token sent with every request
 */
async function createShell(t: TestContext, entry: string, node: string, token?: string) {
  const cwd = folderFor(t);
  await writeFile(join(cwd, ".curlrc"), token === undefined ? "" : `oauth2-bearer = ${token}\n`);
  const documents = ["Raft elects a leader", "HNSW is a graph"].map((content, id) => ({ id: `${id}`, content }));
  await writeFile(join(cwd, "sample-data.json"), JSON.stringify({ documents }));
  return async (command: string, expected: RegExp): Promise<void> => {
    const script = command
      .replace(/http:\/\/localhost(:8080)?/, (_, port) => (port === undefined ? entry : node))
      .replace(/your-api-key|admin-key/, adminKey);
    const output = await run("bash", ["-o", "pipefail", "-c", script], {
      cwd,
      env: { PATH: process.env["PATH"], CURL_HOME: cwd },
    });
    assert.doesNotMatch(output, /urn:quorumkit:problem/, command);
    assert.match(output, expected, `${command}\n${output}`);
  };
}

test("the guide's commands work on one node", async (t) => {
  const setup = await createNodeSetup({ system: "grape" });
  const node = await spawnNode(setup);
  t.after(() => (node.process.kill("SIGKILL"), node.ended.then(setup.remove)));
  const type = await createShell(t, setup.url, setup.url);
  for (const [command, expected] of commands) await t.test(command, () => type(command, expected));
});

test("the guide's commands work through the load balancer", async (t) => {
  const cluster = await GrapeCluster.start(t, 3, { security: { admin_token: adminKey } });
  const { running } = cluster;
  const [http = 0, status = 0, metrics = 0, requests = 0] = await freePorts(4);
  const { value: spec } = readClusterSpec({
    name: "test",
    system: "grape",
    members: 3,
    load_balancer: { http_port: http },
  });
  assert.ok(spec);
  const balancer = await startBalancer(t, spec, running.cluster.members, { status, metrics, requests });
  // Unlike in the guide, the admin routes require a credential behind the load balancer, also for reads.
  const type = await createShell(t, balancer.url, running.setup("node-1").url, adminKey);
  await cluster.untilRepaired("node-1");
  for (const [command, expected] of commands) await t.test(command, () => type(command, expected));

  await type(post("/admin/cluster/transfer-leadership", '{"target_node": "node-2"}'), /node-2/);
  assert.equal(await running.leader(), "node-2");
  // The node responds with 409 until the member's replicas have moved.
  await until("node-3 is removed", 180_000, async () => {
    await type(post("/admin/cluster/remove-node", '{"node_id": "node-3", "force": false}'), /node-3/);
    return true;
  });
  await running.waitForVoters("node-1", ["node-1", "node-2"]);
  const { ports } = await running.cluster.addSetup();
  const member = JSON.stringify({ node_id: "node-4", address: `127.0.0.1:${ports.peer}`, role: "follower" });
  await type(post("/admin/cluster/add-node", member), /node-4/);
});
