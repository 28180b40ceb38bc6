/** The engine of a clustered node: a managed or external etcd, the store on top of it, and the cluster. */
import { readFile } from "node:fs/promises";
import { type NodeConfig, parseDuration, parseSize } from "@quorumkit/schema";
import type { Logger } from "pino";
import { etcdSource } from "../../backup/making/etcd-source.ts";
import { DisruptionBudget } from "../../cluster/disruption-budget.ts";
import { claimCluster } from "../../cluster/claim.ts";
import { createClockQuery } from "../../cluster/clock.ts";
import { EtcdMaintenance } from "../../cluster/engine-care.ts";
import { EtcdCluster } from "../../cluster/etcd-cluster.ts";
import { HistoryCompactor } from "../../cluster/history-limit.ts";
import { confirmMember } from "../../cluster/formation/form-cluster.ts";
import type { MembershipPort } from "../../cluster/formation/routes.ts";
import { CredentialRotator } from "../../cluster/hand-over/hand-over.ts";
import { acquireRestartPermit } from "../../cluster/hand-over/turn.ts";
import { admittedPrefix } from "../../cluster/keys.ts";
import { createClientOpener } from "../../cluster/membership/member-clients.ts";
import type { PeerClient } from "../../cluster/peer-auth/peer-client.ts";
import { createPresenceRecord } from "../../cluster/presence/keeper.ts";
import { waitForWritesToQuiesce } from "../../cluster/stretched/lull.ts";
import { CleanupStack } from "../../common/phases.ts";
import { otherMembers, formatUrl } from "../../etcd/plan.ts";
import type { ManagedEtcd } from "../../etcd/supervisor.ts";
import { EtcdClient, type EtcdTls } from "../../store/etcd/client.ts";
import { openEtcdStore } from "../../store/etcd/etcd-store.ts";
import { type MemberMonitor, startMemberMonitor } from "../../store/etcd/monitor.ts";
import type { NodeParts } from "../assemble.ts";
import { patiently } from "../patience.ts";
import type { Engine } from "./engine.ts";
import { startMember, untilVoting } from "./start-member.ts";
import { startStretched, type Way } from "./stretched.ts";

type Kind = "member" | "gateway" | "external";

/**
 * Joins or bootstraps the cluster, without a timeout, and opens everything. @throws EtcdError, ForeignDataError, StoreError,
 * or the reason of the node's stop signal
 */
export async function openEtcdEngine(node: NodeParts): Promise<Engine> {
  const closers = new CleanupStack();
  try {
    return await open(node, closers);
  } catch (error) {
    await closers.closeAll();
    throw error;
  }
}

