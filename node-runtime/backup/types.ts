/**
 * Types shared by the backup modules. Backups are logical (keys and values at one revision), so they can be restored to a
 * cluster of any size and to either engine. Data flow: engine -> image or changes -> repository -> restore point -> new data
 * directory.
 */
import type { EncodedChanges } from "./repository/lines.ts";
import type { BackupErrorCode } from "./errors.ts";

/** One key of the state. The state excludes keys with a lease and host-specific keys. */
export interface StateEntry {
  readonly key: string;
  readonly value: string;
}

/** A snapshot of the entire state at one revision. */
export interface StateImage {
  readonly revision: number;
  /** When the revision was read. */
  readonly at: Date;
  /** When the read began: the image has every write acknowledged before. Default: `at`. */
  readonly began?: Date;
  /**
   * Pages, ascending by key (UTF-8 bytes). Can be iterated once.
   * @throws StoreError
   */
  entries(): AsyncIterable<readonly StateEntry[]>;
  /** Releases the resources that pin the revision. */
  close(): Promise<void>;
}

/** All changes of one revision. Each key appears at most once. */
export interface StateChange {
  readonly revision: number;
  /** When the node recorded it, in milliseconds since the epoch. It was committed at that time or earlier. */
  readonly at: number;
  /** It was acknowledged at this time or later. Null if the node replayed it from the store's history. */
  readonly earliest: number | null;
  /** A null value means that the key was deleted. */
  readonly changes: readonly { readonly key: string; readonly value: string | null }[];
}

/** The state changes of a batch of revisions that were observed together, encoded for a backup. */
export interface ChangeBatch {
  /** All revisions up to this one have been observed. */
  readonly revision: number;
  /** Milliseconds since the epoch. */
  readonly at: number;
  /** Every write acknowledged before this time is in an earlier batch. Null if that is not known. */
  readonly earliest: number | null;
  /** The number of revisions that change the state, and the first and last of them; 0 if there are none. */
  readonly count: number;
  readonly firstRevision: number;
  readonly lastRevision: number;
  /** When concatenated, these strings contain one line for each of those revisions. */
  readonly texts: readonly string[];
}

export interface StateSource {
  /** @throws StoreError */
  image(): Promise<StateImage>;
  /**
   * Streams every change starting at `fromRevision`, in revision order, until the signal aborts.
   * @throws RevisionCompactedError (from the iterator) if that revision has been compacted
   */
  changes(fromRevision: number, signal: AbortSignal): AsyncIterable<ChangeBatch>;
}

export interface StateOwner {
  /** cluster.name */
  readonly cluster: string;
  readonly system: string;
}

export type BackupKind = "full" | "delta";

/** One history of a cluster. A restore starts a new timeline, and so does a new cluster with the same name. */
export interface Timeline {
  readonly timeline: string;
  /** Orders the timelines at a location without a clock: the most recent writer has the highest generation. */
  readonly generation: number;
  /** The timelines that it was restored from, nearest first. */
  readonly ancestors: readonly string[];
}

/** An object whose content is compressed and encrypted. */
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

/** A backup's metadata. It is stored as snake_case JSON and encrypted like the content. */
export interface BackupRecord extends StateOwner, Timeline {
  /** 1: written before timelines existed. 3: has datasets, which earlier releases must not ignore. */
  readonly format: 1 | 2 | 3;
  readonly datasets?: DatasetSnapshot;
  /** Id of the backup that it follows. Null for the first backup of a new cluster, and in format 1. */
  readonly parent: string | null;
  /** `full-20261121T020000Z-4711-9f2c`: kind, time of its state in UTC, last revision in it, and four random digits. */
  readonly id: string;
  readonly kind: BackupKind;
  /** The node that created the backup, and its release. */
  readonly nodeId: string;
  readonly version: string;
  /** The point that `restore` selected in the node's config at the time, which proves that the option is a leftover. */
  readonly restoreTarget?: string;
  /** First revision of a delta, or the image's revision for a full backup. */
  readonly fromRevision: number;
  readonly toRevision: number;
  /** No change in a delta was acknowledged before this time. */
  readonly fromTime: Date;
  /** Every write acknowledged before this time is in the backup or in its predecessors. */
  readonly toTime: Date;
  /** Every change in it was committed by this time. */
  readonly recordedAt: Date;
  /** Full backups only: the time before this backup that retention does not count as age (see retention.ts). */
  readonly uncountedMilliseconds: number;
  /** Number of entries (full backup) or changes (delta). */
  readonly items: number;
  /**
   * Hex SHA-256 of the state (full backup, see {@link import("./repository/state-digest.ts").StateDigest}) or of the content
   * (delta).
   */
  readonly digest: string;
  /** Size of the stored object. */
  readonly sizeBytes: number;
  /** Hex SHA-256 of the stored object. */
  readonly storedDigest: string;
  readonly tookMilliseconds: number;
}

