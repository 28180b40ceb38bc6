/** Routes for cluster events, current conditions, and the findings and actions of `quorumkit-node recover`. */
import type { FastifyInstance } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import { z } from "zod";
import { readBackupStatus } from "../backup/status.ts";
import { clusterEvent, eventTypes } from "../cluster/events/event.ts";
import { problemResponses } from "../http/problem.ts";
import { conditionNames } from "../fault-tolerance/reconciler/diagnosis/conditions.ts";
import { recoveryEvent } from "../fault-tolerance/reconciler/journal.ts";
import { type AppDeps, getCluster } from "./deps.ts";
import { timestamp, wholeNumber } from "./shared.ts";

const eventsQuery = z.strictObject({
  limit: wholeNumber(1, 1000).default(100).describe("Events of a page"),
  type: z.enum(eventTypes).optional().describe("Only events of this type"),
  before: wholeNumber(1, Number.MAX_SAFE_INTEGER).optional().describe("next_before of the page before"),
});

const eventsResponse = z.object({
  events: z.array(z.intersection(z.object({ sequence: z.int() }), clusterEvent)).describe("Newest first"),
  next_before: z.int().nullable().describe("For the next page; null where there are no more"),
});

const electionsResponse = z.object({
  leader: z.string().nullable(),
  term: z.int(),
  elections: eventsResponse.shape.events,
  next_before: z.int().nullable(),
});

const findingsResponse = z.object({
  answered_by: z.string().describe("The leader sees more than the others, which only say where there is none"),
  findings: z.array(
    z.object({
      condition: z.enum(conditionNames),
      node: z.string().nullable().describe("Null where it is the cluster's"),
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
    .describe("What the cluster knows of its backups; null where none are made"),
});

export function eventRoutes(parent: FastifyInstance, deps: AppDeps): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
  const { nodeId } = deps.identity;
  app.get(
    "/api/v1/cluster/events",
    {
      schema: {
        tags: ["cluster"],
        summary: "Elections and changes of the cluster, newest first",
        description: "The latest 1000 are kept. Each election, join, promotion and removal is there once.",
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
        summary: "Past elections with terms, times and causes, newest first",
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
        summary: "What this node finds wrong with the cluster",
        description: "From memory: a look every 10 s on the leader. quorumkit-node recover asks every node.",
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
        summary: "Write down what recovery found and did",
        description:
          "For `quorumkit-node recover`. The events are in GET /api/v1/cluster/events with the type recovery when this is answered, each id once; while no majority is there, they are refused, and the command keeps them.",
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
