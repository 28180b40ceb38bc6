/** Every change of the state that backups hold, out of a watch of the store. */
import { identityKey } from "../../cluster/claim.ts";
import { admittedPrefix, leadershipIntentKey, nodesPrefix, rejoinsPrefix, rosterKey } from "../../cluster/keys.ts";
import type { Store, WatchBatch, WatchEvent } from "../../store/store.ts";
import { keyOf, revisionOf } from "../../store/watcher.ts";
import type { StateChange } from "../types.ts";

/** Keys that belong to the machines of one cluster, and mean nothing (or harm) in another. */
const prefixes = [
  "node/",
  nodesPrefix,
  admittedPrefix,
  rejoinsPrefix,
  leadershipIntentKey.slice(0, leadershipIntentKey.lastIndexOf("/") + 1),
  "backups/",
  "fault-tolerance/",
  "regions/",
];
const keys = [rosterKey, identityKey];

/** Whether a key is left out of backups. Keys with a lease are left out as well. */
export function isExcluded(key: string): boolean {
  return keys.includes(key) || prefixes.some((prefix) => key.startsWith(prefix));
}

interface ChangesOptions {
  store: Pick<Store, "watch">;
  fromRevision: number;
  signal: AbortSignal;
  /** Milliseconds since the epoch. */
  now: () => number;
}

/**
 * Pages of one item for each revision from `fromRevision` on, also for those that change nothing of the state, and now
 * and then one without changes that tells how far the store is. Times never go back.
 * @throws RevisionCompactedError
 */
export async function* stateChanges({
  store,
  fromRevision,
  signal,
  now,
}: ChangesOptions): AsyncGenerator<readonly StateChange[], void> {
  let at = 0;
  for await (const batch of store.watch({ prefix: "", fromRevision, previousValue: true, joined: true, signal })) {
    at = Math.max(at, now());
    yield pageOf(batch, at);
  }
}

/** The revisions of a batch, the last one also where it has no events. */
function pageOf({ revision: last, events }: WatchBatch, at: number): StateChange[] {
  const page: { revision: number; at: number; changes: Change[] }[] = [];
  let latest: (typeof page)[number] | undefined;
  for (const event of events) {
    const revision = revisionOf(event);
    const change = changeOf(event);
    if (latest?.revision !== revision) {
      latest = { revision, at, changes: change === undefined ? [] : [change] };
      page.push(latest);
    } else if (change !== undefined) {
      latest.changes.push(change);
    }
  }
  if (latest?.revision !== last) page.push({ revision: last, at, changes: [] });
  return page;
}

type Change = StateChange["changes"][number];

/** Undefined where it changes nothing of the state. */
function changeOf(event: WatchEvent): Change | undefined {
  const key = keyOf(event);
  if (isExcluded(key)) return undefined;
  const value = event.type === "put" && event.entry.lease === null ? event.entry.value : null;
  return value === null && !canHaveBeenState(event) ? undefined : { key, value };
}

/** Whether the key can have been in the state before. Where nobody knows any more, the answer is yes. */
function canHaveBeenState(event: WatchEvent): boolean {
  if (event.previous !== null) return event.previous.lease === null;
  return event.type === "delete" || event.entry.version > 1;
}
