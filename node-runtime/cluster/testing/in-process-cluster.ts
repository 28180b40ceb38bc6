/** Runs the cluster components of several nodes in one process, each with its own etcd member and store. */
import type { TestContext } from "node:test";
import pino from "pino";
import { EtcdClient } from "../../store/etcd/client.ts";
import { startMemberMonitor } from "../../store/etcd/monitor.ts";
import { openEtcdStore } from "../../store/etcd/etcd-store.ts";
import type { Store } from "../../store/store.ts";
import { EtcdCluster } from "../etcd-cluster.ts";
import { createClientOpener } from "../membership/member-clients.ts";
import type { PresenceRecord } from "../presence/records.ts";
import type { ClusterTiming, EtcdClusterOptions } from "../context.ts";
import { EtcdMembers, until } from "./etcd-members.ts";

export const quickTiming: Partial<ClusterTiming> = {
  presenceTtlMilliseconds: 10_000,
  pollIntervalMilliseconds: 300,
  graceMilliseconds: 1_000,
  rosterMilliseconds: 200,
  abandonedLearnerMilliseconds: 2_000,
  promotion: { idle: 300, learning: 100 },
};

export interface TestClusterNode {
  readonly name: string;
  readonly cluster: EtcdCluster;
  readonly store: Store;
  /** Stops the node's components. Its etcd keeps running. */
  close: () => Promise<void>;
}

export interface TestCluster {
  readonly members: EtcdMembers;
  readonly nodes: ReadonlyMap<string, TestClusterNode>;
  node(name: string): EtcdCluster;
  /** Starts the components of one more node. */
  join(name: string): Promise<EtcdCluster>;
  /** Returns the leader's node id once all the given nodes agree on it. */
  leader(among?: readonly string[]): Promise<string>;
}

export async function startTestCluster(
  test: Pick<TestContext, "after">,
  count: number,
  overrides: Partial<EtcdClusterOptions> = {},
): Promise<TestCluster> {
  const nodes = new Map<string, TestClusterNode>();
  // Hooks run in registration order, so the nodes stop before the members.
  test.after(() => Promise.all([...nodes.values()].map(({ close }) => close())));
  const members = await EtcdMembers.start(test, count);
  const cluster: TestCluster = {
    members,
    nodes,
    node: (name) => {
      const node = nodes.get(name);
      if (node === undefined) throw new Error(`there is no node ${name}`);
      return node.cluster;
    },
    join: async (name) => {
      const node = await startNode(members, name, overrides);
      nodes.set(name, node);
      return node.cluster;
    },
    leader: async (among = [...nodes.keys()]) => {
      const seen = () => [...new Set(among.map((name) => cluster.node(name).raftStatus().leader))];
      await until(() => seen().length === 1 && seen()[0] !== null);
      return seen()[0] ?? "";
    },
  };
  for (const { name } of members.all) await cluster.join(name);
  return cluster;
}

async function startNode(
  members: EtcdMembers,
  name: string,
  overrides: Partial<EtcdClusterOptions>,
): Promise<TestClusterNode> {
  const client = new EtcdClient({ endpoints: [members.member(name).clientUrl], timeoutMilliseconds: 3_000 });
  const monitor = startMemberMonitor(client, { intervalMilliseconds: 50, timeoutMilliseconds: 500 });
  const store = await openEtcdStore({
    client,
    monitor,
    cacheBytes: 1024 * 1024,
    maximumBatch: 100,
    requestTimeoutMilliseconds: 3_000,
  });
  const cluster = await EtcdCluster.start({
    nodeId: name,
    clusterName: "test",
    kind: "member",
    client,
    openClient: createClientOpener(() => undefined, 3_000),
    monitor,
    store,
    logger: pino({ level: "silent" }),
    getPresence: () => createTestPresence(name, monitor.current?.memberId ?? null),
    peerAt: (address) => members.all.find(({ peerUrl }) => peerUrl.endsWith(address))?.name,
    timing: quickTiming,
    ...overrides,
  });
  let closed: Promise<void> | undefined;
  const close = (): Promise<void> => {
    closed ??= (async () => {
      await cluster.close();
      await store.close();
      monitor.close();
      client.close();
    })();
    return closed;
  };
  return { name, cluster, store, close };
}

export function createTestPresence(name: string, memberId: string | null): PresenceRecord {
  return {
    node_id: name,
    name,
    role: "member",
    address: "127.0.0.1:8080",
    peer_id: `peer-of-${name}`,
    p2p_addresses: [],
    member_id: memberId,
    region: null,
    zone: null,
    rack: null,
    labels: {},
    version: "0.1.0",
    started_at: "2026-01-01T00:00:00.000Z",
    ready: true,
  };
}
