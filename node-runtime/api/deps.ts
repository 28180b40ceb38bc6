/** The dependencies of the API. All are injected, so a test can build the app without a node. */
import type { IncomingMessage, Server, ServerResponse } from "node:http";
import type { FastifyBaseLogger, FastifyInstance } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import { type Redundancy, unknownRedundancy } from "@quorumkit/schema/internal/redundancy.ts";
import type { Logger } from "pino";
import type { AdminContext, WorkloadModule } from "../workloads/module.ts";
import type { ConfigFiles } from "../config/load.ts";
import type { LiveConfig } from "../config/live-config.ts";
import type { ConditionMonitor } from "../fault-tolerance/reconciler/diagnosis/condition-monitor.ts";
import type { FaultTolerance } from "../fault-tolerance/fault-tolerance.ts";
import type { LoadSampler } from "../load/sampler.ts";
import type { RequestMeter } from "../metrics/request-meter.ts";
import type { EventLoopMonitor } from "../common/event-loop.ts";
import type { NodeTracing } from "../tracing/node-tracing.ts";
import type { DeferredStore } from "../store/deferred-store.ts";
import type { EngineSupervisor } from "../process/engine-supervisor.ts";
import type { Workload } from "../workloads/workload.ts";
import type { AuditLog } from "../http/audit-log.ts";
import type { CertificateSet } from "../tls/certificates.ts";
import type { BackupService } from "../backup/service.ts";
import type { Cluster, ClusterHandle } from "../cluster/cluster.ts";
import type { DeletionPause } from "../cluster/deletion-pause.ts";
import type { ReadOnlyMode } from "../cluster/read-only-mode.ts";
import { SingleNodeCluster } from "../cluster/single-node-cluster.ts";
import type { NodeCredentials } from "../cluster/credential-rotation/credential-rotator.ts";
import type { FormationDeps } from "../cluster/formation/routes.ts";
import type { SlowRequestLog } from "../load/slow-requests.ts";
import type { Store } from "../store/store.ts";
import type { Regions } from "../regions/index.ts";
import type { P2pView } from "../p2p/view.ts";
import type { Guard } from "../http/access/guard.ts";
import type { Login } from "../http/access/login.ts";
import type { Quotas } from "../http/access/quotas.ts";
import { ApiProblem } from "../http/problem.ts";
import type { NodeState } from "./node-state.ts";

interface NodeIdentity {
  nodeId: string;
  system: string;
  cluster: string;
  version: string;
  startedAt: Date;
}

export interface WorkloadSlot {
  workload: Workload;
  engine: EngineSupervisor | undefined;
}

/** A Fastify scope that infers the types of its handlers from their zod schemas. */
export type App = FastifyInstance<Server, IncomingMessage, ServerResponse, FastifyBaseLogger, ZodTypeProvider>;

export interface AppDeps {
  identity: NodeIdentity;
  config: LiveConfig;
  /** The files that a reload reads. Undefined if the node was started without a config file. */
  configFile: ConfigFiles | undefined;
  log: Logger;
  state: NodeState;
  loop: Pick<EventLoopMonitor, "delay" | "onSample" | "stuck">;
  /** Overrides the event loop lag (in milliseconds) that load shedding uses. */
  pressure?: (() => number) | undefined;
  /** The Raft term. On a single node, the number of starts on this data. */
  term: () => number;
  store: DeferredStore;
  /** The view of the store that clients use. It rejects writes in a standby region, and in read-only mode. */
  clientStore: Store;
  readOnly: ReadOnlyMode;
  deletionPause: DeletionPause;
  slot: WorkloadSlot;
  workloadModules: readonly WorkloadModule[];
  meter: RequestMeter;
  load: LoadSampler;
  guard: Guard;
  login: Login;
  quotas: Quotas;
  audit: AuditLog;
  certificates: CertificateSet;
  /** The credentials that the node shares with other nodes. */
  keys: NodeCredentials;
  /** Undefined with the embedded engine, which runs as a single-node cluster. */
  cluster: ClusterHandle | undefined;
  slowRequests: SlowRequestLog;
  /** Undefined if tracing is off. */
  tracing: NodeTracing | undefined;
  faultTolerance: FaultTolerance;
  backups: BackupService;
  /** Defined only in standby mode. */
  regions: Regions | undefined;
  recovery: Pick<ConditionMonitor, "findings">;
  formation: FormationDeps;
  p2p: P2pView;
  /** Aborts when the node drains. */
  drain: AbortSignal;
  /** Called with the number of open watches. */
  onWatches: (open: number) => void;
  now: () => number;
}

/** This node's own report. Undefined if all of the workload's data is in the store. */
export function getRedundancy({
  slot,
  state,
  cluster,
}: Pick<AppDeps, "slot" | "state" | "cluster">): Redundancy | undefined {
  if (slot.workload.redundancy === undefined) return undefined;
  if (state.phase !== "ready") return unknownRedundancy;
  const report = slot.workload.redundancy();
  // The rolling update that raises the quota must not wait for writes.
  return cluster?.current?.hasNoSpaceAlarm === true ? { ...report, acceptsWrites: true } : report;
}

const singleNodeClusters = new WeakMap<AppDeps["identity"], Cluster>();

/** @throws ApiProblem `not-ready` if the node has not joined its cluster yet */
export function getCluster(deps: AppDeps): Cluster {
  if (deps.cluster !== undefined) {
    const { current } = deps.cluster;
    if (current !== undefined) return current;
    throw new ApiProblem("not-ready", "the node has not joined its cluster yet", { headers: { "retry-after": "1" } });
  }
  const cluster =
    singleNodeClusters.get(deps.identity) ?? new SingleNodeCluster({ ...deps, redundancy: () => getRedundancy(deps) });
  singleNodeClusters.set(deps.identity, cluster);
  return cluster;
}

export function getAdminContext(deps: AppDeps): AdminContext {
  return { nodeId: deps.identity.nodeId, workload: deps.slot.workload, listNodes: () => getCluster(deps).nodes() };
}
