/** Creates a node's components and wires them together, without opening or listening on anything. */
import { setTimeout as delay } from "node:timers/promises";
import { engineOfNode, type NodeConfig, nodeMetrics, parseDuration, quotaOf, systems } from "@quorumkit/schema";
import { getWorkload, hasReplicatedData } from "@quorumkit/schema/internal/workloads.ts";
import type { Logger } from "pino";
import { type AppDeps, type WorkloadSlot, getCluster } from "../api/deps.ts";
import { NodeState } from "../api/node-state.ts";
import { registerBackupGauges } from "../backup/gauges.ts";
import { isRestored } from "../backup/identity.ts";
import type { DrillResult } from "../backup/status.ts";
import { BackupService } from "../backup/service.ts";
import type { PeerCircuitBreakers } from "../cluster/circuit-breakers.ts";
import { type Cluster, ClusterHandle } from "../cluster/cluster.ts";
import { Formation } from "../cluster/formation/formation.ts";
import type { MembershipPort } from "../cluster/formation/routes.ts";
import { NodeCredentials } from "../cluster/credential-rotation/credential-rotator.ts";
import { createApiCircuitBreakers, openPeerClient, type PeerClient } from "../cluster/peer-auth/peer-client.ts";
import { PeerAuthenticator } from "../cluster/peer-auth/peer-authenticator.ts";
import { readPeerTls } from "../cluster/peer-auth/peer-tls.ts";
import { PeerSigner } from "../cluster/peer-auth/signer.ts";
import { EventLoopMonitor } from "../common/event-loop.ts";
import { LiveConfig } from "../config/live-config.ts";
import { type ConfigFiles, toFileList, loadConfig, type LoadedConfig } from "../config/load.ts";
import { ConfigError, describeLocated, createFileProblem } from "../config/problems.ts";
import { FaultTolerance } from "../fault-tolerance/fault-tolerance.ts";
import { createGuard } from "../http/access/guard.ts";
import { Login } from "../http/access/login.ts";
import { Quotas } from "../http/access/quotas.ts";
import { AuditLog } from "../http/audit-log.ts";
import type { PortOverrides } from "../http/listeners.ts";
import { startLoadSampler } from "../load/sampler.ts";
import { createSlowRequestLog } from "../load/slow-requests.ts";
import { HealingMeter } from "../metrics/healing-meter.ts";
import { Metrics } from "../metrics/metrics.ts";
import { RequestMeter } from "../metrics/request-meter.ts";
import type { MetricsServer } from "../metrics/server.ts";
import { createPeerToPeer, restartPeerToPeer } from "../p2p/phase.ts";
import { ConditionMonitor } from "../fault-tolerance/reconciler/diagnosis/condition-monitor.ts";
import { DeferredStore } from "../store/deferred-store.ts";
import { StoreUnavailableError } from "../store/errors.ts";
import { importKey, type Offload, offloadedStore } from "../store/offloaded-store.ts";
import type { Store } from "../store/store.ts";
import { restrictWrites } from "../store/restricted-store.ts";
import { CertificateSet } from "../tls/certificates.ts";
import type { AfterReplication, ReplicationBatch } from "../workloads/workload.ts";
import { workloadModules } from "../workloads/registry.ts";
import type { RunningApi } from "./api.ts";
import { describeNodes } from "./cluster-nodes.ts";
import type { Engine } from "./engine/engine.ts";
import { registerNodeGauges } from "./gauges.ts";
import { loadWorkload } from "./load-workload.ts";
import { createLogger } from "./logger.ts";
import { version } from "./version.ts";

