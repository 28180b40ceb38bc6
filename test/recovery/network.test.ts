/** A network partition, on hosts in a separate network. Requires root. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { requestJson } from "../support/json-request.ts";
import { Cluster } from "../faults/cluster.ts";
import { credentials } from "../faults/configs.ts";
import { nodeCommand, nodeEnvironment } from "../support/running-cluster.ts";
import { findingNames, type Diagnosis } from "./recovery-cluster.ts";

test("a partitioned member and its stale term are reported; it is left untouched, and recovers with the network", async (t) => {
  if (process.getuid?.() !== 0) {
    t.skip("needs root");
    return;
  }
  const directory = await mkdtemp(join(tmpdir(), "quorumkit-recovery-"));
  const cluster = await Cluster.start(directory, { members: 3 });
  t.after(async () => {
    await cluster.remove();
    await rm(directory, { recursive: true, force: true });
  });
  const recover = async (): Promise<Diagnosis> => {
    const config = (await cluster.leader()).configFile;
    return new Promise((resolve) => {
      const options = { env: nodeEnvironment(), timeout: 100_000 };
      execFile(nodeCommand, ["recover", "--config", config, "--json", "--supervised"], options, (_error, out) => {
        resolve(JSON.parse(out.split("\n")[0] ?? "") as Diagnosis);
      });
    });
  };
  const write = async (key: string, value: string): Promise<void> => {
    const { url } = await cluster.leader();
    const { status } = await requestJson(`${url}/api/v1/kv/${key}`, {
      method: "PUT",
      headers: credentials,
      body: value,
    });
    assert.ok(status < 300, `${key}: ${status}`);
  };

  await write("kept", "1");
  const [cut] = await cluster.followers();
  assert.ok(cut !== undefined);
  await cluster.partition([cut], cluster.others(cut));
  const partition = await recover();
  assert.ok(findingNames(partition).includes(`network-partition ${cut.id}`), JSON.stringify(partition));
  assert.equal(partition.findings.find(({ node }) => node === cut.id)?.action, null);
  await write("meanwhile", "1");

  // The others hold a new election. The partitioned member misses that term and, because of pre-vote, starts none itself.
  const leader = await cluster.leader();
  const [target] = (await cluster.followers()).filter(({ id }) => id !== cut.id);
  const move = { method: "POST", headers: credentials, body: { target_node: target?.id } };
  const moved = await requestJson(`${leader.url}/api/v1/cluster/transfer-leadership`, move);
  assert.equal(moved.status, 200, JSON.stringify(moved.body));
  const behind = await recover();
  const finding = behind.findings.find(({ condition }) => condition === "term-divergence");
  assert.equal(finding?.node, cut.id, JSON.stringify(behind));
  assert.match(
    finding.evidence.join(),
    /is in term \d+, but other members are in term \d+: it receives no messages from the leader/,
  );
  assert.equal(finding.action, null);

  await cluster.healNetwork();
  await cluster.waitUntilReady();
  assert.deepEqual(findingNames(await recover()), []);
});
