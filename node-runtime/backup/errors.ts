/** Backup errors. Each message is one sentence that includes the remedy. An operation that throws one has changed nothing. */

export type BackupErrorCode =
  /** No backup has that id, none exists, or none covers the target time. */
  | "backup-not-found"
  /** The content is truncated, modified or missing. */
  | "backup-damaged"
  /** An object is in an archive tier, and must be restored from there before it can be read. */
  | "backup-archived"
  /** The node stopped before the backup was complete. */
  | "backup-unfinished"
  /** Changes between the full backup and the target time are missing. */
  | "backup-gap"
  /** The password does not decrypt the backup. */
  | "backup-wrong-key"
  | "backup-other-cluster"
  /** The location holds backups of an unrelated timeline, or the request matches several timelines. */
  | "backup-other-timeline"
  /** The backups do not record which writes were acknowledged before the target time. */
  | "backup-uncertain-time"
  /** Written by a newer release. */
  | "backup-from-future"
  | "backup-storage-full"
  | "backup-permission"
  /** The storage is unreachable or returned an unexpected response. */
  | "backup-storage-unavailable"
  /** Invalid options, such as a missing password or bucket. */
  | "backup-config"
  /** The restore target already contains data, or the node is running. */
  | "restore-target-in-use"
  /** The restored state differs from the backup. */
  | "restore-mismatch"
  /** Not enough disk space for a restore or a drill. */
  | "restore-no-room"
  /** The engine's data could not be built from the backup. */
  | "restore-failed";

export class BackupError extends Error {
  override readonly name = "BackupError";
  readonly code: BackupErrorCode;

  constructor(code: BackupErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

/** The cluster must not write to its backup location until the operator decides what happens there. */
export class TimelineConflictError extends BackupError {}
