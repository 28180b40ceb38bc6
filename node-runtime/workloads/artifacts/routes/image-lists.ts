/** The images of a repository with their expiry, and the deleted ones, as the API shows them. Pure. */
import * as z from "zod";
import type { Deletion } from "../layout.ts";
import { reasonFields, renderReason } from "../maintenance/collection-report.ts";
import { decideRetention } from "../retention/decision.ts";
import { type Expiry, getWindowEnd } from "../retention/expiry.ts";
import { buildGraph, findParts } from "../retention/reachability.ts";
import type { Policy, RepositoryState } from "../retention/state.ts";
import { getPushTime } from "../retention/usage.ts";
import { isAttachment } from "../tags.ts";
import type { Deleted } from "../undelete.ts";

const expiryFields = {
  expires_at: z.iso
    .datetime()
    .nullable()
    .describe("The first garbage collection after this time deletes it, if nothing is pushed or pulled. Null: never"),
  ...reasonFields,
};

export const imageState = z
  .enum(["tagged", "untagged", "part"])
  .describe("A part is a platform, referrer or signature of an image");

export const imageResponse = z.object({
  manifest: z.string(),
  version: z.int().nullable().describe("Null if it was pushed only by digest"),
  state: imageState,
  size: z.number().describe("The sum of the descriptors in the manifest"),
  tags: z.array(z.object({ tag: z.string(), ...expiryFields })),
  pushed_at: z.iso.datetime().nullable(),
  last_pulled_at: z.iso
    .datetime()
    .nullable()
    .describe("Includes its platforms. Pulls are recorded once in each quarter of grace_period"),
  ...expiryFields,
});

export const deletedResponse = z.object({
  tag: z.string().nullable().describe("Null for an image"),
  manifest: z.string(),
  version: z.int().nullable(),
  deleted_at: z.iso.datetime(),
  restorable_until: z.iso.datetime(),
  ...reasonFields,
});

/** An item of a list, and its cursor. Lists are sorted by the cursors. */
export type Listed<Item> = readonly [cursor: string, item: Item];

/** Sorts the latest time first. */
function createCursor(time: number, id: string): string {
  return `${Number.MAX_SAFE_INTEGER - Math.floor(time)}-${id}`;
}

function formatTime(time: number | undefined): string | null {
  return time !== undefined && Number.isFinite(time) ? new Date(time).toISOString() : null;
}

export function listImages(state: RepositoryState, policy: Policy): Listed<z.output<typeof imageResponse>>[] {
  const { tags, manifests, parts, usage } = decideRetention(state, policy);
  const renderExpiry = (expiry: Expiry): z.output<z.ZodObject<typeof expiryFields>> => ({
    expires_at: formatTime(Math.max(expiry.until, policy.pausedUntil ?? state.now)),
    ...renderReason(expiry),
  });
  const tagsByDigest = Map.groupBy(tags, ([tag]) => state.tags.get(tag)?.digest);
  return [...manifests].map(([digest, expiry]) => {
    const record = state.manifests.get(digest);
    const own = tagsByDigest.get(digest) ?? [];
    const pushedAt = getPushTime(state, digest);
    const ownState = own.length > 0 ? "tagged" : "untagged";
    const image = {
      manifest: digest,
      version: record?.version ?? null,
      state: parts.has(digest) ? "part" : ownState,
      size: record?.contentSize ?? 0,
      tags: own.map(([tag, each]) => ({ tag, ...renderExpiry(each) })),
      pushed_at: formatTime(pushedAt),
      last_pulled_at: formatTime(usage.pulledAt(digest)),
      ...renderExpiry(expiry),
    } as const;
    return [createCursor(pushedAt ?? 0, digest), image];
  });
}

/** Omits the parts that come back with their image. */
export function listDeleted(
  name: string,
  deleted: Deleted,
  policy: Policy,
): Listed<z.output<typeof deletedResponse>>[] {
  const render = (
    item: { tag: string | null; manifest: string; version: number | null },
    deletion: Deletion,
  ): Listed<z.output<typeof deletedResponse>> => [
    createCursor(deletion.deletedAt, item.tag ?? item.manifest),
    {
      ...item,
      deleted_at: new Date(deletion.deletedAt).toISOString(),
      restorable_until: new Date(getWindowEnd(name, deletion, policy)).toISOString(),
      ...renderReason(deletion),
    },
  ];
  const records = new Map([...deleted.manifests].map(([digest, { record }]) => [digest, record]));
  const targets = [...deleted.tags].map(([tag, { target }]) => [tag, target] as const);
  const parts = findParts(records, buildGraph(records, targets));
  const images = [...deleted.manifests].filter(([digest]) => !parts.has(digest));
  const tags = [...deleted.tags].filter(([, { target }]) => !parts.has(target.digest));
  return [
    ...images.map(([manifest, { record, deletion }]) =>
      render({ tag: null, manifest, version: record.version ?? null }, deletion),
    ),
    ...tags.map(([tag, { target, deletion }]) =>
      render({ tag, manifest: target.digest, version: isAttachment(target) ? null : target.version }, deletion),
    ),
  ];
}