/** Options that are not part of the config, for tests and the CLI. */
export interface StartOptions {
  /** The files to read on a reload, each overriding the previous ones. If unset, reloads are disabled. */
  configFile?: ConfigFiles;
  /** Environment variables that override the files on each reload. */
  environment?: Readonly<Record<string, string | undefined>>;
  /** Overrides the ports in the config. 0 selects a free port. */
  ports?: PortOverrides;
  /**
   * How long the node reports not ready before closing its listeners, so that a load balancer can notice. Applies only if
   * clients are connected or the node is reachable from other hosts. Default 0.
   */
  drainNoticeMilliseconds?: number;
  /** Waits for the drain notice. Defaults to a timer. */
  pause?: (milliseconds: number) => Promise<unknown>;
  /** How long a keep-alive connection must be idle before a stopping node closes it. Default 1,000. */
  idleGraceMilliseconds?: number;
  /** Aborts a startup that is waiting for other members. */
  stop?: AbortSignal;
  /** Called before the startup phases. The config can be reloaded from then on. */
  onAssembled?: (config: LiveConfig, log: Logger) => void;
  /** Replaces the default logger, which writes to stdout. */
  log?: Logger;
  /** Milliseconds since the epoch. */
  now?: () => number;
  /** Returns the event loop delay, in milliseconds, that applies to incoming requests. Measured by default. */
  pressure?: () => number;
}

/** An assembled node. The startup phases set the optional fields. */
export interface NodeComponents {
  deps: AppDeps;
  metrics: Metrics;
  loop: EventLoopMonitor;
  drain: AbortController;
  /** Aborts when the node should stop. */
  stop: AbortSignal;
  ports: PortOverrides;
  drainNoticeMilliseconds: number;
  idleGraceMilliseconds: number;
  pause: (milliseconds: number) => Promise<unknown>;
  /** The node's cluster formation state, during and after discovery. */
  formation: Formation;
  /** Opens the client for calls to peers. Resolves to undefined if the node has no join token. */
  openPeerClient: () => Promise<PeerClient | undefined>;
  /** Circuit breakers for non-critical requests to peers. */
  breakers: PeerCircuitBreakers;
  healing: HealingMeter;
  /** Detects the same conditions as `recover`. */
  recovery: ConditionMonitor;
  /** The libp2p host; null before it starts or if it is disabled. */
  peer: { peerId: string; addresses: readonly string[] } | null;
  /** Admits other nodes to the cluster; undefined while this node cannot. */
  membership?: MembershipPort;
  /** The view of the store that resolves offloaded values. Undefined if the store cannot have any. */
  offloaded: { store: Store; prefix: string } | undefined;
  /** The storage engine; undefined until it is open. */
  engine?: Engine;
  api?: RunningApi;
  metricsServer?: MetricsServer;
}

