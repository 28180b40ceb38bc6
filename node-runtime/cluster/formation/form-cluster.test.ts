/** All cluster formation scenarios. They share one file because they use the same test nodes. */
import assert from "node:assert/strict";
import { readFile, rm } from "node:fs/promises";
import { test, type TestContext } from "node:test";
import type { EtcdStart } from "../../etcd/plan.ts";
import { ApiProblem } from "../../http/problem.ts";
import type { Member, MemberList } from "../membership/members.ts";
import { EtcdError } from "../../etcd/errors.ts";
import { ForeignDataError } from "../data-ownership.ts";
import { confirmMember, formCluster, markRemoved } from "./form-cluster.ts";
import { Formation } from "./formation.ts";
import type { MembershipPort } from "./routes.ts";
import { formationPath, writeFormation } from "./records.ts";
import {
  createTestConfig,
  joinOnce,
  allocateEndpoints,
  createFakeWal,
  startNode,
  createTestDirectory,
  type NodeEndpoint,
  type TestNodeOptions,
} from "./testing/forming-node.ts";

type Overrides = Readonly<Record<string, unknown>>;

/** Creates nodes that are each other's peers, each with a directory. None is started. */
async function createNodeGroup(t: TestContext, ...ids: string[]) {
  const all = await allocateEndpoints(...ids);
  const directories = await Promise.all(all.map(() => createTestDirectory(t)));
  const config = (index: number, overrides: Overrides = {}, others?: readonly NodeEndpoint[]) => {
    const own = all[index];
    assert.ok(own !== undefined);
    return createTestConfig(
      own,
      others ?? all.filter((endpoint) => endpoint !== own),
      directories[index] ?? "",
      overrides,
    );
  };
  const start = (index: number, overrides: Overrides = {}, options: TestNodeOptions = {}) =>
    startNode(t, config(index, overrides), options);
  const expected: EtcdStart = {
    initialCluster: all.map(({ id, peerPort }) => ({ name: id, peerUrl: `http://127.0.0.1:${peerPort}` })),
    state: "new",
  };
  return { all, directories, config, start, expected };
}

/** In-memory substitute for etcd's membership. */
class FakeMembership implements MembershipPort {
  readonly list: Member[];
  readonly allowed = new Set<string>();
  /** Nodes whose member removal was requested. */
  readonly removals: string[] = [];
  refusal: ApiProblem | undefined = new ApiProblem(
    "node-id-taken",
    "node-3 is a voting member: POST remove-node with node-3",
  );

  constructor(started: EtcdStart) {
    this.list = started.initialCluster.map(({ name, peerUrl }, index) => ({
      id: String(index + 1),
      nodeId: name,
      started: true,
      learner: false,
      peerUrls: [peerUrl],
      clientUrls: [`${peerUrl}0`],
    }));
  }

  members() {
    return Promise.resolve({ clusterId: "7", members: [...this.list] });
  }

  addLearner(peerUrls: readonly string[]) {
    const id = String(100 + this.list.length);
    const member = { id, nodeId: null, started: false, learner: true, peerUrls, clientUrls: [] };
    this.list.push(member);
    return Promise.resolve({ member, members: { clusterId: "7", members: [...this.list] } });
  }

  removeLost(nodeId: string, member: Member): Promise<MemberList> {
    this.removals.push(nodeId);
    if (this.refusal !== undefined) return Promise.reject(this.refusal);
    this.list.splice(this.list.indexOf(member), 1);
    return this.members();
  }

  isAllowed(nodeId: string) {
    return Promise.resolve(this.allowed.has(nodeId));
  }
}

/** Sets up three nodes: the first two are running members, and the third has lost its disk. */
async function startWithWipedThirdNode(t: TestContext, options: TestNodeOptions = {}) {
  const three = await createNodeGroup(t, "node-1", "node-2", "node-3");
  const nodes = await Promise.all([0, 1, 2].map((index) => three.start(index, {}, options)));
  const starts = await Promise.all(nodes.map((node) => node.form()));
  const [, , third] = nodes;
  await third?.stop();
  const membership = new FakeMembership(starts[0] ?? three.expected);
  for (const node of nodes.slice(0, 2)) {
    await createFakeWal(node.config.storage.dataDir);
    await confirmMember(node.config, node.formation, { clusterId: "7", memberId: "1" });
    node.membership = membership;
  }
  await rm(three.directories[2] ?? "", { recursive: true });
  return { ...three, membership };
}

