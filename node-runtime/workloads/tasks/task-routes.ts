/** Client routes for tasks: submit, list, get, cancel, retry, count. */
import type { FastifyInstance } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import * as z from "zod";
import { buildJsonArray, buildJsonObject } from "../../common/json-text.ts";
import { problemResponses } from "../../http/problem.ts";
import { sendJson } from "../../http/send-json.ts";
import type { TaskComponents } from "./index.ts";
import {
  getActor,
  listedTask,
  pageQuery,
  reason,
  reasonBody,
  taskResponse,
  taskParams,
  time,
  typeName,
} from "./route-common.ts";
import { statsBody } from "./health.ts";
import { idempotencyHeaders, withIdempotencyHeader } from "./idempotency-key.ts";
import { resolveRequestedTypes } from "./allowed-types.ts";
import { submissionBody } from "./submission.ts";
import { compileFilter, taskFilter } from "./task-filter.ts";
import { actions, taskBody, taskStatuses } from "./task.ts";

const label = z
  .string()
  .max(320)
  .regex(/^[^=]+=/, "must be name=value");

const listQuery = z.strictObject({
  status: z.enum(taskStatuses).optional(),
  type: typeName.optional(),
  label: z
    .union([label, z.array(label).max(32)])
    .optional()
    .describe("`name=value`. If it is repeated, a task must have all of the labels"),
  ...taskFilter.shape,
  ...pageQuery.shape,
});
export const listResponse = z.object({ tasks: z.array(listedTask), next_cursor: z.string().nullable() });

const retryBody = z
  .strictObject({ deadline: time.nullable().optional().describe("Replaces the old deadline; null means no deadline") })
  .nullish();
const cancelQuery = z.strictObject({ reason: reason.optional() });

export const statsResponse = z.object({
  counts: z.record(z.enum(taskStatuses), z.int()).describe("Tasks by status"),
  total: z.int(),
  totals: z.record(z.enum(actions), z.int()).describe("The total count of each action"),
  queue: z.object({ depth: z.int(), limit: z.int(), oldest_pending_seconds: z.number().nullable() }),
  operations_log: z.object({ entries: z.int(), limit: z.int() }),
});

const tags = ["tasks"];
const submitAccess = { permission: "tasks:submit" };
const readAccess = { permission: "tasks:read" };

/** @param base path of the tasks: `/api/v1/tasks` or `/api/tasks` */
export function taskRoutes(parent: FastifyInstance, base: string, deps: TaskComponents): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
  const { service, reader } = deps;
  app.post(
    base,
    {
      config: { ...submitAccess, keepsText: ["payload"], bare: true },
      schema: {
        tags,
        summary: "Submit a task",
        description:
          "Responds with 201 and the new task, or with 200 and the existing task if the idempotency key is known.",
        headers: idempotencyHeaders,
        body: submissionBody,
        response: { 200: taskResponse, 201: taskResponse, ...problemResponses(400, 409, 413, 429, 503) },
      },
    },
    async (request, reply) => {
      resolveRequestedTypes(request, [request.body.type]);
      const body = withIdempotencyHeader(request.body, request.headers);
      const { state, created } = await service.submit(body, getActor(request));
      void reply.code(created ? 201 : 200).header("location", `${base}/${state.task.id}`);
      return sendJson(reply, taskBody(state, true));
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
          "Omits payloads and results. Pending tasks are sorted in claim order, scheduled tasks by their next attempt, finished tasks by finish time, and all others by submission time. With a filter, a page can be short or empty without being the last.",
        querystring: listQuery,
        response: { 200: listResponse, ...problemResponses(400, 503) },
      },
    },
    async (request, reply) => {
      const { type, ...query } = request.query;
      const types = resolveRequestedTypes(request, type === undefined ? [] : [type]);
      const labels = [query.label ?? []].flat().map((text) => {
        const at = text.indexOf("=");
        return [text.slice(0, at), text.slice(at + 1)] as const;
      });
      const { tasks, nextCursor } = await reader.list({
        ...query,
        types,
        matches: compileFilter({ ...query, labels }),
      });
      const listed = buildJsonArray(tasks.map((state) => taskBody(state, false)));
      return sendJson(reply, buildJsonObject({ next_cursor: nextCursor }, { tasks: listed }));
    },
  );
  app.get(
    `${base}/stats`,
    {
      config: readAccess,
      schema: {
        tags,
        summary: "Count tasks",
        querystring: z.object({
          type: typeName.optional().describe("Counts only this type. `totals` and `operations_log` are for all types"),
        }),
        response: { 200: statsResponse, ...problemResponses(400, 503) },
      },
    },
    async (request, reply) => {
      const { type } = request.query;
      const types = resolveRequestedTypes(request, type === undefined ? [] : [type]);
      return sendJson(reply, await statsBody(deps, [...new Set(types)]));
    },
  );
  app.get(
    `${base}/:id`,
    {
      config: readAccess,
      schema: {
        tags,
        summary: "Get a task",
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
        description: "The same as POST cancel: the task remains readable until its retention period ends.",
        params: taskParams,
        querystring: cancelQuery,
        response: { 200: taskResponse, ...problemResponses(400, 404, 409, 503) },
      },
    },
    async (request, reply) => {
      const state = await service.cancel(request.params.id, request.query.reason, getActor(request));
      return sendJson(reply, taskBody(state, true));
    },
  );
  app.post(
    `${base}/:id/cancel`,
    {
      config: { ...submitAccess, destructive: true },
      schema: {
        tags,
        summary: "Cancel a task",
        description: "If the task is running, its worker's next request fails with `fencing-token-stale`.",
        params: taskParams,
        body: reasonBody,
        response: { 200: taskResponse, ...problemResponses(400, 404, 409, 503) },
      },
    },
    async (request, reply) => {
      request.deletion = { task: request.params.id };
      const state = await service.cancel(request.params.id, request.body?.reason, getActor(request));
      return sendJson(reply, taskBody(state, true));
    },
  );
  app.post(
    `${base}/:id/purge`,
    {
      config: { access: "admin", destructive: true },
      schema: {
        tags,
        summary: "Delete a task permanently",
        description: "Frees the space and the idempotency key of a task in any status. Its worker gets 404.",
        params: taskParams,
        response: { 200: z.object({ id: z.string() }), ...problemResponses(400, 401, 403, 404, 409, 503) },
      },
    },
    async (request) => {
      const { id } = request.params;
      request.deletion = { task: id };
      await service.purge(id, getActor(request));
      return { id };
    },
  );
  app.post(
    `${base}/:id/retry`,
    {
      config: submitAccess,
      schema: {
        tags,
        summary: "Requeue a failed, cancelled or scheduled task",
        description: "The task is queued immediately, and its attempts are reset.",
        params: taskParams,
        body: retryBody,
        response: { 200: taskResponse, ...problemResponses(400, 404, 409, 429, 503) },
      },
    },
    async (request, reply) => {
      const state = await service.retry(request.params.id, request.body?.deadline, getActor(request));
      return sendJson(reply, taskBody(state, true));
    },
  );
}
