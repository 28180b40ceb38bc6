/** How a workload registers with the node. Every process loads all modules, so they import values only lazily. */
import type { FastifyInstance } from "fastify";
import type { NodeConfig, SystemName } from "@quorumkit/schema";
import type { NodeEntry } from "../cluster/presence/node-table.ts";
import type { Output } from "../common/command-output.ts";
import type { Workload, WorkloadContext } from "./workload.ts";

/** A command of `quorumkit-node` that calls a running node. It gets the options `--config` and `--json`. */
export interface WorkloadCommand {
  name: string;
  description: string;
  examples: readonly string[];
  argument?: { name: string; description: string };
  run: (request: { config: string[]; args: readonly string[] }, output: Output) => Promise<void>;
}

/** What a drill has restored. */
export interface RestoredData {
  /** The config of the real node. */
  config: NodeConfig;
  /** Contains the restored datasets. */
  dataDirectory: string;
  /** All keys in order, in pages. */
  entries: AsyncIterable<readonly { key: string; value: string }[]>;
  signal: AbortSignal;
}

/**
 * Verifies the bulk data that the restored keys refer to.
 * @returns a summary
 * @throws Error that describes the damage
 */
export type RestoreVerifier = (restored: RestoredData) => Promise<string>;

/** Only the temporary node of a drill has this key. That node cannot reach the real node's external storage. */
export const drillKey = "backups/drill-node";

/** A restore whose keys and datasets are verified, and not yet in place. */
export interface StagedRestore extends Pick<RestoredData, "config" | "entries"> {
  /** Returns the directory whose files will replace those of a dataset. Undefined if the node keeps its files. */
  locateStaged: (dataset: string) => string | undefined;
  onProgress: (text: string) => void;
  signal: AbortSignal | undefined;
}

/** Keys that `restore-data` counts, because the operator should know that the backup had them. */
export interface RestoreNotice {
  prefix: string;
  /** The name of the count in the JSON report, which has the same fields for every system. */
  field: string;
  /** Returns the line for a count above zero. */
  describe: (count: number) => string;
}

/** `queue` holds many requests during a commit. `proxy` relays many small bodies and occasional large ones. `blobs` streams and caches large ones. */
export type MemoryProfile = "default" | "queue" | "proxy" | "blobs";

export interface AdminContext {
  nodeId: string;
  /** The workload that this node runs, which may be that of a different module. */
  workload: Workload;
  /** @throws ApiProblem if the node has not joined its cluster yet */
  listNodes: () => readonly NodeEntry[];
}

export interface WorkloadModule {
  system: SystemName;
  /** Only nodes of this system call it. The other workloads would cost them memory and a tenth of their start time. */
  load: (config: NodeConfig) => Promise<(context: WorkloadContext) => Workload>;
  /** The OpenAPI tags of its routes. */
  apiTags?: readonly { name: string; description: string }[];
  /** Routes under `/admin` that the nodes of every system serve, also in a standby region. */
  loadAdminRoutes?: () => Promise<(app: FastifyInstance, context: AdminContext) => void>;
  commands?: readonly WorkloadCommand[];
  loadRestoreNotice?: () => Promise<RestoreNotice>;
  verifyRestore?: RestoreVerifier;
  /**
   * Brings the bulk data that the restored keys refer to into the configured storage.
   * @throws Error with advice if any is missing, which fails the restore
   */
  completeRestore?: (restore: StagedRestore) => Promise<void>;
  /** Selects the V8 and malloc settings in cli/tuned-process.ts. */
  memoryProfile?: MemoryProfile;
}