test("a single node bootstraps immediately, even without a join token", async (t) => {
  const [endpoint] = await allocateEndpoints("node-1");
  assert.ok(endpoint !== undefined);
  const config = createTestConfig(endpoint, [], await createTestDirectory(t), { cluster: { join_token: undefined } });
  const options = {
    config: () => config,
    peers: undefined,
    formation: new Formation(),
    version: "0",
    signal: new AbortController().signal,
    onWaiting: (reasons: readonly string[]) => {
      assert.deepEqual(reasons, []);
    },
  };
  const start = await formCluster(options);
  assert.deepEqual(start, {
    initialCluster: [{ name: "node-1", peerUrl: `http://127.0.0.1:${endpoint.peerPort}` }],
    state: "new",
  });
});

test("three nodes bootstrap the same cluster, whether started together or in any order", async (t) => {
  for (const order of [
    [0, 1, 2],
    [2, 0, 1],
    [1, 2, 0],
  ]) {
    const three = await createNodeGroup(t, "node-1", "node-2", "node-3");
    const starts: Promise<EtcdStart>[] = [];
    for (const index of order) starts.push((await three.start(index)).form());
    for (const start of await Promise.all(starts)) assert.deepEqual(start, three.expected);
  }
  const three = await createNodeGroup(t, "node-1", "node-2", "node-3");
  const nodes = await Promise.all([0, 1, 2].map((index) => three.start(index)));
  const starts = await Promise.all(nodes.map((node) => node.form()));
  for (const start of starts) assert.deepEqual(start, three.expected);
});

test("nodes wait for a missing peer, report which one, and continue when it starts", async (t) => {
  const three = await createNodeGroup(t, "node-1", "node-2", "node-3");
  const [first, second] = await Promise.all([three.start(0), three.start(1)]);
  const starts = [first.form(), second.form()];
  // This must be the only reason.
  for (const node of [first, second]) await node.waitForReason(/^waits for node-3: .*connection refused.*$/);
  assert.equal(first.formation.status.state, "fresh");
  starts.push((await three.start(2)).form());
  for (const start of await Promise.all(starts)) assert.deepEqual(start, three.expected);
  assert.deepEqual(first.waits.at(-1), []);
});

test("a node with a different member list waits, reports the difference, and blocks the others from bootstrapping", async (t) => {
  const three = await createNodeGroup(t, "node-1", "node-2", "node-3");
  const [one, two, stranger] = three.all;
  assert.ok(one !== undefined && two !== undefined && stranger !== undefined);
  const odd = await startNode(t, three.config(2, {}, [one, { ...two, peerPort: two.peerPort + 1 }]));
  const nodes = await Promise.all([three.start(0), three.start(1)]);
  for (const node of [odd, ...nodes]) void node.form().catch(() => undefined);
  await odd.waitForReason(/waits for node-1: the configs list different members; it lists node-2 at http/);
  for (const node of nodes) await node.waitForReason(/waits for node-3: the configs list different members/);
});

test("a wiped node rejoins automatically if the cluster removes its old member", async (t) => {
  const { start, membership } = await startWithWipedThirdNode(t);
  membership.refusal = undefined;
  const wiped = await start(2);
  const { state, initialCluster } = await wiped.form();
  assert.equal(state, "existing");
  assert.deepEqual(initialCluster.map(({ name }) => name).sort(), ["node-1", "node-2", "node-3"]);
  assert.deepEqual(membership.removals, ["node-3"]);
  assert.deepEqual(
    membership.list.map(({ learner }) => learner),
    [false, false, true],
  );
});

test("a wiped node never bootstraps, and joins only after its old member is removed", async (t) => {
  const { start, membership, all, directories } = await startWithWipedThirdNode(t);
  const third = await start(2);
  const forming = third.form();
  await third.waitForReason(/node-id-taken: node-3 is a voting member.*POST remove-node with node-3/);
  membership.list.splice(2, 1);
  const started = await forming;
  assert.equal(started.state, "existing");
  const own = { name: "node-3", peerUrl: `http://127.0.0.1:${all[2]?.peerPort ?? 0}` };
  assert.deepEqual(started.initialCluster.at(-1), own);
  const noted = JSON.parse(await readFile(formationPath(directories[2] ?? ""), "utf8")) as Record<string, unknown>;
  assert.equal(noted["state"], "existing");
  assert.equal(noted["formation_id"], null);
});

test("a node that was added but stopped before etcd ran gets the same response again", async (t) => {
  const { start, membership } = await startWithWipedThirdNode(t);
  membership.list.splice(2, 1);
  const first = await start(2);
  const before = await first.form();
  await first.stop();
  const second = await start(2);
  assert.deepEqual(await second.form(), before);
  assert.equal(membership.list.length, 3);
});

