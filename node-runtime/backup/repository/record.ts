/** The stored format of a backup record: JSON with snake_case keys. */
import { randomBytes } from "node:crypto";
import { checksumOf, type NodeConfig } from "@quorumkit/schema";
import * as z from "zod";
import { BackupError } from "../errors.ts";
import type { BackupRecord, DatasetSnapshot } from "../types.ts";

/** The newest format that this release reads. A record is written in the oldest format that can express it. */
const recordFormat = 3;

/** The timeline of format 1 records, which have no timeline field. */
export const legacyTimeline = "legacy";

/** Far larger than any stored record. */
export const maxRecordBytes = 256 * 1024;

const hexDigest = z.string().regex(/^[0-9a-f]{64}$/, "a SHA-256 in hex");

const formatOne = z.object({
  format: z.literal(1),
  id: z.string(),
  kind: z.enum(["full", "delta"]),
  cluster: z.string(),
  system: z.string(),
  node_id: z.string(),
  version: z.string(),
  from_revision: z.int().nonnegative(),
  to_revision: z.int().nonnegative(),
  from_time: z.iso.datetime(),
  to_time: z.iso.datetime(),
  items: z.int().nonnegative(),
  digest: hexDigest,
  size_bytes: z.int().nonnegative(),
  stored_digest: hexDigest,
  took_milliseconds: z.number().nonnegative(),
  // Without encryption, only this checksum detects a change to the fields above.
  checksum: hexDigest,
});

const formatTwo = formatOne.extend({
  format: z.literal(2),
  timeline: z.string().regex(/^[0-9a-f]{16}$/),
  generation: z.int().positive(),
  ancestors: z.array(z.string()),
  parent: z.string().nullable(),
  recorded_at: z.iso.datetime(),
  uncounted_milliseconds: z.int(),
  // Releases that do not know this field ignore it.
  restore_target: z.string().optional(),
});

const formatThree = formatTwo.extend({
  format: z.literal(3),
  datasets: z.object({
    names: z.array(z.string()),
    bytes: z.int().nonnegative(),
    manifest: z.object({ name: z.string(), size_bytes: z.int().nonnegative(), stored_digest: hexDigest }),
  }),
});

/** Returns undefined unless the option selects a state before the latest. */
export function toRestoreTarget(restore: NodeConfig["restore"]): string | undefined {
  const { at = "latest", revision, versionsAt } = restore ?? {};
  if (at === "latest" && (revision ?? versionsAt) === undefined) return undefined;
  return JSON.stringify({ at, revision, versions_at: versionsAt });
}

/** Returns the fields shared by record files and API responses. The duration is omitted because its name differs. */
export function recordFields(record: BackupRecord) {
  return {
    id: record.id,
    kind: record.kind,
    cluster: record.cluster,
    system: record.system,
    timeline: record.timeline,
    parent: record.parent,
    node_id: record.nodeId,
    version: record.version,
    from_revision: record.fromRevision,
    to_revision: record.toRevision,
    from_time: record.fromTime.toISOString(),
    to_time: record.toTime.toISOString(),
    items: record.items,
    digest: record.digest,
    size_bytes: record.sizeBytes,
    stored_digest: record.storedDigest,
  };
}

export function encodeRecord(record: BackupRecord): Buffer {
  const { datasets } = record;
  const fields = {
    format: datasets === undefined ? 2 : 3,
    ...recordFields(record),
    generation: record.generation,
    ancestors: record.ancestors,
    recorded_at: record.recordedAt.toISOString(),
    uncounted_milliseconds: record.uncountedMilliseconds,
    took_milliseconds: record.tookMilliseconds,
    ...(record.restoreTarget !== undefined && { restore_target: record.restoreTarget }),
    ...(datasets && { datasets: encodeDatasets(datasets) }),
  };
  return Buffer.from(JSON.stringify({ ...fields, checksum: checksumOf(fields) }));
}

type StoredDatasets = z.infer<typeof formatThree>["datasets"];

function encodeDatasets({
  names,
  bytes,
  manifest: { name, sizeBytes, storedDigest },
}: DatasetSnapshot): StoredDatasets {
  return { names: [...names], bytes, manifest: { name, size_bytes: sizeBytes, stored_digest: storedDigest } };
}