/** A restorable state: a full backup and the subsequent changes up to a point in time. */
export interface RestorePoint extends StateOwner {
  readonly full: BackupRecord;
  readonly deltas: readonly BackupRecord[];
  /** The last revision in it, and its time. */
  readonly revision: number;
  readonly at: Date;
  /** Caveats that the operator must know before relying on this restore point. */
  readonly warnings: readonly string[];
}

/** An opened restore point. Its content is verified against the recorded digests during iteration. */
export interface RestoredState {
  readonly point: RestorePoint;
  /**
   * Pages, ascending by key. The data is verified only once iteration completes. Can be iterated once.
   * @throws BackupError
   */
  entries(): AsyncIterable<readonly StateEntry[]>;
}

/** Records that the backups are current up to a time, although no backup was written because nothing changed. */
export interface StoredCoverage extends StateOwner {
  readonly timeline: string;
  /** The state has not changed between this revision and `revision`. */
  readonly storedRevision: number;
  /** The store's revision at time `at`. */
  readonly revision: number;
  readonly at: Date;
}

/** The cluster that writes backups to a location. A cluster restored from them has the same name and a new timeline. */
export interface LocationOwner extends StateOwner {
  readonly timeline: string;
  /** When the cluster last renewed its claim. */
  readonly at: Date;
}

export interface RestoreRequest {
  /** Id of a full backup, or `latest`. Only `latest` includes the changes after the full backup. */
  readonly backupId: string;
  /** Restore to this time instead. */
  readonly at?: Date | undefined;
  /** If `at` cannot be resolved exactly, restore the last certain state before it. */
  readonly roundDown?: boolean | undefined;
  /** Restore to this revision instead. */
  readonly revision?: number | undefined;
  /** Default: the newest timeline that reaches back to the target. */
  readonly timeline?: string | undefined;
  /** If several clusters share the location, this one's backups are used. */
  readonly owner?: StateOwner | undefined;
  /** The location is a replica whose files arrive in any order, so `latest` means the newest complete state. */
  readonly copied?: boolean | undefined;
}

export interface BackupAuthor extends StateOwner {
  readonly nodeId: string;
  readonly version: string;
  readonly now: () => number;
  readonly getRestoreTarget?: () => string | undefined;
}

export type BackupWriter = BackupAuthor & Timeline;

export type FullBackupLinks = Pick<BackupRecord, "parent" | "uncountedMilliseconds">;

export interface DeltaContent extends Pick<BackupRecord, "parent" | "fromTime" | "toTime" | "recordedAt"> {
  /** The revision after the last stored one. */
  readonly fromRevision: number;
  /** The delta covers all revisions up to this one, even if the last of them did not change the state. */
  readonly toRevision: number;
  /** Consecutive batches in revision order. Their buffers are reused once they are stored. */
  readonly changes: readonly EncodedChanges[];
}

export interface BackupInProgress extends Pick<BackupRecord, "id" | "kind"> {
  readonly since: Date;
  /** How many of the datasets' files are stored. */
  readonly files: number;
  readonly totalFiles: number;
}

export interface BackupListing {
  readonly backups: readonly BackupRecord[];
  readonly problems: readonly BackupProblem[];
}

/** An unusable backup. `reason` is a sentence that names it. */
export interface BackupProblem {
  readonly id: string;
  readonly code: BackupErrorCode;
  readonly reason: string;
}
