/** Every change of the state that backups hold, out of a watch of the store. */
import { identityKey } from "../../cluster/claim.ts";
import { admittedPrefix, leadershipIntentKey, nodesPrefix, rejoinsPrefix, rosterKey } from "../../cluster/keys.ts";
import type { WatchBatch, WatchEvent } from "../../store/store.ts";
import { keyOf, revisionOf } from "../../store/watcher.ts";
import { encodeKeyChange } from "../repository/lines.ts";
import type { SeenChange } from "../types.ts";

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

/** How the events of a watch are read. */
export interface EventReader<Event> {
  revisionOf: (event: Event) => number;
  /** As a {@link SeenChange} has it. */
  jsonOf: (event: Event) => string;
}

/** For a watch that gives previous values. */
export const watchEvents: EventReader<WatchEvent> = { revisionOf, jsonOf };

/**
 * Pages of one item for each revision of a watch of all keys, also for those that change nothing of the state, and now
 * and then one without changes that tells how far the store is. Times never go back.
 * @param now milliseconds since the epoch
 * @throws RevisionCompactedError
 */
export async function* stateChanges<Event>(
  watch: AsyncIterable<WatchBatch<Event>>,
  reader: EventReader<Event>,
  now: () => number,
): AsyncGenerator<readonly SeenChange[], void> {
  let at = 0;
  for await (const batch of watch) {
    at = Math.max(at, now());
    yield pageOf(batch, reader, at);
  }
}

/** The revisions of a batch, the last one also where it has no events. */
function pageOf<Event>(
  { revision: last, events }: WatchBatch<Event>,
  reader: EventReader<Event>,
  at: number,
): SeenChange[] {
  const page: { revision: number; at: number; json: string }[] = [];
  let latest: (typeof page)[number] | undefined;
  for (const event of events) {
    const revision = reader.revisionOf(event);
    const json = reader.jsonOf(event);
    if (latest?.revision !== revision) {
      latest = { revision, at, json };
      page.push(latest);
    } else {
      latest.json = joined(latest.json, json);
    }
  }
  if (latest?.revision !== last) page.push({ revision: last, at, json: "" });
  return page;
}

/** Two lists of changes as one; either may be empty. */
export function joined(first: string, second: string): string {
  return first === "" || second === "" ? first + second : `${first},${second}`;
}

function jsonOf(event: WatchEvent): string {
  const key = keyOf(event);
  if (isExcluded(key)) return "";
  const value = event.type === "put" && event.entry.lease === null ? event.entry.value : null;
  return value === null && !canHaveBeenState(event) ? "" : encodeKeyChange(key, value);
}

/** Whether the key can have been in the state before. Where nobody knows any more, the answer is yes. */
function canHaveBeenState(event: WatchEvent): boolean {
  if (event.previous !== null) return event.previous.lease === null;
  return event.type === "delete" || event.entry.version > 1;
}
