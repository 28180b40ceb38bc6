/** Schemas of cluster events. They are stored as snake_case JSON under `cluster/events/`. */
import { z } from "zod";

const commonFields = {
  id: z.string().describe("What the event is about; no two events have the same"),
  at: z.iso.datetime(),
  written_by: z.string().describe("Node that wrote it down"),
};

const electionCauses = ["start", "transfer", "leader-stopped", "leader-lost", "unknown"] as const;
export type ElectionCause = (typeof electionCauses)[number];

const electionEvent = z.object({
  type: z.literal("election"),
  ...commonFields,
  term: z.int(),
  leader: z.string().describe("Node that won"),
  previous: z.string().nullable().describe("Node that led before; null where that is not known"),
  cause: z
    .enum(electionCauses)
    .describe(
      "start: the first election since the members came up; transfer: asked for; leader-stopped: handed over by a leader that stopped; leader-lost: the leader was gone",
    ),
  requested_by: z.string().nullable().describe("Node that was asked for the change of leadership"),
  took_ms: z.int().nullable().describe("Time without a leader, as the writer saw it"),
});

const memberEvent = z.object({
  type: z.enum(["member-added", "member-promoted", "member-removed"]),
  ...commonFields,
  node: z.string().nullable().describe("Null for a member that had not started"),
  member_id: z.string(),
});

const dataLostEvent = z.object({
  type: z.literal("member-data-lost"),
  ...commonFields,
  node: z.string().describe("It came back without its data, and joins anew"),
  member_id: z.string().describe("The member that it was"),
});

const nodeEvent = z.object({ type: z.enum(["node-up", "node-down"]), ...commonFields, node: z.string() });

const integrityEvent = z.object({
  type: z.literal("integrity-failure"),
  ...commonFields,
  revision: z.int(),
  nodes: z.array(z.string()).describe("Nodes whose state differs from that of the majority"),
});

const alarmEvent = z.object({
  type: z.literal("alarm"),
  ...commonFields,
  alarm: z.string().describe("NOSPACE or CORRUPT"),
  node: z.string().nullable(),
  member_id: z.string(),
});

const predictionEvent = z.object({
  type: z.literal("prediction"),
  ...commonFields,
  node: z.string(),
  signal: z.string().describe("What was measured, for example disk_used_share"),
  detector: z.enum(["statistical", "trend", "pattern"]),
  confidence: z.number().min(0).max(1),
  reason: z.string(),
});

const healingEvent = z.object({
  type: z.literal("healing"),
  ...commonFields,
  node: z.string().describe("Node that was healed, or that the healing was for"),
  target: z.string().describe("Part that was healed, for example etcd or leadership"),
  strategy: z.string().describe("service_restart, resource_reallocation, load_redistribution, failover or scaling"),
  outcome: z.enum(["succeeded", "failed", "refused"]),
  reason: z.string(),
  took_ms: z.int().nullable(),
});

const recoveryEvent = z.object({
  type: z.literal("recovery"),
  ...commonFields,
  condition: z.string().describe("What was found, for example slow-follower"),
  node: z.string().nullable().describe("Node that it was found on; null where it is the cluster's"),
  action: z.string().describe("What was done, or would have to be"),
  outcome: z.enum(["found", "succeeded", "failed", "refused", "over"]),
  detail: z.string(),
});

const backupEvent = z.object({
  type: z.enum(["backup-made", "backup-failed", "backup-restored", "drill-passed", "drill-failed"]),
  ...commonFields,
  backup: z.string().nullable().describe("Id of the backup; null where none came about"),
  detail: z.string(),
});

const adaptationEvent = z.object({
  type: z.literal("config-adapted"),
  ...commonFields,
  node: z.string(),
  option: z.string(),
  before: z.string(),
  after: z.string(),
  reason: z.string(),
});

const switchEvent = z.object({
  type: z.literal("fault-tolerance-switched"),
  ...commonFields,
  node: z.string(),
  enabled: z.boolean(),
});

export const clusterEvent = z.discriminatedUnion("type", [
  electionEvent,
  memberEvent,
  dataLostEvent,
  nodeEvent,
  integrityEvent,
  alarmEvent,
  predictionEvent,
  healingEvent,
  recoveryEvent,
  backupEvent,
  adaptationEvent,
  switchEvent,
]);

export type ClusterEvent = z.output<typeof clusterEvent>;
export type ElectionEvent = z.output<typeof electionEvent>;
export type EventType = ClusterEvent["type"];

export const eventTypes = [
  "election",
  "member-added",
  "member-promoted",
  "member-removed",
  "member-data-lost",
  "node-up",
  "node-down",
  "integrity-failure",
  "alarm",
  "prediction",
  "healing",
  "recovery",
  "backup-made",
  "backup-failed",
  "backup-restored",
  "drill-passed",
  "drill-failed",
  "config-adapted",
  "fault-tolerance-switched",
] as const satisfies readonly EventType[];

export interface NumberedEvent {
  readonly sequence: number;
  readonly event: ClusterEvent;
}
