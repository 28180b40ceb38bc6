/** The interface between the node and a workload (tasks, inference, vectors, artifacts), which keeps the node generic. */
import type { IncomingMessage } from "node:http";
import type { Redundancy } from "@quorumkit/schema/internal/redundancy.ts";
import type { NodeConfig } from "@quorumkit/schema";
import type { FastifyInstance, FastifyRequest } from "fastify";
import type { Logger } from "pino";
import type { HealthCheck } from "../common/health-check.ts";
import type { DeletionPause } from "../cluster/deletion-pause.ts";
import type { PeerTls } from "../cluster/peer-auth/peer-tls.ts";
import type { ForwardedRequest, RequestParts } from "../cluster/peer-auth/signer.ts";
import type { Quotas } from "../http/access/quotas.ts";
import type { Metrics } from "../metrics/metrics.ts";
import type { P2pView } from "../p2p/view.ts";
import type { EngineSupervisor } from "../process/engine-supervisor.ts";
import type { ProcessSupervisor } from "../process/supervisor.ts";
import type { Offload } from "../store/offloaded-store.ts";
import type { Store } from "../store/store.ts";

/** Credentials for a workload's requests to other nodes. */
export interface PeerTransport {
  /** Returns a single-use `authorization` value, signed with the join token, for a request to another node. */
  authorize: (request: RequestParts) => Promise<string>;
  /** Returns the value of the header that lets another node treat a client's request as if it had received it itself. */
  signForwarding: (request: ForwardedRequest) => string;
  /** Returns the TLS material for connections to other nodes. It is reread when the certificates change. */
  tls: () => Promise<PeerTls>;
}

/** A node of the cluster, as this node sees it. */
export interface ClusterNode {
  readonly nodeId: string;
  /** Differs if the node has lost its data or was removed, and has joined again. Undefined without an etcd member. */
  readonly incarnation?: string | undefined;
  /** False for a gateway. */
  readonly isMember: boolean;
  readonly isReachable: boolean;
  /** Undefined if the node is down and this node's config does not list it. */
  readonly apiUrl: string | undefined;
  readonly region: string | undefined;
  /** See {@link Workload.formatVersion}. Undefined if the node is down. */
  readonly formatVersion?: number | undefined;
}

/** Revisions of `localStore`. Each is Infinity if that kind of restore point is disabled, and 0 if there is none yet. */
export interface RestorePoints {
  readonly oldestBackup: number;
  readonly newestBackup: number;
  readonly oldestCheckpoint: number;
}

/** The files of the workload's `managed` datasets, wherever in the cluster they are. They never change. */
export interface ManagedFiles {
  /** @returns the files that a backup must contain, with paths that start with the dataset's name */
  list(): Promise<ManagedFile[]>;
  /**
   * Undefined if the file is optional and exists nowhere.
   * @throws if it cannot be read
   */
  read(file: ManagedFile): Promise<Uint8Array | undefined>;
}

export interface ManagedFile {
  readonly path: string;
  readonly bytes: number;
  readonly isOptional?: boolean;
}

/**
 * Sends a GET with the admin token to another region. Undefined for 410.
 * @throws for other failures
 */
export type RegionDownload = (path: string) => Promise<Buffer | undefined>;

/** Replicated keys that a standby region is about to write. */
export interface ReplicationBatch {
  /** A null value is a deletion. */
  readonly changes: readonly (readonly [key: string, value: string | null])[];
  /** From the primary region. */
  readonly download: RegionDownload;
}

/** Runs after the batch has been committed. It does not run if the node crashes in between. */
export type AfterReplication = () => Promise<void>;

