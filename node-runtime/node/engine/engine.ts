/** A node's open storage engine: the embedded store, or an etcd member and the store on top of it. */
import type { Logger } from "pino";
import type { EtcdCluster } from "../../cluster/etcd-cluster.ts";
import type { StateSource } from "../../backup/types.ts";
import type { Store } from "../../store/store.ts";
import type { EtcdMaintenance } from "../../cluster/etcd-maintenance.ts";

export interface Engine {
  readonly store: Store;
  /** The source for backups. */
  readonly source: StateSource;
  /** Undefined on the embedded engine, which is a single-node cluster. */
  readonly cluster?: EtcdCluster;
  /** Maintenance operations on the node's own etcd; undefined if it has none. */
  readonly maintenance?: EtcdMaintenance | undefined;
  /** The Raft term. On the embedded engine, the number of times the node has started on its data. */
  readonly term: () => number;
  /** PID of the engine's process; undefined if there is none. */
  readonly pid: () => number | undefined;
  /** Returns the engine process's metrics for the node's /metrics. Never rejects. */
  readonly metricsText: () => Promise<string>;
  /** Transfers leadership before the node stops. Never rejects. */
  readonly stepDown: () => Promise<void>;
  /** Closes everything, and stops the engine's process last. */
  readonly close: () => Promise<void>;
}

export function logStoreHealth(log: Logger): (healthy: boolean, error?: { message: string } | null) => void {
  return (healthy, error) => {
    if (healthy) log.info("the store is accepting writes again");
    else log.error({ reason: error?.message }, "the store is not accepting writes");
  };
}
