/** Schemas of cluster events. They are stored as snake_case JSON under `cluster/events/`. */
import * as z from "zod";

const commonFields = {
  id: z.string().describe("Unique ID, derived from the subject of the event"),
  at: z.iso.datetime(),
  written_by: z.string().describe("Node that recorded the event"),
};

const electionCauses = ["start", "transfer", "leader-stopped", "leader-lost", "unknown"] as const;
export type ElectionCause = (typeof electionCauses)[number];

const electionEvent = z.object({
  type: z.literal("election"),
  ...commonFields,
  term: z.int(),
  leader: z.string().describe("The new leader"),
  previous: z.string().nullable().describe("The previous leader. Null if unknown"),
  cause: z
    .enum(electionCauses)
    .describe(
      "start: the first election after the members started; transfer: a requested transfer; leader-stopped: a transfer by a leader that was shutting down; leader-lost: the leader failed",
    ),
  requested_by: z.string().nullable().describe("Node that received the transfer request"),
  took_ms: z.int().nullable().describe("Time without a leader, as seen by the recording node"),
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
  node: z.string().describe("Node that restarted without its data and is rejoining"),
  member_id: z.string().describe("Its previous member ID"),
});

const nodeEvent = z.object({ type: z.enum(["node-up", "node-down"]), ...commonFields, node: z.string() });

const integrityEvent = z.object({
  type: z.literal("integrity-failure"),
  ...commonFields,
  revision: z.int(),
  nodes: z.array(z.string()).describe("Nodes whose state differs from the majority"),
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
  signal: z.string().describe("The measured signal, for example disk_used_share"),
  detector: z.enum(["statistical", "trend", "pattern"]),
  confidence: z.number().min(0).max(1),
  reason: z.string(),
});

const healingEvent = z.object({
  type: z.literal("healing"),
  ...commonFields,
  node: z.string().describe("Node that the self-healing action was for"),
  target: z.string().describe("Component that was healed, for example etcd or leadership"),
  strategy: z.string().describe("service_restart, resource_reallocation, load_redistribution, failover or scaling"),
  outcome: z.enum(["succeeded", "failed", "refused"]),
  reason: z.string(),
  took_ms: z.int().nullable(),
});

const recoveryEvent = z.object({
  type: z.literal("recovery"),
  ...commonFields,
  condition: z.string().describe("The detected condition, for example slow-follower"),
  node: z.string().nullable().describe("The affected node. Null if the condition affects the whole cluster"),
  action: z.string().describe("The action that was taken or is recommended"),
  outcome: z.enum(["found", "succeeded", "failed", "refused", "over"]),
  detail: z.string(),
});

const backupEvent = z.object({
  type: z.enum(["backup-made", "backup-failed", "backup-restored", "drill-passed", "drill-failed"]),
  ...commonFields,
  backup: z.string().nullable().describe("Backup ID. Null if no backup was created"),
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

export const eventTypes = clusterEvent.options.flatMap<EventType>(({ shape: { type } }) =>
  type instanceof z.ZodEnum ? type.options : type.value,
);

export interface NumberedEvent {
  readonly sequence: number;
  readonly event: ClusterEvent;
}
