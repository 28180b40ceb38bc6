/** The engine of a clustered node: a managed or external etcd, the store on top of it, and the cluster. */
import { readFile } from "node:fs/promises";
import { type NodeConfig, parseDuration, parseSize } from "@quorumkit/schema";
import type { Logger } from "pino";
import { getRedundancy } from "../../api/deps.ts";
import { etcdSource } from "../../backup/writer/etcd-source.ts";
import { offloadedSource } from "../../backup/writer/offloaded-source.ts";
import { DisruptionBudget } from "../../cluster/disruption-budget.ts";
import { claimCluster } from "../../cluster/data-ownership.ts";
import { createClockQuery } from "../../cluster/clock-skew.ts";
import { EtcdMaintenance } from "../../cluster/etcd-maintenance.ts";
import { EtcdCluster } from "../../cluster/etcd-cluster.ts";
import { HistoryCompactor } from "../../cluster/history-compactor.ts";
import { confirmMember } from "../../cluster/formation/form-cluster.ts";
import type { MembershipPort } from "../../cluster/formation/routes.ts";
import { CredentialRotator } from "../../cluster/credential-rotation/credential-rotator.ts";
import { acquireRestartPermit } from "../../cluster/credential-rotation/restart-permit.ts";
import { admittedPrefix } from "../../cluster/keys.ts";
import { createClientOpener } from "../../cluster/membership/member-clients.ts";
import { createPresenceRecord } from "../../cluster/presence/publisher.ts";
import { waitForWritesToQuiesce } from "../../cluster/stretched/quiesce-writes.ts";
import { Loop } from "../../common/loop.ts";
import { CleanupStack } from "../../common/phases.ts";
import { otherMembers, formatUrl } from "../../etcd/plan.ts";
import type { ManagedEtcd } from "../../etcd/supervisor.ts";
import { EtcdClient, type EtcdTls } from "../../store/etcd/client.ts";
import { openEtcdStore } from "../../store/etcd/etcd-store.ts";
import { type MemberMonitor, startMemberMonitor } from "../../store/etcd/monitor.ts";
import type { NodeComponents } from "../assemble.ts";
import { retryTransient } from "../retry-transient.ts";
import { type Engine, logStoreHealth } from "./engine.ts";
import { getGrowthRestrictions } from "./growth.ts";
import { startMember, waitUntilVoting } from "./start-member.ts";
import { startStretched, type EtcdConnection } from "./stretched.ts";

type NodeKind = "member" | "gateway" | "external";

/**
 * Joins or bootstraps the cluster, without a timeout, and opens everything.
 * @throws EtcdError, ForeignDataError, StoreError, or the reason of the node's stop signal
 */
export async function openEtcdEngine(node: NodeComponents): Promise<Engine> {
  const cleanup = new CleanupStack();
  try {
    return await open(node, cleanup);
  } catch (error) {
    await cleanup.closeAll();
    throw error;
  }
}

