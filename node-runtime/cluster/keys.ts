/** Keys of the cluster's own metadata. User keys are under `kv/` and cannot collide with these. */

/** `cluster/nodes/<node id>`: a node's presence record, which exists while the node is up. */
export const nodesPrefix = "cluster/nodes/";
/** `cluster/admitted/<node id>`: nodes admitted by add-node. */
export const admittedPrefix = "cluster/admitted/";
/** `cluster/rejoins/<node id>`: nodes that recently rejoined without their data. */
export const rejoinsPrefix = "cluster/rejoins/";
/** `cluster/events/<number>`: the most recent events. */
export const eventsPrefix = "cluster/events/";
/** `cluster/event-ids/<id>`: ids of written events, for deduplication. */
export const eventIdsPrefix = "cluster/event-ids/";
/** The members and alarms as of the events recorded so far. */
export const rosterKey = "cluster/roster";
/** Records who requested a leadership transfer. */
export const leadershipIntentKey = "cluster/intent/leadership";
/** Exists while the cluster is read-only. Backups omit all keys under `node/`, so a restored copy accepts writes. */
export const readOnlyKey = "node/read-only";
/** The time until which automatic deletion waits after a restore. */
export const deletionPauseKey = "node/deletion-pause";

const sequenceDigits = 16;

export function eventKey(sequence: number): string {
  return eventsPrefix + String(sequence).padStart(sequenceDigits, "0");
}

export function parseEventSequence(key: string): number {
  return Number(key.slice(eventsPrefix.length));
}

export function isEventKey(key: string): boolean {
  return key.startsWith(eventsPrefix) || key.startsWith(eventIdsPrefix);
}
