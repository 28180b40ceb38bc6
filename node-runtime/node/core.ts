/** The parts of a node that do not depend on its workload or its background services. */
import { engineOfNode, nodeMetrics, systems } from "@quorumkit/schema";
import type { Logger } from "pino";
import { NodeState } from "../api/node-state.ts";
import { ClusterHandle } from "../cluster/cluster.ts";
import { Formation } from "../cluster/formation/formation.ts";
import type { MembershipPort } from "../cluster/formation/routes.ts";
import { NodeCredentials } from "../cluster/credential-rotation/credential-rotator.ts";
import { createApiCircuitBreakers, openPeerClient } from "../cluster/peer-auth/peer-client.ts";
import { PeerSigner } from "../cluster/peer-auth/signer.ts";
import { EventLoopMonitor } from "../common/event-loop.ts";
import { LiveConfig } from "../config/live-config.ts";
import { type ConfigFiles, loadConfig, type LoadedConfig, toFileList } from "../config/load.ts";
import { ConfigError, createFileProblem } from "../config/problems.ts";
import { createGuard } from "../http/access/guard.ts";
import { Quotas } from "../http/access/quotas.ts";
import type { PortOverrides } from "../http/listeners.ts";
import { HealingMeter } from "../metrics/healing-meter.ts";
import { Metrics } from "../metrics/metrics.ts";
import { RequestMeter } from "../metrics/request-meter.ts";
import type { MetricsServer } from "../metrics/server.ts";
import { DeferredStore } from "../store/deferred-store.ts";
import { CertificateSet } from "../tls/certificates.ts";
import type { NodeTracing } from "../tracing/node-tracing.ts";
import type { RunningApi } from "./api.ts";
import { DataGuard } from "./data-guard.ts";
import type { Engine } from "./engine/engine.ts";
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

/** What the startup phases have opened so far. */
interface StartedComponents {
  engine?: Engine;
  api?: RunningApi;
  metricsServer?: MetricsServer;
  /** Admits other nodes to the cluster. Only members have it. */
  membership?: MembershipPort;
  /** The libp2p host, if it is enabled. */
  peer?: { peerId: string; addresses: readonly string[] };
}

export type NodeCore = Awaited<ReturnType<typeof createCore>>;

export async function createCore(loaded: LoadedConfig, options: StartOptions) {
  const { config, joinToken: token } = loaded;
  const { now = Date.now, log = createLogger(config) } = options;
  const nodeId = config.node.id;
  const live = new LiveConfig(loaded, { log, now, load: createConfigLoader(options) });
  const metrics = new Metrics(systems[config.system].metricPrefix);
  const writeDuration = metrics.histogram(nodeMetrics.writeDuration);
  const store = new DeferredStore((milliseconds) => {
    writeDuration.observe(milliseconds / 1000);
  });
  const signer = token === undefined ? undefined : new PeerSigner({ nodeId, cluster: config.cluster.name, token, now });
  const keys = await NodeCredentials.open(live, signer);
  const certificates = new CertificateSet(log, now);
  const cluster = engineOfNode(config) === "etcd" ? new ClusterHandle() : undefined;
  const started: StartedComponents = {};
  const state = new NodeState();
  return {
    options,
    nodeId,
    identity: { nodeId, system: config.system, cluster: config.cluster.name, version, startedAt: new Date(now()) },
    config: live,
    log,
    now,
    metrics,
    tracing: await createTracing(live, log, metrics),
    meter: new RequestMeter(metrics),
    healing: new HealingMeter(metrics),
    loop: new EventLoopMonitor(),
    state,
    dataGuard: new DataGuard({ config: live, configFiles: toFileList(options.configFile ?? []), state, log }),
    stop: options.stop ?? new AbortController().signal,
    drain: new AbortController(),
    started,
    store,
    quotas: new Quotas(store, now),
    keys,
    certificates,
    guard: createGuard(live, keys.adminToken, log, now),
    signer,
    /** Resolves to undefined if the node has no join token. */
    openPeers: () => openPeerClient(signer, live, certificates, log),
    breakers: createApiCircuitBreakers(live),
    formation: new Formation(),
    cluster,
    clockOffset: (): number => cluster?.current?.clockOffset() ?? 0,
    term: (): number => started.engine?.term() ?? 0,
    /** A single node is always the leader. */
    isLeader: (): boolean =>
      started.engine !== undefined && (started.engine.cluster?.raftStatus().role ?? "leader") === "leader",
  };
}

async function createTracing(config: LiveConfig, log: Logger, metrics: Metrics): Promise<NodeTracing | undefined> {
  const spans = metrics.counter(nodeMetrics.tracingSpans);
  if (!config.current.monitoring.tracing.enabled) return undefined;
  const { createNodeTracing } = await import("../tracing/node-tracing.ts");
  return createNodeTracing(config, log, version, (outcome, count) => {
    spans.inc({ outcome }, count);
  });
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