async function open(node: NodeComponents, cleanup: CleanupStack): Promise<Engine> {
  const { deps, stop } = node;
  const { log, state } = deps;
  const config = deps.config.current;
  const kind = getNodeKind(config);
  const onWaiting = (reasons: readonly string[]): void => {
    state.waiting(reasons);
    if (reasons.length > 0) log.info({ reasons }, "waiting for other members");
  };
  const peers = await node.openPeers();
  cleanup.add(() => peers?.close());
  const etcd = kind === "member" ? await startMember(node, peers, cleanup, onWaiting) : undefined;
  const own = await openConnection(node, kind, etcd, cleanup);
  const { client, monitor } = own;
  await waitUntilVoting(monitor, stop, onWaiting);
  if (etcd !== undefined) {
    await confirmMembership(node, monitor);
    await retryTransient(node, () => updatePeerUrl(etcd, client, monitor, log));
  }
  const stretched = config.multiRegion?.mode === "stretched";
  const stores = stretched && kind === "member" ? await openConnection(node, kind, etcd, cleanup) : own;
  const store = await retryTransient(node, () =>
    openEtcdStore({
      ...stores,
      additions: getGrowthRestrictions(deps.slot.workload),
      cacheBytes: parseSize(config.consensus.cacheSize),
      maximumBatch: config.consensus.maxBatchSize,
      requestTimeoutMilliseconds: parseDuration(config.consensus.requestTimeout),
      onHealthChange: logStoreHealth(log),
    }),
  );
  cleanup.add(() => store.close());
  await retryTransient(node, () => claimCluster(store, config));
  const anonymousTls = await readTlsWithoutCertificate(config);
  const openMember = createClientOpener(
    () => getEtcdTls(node, kind) ?? anonymousTls,
    parseDuration(config.consensus.requestTimeout),
  );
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
        peer: node.started.peer ?? null,
        ready: state.phase === "ready",
        redundancy: getRedundancy(deps),
        formatVersion: deps.slot.workload.formatVersion?.(),
        keys: deps.keys.describe(),
        problems: deps.faultTolerance.reportProblems(),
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
    drain: deps.slot.workload.drain?.bind(deps.slot.workload),
    now: deps.now,
  });
  cleanup.add(() => cluster.close());
  cleanup.add(syncPeers(node, cluster));
  reconnectOnCertificateChange(node, kind, new Set([client, stores.client]), cluster, cleanup);
  if (stretched) startStretched(node, { cluster, store, own, stores }, cleanup);
  if (kind === "member") node.started.membership = membershipPort(cluster, store);
  let maintenance: EtcdMaintenance | undefined;
  if (etcd !== undefined) {
    const compactor = new HistoryCompactor({
      client,
      monitor,
      log,
      keptRevisions: config.consensus.maxLogSize,
      countKeys: async () => (await store.status()).keys,
    });
    cleanup.add(() => compactor.close());
    maintenance = new EtcdMaintenance({
      etcd,
      client,
      monitor,
      history: compactor,
      latestPoll: () => cluster.latestPoll,
      nodeId: config.node.id,
      openClient: openMember,
    });
    cleanup.add(() => {
      maintenance?.close();
    });
  }
  await deps.keys.markJoined();
  const rotator = new CredentialRotator({
    nodeId: config.node.id,
    keys: deps.keys,
    nodes: () => cluster.nodes(),
    onStep: async () => {
      await deps.certificates.check();
      cluster.refreshPresence();
    },
    acquireRestartPermit: createPermitAcquirer(node, cluster, store, maintenance),
    log,
  });
  cleanup.add(() => rotator.close());
  const { offloaded } = node;
  const now = (): number => deps.now() - Math.round(cluster.clockOffset());
  const source = etcdSource({ store: offloaded?.store ?? store, client, now });
  return {
    store,
    source: offloaded === undefined ? source : offloadedSource(source, offloaded.store, offloaded.prefix),
    cluster,
    maintenance,
    term: () => monitor.current?.term ?? 0,
    pid: () => etcd?.state.pid,
    metricsText: () => etcd?.etcdMetricsText() ?? Promise.resolve(""),
    stepDown: () => cluster.stepDown(),
    close: () => cleanup.closeAll(),
  };
}

function getNodeKind({ consensus, node }: NodeConfig): NodeKind {
  if (consensus.mode === "external") return "external";
  return node.role;
}

async function confirmMembership({ deps, formation }: NodeComponents, monitor: MemberMonitor): Promise<void> {
  const view = monitor.current;
  if (view === undefined) return;
  const { clusterId, memberId } = view;
  await confirmMember(deps.config.current, formation, { clusterId, memberId, now: deps.now });
}

/** Peers use the address in etcd's member list, so a member whose address has changed updates its entry. */
async function updatePeerUrl(
  { plan: { peerUrl } }: ManagedEtcd,
  client: EtcdClient,
  monitor: MemberMonitor,
  log: Logger,
): Promise<void> {
  const { members } = await client.memberList(true);
  const own = members.find(({ ID }) => ID === monitor.current?.memberId);
  if (own === undefined || own.peerURLs.includes(peerUrl)) return;
  await client.memberUpdate(own.ID, [peerUrl]);
  log.info({ before: own.peerURLs, now: peerUrl }, "updated this member's peer URL");
}

