/** The cluster's timeline. It is kept in the store but not in backups, so a restore starts a new timeline. */
import { randomBytes } from "node:crypto";
import * as z from "zod";
import { StoreUnavailableError } from "../store/errors.ts";
import type { Operation, Store } from "../store/store.ts";

type IdentityStore = Pick<Store, "get" | "txn">;

const timelineKey = "backups/life";
const timelineSchema = z.object({ id: z.string(), since: z.iso.datetime() });

const originKey = "backups/origin";
const originSchema = z.object({ ancestors: z.array(z.string()), backup: z.string().nullable() });
const maxAncestors = 32;

/** The source of a restored cluster: its ancestor timelines, nearest first, and the last backup applied. */
export type Origin = z.output<typeof originSchema>;

export interface ClusterTimeline extends Origin {
  readonly id: string;
  readonly since: Date;
}

/** Ids that could not be stored yet. They stay the same for the life of the process. */
const proposals = new WeakMap<IdentityStore, z.output<typeof timelineSchema>>();

/**
 * Reads the cluster's timeline, and creates it on first use.
 * @throws StoreError
 */
export async function ensureTimeline(store: IdentityStore, now: number): Promise<ClusterTimeline> {
  const [stored, origin] = await Promise.all([store.get(timelineKey), readOrigin(store)]);
  const { id, since } = stored === null ? await create(store, now) : timelineSchema.parse(JSON.parse(stored.value));
  return { id, since: new Date(since), ...origin };
}

async function create(store: IdentityStore, now: number): Promise<z.output<typeof timelineSchema>> {
  const proposal = proposals.get(store) ?? { id: randomBytes(8).toString("hex"), since: new Date(now).toISOString() };
  proposals.set(store, proposal);
  try {
    const { results } = await store.txn({
      compare: [{ key: timelineKey, target: "createRevision", operator: "=", value: 0 }],
      then: [{ operation: "put", key: timelineKey, value: JSON.stringify(proposal) }],
      else: [{ operation: "get", key: timelineKey }],
    });
    proposals.delete(store);
    const [found] = results;
    return found?.operation === "get" && found.entry ? timelineSchema.parse(JSON.parse(found.entry.value)) : proposal;
  } catch (error) {
    // A full store rejects writes but must still be backed up. The next call retries.
    if (error instanceof StoreUnavailableError && /no space|quota|full/i.test(error.message)) return proposal;
    throw error;
  }
}

async function readOrigin(store: IdentityStore): Promise<Origin> {
  const entry = await store.get(originKey);
  return entry === null ? { ancestors: [], backup: null } : originSchema.parse(JSON.parse(entry.value));
}

/** A quorum recovery and a migration to etcd also start a timeline, but do not change this. */
export async function isRestored(store: IdentityStore): Promise<boolean> {
  return (await readOrigin(store)).backup !== null;
}

/** Returns the revision of the latest restore, or of another change of timeline; 0 if there was none. */
export async function readOriginRevision(store: IdentityStore): Promise<number> {
  return (await store.get(originKey))?.modRevision ?? 0;
}

/**
 * Ends the store's timeline. The next timeline descends from `origin`, by default from the current timeline.
 * @throws StoreError
 */
export async function branchTimeline(store: IdentityStore, origin?: Origin): Promise<void> {
  const { ancestors, backup } = origin ?? (await getCurrentOrigin(store));
  const value = JSON.stringify({ ancestors: ancestors.slice(0, maxAncestors), backup });
  const then: Operation[] = [
    { operation: "delete", key: timelineKey },
    { operation: "put", key: originKey, value },
  ];
  await store.txn({ then });
}

/** Returns the origin of a timeline that continues the store's current one. */
export async function getCurrentOrigin(store: IdentityStore): Promise<Origin> {
  const { id, ancestors, backup } = await ensureTimeline(store, Date.now());
  return { ancestors: [id, ...ancestors], backup };
}