/** The services that the node provides to its workload. */
export interface WorkloadContext {
  nodeId: string;
  /** Returns the current config. Hot options may change between calls. */
  config: () => NodeConfig;
  /**
   * Subscribes to changes of hot options.
   * @returns a function that unsubscribes
   */
  onConfig: (listener: () => void) => () => void;
  /** It rejects every write with an ApiProblem while the cluster is read-only. */
  store: Store;
  /**
   * For following the store across a failover. The revisions of `store` jump when a standby region is promoted, and these do
   * not. Adding `revisionShift()` converts one of them to a revision of `store`.
   */
  localStore: Pick<Store, "range" | "watch"> & { revisionShift: () => number };
  /**
   * For upkeep that leaves the clients' data unchanged: a standby and a read-only cluster can write to it too. It shows the
   * references of offloaded values instead of resolving them.
   */
  rawStore: Store;
  /** Whether this node leads its cluster, the IDs of the members, and all nodes. The lists are empty until it has joined. */
  cluster: { isLeader: () => boolean; members: () => readonly string[]; nodes: () => readonly ClusterNode[] };
  /** Null if no leader is known. The leader of an external etcd is not a node. */
  leaderId: () => string | null;
  /** One for each other region in mode `standby`. */
  otherRegions: (signal: AbortSignal) => readonly RegionDownload[];
  /** For garbage collection, which must keep the data that a restore needs. */
  restorePoints: () => Promise<RestorePoints>;
  /** Whether the data comes from a backup or checkpoint. Its source may still run, and use the same external storage. */
  isRestored: () => Promise<boolean>;
  /** Active after a restore. Background work must check it each time before it deletes the clients' data. */
  deletionPause: Pick<DeletionPause, "isActive" | "read">;
  /** Whether an admitted request also has this permission. */
  permits: (request: FastifyRequest, permission: string) => Promise<boolean>;
  /** For a start that may take long: `signal` aborts if the node stops, and `report` sets the readiness reason. */
  startup: { signal: AbortSignal; report: (step: string) => void };
  metrics: Metrics;
  log: Logger;
  /** Undefined if the node has no join token, and therefore no peers. */
  peers: PeerTransport | undefined;
  /** Fetches blocks from other nodes. */
  p2p: () => Pick<P2pView, "fetchBlock">;
  /** Supervises the declared engine, which the node starts before the workload. Undefined if the node does not run it. */
  engine: Pick<EngineSupervisor, "state" | "subscribe" | "restart" | "lastCrash"> | undefined;
  /** Returns the current API keys without their secrets, including those from `security.api_keys_file`. */
  apiKeys: () => readonly Pick<NodeConfig["security"]["apiKeys"][number], "name" | "quotas">[];
  /** The daily quotas of API keys. */
  quotas: Quotas;
  /** The cluster's time, in milliseconds since the epoch. */
  now: () => number;
  /** Whether the cluster rejects the clients' writes, because its region is a standby or it is read-only. */
  isPassive: () => boolean;
  /** Whether the cluster is passive, or this host's clock is skewed, so that time-driven work is better left to others. */
  outOfStep: () => boolean;
  /** The Raft term, which changes with each election. */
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

export interface Shard {
  collection: string;
  shard: number;
  documents: number;
  /** Null if the engine reports it only for the whole collection. */
  vectors: number | null;
  size_bytes: number | null;
  status: string;
  /** Node IDs. Default: all nodes. */
  replicas?: string[];
}

export interface ShardLayout {
  shards: Shard[];
  /** Replicas that still have to be copied, moved or removed. */
  pendingMoves: number;
}

export interface RepairProgress {
  readonly checked: number;
  /** An estimate. Null while the repair is not running. */
  readonly total: number | null;
}

/** Why a ready node can refuse valid requests, or respond with incomplete results. */
export interface Limitation {
  /** Shown without authentication. */
  readonly reason: string;
  /** Whether requests can fail. */
  readonly isOutage: boolean;
  /** The automatic repair that ends it. */
  readonly repair?: RepairProgress;
}

export interface Workload {
  /** `tasks`, `inference`, `vectors` or `artifacts`. */
  readonly name: string;
  /**
   * Starts background work. Called after the store opens and before any request. If it fails with StoreUnavailableError or
   * NoQuorumError, it must leave nothing running and is called again.
   */
  start(): Promise<void>;
  /** Resolves after all background work has stopped. No requests arrive afterwards. */
  stop(): Promise<void>;
  /** Registers the workload's routes. Called once, before the server listens. */
  routes(app: FastifyInstance): void;
  /** What the clients of an emulated server expect from two routes that the node itself owns. */
  readonly emulation?: {
    /** The response to `GET /` if the client does not ask for HTML. */
    banner: string | object;
    /** Additional fields of `GET /api/status`. */
    status?: Readonly<Record<string, unknown>>;
  };
  /** Rewrites the URL of every request before routing, for example if a path parameter contains slashes. */
  rewriteUrl?(url: string, request: Pick<IncomingMessage, "method" | "headers">): string;
  /** The directory whose files `<folder>/<SHA-256>` peers may fetch over libp2p. */
  readonly sharedBlockDirectory?: string | undefined;
  readonly managedFiles?: ManagedFiles;
  /** Copies the bulk data that replicated keys refer to. If it fails, the keys are not written and the batch is retried. */
  beforeReplication?(batch: ReplicationBatch): Promise<AfterReplication>;
  /** Key prefixes under which a full store rejects new keys, but still accepts updates. */
  readonly quotaPrefixes?: readonly string[];
  /** Key prefixes under which a new key counts as such an update. */
  readonly updatePrefixes?: readonly string[];
  /** Self-healing restarts an engine that runs but does not respond. */
  readonly engines?: readonly SupervisedEngine[];
  /** The workload's part of `/api/v1/health/detailed`. */
  health(): Promise<HealthCheck[]>;
  /**
   * This member's share of the data, unless all of it is in the store. It is called often, so it returns the result of
   * background checks.
   */
  redundancy?(): Redundancy;
  /** Degrades the status of every health route. */
  limitation?(): Limitation | undefined;
  /** The latest version of its shared data that this node supports. A migration waits until all nodes report it. */
  formatVersion?(): number | undefined;
  /** Returns the current activity with snake_case keys, for the status page and `/api/health/operations`. */
  activity(): Promise<Record<string, unknown>>;
  /** For the shard routes under `/admin`, which respond with 501 without it. */
  shards?(): Promise<ShardLayout>;
  /** Compares the node's derived data with the store and corrects it, for `POST /admin/cluster/repair`. */
  repairIndex?(acceptPartialData?: boolean): Promise<{ checked: number; repaired: number }>;
  /** Serves the keyspace that the workload declares as offloaded. Undefined if this node has no engine for it. */
  readonly offload?: Offload | undefined;
  /**
   * Moves the workload's data off a member before it is removed.
   * @throws ApiProblem, for example `member-draining`
   */
  drain?(nodeId: string): Promise<void>;
}