async function openConnection(
  node: NodeComponents,
  kind: NodeKind,
  etcd: ManagedEtcd | undefined,
  cleanup: CleanupStack,
): Promise<EtcdConnection> {
  const config = node.deps.config.current;
  const { consensus } = config;
  const endpoints =
    etcd !== undefined
      ? [etcd.plan.localUrl]
      : kind === "external"
        ? consensus.endpoints
        : otherMembers(config).map(({ url }) => url);
  const tls = getEtcdTls(node, kind) ?? (await readTlsWithoutCertificate(config));
  const client = createClientOpener(() => tls, parseDuration(consensus.requestTimeout))(endpoints);
  const monitor = startMemberMonitor(client);
  cleanup.add(() => {
    monitor.close();
    client.close();
  });
  return { client, monitor };
}

/** Returns the client certificates for etcd, or undefined without TLS. */
function getEtcdTls({ deps }: NodeComponents, kind: NodeKind): EtcdTls | undefined {
  const files = deps.certificates.get(kind === "external" ? "consensus" : "p2p");
  if (files === undefined) return undefined;
  const { ca, cert, key } = files.current;
  return {
    cert,
    key,
    ...(ca === undefined ? {} : { ca }),
    ...(kind === "external" && getTlsPolicy(deps.config.current)),
  };
}

function getTlsPolicy({ consensus: { tls } }: NodeConfig): EtcdTls {
  return { minVersion: tls.minVersion, rejectUnauthorized: tls.verifyPeer };
}

/** An external etcd may use a private CA without requiring a client certificate. */
async function readTlsWithoutCertificate(config: NodeConfig): Promise<EtcdTls | undefined> {
  const { enabled, caFile } = config.consensus.tls;
  if (!enabled || config.consensus.mode !== "external") return undefined;
  return { ...(caFile !== undefined && { ca: await readFile(caFile) }), ...getTlsPolicy(config) };
}

/** etcd reloads its certificate files automatically, but the clients must reconnect. */
function reconnectOnCertificateChange(
  node: NodeComponents,
  kind: NodeKind,
  clients: ReadonlySet<EtcdClient>,
  cluster: EtcdCluster,
  cleanup: CleanupStack,
): void {
  const files = node.deps.certificates.get(kind === "external" ? "consensus" : "p2p");
  const unsubscribe = files?.onChange(() => {
    const tls = getEtcdTls(node, kind);
    if (tls !== undefined) for (const client of clients) client.useTls(tls);
    cluster.renewClients();
  });
  if (unsubscribe !== undefined) cleanup.add(unsubscribe);
}

/** A node without its own etcd has nothing to restart. */
function createPermitAcquirer(
  { deps }: NodeComponents,
  cluster: EtcdCluster,
  store: Engine["store"],
  maintenance: EtcdMaintenance | undefined,
) {
  const { log, now, identity } = deps;
  const noopPermit = { restart: () => Promise.resolve(), end: () => Promise.resolve() };
  if (maintenance === undefined) return () => Promise.resolve(noopPermit);
  const budget = new DisruptionBudget({ nodeId: identity.nodeId, now });
  const options = { nodeId: identity.nodeId, store, budget, maintenance, nodes: () => cluster.nodes(), log };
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

/**
 * Syncs the member list to p2p, and this node's peer ID to the cluster.
 * @returns a function that stops it
 */
function syncPeers(node: NodeComponents, cluster: EtcdCluster): () => void {
  const { p2p } = node.deps;
  const known = new Map<string, KnownPeer>();
  const sync = async (): Promise<void> => {
    const entries = cluster.nodes();
    for (const { nodeId, presence } of entries) {
      if (presence?.peer_id == null) continue;
      known.set(nodeId, { nodeId, peerId: presence.peer_id, addresses: presence.p2p_addresses });
    }
    for (const nodeId of known.keys()) if (!entries.some((entry) => entry.nodeId === nodeId)) known.delete(nodeId);
    p2p.setMembers([...known.values()]);
    node.breakers.retain(new Set(entries.map(({ nodeId }) => nodeId)));
    const { peerId, announced } = await p2p.status();
    const before = node.started.peer;
    if (peerId === null) return;
    if (before?.peerId === peerId && before.addresses.join() === announced.join()) return;
    node.started.peer = { peerId, addresses: announced };
    cluster.refreshPresence();
  };
  const loop = Loop.every(intervalMilliseconds, () => void sync().catch(() => undefined));
  void sync().catch(() => undefined);
  return () => {
    void loop.close();
  };
}
