import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { ApiProblem } from "../../http/problem.ts";
import type { EtcdStart } from "../../etcd/plan.ts";
import { EtcdClient } from "../../store/etcd/client.ts";
import { etcdBinary } from "../../store/etcd/testing/etcd-cluster.ts";
import { MemberDirectory } from "../membership/etcd-admin.ts";
import { until } from "../testing/etcd-members.ts";
import { addLearner } from "../membership/membership.ts";
import { confirmMember } from "./form-cluster.ts";
import type { MembershipPort } from "./routes.ts";
import { readMember } from "./records.ts";
import {
  createTestConfig,
  joinOnce,
  allocateEndpoints,
  startNode,
  createTestDirectory,
  type FormingNode,
  type NodeEndpoint,
} from "./testing/forming-node.ts";

/** An etcd process started with the parameters that formation returned. */
interface RunningEtcd {
  client: EtcdClient;
  kill: () => Promise<void>;
}

function startEtcd(t: TestContext, { config }: FormingNode, clientPort: number, start: EtcdStart): RunningEtcd {
  const { node, storage } = config;
  const clientUrl = `http://127.0.0.1:${clientPort}`;
  const own = start.initialCluster.find(({ name }) => name === node.id);
  assert.ok(own !== undefined);
  const child = spawn(
    etcdBinary(),
    [
      "--name",
      node.id,
      "--data-dir",
      join(storage.dataDir, "etcd"),
      "--log-level",
      "error",
      "--listen-client-urls",
      clientUrl,
      "--advertise-client-urls",
      clientUrl,
      "--listen-peer-urls",
      own.peerUrl,
      "--initial-advertise-peer-urls",
      own.peerUrl,
      "--initial-cluster",
      start.initialCluster.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(","),
      "--initial-cluster-state",
      start.state,
      "--heartbeat-interval",
      "100",
      "--election-timeout",
      "1000",
    ],
    { stdio: "ignore" },
  );
  const client = new EtcdClient({ endpoints: [clientUrl], timeoutMilliseconds: 5_000 });
  const kill = async (): Promise<void> => {
    client.close();
    if (child.exitCode !== null || child.signalCode !== null) return;
    const ended = once(child, "exit");
    child.kill("SIGKILL");
    await ended;
  };
  t.after(kill);
  return { client, kill };
}

/** Records the identity that etcd reports, and lets other nodes join through this one. */
async function serve(node: FormingNode, { client }: RunningEtcd, endpoints: readonly NodeEndpoint[]): Promise<void> {
  await until(async () => (await client.status({ timeoutMilliseconds: 500 })).leader !== "0");
  const { cluster_id: clusterId, member_id: memberId } = (await client.status()).header;
  await confirmMember(node.config, node.formation, { clusterId, memberId });
  const nodeAt = (address: string) => endpoints.find(({ peerPort }) => address === `127.0.0.1:${peerPort}`)?.id;
  const directory = new MemberDirectory({ client, nodeAt });
  const port: MembershipPort = {
    members: () => directory.read(),
    addLearner: (peerUrls) => addLearner(client, directory, peerUrls),
    removeLost: () =>
      Promise.reject(new ApiProblem("node-id-taken", "node-2 is a voting member, and nobody removes it here")),
    isAllowed: (nodeId) => Promise.resolve(nodeId === "node-4" || nodeId === "node-5"),
  };
  node.membership = port;
}

async function listVoters(client: EtcdClient): Promise<string[]> {
  const { members } = await client.memberList(true);
  return members
    .filter(({ isLearner }) => !isLearner)
    .map(({ name }) => name)
    .sort();
}

