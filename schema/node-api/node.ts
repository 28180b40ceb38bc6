/** The responses about one node that the routes share with their clients. */
import * as z from "zod";
import { consensusRole, redundancyResponse } from "./cluster.ts";

export const readyResponse = z.object({
  ready: z.boolean(),
  node_id: z.string(),
  system: z.string(),
  engine: z.enum(["embedded", "etcd"]).describe("The store type. A node with the embedded store has no other members"),
  reasons: z.array(z.string()).describe("Why the node is not ready, or the limitations of a ready node"),
  waiting_for_members: z
    .boolean()
    .describe("True if the node is healthy and will finish starting as soon as other members are available"),
  progress: z
    .record(z.string(), z.number())
    .optional()
    .describe(
      "Only during startup: the work done so far in a restore, a migration or an index rebuild. The names may change",
    ),
  handing_over: z
    .array(z.string())
    .describe(
      "Credential rotations in progress, and what each is waiting for. The old credentials are accepted until they finish",
    ),
  redundancy: redundancyResponse,
  data: z
    .object({
      status: z.enum(["present", "missing", "foreign"]),
      identity: z.string().optional().describe("Whose data the data directory holds. Absent until it is marked"),
    })
    .optional()
    .describe(
      "Whether the member has the data that Pulumi has recorded for it. Absent if there is no record, and while a new cluster starts",
    ),
  backup_password_id: z
    .string()
    .optional()
    .describe("An opaque ID that changes when the node loads a new backup password. May be absent"),
  leader: z.string().nullable().describe("The leader as seen by this node. Null if it knows of no leader"),
  term: z.int().describe("The leader's term. 0 until the node has joined its cluster"),
  config: z.object({
    checksum: z.string().describe("SHA-256 of the whole config"),
    generation: z.int().describe("Starts at 1 and increases with each reload that changes the config"),
    last_reload: z
      .object({ ok: z.boolean(), at: z.iso.datetime() })
      .nullable()
      .describe("If the reload was rejected, the reason is in the log and in /api/v1/config"),
  }),
  started_at: z.iso.datetime(),
  version: z.string(),
});

export type DataReport = NonNullable<z.output<typeof readyResponse>["data"]>;

export const healthResponse = z.object({
  status: z.enum(["healthy", "degraded", "unhealthy"]),
  node_id: z.string(),
  uptime_seconds: z.number(),
  reasons: z.array(z.string()),
});

export const detailedResponse = healthResponse.extend({
  system: z.string(),
  version: z.string(),
  phase: z.string(),
  checks: z.array(
    z.object({
      name: z.string(),
      status: z.enum(["healthy", "degraded", "unhealthy"]),
      reason: z.string().optional(),
      details: z.record(z.string(), z.unknown()).optional(),
    }),
  ),
  activity: z.record(z.string(), z.unknown()),
});

/** Reads the checks of any release. A later one may add a status. */
export const checkListSchema = z.array(detailedResponse.shape.checks.element.extend({ status: z.string() }));

export const dbResponse = z.object({
  status: z.enum(["healthy", "unhealthy"]),
  engine: z.string(),
  revision: z.int(),
  compact_revision: z.int(),
  keys: z.int(),
  size_bytes: z.int().nullable(),
  wal_bytes: z.int().nullable(),
  last_error: z.object({ code: z.string(), message: z.string(), at: z.iso.datetime() }).nullable(),
  commit_latency: z.object({
    count: z.int(),
    mean_ms: z.number(),
    p50_ms: z.number(),
    p99_ms: z.number(),
    maximum_ms: z.number(),
  }),
});

export const resourcesResponse = z.object({
  cpu: z.object({ cores: z.int(), load_1m: z.number(), user_seconds: z.number(), system_seconds: z.number() }),
  memory: z.object({
    rss_bytes: z.int(),
    heap_used_bytes: z.int(),
    heap_total_bytes: z.int(),
    machine_total_bytes: z.int(),
    machine_free_bytes: z.int(),
  }),
  disk: z.object({ path: z.string(), total_bytes: z.int(), free_bytes: z.int() }).nullable(),
  event_loop: z.object({ mean_delay_ms: z.number(), maximum_delay_ms: z.number() }),
  requests_in_flight: z.int(),
});

export const statusResponse = z.object({
  node_id: z.string(),
  name: z.string(),
  system: z.string(),
  cluster: z.string(),
  version: z.string(),
  phase: z.string(),
  ready: z.boolean(),
  role: z
    .enum(["leader", "follower", "candidate", "learner", "gateway"])
    .describe("candidate: knows of no leader; learner: replicates without a vote; gateway: does not take part in Raft"),
  current_leader: z.string().nullable(),
  term: z.int().describe("Raft term. On a single node, the number of starts with this data directory"),
  commit_index: z.int().describe("Raft commit index. On a single node, the store revision"),
  last_applied: z.int(),
  revision: z.int().describe("Store revision"),
  engine: z.string(),
  members: z
    .array(
      z.object({
        node_id: z.string(),
        role: z.string().describe("member or gateway"),
        self: z.boolean(),
        consensus_role: consensusRole,
        status: z.string(),
      }),
    )
    .describe("All nodes, this one first"),
  started_at: z.iso.datetime(),
  uptime_seconds: z.number(),
  activity: z.record(z.string(), z.unknown()),
});

export const versionResponse = z.object({ version: z.string(), node: z.string(), sqlite: z.string() });

const series = z.array(z.number());

const nullableSeries = z.array(z.number().nullable());

export const loadResponse = z.object({
  interval_seconds: z.number().describe("Time between samples"),
  window_seconds: z.number().describe("Maximum age of a sample"),
  times: z.array(z.iso.datetime()).describe("End time of each sample, oldest first"),
  requests_per_second: series.describe("Responses per second, including those to the status page"),
  error_share: nullableSeries.describe(
    "Fraction of responses with a 5xx status, from 0 to 1. Null if there were no responses",
  ),
  latency_p50_ms: nullableSeries.describe("Median request latency, excluding streams and long polls"),
  latency_p95_ms: nullableSeries.describe("95th percentile of request latency"),
  commits_per_second: nullableSeries.describe("Durable store commits per second. Null while the store is not open"),
  cpu_share: series.describe("CPU usage of the process. 1 means one full core"),
  rss_bytes: series.describe("Resident memory of the process"),
  event_loop_mean_delay_ms: series,
  event_loop_maximum_delay_ms: series,
  tasks: z
    .record(z.string(), nullableSeries)
    .nullable()
    .describe("Tasks by state at the end of each sample. Null if the workload has no tasks"),
});

const change = z.object({ path: z.string(), apply: z.string(), before: z.string(), after: z.string() });

const files = z.union([z.string(), z.array(z.string())]);

export const reloadResponse = z.object({
  outcome: z.enum(["applied", "unchanged"]),
  changes: z.array(change),
  generation: z.int(),
  checksum: z.string(),
  file: files.describe("The config file that was read, or an ordered list if there are several"),
});

export const configResponse = z.object({
  config: z
    .record(z.string(), z.unknown())
    .describe("The effective config. Secrets appear as (hidden), and the `security` section requires cluster:admin"),
  checksum: z.string(),
  generation: z.int(),
  file: files.nullable(),
  last_reload: z
    .object({
      ok: z.boolean(),
      at: z.iso.datetime(),
      error: z.string().optional().describe("Why the reload was rejected"),
    })
    .nullable(),
});
