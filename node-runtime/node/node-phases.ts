/** The node's startup phases. The API listens before the store opens, so that probes get a response immediately. */
import { setTimeout as delay } from "node:timers/promises";
import { engineOfNode, isLoopback, parseDuration } from "@quorumkit/schema";
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import { getDataPaths, findData } from "../backup/restore/data-paths.ts";
import { markIfEmpty } from "../backup/restore/empty-store.ts";
import { createHostAllowlist } from "../common/host-allowlist.ts";
import type { StartPhase } from "../common/phases.ts";
import type { FaultTolerance } from "../fault-tolerance/fault-tolerance.ts";
import { startMetricsServer } from "../metrics/server.ts";
import { p2pPhase } from "../p2p/phase.ts";
import type { ConditionMonitor } from "../fault-tolerance/reconciler/diagnosis/condition-monitor.ts";
import type { Regions } from "../regions/index.ts";
import type { Engine } from "./engine/engine.ts";
import { prepareDataDirectory, restoreAtStart } from "./engine/restore-at-start.ts";
import { startApi } from "./api.ts";
import type { NodeComponents } from "./assemble.ts";
import { cleanupPhase } from "./cleanup-phase.ts";
import { retryTransient } from "./retry-transient.ts";
import { securityPhase } from "./security-phase.ts";

/** Starts after the store opens and stops before it closes. */
function backupsPhase(node: NodeComponents): StartPhase {
  const { backups, config, store } = node.deps;
  return {
    name: "backups",
    startLimitMilliseconds: 1_000,
    // Allows a few seconds to store pending changes.
    stopLimitMilliseconds: 20_000,
    start: () => {
      if (node.started.engine !== undefined) backups.start(node.started.engine.source);
    },
    stop: async () => {
      await backups.close();
      await markIfEmpty(config.current, store);
    },
  };
}

/** Members of an etcd cluster restore later, once they know that no other member has data. */
function restorePhase(node: NodeComponents): StartPhase {
  return {
    name: "restore",
    startLimitMilliseconds: Number.POSITIVE_INFINITY,
    stopLimitMilliseconds: 0,
    start: async () => {
      await prepareDataDirectory(node);
      await node.dataGuard.waitUntilAllowed(node.stop);
      const config = node.config.current;
      if (config.restore === undefined || engineOfNode(config) === "etcd") return;
      if ((await findData(getDataPaths(config))).length === 0) await restoreAtStart(node, config.restore);
    },
    stop: () => Promise.resolve(),
  };
}

function identityPhase({ dataGuard }: NodeComponents): StartPhase {
  return {
    name: "identity",
    startLimitMilliseconds: 30_000,
    stopLimitMilliseconds: 0,
    start: () => dataGuard.mark(),
    stop: () => Promise.resolve(),
  };
}

/** Starts after the store and stops before it, because it reads and writes the store. */
function faultTolerancePhase(tolerance: FaultTolerance): StartPhase {
  return {
    name: "fault-tolerance",
    startLimitMilliseconds: 5_000,
    stopLimitMilliseconds: 10_000,
    start: () => tolerance.start(),
    stop: () => tolerance.stop(),
  };
}

function recoveryPhase(monitor: ConditionMonitor): StartPhase {
  return {
    name: "recovery",
    startLimitMilliseconds: 1_000,
    stopLimitMilliseconds: 4_000,
    start: () => {
      monitor.start();
    },
    stop: () => monitor.close(),
  };
}

function regionsPhase(regions: Regions): StartPhase {
  return {
    name: "regions",
    startLimitMilliseconds: 30_000,
    stopLimitMilliseconds: 10_000,
    start: () => regions.start(),
    stop: () => regions.close(),
  };
}

/** Longer than any drain_timeout, which is what actually limits the drain. */
const drainLimitMilliseconds = 11 * 60_000;

/**
 * Requests are aborted this long before drain_timeout ends. A target's stop_timeout has the same default, and the errors must
 * reach their clients before the node is killed.
 */
const abortMarginMilliseconds = 2_000;

/** Returns the phases in startup order. */
export function createPhases(node: NodeComponents): StartPhase[] {
  return [
    ...(node.tracing === undefined ? [] : [node.tracing.phase]),
    securityPhase(node),
    metricsPhase(node),
    apiPhase(node),
    p2pPhase(node.p2p),
    restorePhase(node),
    storePhase(node),
    identityPhase(node),
    faultTolerancePhase(node.faultTolerance),
    backupsPhase(node),
    recoveryPhase(node.recovery),
    cleanupPhase(node.deps),
    ...(node.regions === undefined ? [] : [regionsPhase(node.regions)]),
    node.readOnly.phase,
    workloadPhase(node),
    servingPhase(node),
  ];
}

function metricsPhase(node: NodeComponents): StartPhase {
  const { monitoring, api } = node.config.current;
  return {
    name: "metrics",
    startLimitMilliseconds: 5_000,
    stopLimitMilliseconds: 5_000,
    start: async () => {
      if (!monitoring.enabled) return;
      const host = monitoring.metricsHost ?? api.host;
      const port = node.options.ports?.metrics ?? monitoring.metricsPort;
      const certificates = monitoring.tls ? node.certificates.get("api") : undefined;
      const tls = certificates === undefined ? {} : { tls: { config: node.config.current, certificates } };
      const externalMetrics = () => node.started.engine?.metricsText() ?? Promise.resolve("");
      const hostAllowlist = () => createHostAllowlist(node.config.current, host);
      const starting = startMetricsServer(node.metrics, {
        host,
        port,
        hostAllowlist,
        externalMetrics,
        ...tls,
      });
      node.started.metricsServer = await withListenContext(`metrics on ${host}:${port}`, starting);
    },
    stop: async () => node.started.metricsServer?.close(),
  };
}

