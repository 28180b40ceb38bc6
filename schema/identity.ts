/**
 * The identity of a cluster's data, as the provider and the node share it. A member's data directory has a marker that says
 * whose data it is. The deployment record lies beside the member's config, so it outlives the data and says what must be there.
 */
import * as z from "zod";
import { checksumOf } from "./kit/canonical.ts";
import { parseJson } from "./kit/json.ts";
import type { NodeConfig } from "./node-config.ts";

export const markerFile = "identity.json";
export const recordFile = "deployment.json";

const markerSchema = z.object({
  identity: z.string().min(1),
  cluster: z.string(),
  /** The path of the member's deployment record. It leads to the owner if another stack is pointed at this directory. */
  record: z.string().optional(),
});

export type DataMarker = z.output<typeof markerSchema>;

/** Lets members start without the recorded data. It exists only until the update that granted it has seen the cluster serve. */
export const permitSchema = z.object({
  /** `restore`: the members may only restore a backup. `any`: they may also start empty, or adopt the data that they find. */
  allows: z.enum(["restore", "any"]),
  /** The restore that the update asked for. A member that still has an older config must not act on the permit. */
  restore: z.string().optional(),
  /** The identities that were given up. Their data is still accepted, in case its disk returns first. */
  replaces: z.array(z.string()),
  /** A member that starts after this time ignores the permit, because the update may have failed while the cluster served. */
  expires: z.iso.datetime().optional(),
});

const recordSchema = z.object({
  identity: z.string().min(1),
  /** The Pulumi state that deploys the cluster. */
  owner: z.object({ id: z.string().min(1), urn: z.string(), user: z.string(), since: z.string() }),
  permit: permitSchema.optional(),
});

export type DeploymentRecord = z.output<typeof recordSchema>;
export type Permit = z.output<typeof permitSchema>;

/** @throws Error if the text is corrupted, because it may name any identity */
export function parseMarker(text: string, location: string): DataMarker {
  const { data } = markerSchema.safeParse(parseJson(text));
  if (data !== undefined) return data;
  throw new Error(
    `${location} is corrupted, so it is unknown whose data this is. Fix: copy that file from another member, or delete it if you are sure that the data is this cluster's`,
  );
}

/** @throws Error if the text is corrupted, because it may name any owner */
export function parseRecord(text: string, location: string): DeploymentRecord {
  const { data } = recordSchema.safeParse(parseJson(text));
  if (data !== undefined) return data;
  throw new Error(`${location} is corrupted. Fix: delete it, and run pulumi up in the stack that deployed the cluster`);
}

/** Identifies what a `restore` option selects. Its secrets are left out, because the record is not secret. */
export function getRestoreKey({ restore }: Pick<NodeConfig, "restore">): string | undefined {
  if (restore === undefined) return undefined;
  const { from, at, revision, timeline, versionsAt, ignoreBackupsUpTo } = restore;
  return checksumOf({ from, at, revision, timeline, versionsAt, ignoreBackupsUpTo }).slice(0, 16);
}

type Expectation = Pick<DeploymentRecord, "identity" | "permit">;

/** Whether a cluster without data may start: from the backup that `restoreKey` selects, or else empty. */
export function mayBootstrap({ permit }: Expectation, restoreKey: string | undefined): boolean {
  if (permit === undefined || permit.restore !== restoreKey) return false;
  return permit.allows === "any" || restoreKey !== undefined;
}

/** Whether data with this identity is the cluster's. Data of earlier releases has none. */
export function isOwnData({ identity, permit }: Expectation, found: string | undefined): boolean {
  return found === undefined || found === identity || permit?.replaces.includes(found) === true;
}

export function describeMissingData(cluster: string, identity: string, hasRestore: boolean): string {
  const consent = `set target.accept_data_loss to ${identity}`;
  const ways = hasRestore
    ? `2. to apply restore, which is left over from an earlier update, ${consent}; 3. to start empty, also remove restore`
    : `2. restore a backup (set restore.from); 3. to start empty, ${consent}`;
  return (
    `the data of cluster ${cluster} is missing: no member has it, so the cluster serves nothing. ` +
    `Fix, and then run pulumi up --refresh: 1. bring the disks or volumes back; ${ways}. See docs/restore.md`
  );
}

export function describeForeignData(member: string, found: string, identity: string): string {
  return (
    `${member} has the data of a different cluster or an outdated copy (${found} instead of ${identity}), and does not serve it. ` +
    "Fix, and then run pulumi up --refresh: 1. bring the right disk or volume back; 2. give the member an empty one, which the other members or a restore fill; " +
    `3. if no member has the right data, and the cluster is to continue with this, set target.accept_data_loss to ${identity}`
  );
}
