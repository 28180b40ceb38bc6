/** The bodies of `/api/v1/backups`, which the routes share with their clients. */
import * as z from "zod";

/** The result of a restore drill. The CLI output, the store and the API all use this JSON format. */
export const drillResult = z.object({
  at: z.iso.datetime().describe("When the drill started"),
  succeeded: z.boolean().describe("Whether the restored state matched the backup"),
  backup: z.string().nullable().describe("The ID of the full backup; null if none was found"),
  rpo_seconds: z.number().min(0).nullable().describe("The age of the restored state when the drill started (RPO)"),
  rto_seconds: z
    .number()
    .min(0)
    .nullable()
    .describe("The time from the start of the drill until the restored node was ready (RTO)"),
  reason: z.string().nullable().describe("Why the drill failed; null if it passed"),
});

const byKind = z.object({ full: z.number().nullable(), delta: z.number().nullable() });

export const backupResponse = z.object({
  id: z.string(),
  kind: z.enum(["full", "delta"]),
  cluster: z.string(),
  system: z.string(),
  timeline: z.string().describe("Timeline that the backup belongs to. Every restore starts a new timeline"),
  parent: z.string().nullable().describe("ID of the preceding backup. Null for a cluster's first backup"),
  node_id: z.string().describe("Node that created the backup"),
  version: z.string(),
  from_revision: z.int().describe("First revision in an incremental backup, or the snapshot revision of a full backup"),
  to_revision: z.int(),
  from_time: z.iso.datetime(),
  to_time: z.iso.datetime().describe("Latest point in time that this backup can restore"),
  items: z.int().describe("Number of keys in a full backup, or of changed revisions or keys in an incremental backup"),
  digest: z.string().describe("SHA-256 of the state (full backup) or of the content (incremental backup)"),
  size_bytes: z.int().describe("Size in the backup storage"),
  stored_digest: z.string().describe("SHA-256 of the stored bytes"),
  took_ms: z.number(),
});

export const latestResponse = z.object({
  last_success: z.iso.datetime().nullable().describe("Start time of the latest full backup. Null if there is none"),
  last_full: z.string().nullable().describe("ID of the latest full backup"),
  last_verified: z.iso
    .datetime()
    .nullable()
    .describe("Time of the latest verification by a test restore. Null if there is none"),
  verified: z.string().nullable().describe("ID of the latest verified backup"),
  covered_until: z.iso
    .datetime()
    .nullable()
    .describe("All changes up to this time are backed up. Null before the first backup"),
  place: z.string().nullable(),
  size_bytes: byKind,
  took_ms: byKind,
  stored: byKind,
  drill: drillResult.nullable().describe("The latest restore drill. Null if there is none"),
});

const copyResponse = z.object({
  name: z.string(),
  place: z.string().nullable().describe("A directory or s3://bucket/prefix. Null before the first attempt to copy"),
  covered_until: z.iso
    .datetime()
    .nullable()
    .describe("The copy has all changes up to this time. Null before its first backup"),
  failure: z.string().nullable().describe("Why the latest attempt to update the copy failed. Null if it succeeded"),
});

const inProgressResponse = backupResponse.pick({ id: true, kind: true }).extend({
  since: z.iso.datetime(),
  files: z.int().describe("Number of the datasets' files that are stored so far"),
  total_files: z.int(),
});

export const backupsResponse = z.object({
  place: z.string().describe("Backup location: a directory or s3://bucket/prefix"),
  encrypted: z.boolean(),
  timeline: z.string().describe("The cluster's current timeline"),
  made_by: z.string().describe("Node that writes the cluster's backups and produced this response"),
  total: z.int().describe("Number of stored backups, regardless of limit"),
  backups: z.array(backupResponse).describe("Newest first"),
  problems: z.array(z.object({ id: z.string(), code: z.string(), reason: z.string() })).describe("Unusable backups"),
  latest: latestResponse,
  next_at: z.iso.datetime().nullable().describe("Time of the next scheduled full backup"),
  running: z
    .object({ since: z.iso.datetime(), entries: z.int().describe("Number of keys read so far") })
    .nullable()
    .describe("The full backup in progress. Null if none is running"),
  in_progress: z
    .array(inProgressResponse)
    .optional()
    .describe("The full and incremental backups that are being written"),
  failure: z.string().nullable().describe("Why full backups are failing. Null if they are not"),
  copies: z.array(copyResponse).optional().describe("The state of each of backup.copies"),
});

/** The longest that a timer allows. A backup has no deadline: it fails if its storage makes no progress. */
export const backupTimeoutMilliseconds = 2 ** 31 - 1;