test("three nodes bootstrap, two more join as learners and are promoted, and a wiped node returns only as a new member", async (t) => {
  const all = await allocateEndpoints("node-1", "node-2", "node-3", "node-4", "node-5");
  const clientPorts = (await allocateEndpoints(...all.map(({ id }) => id))).map(({ apiPort }) => apiPort);
  const directories = await Promise.all(all.map(() => createTestDirectory(t)));
  const bootstrapMembers = all.slice(0, 3);
  const startNodeAt = (index: number) => {
    const own = all[index];
    assert.ok(own !== undefined);
    const isFounder = index < 3;
    const join_address = `http://127.0.0.1:${all[0]?.apiPort ?? 0}`;
    const others = isFounder ? bootstrapMembers.filter((location) => location !== own) : [];
    return startNode(
      t,
      createTestConfig(own, others, directories[index] ?? "", isFounder ? {} : { cluster: { join_address } }),
    );
  };
  const startEtcdAt = (index: number, node: FormingNode, start: EtcdStart) =>
    startEtcd(t, node, clientPorts[index] ?? 0, start);

  const nodes = await Promise.all([0, 1, 2].map(startNodeAt));
  const starts = await Promise.all(nodes.map((node) => node.form()));
  const etcds = starts.map((start, index) => startEtcdAt(index, nodes[index] as FormingNode, start));
  await Promise.all(nodes.map((node, index) => serve(node, etcds[index] as RunningEtcd, all)));
  const [first] = etcds;
  const [firstNode, secondNode] = nodes;
  assert.ok(first !== undefined && firstNode !== undefined && secondNode !== undefined);
  const clusters = await Promise.all(directories.slice(0, 3).map((each) => readMember(each)));
  assert.equal(new Set(clusters.map((each) => each?.clusterId)).size, 1);
  assert.equal(new Set(clusters.map((each) => each?.memberId)).size, 3);
  assert.ok(clusters.every((each) => each?.origin === "founded"));

  for (const index of [3, 4]) {
    const node = await startNodeAt(index);
    const start = await node.form();
    assert.equal(start.state, "existing");
    const id = all[index]?.id ?? "";
    if (index === 3) {
      const late = await startNodeAt(4);
      assert.equal(await joinOnce(late, firstNode.url), "join-busy");
      await late.stop();
    }
    // Until its etcd runs, it may repeat the request, even at another member.
    assert.equal(await joinOnce(node, secondNode.url), "joined");
    const etcd = startEtcdAt(index, node, start);
    await serve(node, etcd, all);
    assert.equal(await joinOnce(node, firstNode.url), "node-id-taken");
    const { members } = await first.client.memberList(true);
    const learner = members.find(({ name }) => name === id);
    assert.ok(learner?.isLearner === true);
    await until(async () => (await first.client.memberPromote(learner.ID)).members.length > 0);
    assert.ok((await listVoters(first.client)).includes(id));
    assert.equal((await readMember(directories[index] ?? ""))?.origin, "joined");
  }
  assert.deepEqual(
    await listVoters(first.client),
    all.map(({ id }) => id),
  );

  // A killed member resumes on its data.
  await etcds[1]?.kill();
  await secondNode.stop();
  const resumed = await startNodeAt(1);
  assert.deepEqual(await resumed.form(), starts[1]);
  const again = startEtcdAt(1, resumed, starts[1] as EtcdStart);
  await serve(resumed, again, all);

  // A member that lost its disk neither resumes nor bootstraps. It returns as a new member once the old one is removed.
  await again.kill();
  await resumed.stop();
  await rm(directories[1] ?? "", { recursive: true });
  const wiped = await startNodeAt(1);
  const forming = wiped.form();
  await wiped.waitForReason(/node-id-taken: node-2 is a voting member/);
  const old = (await first.client.memberList(true)).members.find(({ name }) => name === "node-2");
  await first.client.memberRemove(old?.ID ?? "0");
  const start = await forming;
  assert.equal(start.state, "existing");
  const etcd = startEtcdAt(1, wiped, start);
  await serve(wiped, etcd, all);
  assert.notEqual((await readMember(directories[1] ?? ""))?.memberId, old?.ID);
  assert.equal((await readMember(directories[1] ?? ""))?.clusterId, clusters[0]?.clusterId);
});
