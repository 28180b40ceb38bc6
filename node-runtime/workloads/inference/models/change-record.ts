/** The record of a model's last change through the gateway, and what it means for each copy of the model. Pure. */
import * as z from "zod";
import { hasSharedUrl } from "../fleet/server-identity.ts";
import type { AnnouncedBackend, ModelCopy } from "../types.ts";

/** All fields but `at` have a default, so the tombstone of an earlier release is a valid record. */
export const changeRecordSchema = z.object({
  /** Milliseconds since the epoch. */
  at: z.number(),
  /** The digests of the new build; empty after a delete. Ollama's digest can depend on its models directory. */
  digests: z.array(z.string()).default([]),
  /** Whether the build came from the registry in its name, over HTTPS. */
  pulled: z.boolean().default(false),
  /** The copies that this and earlier changes replaced, newest first. */
  superseded: z.array(z.object({ digest: z.string(), modified_at: z.string() })).default([]),
  /** The servers that responded during the change. */
  reached: z.array(z.string()).default([]),
  /** The servers that received the new build. */
  updated: z.array(z.string()).default([]),
});

export type ChangeRecord = z.output<typeof changeRecordSchema>;

type Server = Pick<AnnouncedBackend, "id" | "via" | "url">;
type CopyIdentity = Pick<ModelCopy, "digest" | "modifiedAt">;

const maxSuperseded = 256;

/** Several nodes can announce one server, each under its own ID. */
function getServerName(server: Server): string {
  return hasSharedUrl(server) ? server.url.replace(/\/+$/, "") : server.id;
}

export interface ChangeResult {
  digests: readonly string[];
  pulled: boolean;
  /** All copies that were seen before and after the change. */
  seen: readonly CopyIdentity[];
  reached: readonly Server[];
  updated: readonly Server[];
}

export function createRecord(result: ChangeResult, previous: ChangeRecord | undefined, at: number): ChangeRecord {
  const superseded = [
    ...result.seen.map(({ digest, modifiedAt }) => ({ digest, modified_at: modifiedAt })),
    ...(previous?.digests ?? []).map((digest) => ({ digest, modified_at: "" })),
    ...(previous?.superseded ?? []),
  ].filter(({ digest }) => !result.digests.includes(digest));
  const distinct = new Map(superseded.map((copy) => [`${copy.digest} ${copy.modified_at}`, copy]));
  return {
    at,
    digests: [...new Set(result.digests)].sort(),
    pulled: result.pulled,
    superseded: [...distinct.values()].slice(0, maxSuperseded),
    reached: result.reached.map(getServerName),
    updated: result.updated.map(getServerName),
  };
}

/**
 * `current`: the change produced the copy. `superseded`: the change replaced or deleted it. `later`: it was put directly on
 * the backend after the change.
 * @param listedBefore whether this node got the backend's model list before the record
 */
export function classifyCopy(
  record: ChangeRecord,
  backend: Server,
  copy: CopyIdentity,
  listedBefore = false,
): "current" | "superseded" | "later" {
  if (record.digests.includes(copy.digest)) return "current";
  const server = getServerName(backend);
  const modifiedAt = Date.parse(copy.modifiedAt);
  const known = record.superseded.filter(({ digest }) => digest === copy.digest);
  if (known.some((old) => old.modified_at === copy.modifiedAt || Date.parse(old.modified_at) === modifiedAt)) {
    // The next health check of an updated server will show the new build, so the model need not disappear until then.
    return listedBefore && record.updated.includes(server) ? "current" : "superseded";
  }
  if (record.reached.includes(server)) return "later";
  // After a delete the digest is not enough: the copy would be removed, and an operator may have pulled it again.
  if (known.length > 0 && record.digests.length > 0) return "superseded";
  // Only the clocks can date a copy that the gateway has never seen, on a server that missed the change.
  return modifiedAt <= record.at ? "superseded" : "later";
}

/** Marks the current copies of a backend, and moves the superseded ones out of its `models`. */
export function applyRecords<Stored extends ChangeRecord>(
  backend: Server & Pick<AnnouncedBackend, "models">,
  findRecord: (model: string) => Stored | undefined,
  listedBefore: (record: Stored) => boolean = () => false,
): Required<Pick<AnnouncedBackend, "models" | "superseded">> {
  const models: ModelCopy[] = [];
  const superseded: (ModelCopy & { deleted: boolean })[] = [];
  for (const copy of backend.models) {
    const record = findRecord(copy.name);
    const state = record === undefined ? "later" : classifyCopy(record, backend, copy, listedBefore(record));
    const build = record?.digests[0];
    if (state === "superseded") superseded.push({ ...copy, deleted: build === undefined });
    else if (state === "later" || build === undefined) models.push(copy);
    else models.push({ ...copy, change: { build, pulled: record?.pulled === true } });
  }
  return { models, superseded };
}
