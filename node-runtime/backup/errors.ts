/** What goes wrong with backups: one sentence each, with what to do. Nothing was changed when one of them is thrown. */

export type BackupErrorCode =
  /** No backup with that id, none at all, or none that reaches the time. */
  | "backup-not-found"
  /** The content isn't what was stored: truncated, changed, missing. */
  | "backup-damaged"
  /** An object is in an archive tier, and must be restored from there before it can be read. */
  | "backup-archived"
  /** Its node ended before it was whole. */
  | "backup-unfinished"
  /** Changes between the full backup and the time are missing. */
  | "backup-gap"
  /** The password doesn't open it. */
  | "backup-wrong-key"
  | "backup-other-cluster"
  /** The location holds backups of an unrelated timeline, or the request matches several timelines. */
  | "backup-other-timeline"
  /** The backups cannot tell which writes were acknowledged before the target time. */
  | "backup-uncertain-time"
  /** Written by a newer release. */
  | "backup-from-future"
  /** The storage has no room. */
  | "backup-storage-full"
  | "backup-permission"
  /** The storage can't be reached, or answers in a way that isn't understood. */
  | "backup-storage-unavailable"
  /** Options that don't fit: no password, no bucket, … */
  | "backup-config"
  /** There is data already where the restore should go, or the node runs. */
  | "restore-target-in-use"
  /** The restored state isn't the one of the backup. */
  | "restore-mismatch"
  /** Too little room for a restore or a drill. */
  | "restore-no-room"
  /** The engine of the restored data could not be made. */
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