/** Assembles a node. Dependencies that are created later, here or in a phase, are passed as getters. */
export async function assemble(loaded: LoadedConfig, options: StartOptions): Promise<NodeComponents> {
  const { config, joinToken: token } = loaded;
  const nodeId = config.node.id;
  const createWorkload = await loadWorkload(config);
  const now = options.now ?? Date.now;
  const log = options.log ?? createLogger(config);
  const identity = {
    nodeId,
    system: config.system,
    cluster: config.cluster.name,
    version,
    startedAt: new Date(now()),
  };
  const live = new LiveConfig(loaded, { log, now, load: createConfigLoader(options) });
  const metrics = new Metrics(systems[config.system].metricPrefix);
  const spans = metrics.counter(nodeMetrics.tracingSpans);
  const tracing = config.monitoring.tracing.enabled
    ? (await import("../tracing/node-tracing.ts")).createNodeTracing(live, log, version, (outcome, count) => {
        spans.inc({ outcome }, count);
      })
    : undefined;
  const writeDuration = metrics.histogram(nodeMetrics.writeDuration);
  const store = new DeferredStore((milliseconds) => {
    writeDuration.observe(milliseconds / 1000);
  });
  const state = new NodeState();
  const loop = new EventLoopMonitor();
  const drain = new AbortController();
  const watches = metrics.gauge(nodeMetrics.watches);

  const signer = token === undefined ? undefined : new PeerSigner({ nodeId, cluster: config.cluster.name, token, now });
  const keys = await NodeCredentials.open(live, signer);
  const guard = createGuard(live, keys.adminToken, log, now);
  const certificates = new CertificateSet(log, now);
  const openPeers = () => openPeerClient(signer, live, certificates, log);
  const breakers = createApiCircuitBreakers(live);
  const formation = new Formation();

  const cluster = engineOfNode(config) === "etcd" ? new ClusterHandle() : undefined;
  const clockOffset = (): number => cluster?.current?.clockOffset() ?? 0;
  const quotas = new Quotas(store, now);
  // A single node is always the leader.
  const isLeader = (): boolean =>
    node.engine !== undefined && (node.engine.cluster?.raftStatus().role ?? "leader") === "leader";
  const term = (): number => node.engine?.term() ?? 0;
  const { data } = getWorkload(config.system);
  const offloaded = openOffloaded(config, store, () => slot.workload.offload);
  const values: Store = offloaded?.store ?? store;
  const beforeReplication = (batch: ReplicationBatch): Promise<AfterReplication> | undefined =>
    slot.workload.beforeReplication?.(batch);
  const regions =
    config.multiRegion?.mode === "standby"
      ? await (
          await import("../regions/index.ts")
        ).createRegions({ config: live, store: values, metrics, log, isLeader, now, beforeReplication })
      : undefined;
  const fenced = hasReplicatedData(data) ? regions : undefined;
  const prefixes = data.keyspaces.map(({ prefix }) => prefix);
  const workloadStore = restrictWrites(fenced?.store ?? values, prefixes);
  const stop = options.stop ?? new AbortController().signal;
  const slot: WorkloadSlot = createWorkload(() => ({
    nodeId,
    config: () => live.current,
    store: workloadStore,
    metrics,
    log,
    quotas,
    term,
    apiKeys: () => live.credentials.apiKeys.map((key) => ({ name: key.name, quotas: key.quotas })),
    localStore: {
      range: (range) => values.range(range),
      watch: (watch) => values.watch(watch),
      revisionShift: () => fenced?.region.standing.shift() ?? 0,
    },
    rawStore: restrictWrites(store, [...prefixes, importKey]),
    cluster: {
      isLeader,
      members: () => cluster?.current?.nodes().flatMap((each) => (each.member === null ? [] : [each.nodeId])) ?? [],
      nodes: () => describeNodes(live.current, joinedCluster(deps)?.nodes() ?? []),
    },
    otherRegions: (signal) => regions?.downloads(signal) ?? [],
    restorePoints: () => backups.restorePoints(),
    isRestored: () => isRestored(store),
    permits: (request, permission) => guard.permits(request, "data", permission),
    startup: { signal: stop, report: state.starting.bind(state) },
    now: () => now() - clockOffset(),
    outOfStep: () =>
      clockOffset() !== 0 || (fenced !== undefined && fenced.region.standing.primaryRevision() === undefined),
    onConfig: (listener: () => void) => live.subscribe(listener),
    peers: signer && {
      authorize: async (request) => `Bearer ${(await signer.signRequest(request)).signature}`,
      tls: () => readPeerTls(live.current),
    },
    p2p: () => p2p,
  }));
  const meter = new RequestMeter(metrics);
  const load = startLoadSampler({
    commits: async () => (await store.opened?.status())?.commitLatency.count,
    activity: () => (state.serving ? slot.workload.activity() : Promise.resolve({})),
    loopDelay: () => loop.delay,
    now,
  });
  const healing = new HealingMeter(metrics);
  const countBackupFailure = registerBackupGauges(metrics, {
    enabled: () => live.current.backup.enabled,
    store: () => store.opened,
    copies: () => live.current.backup.copies ?? [],
    checkpoints: () => backups.checkpoints,
  });
  const recovery = new ConditionMonitor({
    nodeId,
    metrics,
    log,
    now,
    cluster: () => joinedCluster(deps),
    quotaBytes: () => (engineOfNode(config) === "etcd" ? quotaOf(config) : null),
  });
  const backups = new BackupService({
    identity,
    config: live,
    store,
    openPeers,
    log,
    // One member with a wrong clock must not misdate the cluster's backups.
    now: () => now() - Math.round(clockOffset()),
    cluster: () => getCluster(deps),
    count: countBackupFailure,
    managedFiles: slot.workload.managedFiles,
    drill: createDrillRunner(options, live, log),
  });
  const p2p = createPeerToPeer({
    config: live,
    load,
    metrics,
    healing,
    log,
    now,
    joinToken: () => live.joinToken,
    isReady: () => state.phase === "ready",
    isLeader,
    inFlight: () => meter.inFlight,
    workload: slot.workload.name,
    sharedBlockDirectory: slot.workload.sharedBlockDirectory,
    ...(options.ports?.p2p === undefined ? {} : { overrides: { port: options.ports.p2p } }),
  });
  const faultTolerance = new FaultTolerance({
    nodeId,
    dataDirectory: config.storage.dataDir,
    config: live,
    metrics,
    log,
    loop,
    load,
    now,
    p2p,
    meter: healing,
    restartP2p: (signal) => restartPeerToPeer(p2p, signal),
    store: () => store.opened,
    engine: () => node.engine,
    cluster: () => joinedCluster(deps),
    engines: slot.workload.engines ?? [],
  });

  const deps: AppDeps = {
    identity,
    config: live,
    configFile: options.configFile,
    log,
    state,
    loop,
    pressure: options.pressure,
    now,
    store,
    slot,
    meter,
    load,
    guard,
    quotas,
    certificates,
    keys,
    faultTolerance,
    recovery,
    backups,
    regions,
    p2p,
    workloadModules,
    login: new Login({
      security: () => live.current.security,
      store,
      nodes: () => deps.cluster?.current?.nodes().length ?? 1,
      now,
    }),
    audit: new AuditLog({ nodeId, settings: () => live.current.security.audit, log, now }),
    slowRequests: createSlowRequestLog(live),
    tracing,
    term,
    cluster,
    formation: {
      formation,
      gate: new PeerAuthenticator(signer, now),
      version,
      now,
      config: () => live.current,
      membership: () => node.membership,
    },
    drain: drain.signal,
    onWatches: (open) => {
      watches.set(open);
    },
  };
  const node: NodeComponents = {
    deps,
    metrics,
    loop,
    drain,
    formation,
    openPeerClient: openPeers,
    breakers,
    healing,
    recovery,
    peer: null,
    stop,
    offloaded,
    ports: options.ports ?? {},
    drainNoticeMilliseconds: options.drainNoticeMilliseconds ?? 0,
    idleGraceMilliseconds: options.idleGraceMilliseconds ?? 1_000,
    pause: options.pause ?? delay,
  };
  registerNodeGauges(node);
  live.subscribe((changed) => {
    log.level = changed.monitoring.logLevel;
  });
  for (const warning of loaded.warnings) log.warn({ path: warning.path }, describeLocated(warning));
  return node;
}

