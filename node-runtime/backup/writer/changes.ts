/** Converts a watch of the store into the state changes that backups contain. */
import { keyspaces } from "@quorumkit/schema/internal/workloads.ts";
import { identityKey } from "../../cluster/data-ownership.ts";
import { admittedPrefix, leadershipIntentKey, nodesPrefix, rejoinsPrefix, rosterKey } from "../../cluster/keys.ts";
import type { WatchBatch, WatchEvent } from "../../store/store.ts";
import { getEventKey, getEventRevision } from "../../store/watcher.ts";
import { ChangeLines } from "../repository/lines.ts";
import type { ChangeBatch } from "../types.ts";

/** Keys that are valid only on the hosts of one cluster, and keyspaces that their workloads exclude from backups. */
const prefixes = [
  "node/",
  nodesPrefix,
  admittedPrefix,
  rejoinsPrefix,
  leadershipIntentKey.slice(0, leadershipIntentKey.lastIndexOf("/") + 1),
  "backups/",
  "fault-tolerance/",
  "regions/",
  ...keyspaces.filter(({ backup }) => !backup).map(({ prefix }) => prefix),
];
const keys = [rosterKey, identityKey];

/** Whether a key is left out of backups. Keys with a lease are left out as well. */
export function isExcluded(key: string): boolean {
  return keys.includes(key) || prefixes.some((prefix) => key.startsWith(prefix));
}

/**
 * Yields the state changes of each batch of an all-keys watch. Empty batches are yielded too, to report progress.
 * @param add appends a batch's events and their times to the lines
 * @param now milliseconds since the epoch
 * @throws RevisionCompactedError
 */
export async function* stateChanges<Event>(
  watch: AsyncIterable<WatchBatch<Event>>,
  add: (events: readonly Event[], lines: ChangeLines) => void,
  now: () => number,
): AsyncGenerator<ChangeBatch, void> {
  for await (const { revision, events } of watch) {
    const lines = new ChangeLines(revision, now());
    add(events, lines);
    yield lines;
  }
}

/** Requires a watch that includes previous values. */
export function addEvent(event: WatchEvent, lines: ChangeLines): void {
  const key = getEventKey(event);
  if (isExcluded(key)) return;
  const value = event.type === "put" && event.entry.lease === null ? event.entry.value : null;
  if (value !== null || canHaveBeenState(event)) lines.add(getEventRevision(event), key, value);
}

/** Whether the key may have been part of the state before. Assumes so if the previous value is unavailable. */
function canHaveBeenState(event: WatchEvent): boolean {
  if (event.previous !== null) return event.previous.lease === null;
  return event.type === "delete" || event.entry.version > 1;
}
