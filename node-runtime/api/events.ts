/** Routes for cluster events, current conditions, and the findings and actions of `quorumkit-node recover`. */
import * as z from "zod";
import { readBackupStatus } from "../backup/status.ts";
import { clusterEvent, eventTypes } from "../cluster/events/event.ts";
import { problemResponses } from "../http/problem.ts";
import { conditionNames } from "../fault-tolerance/reconciler/diagnosis/conditions.ts";
import { recoveryEvent } from "../fault-tolerance/reconciler/journal.ts";
import { type App, type AppDeps, getCluster } from "./deps.ts";
import { timestamp, wholeNumber } from "./shared.ts";

const eventsQuery = z.strictObject({
  limit: wholeNumber(1, 1000).default(100).describe("Maximum number of events per page"),
  type: z.enum(eventTypes).optional().describe("Return only events of this type"),
  before: wholeNumber(1, Number.MAX_SAFE_INTEGER).optional().describe("The next_before value of the previous page"),
});

/** An intersection would become an `allOf` of closed objects in the OpenAPI document, which no event satisfies. */
const numberedEvent = z.union(clusterEvent.options.map((event: z.ZodObject) => event.extend({ sequence: z.int() })));

const eventsResponse = z.object({
  events: z.array(numberedEvent).describe("Newest first"),
  next_before: z.int().nullable().describe("Pass as before to get the next page. Null on the last page"),
});

const electionsResponse = z.object({
  leader: z.string().nullable(),
  term: z.int(),
  elections: eventsResponse.shape.events,
  next_before: z.int().nullable(),
});

export const findingsResponse = z.object({
  answered_by: z
    .string()
    .describe("The responding node. The leader runs all checks; other nodes report only a missing leader"),
  findings: z.array(
    z.object({
      condition: z.enum(conditionNames),
      node: z.string().nullable().describe("Null if the condition affects the whole cluster"),
      confidence: z.number().min(0).max(1),
      evidence: z.array(z.string()),
      since: timestamp,
    }),
  ),
  backups: z
    .object({
      last_success: timestamp.nullable(),
      covered_until: timestamp.nullable(),
      last_verified: timestamp.nullable(),
    })
    .nullable()
    .describe("The cluster's backup status. Null if it has no backups"),
});

export function eventRoutes(app: App, deps: AppDeps): void {
  const { nodeId } = deps.identity;
  app.get(
    "/api/v1/cluster/events",
    {
      schema: {
        tags: ["cluster"],
        summary: "List cluster events, newest first",
        description: "The latest 1000 events are kept. Each election, join, promotion and removal is recorded once.",
        querystring: eventsQuery,
        response: { 200: eventsResponse, ...problemResponses(400, 503) },
      },
    },
    ({ query }) => readEventsPage(deps, query),
  );
  app.get(
    "/admin/cluster/election-history",
    {
      schema: {
        tags: ["admin"],
        summary: "List elections with their terms, times and causes, newest first",
        querystring: eventsQuery.omit({ type: true }),
        response: { 200: electionsResponse, ...problemResponses(400, 401, 403, 503) },
      },
    },
    async ({ query }) => {
      const { leader, term } = getCluster(deps).raftStatus();
      const { events, next_before } = await readEventsPage(deps, { ...query, type: "election" });
      return { leader, term, elections: events, next_before };
    },
  );
  app.get(
    "/api/v1/cluster/conditions",
    {
      schema: {
        tags: ["cluster"],
        summary: "List the cluster problems that this node has detected",
        description:
          "Returns the cached result of a check that the leader runs every 10 s. `quorumkit-node recover` queries every node instead.",
        response: { 200: findingsResponse, ...problemResponses(503) },
      },
    },
    async () => ({
      answered_by: nodeId,
      backups: await getBackupStatus(deps),
      findings: deps.recovery.findings.map(({ since, evidence, ...finding }) => ({
        ...finding,
        evidence: [...evidence],
        since: new Date(since).toISOString(),
      })),
    }),
  );
  app.post(
    "/api/v1/cluster/recovery-events",
    {
      config: { access: "admin", peers: true },
      schema: {
        tags: ["cluster"],
        summary: "Record recovery findings and actions",
        description:
          "Called by `quorumkit-node recover`. After a successful response, the events appear in GET /api/v1/cluster/events with type recovery, deduplicated by ID. Without a quorum the request is rejected, and the command keeps the events.",
        body: z.strictObject({ events: z.array(recoveryEvent).min(1).max(200) }),
        response: { 200: z.object({ accepted: z.int() }), ...problemResponses(400, 401, 403, 415, 503) },
      },
    },
    async ({ body: { events } }) => {
      const common = { type: "recovery", written_by: nodeId } as const;
      await getCluster(deps).recordEvents(events.map((event) => ({ ...common, ...event })));
      return { accepted: events.length };
    },
  );
}

async function readEventsPage(
  deps: AppDeps,
  { limit, type, before }: z.output<typeof eventsQuery>,
): Promise<z.input<typeof eventsResponse>> {
  const events = await getCluster(deps).events({
    limit,
    ...(type === undefined ? {} : { types: [type] }),
    ...(before === undefined ? {} : { before }),
  });
  return {
    events: events.map(({ sequence, event }) => ({ sequence, ...event })),
    next_before: events.length === limit ? (events.at(-1)?.sequence ?? null) : null,
  };
}

/** Reads this node's local copy of the state, so it works without a quorum. */
async function getBackupStatus({ config, store }: AppDeps): Promise<z.input<typeof findingsResponse>["backups"]> {
  if (!config.current.backup.enabled) return null;
  const { last_success, covered_until, last_verified } = await readBackupStatus(store);
  return { last_success, covered_until, last_verified };
}
