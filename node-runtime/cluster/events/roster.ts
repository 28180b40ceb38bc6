/** Derives events from changes to the member list, the alarms and the presence records. */
import * as z from "zod";
import { logFirstFailure, Loop } from "../../common/loop.ts";
import type { AlarmResponse } from "../../store/etcd/generated/messages.ts";
import { rosterKey } from "../keys.ts";
import { disarmOrphanedAlarms } from "../membership/etcd-admin.ts";
import { type Member, formatEtcdId } from "../membership/members.ts";
import type { MirrorChange } from "../prefix-mirror.ts";
import { type PresenceRecord, parseRecord } from "../presence/records.ts";
import type { ClusterContext } from "../context.ts";
import type { PendingEvent } from "./event-log.ts";
import type { ClusterEvent } from "./event.ts";

/** `cluster/roster`, keyed by decimal member id. */
const rosterRecord = z.object({
  members: z.record(z.string(), z.object({ node: z.string().nullable(), learner: z.boolean() })),
  /** `NOSPACE/<member id>`. */
  alarms: z.array(z.string()),
});

type Roster = z.output<typeof rosterRecord>;

function toRoster(members: readonly Member[], alarms: AlarmResponse["alarms"]): Roster {
  return {
    members: Object.fromEntries(
      members
        .map(({ id, nodeId, learner }) => [id, { node: nodeId, learner }] as const)
        .sort(([left], [right]) => (left < right ? -1 : 1)),
    ),
    alarms: alarms.map(({ memberID, alarm }) => `${alarm}/${memberID}`).sort(),
  };
}

/**
 * Returns events for the differences between two rosters.
 * @param round distinguishes a recurring alarm from its previous occurrence
 */
function diffRosters(before: Roster, after: Roster, source: { at: Date; by: string; round: number }): ClusterEvent[] {
  const common = { at: source.at.toISOString(), written_by: source.by };
  const events: ClusterEvent[] = [];
  const addMemberEvent = (
    type: "member-added" | "member-promoted" | "member-removed",
    id: string,
    node: string | null,
  ): void => {
    events.push({ type, id: `${type}/${formatEtcdId(id)}`, ...common, node, member_id: formatEtcdId(id) });
  };
  for (const [id, member] of Object.entries(after.members)) {
    const known = before.members[id];
    if (known === undefined) addMemberEvent("member-added", id, member.node);
    if (known?.learner === true && !member.learner) addMemberEvent("member-promoted", id, member.node);
  }
  for (const [id, member] of Object.entries(before.members)) {
    if (after.members[id] === undefined) addMemberEvent("member-removed", id, member.node);
  }
  for (const raised of after.alarms.filter((alarm) => !before.alarms.includes(alarm))) {
    const [alarm = "", id = "0"] = raised.split("/");
    const node = (after.members[id] ?? before.members[id])?.node ?? null;
    const event = { type: "alarm" as const, id: `alarm/${alarm}/${formatEtcdId(id)}/${source.round}`, ...common };
    events.push({ ...event, alarm, node, member_id: formatEtcdId(id) });
  }
  return events;
}

/** Compares the members with the stored roster, and writes events for the differences along with the new roster. */
export function startRosterReconciler(context: ClusterContext): Loop {
  return new Loop({
    round: async () => {
      if (context.isEventWriter()) await reconcileRoster(context);
      return context.timing.rosterMilliseconds;
    },
    onError: logFirstFailure(context.logger, "cannot compare the member list with the recorded roster"),
  });
}

/** Reconciles now, on any node. Concurrent calls write only one set of events, because each compares the roster's revision. */
export async function reconcileRoster(context: ClusterContext): Promise<void> {
  const { client, directory, store, events, nodeId, now } = context;
  // Read the roster first, so that the member list is never older than it.
  const entry = await store.get(rosterKey);
  const { members } = await directory.read();
  const alarms = await disarmOrphanedAlarms(client, members);
  const before = entry === null ? undefined : parseRecord(rosterRecord, entry.value);
  const after = toRoster(members, alarms);
  const value = JSON.stringify(after);
  if (value === entry?.value) return;
  const round = entry?.modRevision ?? 0;
  // The first roster describes the bootstrap, so no member counts as added.
  const drafts = before === undefined ? [] : diffRosters(before, after, { at: new Date(now()), by: nodeId, round });
  await events.appendAll(drafts, {
    compare: [{ key: rosterKey, target: "modRevision", operator: "=", value: round }],
    then: [{ operation: "put", key: rosterKey, value }],
  });
}

/**
 * Returns the `node-up` or `node-down` event for a presence change, or undefined if it is neither. Every node derives the
 * same id from the same change.
 */
export function toPresenceEvent(
  { key, before, after }: MirrorChange<PresenceRecord>,
  source: { nodeId: string; at: Date },
): PendingEvent | undefined {
  const common = { at: source.at.toISOString(), written_by: source.nodeId, node: key };
  const incarnationId = ({ createRevision, value }: NonNullable<typeof after>): string =>
    `${createRevision}-${value.started_at}`;
  if (after !== undefined) {
    if (before !== undefined && incarnationId(before) === incarnationId(after)) return undefined;
    const id = `node-up/${key}/${incarnationId(after)}`;
    return { id, build: () => Promise.resolve({ event: { type: "node-up", id, ...common } }) };
  }
  if (before === undefined) return undefined;
  const id = `node-down/${key}/${incarnationId(before)}`;
  return { id, build: () => Promise.resolve({ event: { type: "node-down", id, ...common } }) };
}
