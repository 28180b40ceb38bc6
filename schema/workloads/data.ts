/** Types for declaring a workload's data. Nothing has a default, so that no data is left out of backups by accident. */
import type { NodeConfig } from "../node-config.ts";

interface KeyspaceBase {
  /** Starts with the workload's name and a slash, and does not overlap the prefix of another keyspace. */
  prefix: `${string}/`;
  backup: boolean;
}

/** Each region has its own keys. */
interface RegionalKeyspace extends KeyspaceBase {
  replication: "regional";
}

/** The keys are replicated to standby regions. */
export interface ReplicatedKeyspace extends KeyspaceBase {
  replication: "standby";
  /**
   * Whether a change is a client write rather than an index update or cleanup. After a failover, a region lists its
   * unreplicated client writes.
   * @param value null if the key was deleted
   */
  isClientWrite: (key: string, value: string | null) => boolean;
  /** Returns a value as that list shows it. Default: as it is stored. */
  formatValue?: (key: string, value: string) => string;
}

/** The keys with one prefix in the cluster's store. */
export type Keyspace = RegionalKeyspace | ReplicatedKeyspace;

/**
 * Bulk data: the files in `<data directory>/<name>` of a member. A restore is consistent with the keys only if the workload
 * follows the rules in docs/workloads.md, "Rules for workload authors".
 */
export type Dataset = {
  name: string;
  /** Only the workload can replicate a dataset. Unless it is `managed`, `standby` therefore rules out standby regions. */
  replication: Keyspace["replication"];
  /** Its location, if an option can change it. */
  directory?: (config: NodeConfig) => string;
} & (
  | {
      kind: "primary";
      backup: boolean;
      /**
       * The workload copies the files between members and regions, and lists and reads them for backups. Otherwise a dataset
       * that is backed up rules out several members.
       */
      managed?: true;
    }
  /** The workload rebuilds it from its other data if the directory is empty or missing. A restore empties it. */
  | { kind: "derived"; backup: false }
);

export interface WorkloadData {
  /** The workload can write no other keys. */
  keyspaces: readonly Keyspace[];
  /**
   * The keyspace whose values the workload moves from etcd to its cluster engine. Backups and standby regions still see the
   * values. With it, a single node can also grow into a cluster: its state moves from SQLite to etcd and the engine.
   */
  offload?: { prefix: KeyspaceBase["prefix"]; isEnabled: (config: NodeConfig) => boolean };
  datasets: readonly Dataset[];
  /** How many members hold each item outside the Raft log. Undefined if the members hold none with this config. */
  replicationFactor?: (config: NodeConfig) => number | undefined;
  /** The workload's section (snake_case) for the temporary node of a restore drill, which must not use the real node's engine. */
  drillOptions: Readonly<Record<string, unknown>>;
}

/** Whether the workload runs only in the primary region. A standby then rejects all of its writes. */
export function hasReplicatedData({ keyspaces, datasets }: WorkloadData): boolean {
  return [...keyspaces, ...datasets].some(({ replication }) => replication === "standby");
}

/** Whether members hold copies of data outside the Raft log. The workload must then implement `redundancy`. */
export function hasMemberCopies({ offload, datasets }: WorkloadData): boolean {
  return offload !== undefined || datasets.some((dataset) => "managed" in dataset);
}