function decodeDatasets({ names, bytes, manifest }: StoredDatasets): DatasetSnapshot {
  const { name, size_bytes: sizeBytes, stored_digest: storedDigest } = manifest;
  return { names, bytes, manifest: { name, sizeBytes, storedDigest } };
}

/** @throws BackupError backup-damaged, backup-from-future */
export function decodeRecord(id: string, bytes: Uint8Array): BackupRecord {
  const corrupted = (reason: string, cause?: unknown): BackupError =>
    new BackupError("backup-damaged", `the record of backup ${id} is corrupted: ${reason}`, { cause });
  let value: unknown;
  try {
    value = JSON.parse(new TextDecoder("utf-8", { fatal: true }).decode(bytes));
  } catch (error) {
    throw corrupted(bytes.length === 0 ? "it is empty" : "it is not valid JSON", error);
  }
  const format = z.object({ format: z.number() }).safeParse(value).data?.format;
  if (format !== undefined && format > recordFormat) {
    throw new BackupError(
      "backup-from-future",
      `backup ${id} has format ${format}, but this release supports formats up to ${recordFormat}: use the release that wrote it, or a later one`,
    );
  }
  const parsed = (format === 1 ? formatOne : format === 3 ? formatThree : formatTwo).safeParse(value);
  if (!parsed.success) {
    const issue = parsed.error.issues[0];
    throw corrupted(`${issue?.path.join(".") ?? ""}: ${issue?.message ?? "unknown"}`, parsed.error);
  }
  const fields = parsed.data;
  if (checksumOf({ ...(value as object), checksum: undefined }) !== fields.checksum)
    throw corrupted("its checksum does not match");
  if (fields.id !== id) throw corrupted(`it belongs to ${fields.id}`);
  const added = fields.format === 1 ? undefined : fields;
  return {
    id,
    format: fields.format,
    ...(fields.format === 3 ? { datasets: decodeDatasets(fields.datasets) } : {}),
    timeline: added?.timeline ?? legacyTimeline,
    generation: added?.generation ?? 0,
    ancestors: added?.ancestors ?? [],
    parent: added?.parent ?? null,
    recordedAt: new Date(added?.recorded_at ?? fields.to_time),
    uncountedMilliseconds: added?.uncounted_milliseconds ?? 0,
    ...(added?.restore_target !== undefined && { restoreTarget: added.restore_target }),
    kind: fields.kind,
    cluster: fields.cluster,
    system: fields.system,
    nodeId: fields.node_id,
    version: fields.version,
    fromRevision: fields.from_revision,
    toRevision: fields.to_revision,
    fromTime: new Date(fields.from_time),
    toTime: new Date(fields.to_time),
    items: fields.items,
    digest: fields.digest,
    sizeBytes: fields.size_bytes,
    storedDigest: fields.stored_digest,
    tookMilliseconds: fields.took_milliseconds,
  };
}

/** The metadata that is encoded in a backup's id. The time is truncated to seconds. */
export type RecordId = Pick<BackupRecord, "kind" | "toTime" | "toRevision">;

/**
 * Returns an id like `full-20261121T020000Z-4711-9f2c`. The suffix is random because two leaders may back up the same
 * revision at once.
 */
export function newRecordId({ kind, toTime, toRevision }: RecordId): string {
  const time = toTime.toISOString().replace(/[-:]|\.\d+/g, "");
  return `${kind}-${time}-${toRevision}-${randomBytes(2).toString("hex")}`;
}

/** Returns undefined if `id` is not a backup id. */
export function parseRecordId(id: string): RecordId | undefined {
  const match = /^(full|delta)-(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z-(\d{1,16})-[0-9a-f]{4}$/.exec(id);
  if (match === null) return undefined;
  const [, kind, year, month, day, hour, minute, second, revision] = match;
  const toTime = new Date(`${year}-${month}-${day}T${hour}:${minute}:${second}Z`);
  if (Number.isNaN(toTime.getTime())) return undefined;
  return { kind: kind === "full" ? "full" : "delta", toTime, toRevision: Number(revision) };
}

export function objectNames(id: string): { readonly content: string; readonly record: string } {
  const folder = id.startsWith("delta-") ? "delta" : "full";
  return { content: `${folder}/${id}.data`, record: `${folder}/${id}.json` };
}
