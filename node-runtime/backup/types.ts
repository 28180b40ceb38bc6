/**
 * What the parts of backups say to each other. A backup is logical: keys and values as of one revision, so that it can be
 * restored to a cluster of any size and on either engine. The flow: engine -> image or changes -> repository -> restore
 * point -> a new data directory.
 */
import type { EncodedChanges } from "./repository/lines.ts";
import type { BackupErrorCode } from "./errors.ts";

/** One key of the state. Keys that end with a lease aren't in it, nor those that belong to its machines. */
export interface StateEntry {
  readonly key: string;
  readonly value: string;
}

/** The whole state as of one revision. */
export interface StateImage {
  readonly revision: number;
  /** When the revision was read. */
  readonly at: Date;
  /** When the read began: the image has every write acknowledged before. Default: `at`. */
  readonly began?: Date;
  /** Pages, ascending by key (UTF-8 bytes). Can be iterated once. @throws StoreError */
  entries(): AsyncIterable<readonly StateEntry[]>;
  /** Releases what holds the revision. */
  close(): Promise<void>;
}

/** All that one revision changed; a key is there once. */
export interface StateChange {
  readonly revision: number;
  /** When the node recorded it, in milliseconds since the epoch. It was committed at that time or earlier. */
  readonly at: number;
  /** It was acknowledged at this time or later. Null if the node replayed it from the store's history. */
  readonly earliest: number | null;
  /** A value of null: the key is gone. */
  readonly changes: readonly { readonly key: string; readonly value: string | null }[];
}

/** What revisions that were seen at one time have changed of the state, on its way into a backup. */
export interface SeenChanges {
  /** Up to here all is seen. */
  readonly revision: number;
  /** Milliseconds since the epoch. */
  readonly at: number;
  /** Every write acknowledged before this time is in an earlier batch. Null if that is not known. */
  readonly earliest: number | null;
  /** Revisions that change the state: how many, the first and the last; 0 where there is none. */
  readonly count: number;
  readonly firstRevision: number;
  readonly lastRevision: number;
  /** One after the other: a line for each of these. */
  readonly texts: readonly string[];
}

/** Where images and changes come from: the open store of a node. */
export interface StateSource {
  /** @throws StoreError */
  image(): Promise<StateImage>;
  /**
   * Every change from a revision on, as it happens, by ascending revisions. Iterating ends with the signal.
   * @throws RevisionCompactedError (by the iterator) when the history doesn't reach back that far
   */
  changes(fromRevision: number, signal: AbortSignal): AsyncIterable<SeenChanges>;
}

/** Whose state it is. */
export interface StateOwner {
  /** cluster.name */
  readonly cluster: string;
  readonly system: string;
}

export type BackupKind = "full" | "delta";

/** One history of a cluster. A restore starts a new timeline, and so does a new cluster with the same name. */
export interface Timeline {
  readonly timeline: string;
  /** Orders the timelines at a location without a clock: the one that wrote there last has the highest. */
  readonly generation: number;
  /** The timelines that it was restored from, nearest first. */
  readonly ancestors: readonly string[];
}

/** An object with compressed and encrypted content. */
export interface StoredBlob {
  readonly name: string;
  /** The size and SHA-256 of the object as it is stored. */
  readonly sizeBytes: number;
  readonly storedDigest: string;
}

/** The files of the datasets at the time of a backup. */
export interface DatasetSnapshot {
  readonly names: readonly string[];
  /** The total size of the files on a node. */
  readonly bytes: number;
  readonly manifest: StoredBlob;
}

/** What is known of a backup without reading its content. In files as JSON, snake_case, encrypted like the content. */
export interface BackupRecord extends StateOwner, Timeline {
  /** 1: written before timelines existed. 3: has datasets, which earlier releases must not ignore. */
  readonly format: 1 | 2 | 3;
  readonly datasets?: DatasetSnapshot;
  /** Id of the backup that it follows. Null for the first backup of a new cluster, and in format 1. */
  readonly parent: string | null;
  /** `full-20261121T020000Z-4711-9f2c`: kind, time of its state in UTC, last revision in it, and four random digits. */
  readonly id: string;
  readonly kind: BackupKind;
  /** Node that made it, with its release. */
  readonly nodeId: string;
  readonly version: string;
  /** First revision of its changes; that of the image for a full one. */
  readonly fromRevision: number;
  readonly toRevision: number;
  /** No change in a delta was acknowledged before this time. */
  readonly fromTime: Date;
  /** Every write acknowledged before this time is in the backup or in its predecessors. */
  readonly toTime: Date;
  /** Every change in it was committed by this time. */
  readonly recordedAt: Date;
  /** Of a full backup: the time up to it that does not count as age in retention (see retention.ts). */
  readonly uncountedMilliseconds: number;
  /** Entries of a full one, changes of a delta. */
  readonly items: number;
  /**
   * SHA-256 over the state of a full one ({@link import("./repository/state-digest.ts").StateDigest}), over the content
   * of a delta. Hex.
   */
  readonly digest: string;
  /** As stored. */
  readonly sizeBytes: number;
  /** SHA-256 of what is stored. Hex. */
  readonly storedDigest: string;
  /** Time that making it took. */
  readonly tookMilliseconds: number;
}