test("a node joins through its join address after add-node admits it, and waits while another learner is joining", async (t) => {
  const { all, membership } = await startWithWipedThirdNode(t);
  membership.list.splice(2, 1);
  const [fourth] = await allocateEndpoints("node-4");
  assert.ok(fourth !== undefined);
  const join_address = `http://127.0.0.1:${all[0]?.apiPort ?? 0}`;
  const config = createTestConfig(fourth, [], await createTestDirectory(t), { cluster: { join_address } });
  const node = await startNode(t, config);
  const forming = node.form();
  await node.waitForReason(/unknown-node: node-4 .*POST add-node/);
  const { member: learner } = await membership.addLearner(["http://127.0.0.1:1"]);
  membership.allowed.add("node-4");
  await node.waitForReason(/join-busy: member 66 \(http:\/\/127\.0\.0\.1:1\) is still joining/);
  membership.list.splice(membership.list.indexOf(learner), 1);
  assert.equal((await forming).state, "existing");
});

test("reports a wrong token, a different system and clock skew distinctly, and changes nothing", async (t) => {
  const { membership, start } = await startWithWipedThirdNode(t);
  const before = [...membership.list];
  const cases: [Overrides, TestNodeOptions, RegExp][] = [
    [
      {},
      { token: "another-token-of-tests-0123456789abcdef" },
      /join-token-wrong: the request was signed with a different/,
    ],
    [{}, { now: () => Date.now() + 5 * 3_600_000 }, /clock-skew: the clock of node-3 is 5 h ahead of that of node-1/],
    [{}, { now: () => Date.now() - 20_000 }, /clock-skew: the clock of node-3 is 20 s behind that of node-1/],
    [{ cluster: { name: "other" } }, {}, /foreign-data: node-3 belongs to cluster other, but node-1 belongs to test/],
    [{ system: "maif" }, {}, /waits for node-1: its system is coordinator, not maif/],
    [
      { consensus: { engine: "etcd", peer_port: 1 } },
      {},
      /conflict: node-3 reports the etcd peer URL .*:1, but cluster\.peers/,
    ],
  ];
  for (const [overrides, options, words] of cases) {
    const node = await start(2, overrides, options);
    const forming = node.form();
    await node.waitForReason(words);
    const ended = assert.rejects(forming, { name: "AbortError" });
    await node.stop();
    await ended;
    assert.deepEqual(membership.list, before);
  }
});

test("reports an error if a node tries to join through itself", async (t) => {
  const [endpoint] = await allocateEndpoints("node-1");
  assert.ok(endpoint !== undefined);
  const join_address = `http://127.0.0.1:${endpoint.apiPort}`;
  const node = await startNode(
    t,
    createTestConfig(endpoint, [], await createTestDirectory(t), { cluster: { join_address } }),
  );
  void node.form().catch(() => undefined);
  await node.waitForReason(/invalid-request: .*node-1 is trying to join through itself.*join_address/);
});

test("a member resumes without querying peers, and rejects names that do not match its data without changing it", async (t) => {
  const three = await createNodeGroup(t, "node-1", "node-2", "node-3");
  const nodes = await Promise.all([0, 1, 2].map((index) => three.start(index)));
  await Promise.all(nodes.map((node) => node.form()));
  await Promise.all(nodes.map((node) => node.stop()));
  const data = three.directories[0] ?? "";
  await createFakeWal(data);
  const again = await three.start(0);
  assert.deepEqual(await again.form(), three.expected);
  await confirmMember(again.config, again.formation, { clusterId: "7", memberId: "1" });
  assert.deepEqual(again.formation.status.clusterId, "7");
  await again.stop();
  const third = await three.start(0);
  assert.deepEqual(await third.form(), three.expected);
  await assert.rejects(
    confirmMember(third.config, third.formation, { clusterId: "8", memberId: "1" }),
    ForeignDataError,
  );
  await third.stop();
  for (const [overrides, words] of [
    [{ cluster: { name: "other" } }, /its cluster\.name is test, but the config has other/],
    [{ system: "maif" }, /its system is coordinator, but the config has maif/],
    [{ node: { id: "node-9" } }, /its node\.id is node-1, but the config has node-9/],
  ] as const) {
    const node = await three.start(0, overrides);
    await assert.rejects(node.form(), (error) => {
      assert.ok(error instanceof ForeignDataError);
      assert.match(error.message, words);
      assert.match(error.message, /Give this node its own storage\.data_dir/);
      return true;
    });
    await node.stop();
  }
});

