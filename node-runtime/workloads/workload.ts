/** What a workload (tasks, inference, vectors, artifacts) is to the node: one interface, so that the node knows none by name. */
import type { NodeConfig } from "@quorumkit/schema";
import type { FastifyInstance } from "fastify";
import type { Logger } from "pino";
import type { HealthCheck } from "../common/health-check.ts";
import type { PeerTls } from "../cluster/peer-auth/peer-tls.ts";
import type { RequestParts } from "../cluster/peer-auth/signer.ts";
import type { Quotas } from "../http/access/quotas.ts";
import type { Metrics } from "../metrics/metrics.ts";
import type { P2pView } from "../p2p/view.ts";
import type { ProcessSupervisor } from "../process/supervisor.ts";
import type { Store } from "../store/store.ts";

/** How a workload speaks to the other nodes of the cluster. */
export interface PeerWays {
  /** The value of `authorization` for a request to the API of another node: signed with the join token, good for one use. */
  authorize: (request: RequestParts) => Promise<string>;
  /** What TLS connections to other nodes are made with; read anew when certificates change. */
  tls: () => Promise<PeerTls>;
}

/** What the node gives to its workload. */
export interface WorkloadContext {
  /** The node's id. */
  nodeId: string;
  /** The config of now; hot options may differ at the next call. */
  config: () => NodeConfig;
  /** Told after hot options have changed. @returns what ends it */
  onConfig: (listener: () => void) => () => void;
  store: Store;
  metrics: Metrics;
  log: Logger;
  /** Undefined for a node without a join token: it has no others. */
  peers: PeerWays | undefined;
  /** Blocks of other nodes. */
  p2p: () => Pick<P2pView, "fetchBlock">;
  /** Supervises the declared engine, which the node starts before the workload. Undefined if the node does not run it. */
  engine: Pick<ProcessSupervisor, "state" | "subscribe" | "restart"> | undefined;
  /** What API keys may use up in a day. */
  quotas: Quotas;
  /** Milliseconds since the epoch, as the cluster has it. */
  now: () => number;
  /** Whether this machine has another time, or its region is not the primary: then others do what time brings about. */
  outOfStep: () => boolean;
  /** The Raft term; it changes with each election. */
  term: () => number;
}

/** A workload's engine, as self-healing sees it. */
export interface SupervisedEngine {
  /** In snake_case. It names the health check, the `target` label of metrics, and the action `restart-<name>`. */
  readonly name: string;
  /** Undefined if something else runs the engine, such as Docker or Kubernetes. */
  readonly supervisor: Pick<ProcessSupervisor, "state" | "restart"> | undefined;
  /** Whether the latest health check of the engine failed. */
  isUnresponsive(): boolean;
}

/** A workload that runs in the node. */
export interface Workload {
  /** `tasks`, `inference`, `vectors` or `artifacts`. */
  readonly name: string;
  /**
   * Starts background work. Called with the store open, before any request; called again when it failed with
   * StoreUnavailableError or NoQuorumError, after which nothing of it may run.
   */
  start(): Promise<void>;
  /** Stops background work; resolves when nothing of it runs any more. No request comes after it. */
  stop(): Promise<void>;
  /** Adds the routes of the workload. Called once, before the server listens. */
  routes(app: FastifyInstance): void;
  /** Key prefixes under which a nearly full embedded store rejects new keys, but still accepts updates. */
  readonly quotaPrefixes?: readonly string[];
  /** Self-healing restarts an engine that runs but does not respond. */
  readonly engines?: readonly SupervisedEngine[];
  /** The workload's part of `/api/v1/health/detailed`. */
  health(): Promise<HealthCheck[]>;
  /** What it is doing now, for the status page and `/api/health/operations`, snake_case. */
  activity(): Promise<Record<string, unknown>>;
}
