/**
 * The keys through which members coordinate their Weaviate instances (format version 3). They describe one cluster's hosts,
 * so they are neither backed up nor replicated.
 */
import type { PutOperation } from "../../../store/store.ts";

export const recordsPrefix = "vectors/weaviate/";

/** The password of all instances. It exists once the first instance has bootstrapped Weaviate's Raft. */
export const secretKey = `${recordsPrefix}secret`;
export const progressKey = `${recordsPrefix}progress`;
/** The number of replicas that still have to be copied, moved or removed. */
export const pendingMovesKey = `${recordsPrefix}pending-moves`;
/** Written after a crash or a replica copy. Writes before its revision may be missing from an instance's indexes. */
export const suspectWritesKey = `${recordsPrefix}suspect-writes`;
/** Exists while the leader repairs the indexes. The value is a `RepairProgress`. */
export const repairKey = `${recordsPrefix}repair`;
/** Followed by the UID of a collection that has lost a shard. Its searches fail while the key exists. */
export const incompletePrefix = `${recordsPrefix}incomplete/`;
/** Followed by `UID/ID` of a document that Weaviate rejects. The value is Weaviate's error. */
export const rejectedPrefix = `${recordsPrefix}rejected/`;
/** The format version that all nodes can read. Without the key, it is 2. */
export const formatKey = `${recordsPrefix}format`;
/** Followed by a collection's UID. The value is a `ClassRecord`. Without it, the collection has generation 0. */
export const classesPrefix = `${recordsPrefix}classes/`;
export const instancesPrefix = `${recordsPrefix}instances/`;

/** How current an instance's replicas are. */
export interface Freshness {
  /** Set while its replicas may differ from etcd. It grows with each document checked and each KiB received. */
  readonly catchUp?: number | undefined;
  /** The UIDs of the collections that may differ, if the others do not. */
  readonly staleCollections?: readonly string[] | undefined;
  /** It has checked the changes up to this revision. It records that only to pass {@link Progress.skipped}. */
  readonly checked?: number | undefined;
}

/** A Weaviate process with one data directory. A member that has lost the directory registers a new instance. */
export interface Instance extends Freshness {
  /** Its node name in Weaviate, and the name of its directory. */
  readonly name: string;
  readonly nodeId: string;
  readonly host: string;
  readonly port: number;
  /** `joining`: not in Weaviate's Raft yet. `draining`: its replicas move away. `retired`: it never runs again. */
  readonly state: "joining" | "active" | "draining" | "retired";
  readonly diskFull: boolean;
  /** Increases with each start, so that an older copy of its directory is detected. */
  readonly launch?: number | undefined;
  /** The number of crashes since its last repair, if there were any. */
  readonly unrepairedCrashes?: number | undefined;
  /** Set from a crash until a repair has checked its graphs. That repair may still fail, because documents are lost. */
  readonly hasDamagedGraphs?: true | undefined;
  /** The number of replicas that were copied to it since its last repair, if there were any. */
  readonly unrepairedCopies?: number | undefined;
}

/** How far the leader has got with the changes of documents. */
export interface Progress {
  /** Weaviate has all changes up to this revision, except the documents under {@link rejectedPrefix}. */
  readonly applied: number;
  /** The changes up to this revision have been verified and offloaded. */
  readonly settled: number;
  /** The size of the documents between the two. */
  readonly backlogBytes: number;
  /** The last revision that was applied while an instance was down, by its name. */
  readonly skipped?: Readonly<Record<string, number>> | undefined;
  /** Why Weaviate has not accepted the next change. */
  readonly failure?: string | undefined;
}

export function putInstance(instance: Instance): PutOperation {
  return { operation: "put", key: instancesPrefix + instance.name, value: JSON.stringify(instance) };
}