test("a removed node stays out, reports when it was removed, and blocks others from bootstrapping", async (t) => {
  const three = await createNodeGroup(t, "node-1", "node-2", "node-3");
  const nodes = await Promise.all([0, 1, 2].map((index) => three.start(index)));
  await Promise.all(nodes.map((node) => node.form()));
  const [first] = nodes;
  assert.ok(first !== undefined);
  await createFakeWal(first.config.storage.dataDir);
  await confirmMember(first.config, first.formation, { clusterId: "7", memberId: "1" });
  await markRemoved(first.config.storage.dataDir, first.formation, Date.UTC(2026, 0, 1));
  assert.equal(first.formation.status.state, "removed");
  await first.stop();
  const again = await three.start(0);
  void again.form().catch(() => undefined);
  await again.waitForReason(/removed from its cluster at 2026-01-01.*add-node/);
  assert.equal(again.formation.status.state, "removed");
});

test("a node removed before it recorded its identity does not return through its old bootstrap", async (t) => {
  const three = await createNodeGroup(t, "node-1", "node-2", "node-3");
  const nodes = await Promise.all([0, 1, 2].map((index) => three.start(index)));
  await Promise.all(nodes.map((node) => node.form()));
  const [first] = nodes;
  assert.ok(first !== undefined);
  await markRemoved(first.config.storage.dataDir, first.formation, Date.UTC(2026, 0, 1));
  await first.stop();
  const again = await three.start(0);
  void again.form().catch(() => undefined);
  await again.waitForReason(/removed from its cluster at 2026-01-01/);
});

test("rejects a config that cannot form a cluster before changing anything", async (t) => {
  const [endpoint] = await allocateEndpoints("node-1");
  assert.ok(endpoint !== undefined);
  const directory = await createTestDirectory(t);
  const tls = { enabled: true, cert_file: "/x", key_file: "/x", ca_file: "/x" };
  const wildcard = createTestConfig(endpoint, [], directory, {
    api: { host: "0.0.0.0" },
    p2p: { tls },
    security: { admin_token: "T6b1uJ0aVq8Zc3Xe", auth: { enabled: true } },
  });
  const form = (config: typeof wildcard) =>
    formCluster({
      config: () => config,
      peers: undefined,
      formation: new Formation(),
      version: "0",
      signal: new AbortController().signal,
      onWaiting: () => undefined,
    });
  await assert.rejects(form(wildcard), (error) => {
    assert.ok(error instanceof EtcdError);
    assert.match(error.message, /node\.address: .*0\.0\.0\.0/);
    return true;
  });
  const external = createTestConfig(endpoint, [], directory, {
    consensus: { engine: "etcd", mode: "external", endpoints: ["http://127.0.0.1:2379"] },
  });
  await assert.rejects(form(external), /only members with a managed etcd/);
});

test("rate-limits rejected joins of an unknown node by address", async (t) => {
  const time = Date.now();
  const now = () => time;
  const { all } = await startWithWipedThirdNode(t, { now });
  const [fourth] = await allocateEndpoints("node-4");
  assert.ok(fourth !== undefined);
  const node = await startNode(t, createTestConfig(fourth, [], await createTestDirectory(t)), { now });
  const codes: string[] = [];
  for (let count = 0; count < 24; count += 1)
    codes.push(await joinOnce(node, `http://127.0.0.1:${all[0]?.apiPort ?? 0}`));
  assert.equal(codes[0], "unknown-node");
  assert.equal(codes.at(-1), "too-many-requests");
});

test("a member with data from before a restore does not revive the old cluster", async (t) => {
  const three = await createNodeGroup(t, "node-1", "node-2", "node-3");
  const [restored, old] = await Promise.all([0, 1].map((index) => three.start(index)));
  assert.ok(restored !== undefined && old !== undefined);
  await createFakeWal(old.config.storage.dataDir);
  await confirmMember(old.config, old.formation, { clusterId: "7", memberId: "2" });
  const { dataDir } = restored.config.storage;
  const names = { cluster: restored.config.cluster.name, nodeId: "node-1", system: restored.config.system };
  const start = { ...three.expected, initialCluster: three.expected.initialCluster.slice(0, 1) };
  await writeFormation(dataDir, { ...names, formationId: "restored-1", start, at: new Date().toISOString() });
  await createFakeWal(dataDir);
  await restored.form();
  await confirmMember(restored.config, restored.formation, { clusterId: "8", memberId: "1" });
  await assert.rejects(old.form(), {
    name: "ForeignDataError",
    message: /from before the restore on node-1: move the directory away, so that this node copies the restored state/,
  });
  assert.deepEqual(await restored.form(), start);
});