async function open(node: NodeParts, closers: CleanupStack): Promise<Engine> {
  const { deps, stop } = node;
  const { log, state } = deps;
  const config = deps.config.current;
  const kind = kindOf(config);
  const onWaiting = (reasons: readonly string[]): void => {
    state.waiting(reasons);
    if (reasons.length > 0) log.info({ reasons }, "waiting for other members");
  };
  const peers = await openPeers(node, closers);
  const etcd = kind === "member" ? await startMember(node, peers, closers, onWaiting) : undefined;
  const own = await openWay(node, kind, etcd, closers);
  const { client, monitor } = own;
  await untilVoting(monitor, stop, onWaiting);
  if (etcd !== undefined) {
    await confirm(node, monitor);
    await patiently(node, () => tellAddress(etcd, client, monitor, log));
  }
  const stretched = config.multiRegion?.mode === "stretched";
  const stores = stretched && kind === "member" ? await openWay(node, kind, etcd, closers) : own;
  const store = await patiently(node, () =>
    openEtcdStore({
      ...stores,
      cacheBytes: parseSize(config.consensus.cacheSize),
      maximumBatch: config.consensus.maxBatchSize,
      requestTimeoutMilliseconds: parseDuration(config.consensus.requestTimeout),
      onHealthChange: (healthy, error) => {
        if (healthy) log.info("the store takes writes again");
        else log.error({ reason: error?.message }, "the store takes no writes");
      },
    }),
  );
  closers.add(() => store.close());
  await patiently(node, () => claimCluster(store, config));
  const openMember = createClientOpener(() => etcdTlsOf(node, kind), parseDuration(config.consensus.requestTimeout));
  const cluster = await EtcdCluster.start({
    nodeId: config.node.id,
    clusterName: config.cluster.name,
    kind,
    client,
    openClient: openMember,
    monitor,
    store,
    logger: log,
    getPresence: () =>
      createPresenceRecord({
        identity: deps.identity,
        config: deps.config.current,
        memberId: kind === "member" ? (monitor.current?.memberId ?? null) : null,
        peer: node.peer,
        ready: state.phase === "ready",
        keys: deps.keys.describe(),
        stopping: state.stopAnnounced(deps.now()),
      }),
    peerAt: (address) =>
      deps.config.current.cluster.peers.find(
        ({ host, peerPort }) => new URL(formatUrl("http", host, peerPort)).host === address,
      )?.id,
    queryClock:
      peers === undefined
        ? undefined
        : createClockQuery({
            client: peers,
            config: () => deps.config.current,
            breakers: node.breakers,
            retrier: deps.faultTolerance.retrier,
          }),
    beforeTransfer: stretched ? waitForWritesToQuiesce : undefined,
    now: deps.now,
  });
  closers.add(() => cluster.close());
  closers.add(followPeers(node, cluster));
  followCertificates(node, kind, new Set([client, stores.client]), cluster, closers);
  if (stretched) startStretched(node, { cluster, store, own, stores }, closers);
  if (kind === "member") node.membership = membershipPort(cluster, store);
  let care: EtcdMaintenance | undefined;
  if (etcd !== undefined) {
    const history = new HistoryCompactor({
      ...{ client, monitor, log },
      keptRevisions: config.consensus.maxLogSize,
      countKeys: async () => (await store.status()).keys,
    });
    closers.add(() => history.close());
    care = new EtcdMaintenance({
      ...{ etcd, client, monitor, history },
      latestPoll: () => cluster.latestPoll,
      nodeId: config.node.id,
      openClient: openMember,
    });
    closers.add(() => {
      care?.close();
    });
  }
  await deps.keys.markJoined();
  const handOver = new CredentialRotator({
    nodeId: config.node.id,
    keys: deps.keys,
    nodes: () => cluster.nodes(),
    onStep: async () => {
      await deps.certificates.check();
      cluster.refreshPresence();
    },
    acquireRestartPermit: turnsOf(node, cluster, store, care),
    log,
  });
  closers.add(() => handOver.close());
  return {
    store,
    source: etcdSource({ store, client, now: () => deps.now() - Math.round(cluster.clockOffset()) }),
    cluster,
    care,
    term: () => monitor.current?.term ?? 0,
    pid: () => etcd?.state.pid,
    metricsText: () => etcd?.etcdMetricsText() ?? Promise.resolve(""),
    handOver: () => cluster.stepDown(),
    close: () => closers.closeAll(),
  };
}

function kindOf({ consensus, node }: NodeConfig): Kind {
  if (consensus.mode === "external") return "external";
  return node.role;
}

/** Opens the peer client. Returns undefined if the node has no join token. */
async function openPeers(node: NodeParts, closers: CleanupStack): Promise<PeerClient | undefined> {
  const peers = await node.openPeerClient();
  if (peers !== undefined) {
    closers.add(() => {
      peers.close();
    });
  }
  return peers;
}

async function confirm({ deps, formation }: NodeParts, monitor: MemberMonitor): Promise<void> {
  const view = monitor.current;
  if (view === undefined) return;
  const { clusterId, memberId } = view;
  await confirmMember(deps.config.current, formation, { clusterId, memberId, now: deps.now });
}

/** Peers use the address in etcd's member list, so a member whose address has changed updates its entry. */
async function tellAddress(
  { plan: { peerUrl } }: ManagedEtcd,
  client: EtcdClient,
  monitor: MemberMonitor,
  log: Logger,
): Promise<void> {
  const { members } = await client.memberList(true);
  const own = members.find(({ ID }) => ID === monitor.current?.memberId);
  if (own === undefined || own.peerURLs.includes(peerUrl)) return;
  await client.memberUpdate(own.ID, [peerUrl]);
  log.info({ before: own.peerURLs, now: peerUrl }, "the other members know the new address of this one");
}

