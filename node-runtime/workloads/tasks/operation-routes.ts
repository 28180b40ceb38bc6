/** Routes for maintenance mode and the operations log. */
import type { FastifyInstance, FastifyReply } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import * as z from "zod";
import { ApiProblem, problemResponses } from "../../http/problem.ts";
import { sendJson } from "../../http/send-json.ts";
import type { HealthCheck } from "../../common/health-check.ts";
import { checkTasks, describeActivity } from "./health.ts";
import type { TaskComponents } from "./index.ts";
import type { MaintenanceState } from "./maintenance.ts";
import { readLedgers } from "./ledger.ts";
import { excessRecords } from "./operations-log.ts";
import { getAllowedTypes } from "./allowed-types.ts";
import { getActor, claimResponse, pageQuery, reasonBody, time } from "./route-common.ts";
import { actions, operationBody, formatTime, taskStatuses } from "./task.ts";

export const maintenanceResponse = z.object({
  enabled: z.boolean(),
  since: time.nullable(),
  actor: z.string().nullable(),
  reason: z.string().nullable(),
  running_tasks: z.int(),
  drained: z.boolean().describe("Maintenance mode is on, and no task is running"),
});

export const ongoingOperationsResponse = z
  .looseObject({
    status: z.enum(["healthy", "degraded", "unhealthy"]),
    reasons: z.array(z.string()),
    operations: z.array(
      claimResponse.extend({
        task_id: z.string(),
        type: z.string(),
        attempt: z.int(),
        running_seconds: z.number(),
      }),
    ),
    more_operations: z.boolean().describe("More tasks are running than are listed here"),
  })
  .describe("Current activity, including the counts of /tasks/stats");

export const operationsResponse = z.object({
  operations: z.array(
    z.object({
      revision: z.int(),
      position: z.int(),
      at: time,
      node_id: z.string(),
      actor: z.string(),
      action: z.enum(actions),
      task_id: z.string().nullable(),
      type: z.string().nullable(),
      from: z.enum(taskStatuses).nullable(),
      to: z.enum(taskStatuses).nullable(),
      reason: z.string().nullable(),
    }),
  ),
  next_cursor: z.string().nullable(),
});

/** @param base `/api/v1` or `/api` */
export function operationRoutes(parent: FastifyInstance, base: string, deps: TaskComponents): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
  const { maintenance, operations } = deps;
  const tags = ["maintenance"];
  const responses = { 200: maintenanceResponse, ...problemResponses(503) };
  const adminResponses = { 200: maintenanceResponse, ...problemResponses(400, 401, 403, 409, 503) };
  app.get(
    `${base}/maintenance`,
    { schema: { tags, summary: "Get the maintenance mode", response: responses } },
    async (_request, reply) => sendMaintenance(reply, deps, await maintenance.read()),
  );
  app.post(
    `${base}/maintenance/enable`,
    {
      config: { access: "admin" },
      schema: {
        tags,
        summary: "Turn maintenance mode on",
        description:
          "Applies to the whole cluster and persists across restarts. New tasks and new claims are rejected (503 `maintenance` with Retry-After), so that the running tasks can finish.",
        body: reasonBody,
        response: adminResponses,
      },
    },
    async (request, reply) => {
      const state = await maintenance.enable(getActor(request), request.body?.reason ?? null);
      return sendMaintenance(reply, deps, state);
    },
  );
  app.post(
    `${base}/maintenance/disable`,
    {
      config: { access: "admin" },
      schema: { tags, summary: "Turn maintenance mode off", body: reasonBody, response: adminResponses },
    },
    async (request, reply) => {
      const state = await maintenance.disable(getActor(request), request.body?.reason ?? null);
      return sendMaintenance(reply, deps, state);
    },
  );
  app.get(
    `${base}/operations`,
    {
      config: { permission: "tasks:read" },
      schema: {
        tags: ["operations"],
        summary: "Read the operations log",
        description:
          "Lists every change of a task's status in commit order. To poll for new entries, keep the next_cursor of an ascending page and send it again. Responds with 410 if those entries have been trimmed.",
        querystring: pageQuery,
        response: { 200: operationsResponse, ...problemResponses(400, 410, 503) },
      },
    },
    async (request, reply) => {
      const page = await operations.read(request.query);
      const allowedTypes = getAllowedTypes(request);
      const shown =
        allowedTypes.length === 0
          ? page.operations
          : page.operations.filter(({ type }) => allowedTypes.includes(type ?? ""));
      return sendJson(reply, { operations: shown.map(operationBody), next_cursor: page.nextCursor });
    },
  );
  app.delete(
    `${base}/operations`,
    {
      config: { access: "admin", untimed: true },
      schema: {
        tags: ["operations"],
        summary: "Trim the operations log",
        description:
          "Deletes the oldest entries to free space. If tasks change meanwhile, more than `keep` can remain.",
        querystring: z.strictObject({
          keep: z
            .string()
            .regex(/^[0-9]{1,9}$/)
            .describe("The maximum number of entries to keep"),
        }),
        response: { 200: z.object({ remaining: z.int() }), ...problemResponses(400, 401, 403, 503) },
      },
    },
    async ({ query }) => {
      while (await deps.trimmer.trim(Number(query.keep)));
      return { remaining: excessRecords((await readLedgers(deps.store)).sum, 0) };
    },
  );
  app.get(
    `${base}/health/operations`,
    {
      config: { permission: "tasks:read", anyRegion: true },
      schema: {
        tags: ["health"],
        summary: "List operations in progress",
        description: "The first 100 running tasks, and this node's current activity.",
        response: { 200: ongoingOperationsResponse, ...problemResponses(503) },
      },
    },
    async (request, reply) => {
      if (getAllowedTypes(request).length > 0) {
        throw new ApiProblem(
          "forbidden",
          "this route shows tasks of every type, but the credential is restricted to some types; list tasks instead",
        );
      }
      const [checks, activity] = await Promise.all([checkTasks(deps), describeActivity(deps)]);
      return sendJson(reply, { ...summarize(checks), ...activity });
    },
  );
}

/** Returns the worst status of the checks, with their reasons. */
function summarize(checks: readonly HealthCheck[]): Record<string, unknown> {
  const status = (["unhealthy", "degraded"] as const).find((level) => checks.some((check) => check.status === level));
  return {
    status: status ?? "healthy",
    reasons: checks.flatMap(({ reason }) => (reason === undefined ? [] : [reason])),
  };
}

async function sendMaintenance(
  reply: FastifyReply,
  { store }: TaskComponents,
  state: MaintenanceState | null,
): Promise<FastifyReply> {
  const { counts } = (await readLedgers(store)).sum;
  return sendJson(reply, {
    enabled: state !== null,
    since: formatTime(state?.since ?? null),
    actor: state?.actor ?? null,
    reason: state?.reason ?? null,
    running_tasks: counts.running,
    drained: state !== null && counts.running === 0,
  });
}
