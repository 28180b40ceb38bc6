/** Worker routes for tasks: claim, heartbeat, complete, fail, release. */
import type { FastifyInstance } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import * as z from "zod";
import { buildJsonArray, jsonNull, buildJsonObject } from "../../common/json-text.ts";
import { ApiProblem, problemResponses } from "../../http/problem.ts";
import { sendJson } from "../../http/send-json.ts";
import type { TaskComponents } from "./index.ts";
import { claimResponse, json, taskResponse, taskParams, typeName } from "./route-common.ts";
import { resolveRequestedTypes } from "./allowed-types.ts";
import { claimBody, taskBody } from "./task.ts";

const claimRequest = z.strictObject({
  worker_id: z
    .string()
    .regex(/^[\x21-\x7e]{1,128}$/, "must be 1 to 128 visible ASCII characters without spaces")
    .describe("The worker's name"),
  types: z.array(typeName).max(32).optional().describe("Claim only tasks of these types; default: all types"),
  limit: z.int().min(1).optional().describe("The maximum number of tasks to claim, up to tasks.max_claim; default 1"),
  wait_seconds: z
    .number()
    .min(0)
    .max(3_600)
    .optional()
    .describe(
      "How long to wait for the first task (long polling); at most 30 s and half of api.request_timeout; default 0",
    ),
});
const claimedTasksResponse = z.object({ tasks: z.array(taskResponse) });

const tokenBody = z.strictObject({
  fencing_token: z.int().min(1).describe("`claim.fencing_token` from the claim response"),
});
const completeBody = tokenBody.extend({ result: json.optional() });
const failBody = tokenBody.extend({
  error: z.string().min(1).max(4_000).describe("A human-readable description of the error"),
  details: json.optional(),
  retryable: z.boolean().optional().describe("If false, the task is not retried; default true"),
});
export const heartbeatResponse = z.object({ id: z.string(), claim: claimResponse.nullable() });

const tags = ["tasks: workers"];
const permission = "tasks:work";
/** A rejected heartbeat or result would make the task run again. */
const heldClaim = { permission, rateLimit: "exempt" } as const;
const fenced = "Responds with 409 `fencing-token-stale` if the claim has ended or another claim holds the task.";

/** @param base path of the tasks: `/api/v1/tasks` or `/api/tasks` */
export function workerRoutes(parent: FastifyInstance, base: string, deps: TaskComponents): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
  const { service, dispatcher, settings } = deps;
  app.post(
    `${base}/claim`,
    {
      config: { waits: true, permission },
      schema: {
        tags,
        summary: "Claim tasks",
        description:
          "Returns the pending tasks with the highest priority, oldest first, or an empty list if none arrived within wait_seconds. Responds with 503 in maintenance mode, or if too many claims are already waiting.",
        body: claimRequest,
        response: { 200: claimedTasksResponse, ...problemResponses(400, 503) },
      },
    },
    async (request, reply) => {
      const { worker_id: workerId, types = [], limit = 1, wait_seconds: wait = 0 } = request.body;
      const { maxClaim, maxWait, hasStandbys } = settings();
      if (limit > maxClaim) {
        throw new ApiProblem("invalid-request", `limit must be at most ${maxClaim} (tasks.max_claim), got ${limit}`);
      }
      const tasks = await dispatcher.claim({
        workerId,
        types: resolveRequestedTypes(request, [...new Set(types)]),
        limit,
        wait: Math.min(wait * 1000, maxWait),
        signal: request.signal,
      });
      // The first heartbeat stores the token, which a claim needs to survive a switchover. If it fails, the claim is still valid.
      if (hasStandbys)
        await Promise.allSettled(tasks.map(({ task, claim }) => service.heartbeat(task.id, claim?.token ?? 0)));
      return sendJson(
        reply,
        buildJsonObject({}, { tasks: buildJsonArray(tasks.map((located) => taskBody(located, true))) }),
      );
    },
  );
  app.post(
    `${base}/:id/heartbeat`,
    {
      config: heldClaim,
      schema: {
        tags,
        summary: "Extend a claim",
        description: `Extends the claim by tasks.heartbeat_timeout, within the task's timeout and deadline. ${fenced}`,
        params: taskParams,
        body: tokenBody,
        response: { 200: heartbeatResponse, ...problemResponses(400, 404, 409, 503) },
      },
    },
    async ({ params, body }, reply) => {
      const located = await service.heartbeat(params.id, body.fencing_token);
      return sendJson(reply, { id: params.id, claim: claimBody(located) });
    },
  );
  const responses = { 200: taskResponse, ...problemResponses(400, 404, 409, 413, 503) };
  app.post(
    `${base}/:id/complete`,
    {
      config: { ...heldClaim, keepsText: ["result"] },
      schema: {
        tags,
        summary: "Complete a task",
        description: `Idempotent: a repeated request with the same token gets the same response. ${fenced}`,
        params: taskParams,
        body: completeBody,
        response: responses,
      },
    },
    async ({ params, body }, reply) => {
      const located = await service.complete(params.id, body.fencing_token, body.result ?? jsonNull);
      return sendJson(reply, taskBody(located, true));
    },
  );
  app.post(
    `${base}/:id/fail`,
    {
      config: { ...heldClaim, keepsText: ["details"] },
      schema: {
        tags,
        summary: "Report a failed attempt",
        description: `The task is retried after a delay (tasks.retry), or fails permanently. ${fenced}`,
        params: taskParams,
        body: failBody,
        response: responses,
      },
    },
    async ({ params, body }, reply) => {
      const { fencing_token: token, error: message, details = jsonNull, retryable = true } = body;
      const located = await service.fail(params.id, token, { message, details, retryable });
      return sendJson(reply, taskBody(located, true));
    },
  );
  app.post(
    `${base}/:id/release`,
    {
      config: heldClaim,
      schema: {
        tags,
        summary: "Release a task",
        description: `The task becomes pending again, and the attempt does not count. ${fenced}`,
        params: taskParams,
        body: tokenBody,
        response: responses,
      },
    },
    async ({ params, body }, reply) =>
      sendJson(reply, taskBody(await service.release(params.id, body.fencing_token), true)),
  );
}