/** A state that can be given back: a full backup and the changes since, up to a time. */
export interface RestorePoint extends StateOwner {
  readonly full: BackupRecord;
  readonly deltas: readonly BackupRecord[];
  /** The last revision in it, and its time. */
  readonly revision: number;
  readonly at: Date;
  /** What the operator has to know before relying on it. */
  readonly warnings: readonly string[];
}

/** A restore point that was read: checked against the digests in its records while it is iterated. */
export interface RestoredState {
  readonly point: RestorePoint;
  /** Pages, ascending by key. Only what was iterated to its end is sure. Can be iterated once. @throws BackupError */
  entries(): AsyncIterable<readonly StateEntry[]>;
}

/** Everything up to a time is in the storage, though nothing was stored for it. */
export interface StoredCoverage extends StateOwner {
  readonly timeline: string;
  /** Nothing of the state has changed after this revision, */
  readonly storedRevision: number;
  /** up to this one, */
  readonly revision: number;
  /** which was the current one at this time. */
  readonly at: Date;
}

/** The cluster that writes backups to a location. A cluster restored from them has the same name and a new timeline. */
export interface PlaceOwner extends StateOwner {
  readonly timeline: string;
  /** When it last said that it makes them. */
  readonly at: Date;
}

/** Which state is wanted. */
export interface RestoreRequest {
  /** Id of a full backup, or `latest`. With `latest` the changes after it are taken along, with an id none. */
  readonly backupId: string;
  /** The state of this time instead. */
  readonly at?: Date | undefined;
  /** The state of this revision instead. */
  readonly revision?: number | undefined;
  /** Default: the newest timeline that reaches back to the target. */
  readonly timeline?: string | undefined;
  /** If several clusters share the location, this one's backups are used. */
  readonly owner?: StateOwner | undefined;
  /** The place is a copy, whose files arrive in any order: `latest` is the newest state that is whole. */
  readonly copied?: boolean | undefined;
}

/** Where backups lie. */
export interface BackupRepository {
  /** Stores a full backup; it is listed once it is complete. @throws BackupError */
  writeFull(image: StateImage, writer: BackupWriter, links?: FullBackupLinks): Promise<BackupRecord>;
  /** Stores changes of consecutive revisions (those without a change may be left out). @throws BackupError */
  writeDelta(changes: DeltaContent, writer: BackupWriter): Promise<BackupRecord>;
  /** Remembers that nothing has changed; one before is forgotten. @throws BackupError */
  markCovered(coverage: StoredCoverage): Promise<void>;
  /** Undefined where no cluster of that name has said so. @throws BackupError */
  ownerOf(owner: StateOwner): Promise<PlaceOwner | undefined>;
  /** Says whose backups these are; what it said before is forgotten. @throws BackupError */
  markOwner(owner: PlaceOwner): Promise<void>;
  /** Ends what nodes that were killed have begun to store: only for the one that makes the backups. @throws BackupError */
  endUnfinished(): Promise<void>;
  /** Whether a backup is still there. @throws BackupError */
  has(id: string): Promise<boolean>;
  /**
   * Ordered by generation and revision. What is not complete, or can't be read, comes as a problem.
   * @throws BackupError when nothing can be listed
   */
  list(): Promise<BackupListing>;
  /** @throws BackupError: no such backup, nothing that reaches the time, a gap in the changes, … */
  find(request: RestoreRequest): Promise<RestorePoint>;
  /** @throws BackupError */
  open(point: RestorePoint): Promise<RestoredState>;
  /** Writes and verifies the datasets of a restore point in new directories. @throws BackupError, errors of the file system */
  restoreDatasets(point: RestorePoint, locate: (dataset: string) => string, signal?: AbortSignal): Promise<void>;
  /** Removes the files of the writer's timeline and its ancestors that no backup needs any more. @throws BackupError */
  removeUnusedFiles(writer: BackupWriter): Promise<void>;
  /** Complete backups and those that are listed as problems. What isn't there counts as removed. @throws BackupError */
  remove(ids: readonly string[]): Promise<void>;
  /** Where it is, for people, without secrets: `/mnt/backups/orders`, `s3://bucket/orders`. */
  readonly place: string;
  close(): Promise<void>;
}

export interface BackupMaker extends StateOwner {
  readonly nodeId: string;
  readonly version: string;
  readonly now: () => number;
}

export type BackupWriter = BackupMaker & Timeline;

export type FullBackupLinks = Pick<BackupRecord, "parent" | "uncountedMilliseconds">;

export interface DeltaContent extends Pick<BackupRecord, "parent" | "fromTime" | "toTime" | "recordedAt"> {
  /** The revision after the last one that is stored already. */
  readonly fromRevision: number;
  /** All changes up to this revision are in it, also where the last ones changed nothing of the state. */
  readonly toRevision: number;
  /** In the order of their revisions; one after the other. Their memory is written over once they are stored. */
  readonly changes: readonly EncodedChanges[];
}

export interface BackupListing {
  readonly backups: readonly BackupRecord[];
  readonly problems: readonly BackupProblem[];
}

/** A backup that can't be used. `reason` is a sentence that names it. */
export interface BackupProblem {
  readonly id: string;
  readonly code: BackupErrorCode;
  readonly reason: string;
}
