/** Creates a node's components and wires them together, without opening or listening on anything. */
import { engineOfNode, nodeMetrics, parseDuration, quotaOf } from "@quorumkit/schema";
import type { Logger } from "pino";
import { type AppDeps, getCluster } from "../api/deps.ts";
import { registerBackupGauges } from "../backup/gauges.ts";
import type { DrillResult } from "../backup/status.ts";
import { BackupService } from "../backup/service.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { PeerAuthenticator } from "../cluster/peer-auth/peer-authenticator.ts";
import { LiveConfig } from "../config/live-config.ts";
import { toFileList, type LoadedConfig } from "../config/load.ts";
import { describeLocated } from "../config/problems.ts";
import { FaultTolerance } from "../fault-tolerance/fault-tolerance.ts";
import { Login } from "../http/access/login.ts";
import { AuditLog } from "../http/audit-log.ts";
import { startLoadSampler } from "../load/sampler.ts";
import { createSlowRequestLog } from "../load/slow-requests.ts";
import { createPeerToPeer, restartPeerToPeer } from "../p2p/phase.ts";
import { ConditionMonitor } from "../fault-tolerance/reconciler/diagnosis/condition-monitor.ts";
import { workloadModules } from "../workloads/registry.ts";
import { getJoinedCluster } from "./cluster-nodes.ts";
import { registerNodeGauges } from "./gauges.ts";
import { type LoadedWorkload, loadWorkload } from "./load-workload.ts";
import { version } from "./version.ts";
import { createCore, type NodeCore, type StartOptions } from "./core.ts";

export type NodeComponents = NodeCore & LoadedWorkload & ReturnType<typeof createServices> & { deps: AppDeps };

/**
 * Each step uses the results of the earlier ones. The one exception is `getDeps`: a running workload calls services that
 * are created from it, such as backups.
 */
export async function assemble(loaded: LoadedConfig, options: StartOptions): Promise<NodeComponents> {
  const getDeps = (): AppDeps => deps;
  const core = await createCore(loaded, options);
  const workload = await loadWorkload(core, getDeps);
  const components = { ...core, ...workload, ...createServices(core, workload, getDeps) };
  const deps = createAppDeps(components);
  const node = { ...components, deps };
  registerNodeGauges(node);
  core.config.subscribe((changed) => {
    core.log.level = changed.monitoring.logLevel;
  });
  for (const warning of loaded.warnings) core.log.warn({ path: warning.path }, describeLocated(warning));
  return node;
}

function createServices(core: NodeCore, loaded: LoadedWorkload, getDeps: () => AppDeps) {
  const { workload } = loaded.slot;
  const { store, state, options } = core;
  const config = core.config.current;
  const cluster = (): Cluster | undefined => getJoinedCluster(getDeps());
  const load = startLoadSampler({
    commits: async () => (await store.opened?.status())?.commitLatency.count,
    activity: () => (state.serving ? workload.activity() : Promise.resolve({})),
    loopDelay: () => core.loop.delay,
    now: core.now,
  });
  const p2p = createPeerToPeer({
    ...core,
    load,
    joinToken: () => core.config.joinToken,
    isReady: () => state.phase === "ready",
    inFlight: () => core.meter.inFlight,
    workload: workload.name,
    sharedBlockDirectory: workload.sharedBlockDirectory,
    ...(options.ports?.p2p === undefined ? {} : { overrides: { port: options.ports.p2p } }),
  });
  const faultTolerance = new FaultTolerance({
    ...core,
    load,
    p2p,
    cluster,
    dataDirectory: config.storage.dataDir,
    meter: core.healing,
    restartP2p: (signal) => restartPeerToPeer(p2p, signal),
    store: () => store.opened,
    engine: () => core.started.engine,
    engines: workload.engines ?? [],
  });
  const quotaBytes = (): number | null => (engineOfNode(config) === "etcd" ? quotaOf(config) : null);
  const recovery = new ConditionMonitor({ ...core, cluster, quotaBytes });
  return { load, p2p, faultTolerance, recovery, backups: createBackups(core, loaded, getDeps) };
}

function createBackups(core: NodeCore, { slot, deletionPause }: LoadedWorkload, getDeps: () => AppDeps): BackupService {
  const { config, store } = core;
  return new BackupService({
    ...core,
    // One member with a wrong clock must not misdate the cluster's backups.
    now: () => core.now() - Math.round(core.clockOffset()),
    cluster: () => getCluster(getDeps()),
    managedFiles: slot.workload.managedFiles,
    deletionPause,
    drill: createDrillRunner(core.options, config, core.log),
    count: registerBackupGauges(core.metrics, {
      enabled: () => config.current.backup.enabled,
      store: () => store.opened,
      copies: () => config.current.backup.copies ?? [],
      checkpoints: () => getDeps().backups.checkpoints,
    }),
  });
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

function createAppDeps(node: Omit<NodeComponents, "deps">): AppDeps {
  const { nodeId, config, store, log, now } = node;
  const watches = node.metrics.gauge(nodeMetrics.watches);
  const countNodes = (): number => node.cluster?.current?.nodes().length ?? 1;
  return {
    ...node,
    workloadModules,
    configFile: node.options.configFile,
    pressure: node.options.pressure,
    drain: node.drain.signal,
    login: new Login({ security: () => config.current.security, store, nodes: countNodes, now }),
    audit: new AuditLog({ nodeId, settings: () => config.current.security.audit, log, now }),
    slowRequests: createSlowRequestLog(config),
    formation: {
      formation: node.formation,
      authenticator: new PeerAuthenticator(node.signer, now),
      version,
      now,
      config: () => config.current,
      membership: () => node.started.membership,
    },
    onWatches: (open) => {
      watches.set(open);
    },
  };
}