async function openWay(
  node: NodeParts,
  kind: Kind,
  etcd: ManagedEtcd | undefined,
  closers: CleanupStack,
): Promise<Way> {
  const config = node.deps.config.current;
  const { consensus } = config;
  const endpoints =
    etcd !== undefined
      ? [etcd.plan.localUrl]
      : kind === "external"
        ? consensus.endpoints
        : otherMembers(config).map(({ url }) => url);
  const tls = etcdTlsOf(node, kind) ?? (kind === "external" ? await readAuthority(config) : undefined);
  const client = new EtcdClient({
    endpoints,
    timeoutMilliseconds: parseDuration(consensus.requestTimeout),
    ...(tls === undefined ? {} : { tls }),
  });
  const monitor = startMemberMonitor(client);
  closers.add(() => {
    monitor.close();
    client.close();
  });
  return { client, monitor };
}

/** Returns the client certificates for etcd, or undefined without TLS. */
function etcdTlsOf({ deps }: NodeParts, kind: Kind): EtcdTls | undefined {
  const files = deps.certificates.get(kind === "external" ? "consensus" : "p2p");
  if (files === undefined) return undefined;
  const { ca, cert, key } = files.current;
  return { cert, key, ...(ca === undefined ? {} : { ca }) };
}

/** An external etcd may use a private CA without requiring a client certificate. */
async function readAuthority({ consensus: { tls } }: NodeConfig): Promise<EtcdTls | undefined> {
  return tls.caFile === undefined ? undefined : { ca: await readFile(tls.caFile) };
}

/** etcd reloads its certificate files automatically, but the clients must reconnect. */
function followCertificates(
  node: NodeParts,
  kind: Kind,
  clients: ReadonlySet<EtcdClient>,
  cluster: EtcdCluster,
  closers: CleanupStack,
): void {
  const files = node.deps.certificates.get(kind === "external" ? "consensus" : "p2p");
  const end = files?.onChange(() => {
    const tls = etcdTlsOf(node, kind);
    if (tls !== undefined) for (const client of clients) client.useTls(tls);
    cluster.renewClients();
  });
  if (end !== undefined) closers.add(end);
}

/** A node without its own etcd has nothing to restart. */
function turnsOf({ deps }: NodeParts, cluster: EtcdCluster, store: Engine["store"], care: EtcdMaintenance | undefined) {
  const { log, now, identity } = deps;
  const nothing = { restart: () => Promise.resolve(), end: () => Promise.resolve() };
  if (care === undefined) return () => Promise.resolve(nothing);
  const budget = new DisruptionBudget({ nodeId: identity.nodeId, now });
  const options = { nodeId: identity.nodeId, store, budget, care, log };
  return () =>
    acquireRestartPermit({ ...options, pollMembers: () => cluster.pollMembers(), stepDown: () => cluster.stepDown() });
}

function membershipPort(cluster: EtcdCluster, store: Engine["store"]): MembershipPort {
  return {
    members: () => cluster.membership.members(),
    addLearner: (peerUrls) => cluster.membership.addLearner(peerUrls),
    removeLost: (nodeId, member) => cluster.lostMembers.remove(nodeId, member),
    isAllowed: async (nodeId) => (await store.get(admittedPrefix + nodeId)) !== null,
  };
}

/** A known peer is kept while it belongs to the cluster, so a node that is partitioned from etcd keeps its peers. */
interface KnownPeer {
  nodeId: string;
  peerId: string;
  addresses: string[];
}

const intervalMilliseconds = 2_000;

/** Syncs the member list to p2p, and this node's peer ID to the cluster. @returns a function that stops it */
function followPeers(node: NodeParts, cluster: EtcdCluster): () => void {
  const { p2p } = node.deps;
  const known = new Map<string, KnownPeer>();
  const look = async (): Promise<void> => {
    const entries = cluster.nodes();
    for (const { nodeId, presence } of entries) {
      if (presence?.peer_id == null) continue;
      known.set(nodeId, { nodeId, peerId: presence.peer_id, addresses: presence.p2p_addresses });
    }
    for (const nodeId of known.keys()) if (!entries.some((entry) => entry.nodeId === nodeId)) known.delete(nodeId);
    p2p.setMembers([...known.values()]);
    node.breakers.retain(new Set(entries.map(({ nodeId }) => nodeId)));
    const { peerId, announced } = await p2p.status();
    const before = node.peer;
    if (peerId === null) return;
    if (before?.peerId === peerId && before.addresses.join() === announced.join()) return;
    node.peer = { peerId, addresses: announced };
    cluster.refreshPresence();
  };
  const timer = setInterval(() => void look().catch(() => undefined), intervalMilliseconds);
  timer.unref();
  void look().catch(() => undefined);
  return () => {
    clearInterval(timer);
  };
}