function apiPhase(node: NodeComponents): StartPhase {
  return {
    name: "api",
    startLimitMilliseconds: 10_000,
    stopLimitMilliseconds: 5_000,
    start: async () => {
      const config = node.config.current;
      const label = `API on ${config.api.host}:${node.options.ports?.api ?? config.api.port}`;
      node.started.api = await withListenContext(label, startApi(config, node.deps, node.options));
    },
    // The `serving` phase normally drains. This handles a startup that failed before it.
    stop: async () => {
      await node.started.api?.drain(0);
    },
  };
}

function storePhase(node: NodeComponents): StartPhase {
  const { config, cluster, store, tracing } = node.deps;
  const usesEtcd = engineOfNode(config.current) === "etcd";
  return {
    name: usesEtcd ? "cluster" : "store",
    // An embedded store replays its WAL after an unclean shutdown. A cluster may have to wait for other members.
    startLimitMilliseconds: usesEtcd ? Number.POSITIVE_INFINITY : 120_000,
    stopLimitMilliseconds: usesEtcd ? 60_000 : 30_000,
    start: async () => {
      const engine = await openEngine(node, usesEtcd);
      node.started.engine = engine;
      store.open(tracing?.traceStore(engine.store) ?? engine.store);
      if (engine.cluster !== undefined) cluster?.open(engine.cluster);
    },
    stop: async () => {
      // Step down while this node can still communicate.
      await node.started.engine?.stepDown();
      await node.started.engine?.close();
      await store.close();
    },
  };
}

/** Engines are loaded lazily, so a single node does not load gRPC and a member does not load SQLite. */
async function openEngine(node: NodeComponents, usesEtcd: boolean): Promise<Engine> {
  if (usesEtcd) return (await import("./engine/etcd-engine.ts")).openEtcdEngine(node);
  return (await import("./engine/embedded-engine.ts")).openEmbeddedEngine(node);
}

function workloadPhase(node: NodeComponents): StartPhase {
  const { slot } = node.deps;
  return {
    name: "workload",
    // Waits for as long as the cluster has no quorum.
    startLimitMilliseconds: Number.POSITIVE_INFINITY,
    stopLimitMilliseconds: 30_000,
    start: async () => {
      const { workload, engine } = slot;
      engine?.start();
      await retryTransient(node, () => workload.start());
    },
    stop: () => slot.workload.stop().finally(() => slot.engine?.stop()),
  };
}

function servingPhase(node: NodeComponents): StartPhase {
  const { deps } = node;
  const { state } = deps;
  return {
    name: "serving",
    startLimitMilliseconds: 1_000,
    stopLimitMilliseconds: drainLimitMilliseconds,
    start: () => {
      state.ready();
      node.started.engine?.cluster?.refreshPresence();
    },
    stop: async () => {
      const limit = parseDuration(deps.config.current.api.drainTimeout);
      deps.log.info({ limit_ms: limit }, "draining");
      state.draining();
      node.started.engine?.cluster?.refreshPresence();
      const notice = Math.min(node.options.drainNoticeMilliseconds ?? 0, limit / 2);
      // A load balancer may open one connection per request, and have none open right now.
      const isBalanced =
        !isLoopback(deps.config.current.api.host) || (await node.started.api?.hasConnections()) === true;
      const noticed = (async (): Promise<void> => {
        if (notice > 0 && isBalanced) await (node.options.pause ?? delay)(notice);
        node.drain.abort();
      })();
      const finished = await node.started.api?.drain(limit - Math.min(abortMarginMilliseconds, limit / 4), noticed);
      if (finished === false) deps.log.warn({ limit_ms: limit }, "requests were aborted because drain_timeout expired");
    },
  };
}

/** The API or metrics port cannot be bound. */
class ListenError extends Error {
  override readonly name = "ListenError";
  readonly code: string;

  constructor(code: string, message: string, cause: unknown) {
    super(message, { cause });
    this.code = code;
  }
}

const listenProblems: Readonly<Record<string, readonly [code: string, reason: string]>> = {
  EADDRINUSE: [
    "port-in-use",
    "the address is in use by another process; stop that process, or choose a different port",
  ],
  EACCES: ["port-not-permitted", "permission denied; ports below 1024 require privileges"],
  EADDRNOTAVAIL: ["address-unavailable", "this host has no such address"],
};

async function withListenContext<Result>(label: string, work: Promise<Result>): Promise<Result> {
  try {
    return await work;
  } catch (error) {
    const [code, reason] = listenProblems[(error as NodeJS.ErrnoException).code ?? ""] ?? [];
    if (code !== undefined) throw new ListenError(code, `${label}: ${reason ?? ""}`, error);
    throw new Error(`${label}: ${getErrorMessage(error)}`, { cause: error });
  }
}