/** Applies even if the workload's engine is disabled, so that a reference is never mistaken for a value. */
function openOffloaded(
  config: NodeConfig,
  store: Store,
  engine: () => Offload | undefined,
): NodeComponents["offloaded"] {
  const prefix = getWorkload(config.system).data.offload?.prefix;
  if (prefix === undefined || engineOfNode(config) !== "etcd") return undefined;
  const disabled = `the values under ${prefix} are in the workload's engine, which this node's config disables`;
  const offload: Offload = {
    read: (values) => engine()?.read(values) ?? Promise.reject(new StoreUnavailableError(disabled, "not-applied")),
    admit: () => engine()?.admit() ?? Promise.resolve(),
  };
  return { prefix, store: offloadedStore(store, prefix, offload) };
}

/** Undefined until the node has joined its cluster. */
function joinedCluster(deps: AppDeps): Cluster | undefined {
  return deps.cluster !== undefined && deps.cluster.current === undefined ? undefined : getCluster(deps);
}

/** Drills run in a separate process, so they need a config file. */
function createDrillRunner({ configFile, environment = {} }: StartOptions, live: LiveConfig, log: Logger) {
  if (configFile === undefined) return undefined;
  return async (signal: AbortSignal): Promise<DrillResult> => {
    const { runScheduledDrill } = await import("../backup/restore/scheduled-drill.ts");
    const timeoutMilliseconds = parseDuration(live.current.backup.drill.timeout);
    return runScheduledDrill({ configFiles: toFileList(configFile), environment, timeoutMilliseconds, log, signal });
  };
}

function createConfigLoader({ configFile: file, environment = {} }: StartOptions): () => Promise<LoadedConfig> {
  if (file !== undefined) return () => loadConfig({ file, environment });
  const problem = createFileProblem(
    "reload",
    "this node was started without a config file",
    "a node that was started with --config",
  );
  return () => Promise.reject(new ConfigError([problem]));
}
