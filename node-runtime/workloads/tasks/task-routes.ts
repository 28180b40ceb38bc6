/** Client routes for tasks: submit, list, get, cancel, retry, count. */
import type { FastifyInstance } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import { z } from "zod";
import { buildJsonArray, buildJsonObject } from "../../common/json-text.ts";
import { problemResponses } from "../../http/problem.ts";
import { sendJson } from "../../http/send-json.ts";
import {
  getActor,
  json,
  listedTask,
  pageQuery,
  reason,
  reasonBody,
  type TaskRouteDeps,
  taskResponse,
  taskParams,
  time,
  typeName,
} from "./route-common.ts";
import { statsBody } from "./health.ts";
import { idempotencyHeaders, withIdempotencyHeader } from "./idempotency-key.ts";
import { resolveRequestedTypes } from "./allowed-types.ts";
import type { SubmissionBody } from "./task-service.ts";
import { actions, taskBody, taskStatuses } from "./task.ts";
import type { TaskQuery } from "./task-reader.ts";

const submitBody = z.strictObject({
  type: typeName,
  payload: json.optional(),
  priority: z.int().optional().describe("Higher ones are claimed first; default and range: tasks.priorities"),
  labels: z
    .record(z.string().min(1).max(63), z.string().max(255, "must have at most 255 characters"), {
      error: ({ code }) =>
        code === "invalid_key" ? "the name of a label must have at least 1 and at most 63 characters" : undefined,
    })
    .refine((labels) => Object.keys(labels).length <= 32, "must have at most 32 labels")
    .optional(),
  deadline: time.nullable().optional().describe("An unfinished task fails at this time; null: never"),
  timeout_seconds: z.number().min(0.001).max(31_536_000).nullable().optional().describe("Limit for one attempt"),
  max_attempts: z.int().min(1).optional().describe("At most tasks.retry.max_attempts, which is the default"),
  idempotency_key: z
    .string()
    .min(1)
    .max(255)
    .optional()
    .describe("The same key gives the same task, for as long as the task is kept"),
});

const listQuery = z.strictObject({
  status: z.enum(taskStatuses).optional(),
  type: typeName.optional(),
  ...pageQuery.shape,
});
export const listResponse = z.object({ tasks: z.array(listedTask), next_cursor: z.string().nullable() });

const retryBody = z
  .strictObject({ deadline: time.nullable().optional().describe("Replaces the old deadline; null: none") })
  .nullish();
const cancelQuery = z.strictObject({ reason: reason.optional() });

export const statsResponse = z.object({
  counts: z.record(z.enum(taskStatuses), z.int()).describe("Tasks by status"),
  total: z.int(),
  totals: z.record(z.enum(actions), z.int()).describe("How often each action was done, ever"),
  queue: z.object({ depth: z.int(), limit: z.int(), oldest_pending_seconds: z.number().nullable() }),
  operations_log: z.object({ entries: z.int(), limit: z.int() }),
});

const tags = ["tasks"];
const submitAccess = { permission: "tasks:submit" };
const readAccess = { permission: "tasks:read" };

/** @param base path of the tasks: `/api/v1/tasks` or `/api/tasks` */
export function taskRoutes(parent: FastifyInstance, base: string, deps: TaskRouteDeps): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
  const { service, reader } = deps;
  app.post(
    base,
    {
      config: { ...submitAccess, keepsText: ["payload"] },
      schema: {
        tags,
        summary: "Submit a task",
        description: "201 with the new task; 200 with the earlier one where the idempotency key is known.",
        headers: idempotencyHeaders,
        body: submitBody,
        response: { 200: taskResponse, 201: taskResponse, ...problemResponses(400, 409, 413, 429, 503) },
      },
    },
    async (request, reply) => {
      resolveRequestedTypes(request, [request.body.type]);
      const body = withIdempotencyHeader(request.body as SubmissionBody, request.headers);
      const { located, created } = await service.submit(body, getActor(request));
      void reply.code(created ? 201 : 200).header("location", `${base}/${located.task.id}`);
      return sendJson(reply, taskBody(located, true));
    },
  );
  app.get(
    base,
    {
      config: readAccess,
      schema: {
        tags,
        summary: "List tasks",
        description:
          "Without payloads and results. Pending tasks come in the order in which they will be claimed, scheduled ones by their next attempt, finished ones by the time of finishing, others by submission.",
        querystring: listQuery,
        response: { 200: listResponse, ...problemResponses(400, 503) },
      },
    },
    async (request, reply) => {
      const { type, ...query } = request.query;
      const types = resolveRequestedTypes(request, type === undefined ? [] : [type]);
      const { tasks, nextCursor } = await reader.list({ ...query, types } as TaskQuery);
      const listed = buildJsonArray(tasks.map((located) => taskBody(located, false)));
      return sendJson(reply, buildJsonObject({ next_cursor: nextCursor }, { tasks: listed }));
    },
  );
  app.get(
    `${base}/stats`,
    {
      config: readAccess,
      schema: { tags, summary: "Count tasks", response: { 200: statsResponse, ...problemResponses(503) } },
    },
    async (_request, reply) => sendJson(reply, await statsBody(deps)),
  );
  app.get(
    `${base}/:id`,
    {
      config: readAccess,
      schema: {
        tags,
        summary: "Read a task",
        params: taskParams,
        response: { 200: taskResponse, ...problemResponses(400, 404, 503) },
      },
    },
    async ({ params }, reply) => sendJson(reply, taskBody(await reader.get(params.id), true)),
  );
  app.delete(
    `${base}/:id`,
    {
      config: submitAccess,
      schema: {
        tags,
        summary: "Cancel a task",
        description: "The same as POST cancel: the task stays to be looked up until its retention is over.",
        params: taskParams,
        querystring: cancelQuery,
        response: { 200: taskResponse, ...problemResponses(400, 404, 409, 503) },
      },
    },
    async (request, reply) => {
      const located = await service.cancel(request.params.id, request.query.reason, getActor(request));
      return sendJson(reply, taskBody(located, true));
    },
  );
  app.post(
    `${base}/:id/cancel`,
    {
      config: submitAccess,
      schema: {
        tags,
        summary: "Cancel a task",
        description: "A running task's worker learns of it by its next call, which gets `fencing-token-stale`.",
        params: taskParams,
        body: reasonBody,
        response: { 200: taskResponse, ...problemResponses(400, 404, 409, 503) },
      },
    },
    async (request, reply) => {
      const located = await service.cancel(request.params.id, request.body?.reason, getActor(request));
      return sendJson(reply, taskBody(located, true));
    },
  );
  app.post(
    `${base}/:id/retry`,
    {
      config: submitAccess,
      schema: {
        tags,
        summary: "Queue a failed, cancelled or scheduled task again",
        description: "At once, and with all its attempts.",
        params: taskParams,
        body: retryBody,
        response: { 200: taskResponse, ...problemResponses(400, 404, 409, 429, 503) },
      },
    },
    async (request, reply) => {
      const located = await service.retry(request.params.id, request.body?.deadline, getActor(request));
      return sendJson(reply, taskBody(located, true));
    },
  );
}
