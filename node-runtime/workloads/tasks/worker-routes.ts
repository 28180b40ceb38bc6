/** Worker routes for tasks: claim, heartbeat, complete, fail, release. */
import type { FastifyInstance, FastifyRequest } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import * as z from "zod";
import { buildJsonArray, jsonNull, buildJsonObject } from "../../common/json-text.ts";
import { ApiProblem, problemResponses } from "../../http/problem.ts";
import { sendJson } from "../../http/send-json.ts";
import type { TaskComponents } from "./index.ts";
import {
  claimResponse,
  delaySeconds,
  json,
  taskResponse,
  taskParams,
  toMilliseconds,
  typeName,
} from "./route-common.ts";
import { recordOversizedReport } from "./oversized-reports.ts";
import { getAllowedTypes, resolveRequestedTypes } from "./allowed-types.ts";
import { claimBody, taskBody } from "./task.ts";

const leaseSeconds = z.number().min(1).max(43_200).optional();

const claimRequest = z.strictObject({
  worker_id: z
    .string()
    .regex(/^[\x21-\x7e]{1,128}$/, "must be 1 to 128 visible ASCII characters without spaces")
    .describe("The worker's name"),
  types: z.array(typeName).max(32).optional().describe("Claim only tasks of these types; default: all types"),
  limit: z.int().min(1).optional().describe("The maximum number of tasks to claim, up to tasks.max_claim; default 1"),
  lease_seconds: leaseSeconds.describe(
    "How long the claim lasts without a heartbeat; default: tasks.heartbeat_timeout",
  ),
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
const heartbeatBody = tokenBody.extend({ lease_seconds: leaseSeconds.describe("Replaces the claim's lease") });
const releaseBody = tokenBody.extend({
  delay_seconds: delaySeconds.optional().describe("The task becomes pending after this time"),
});
const completeBody = tokenBody.extend({ result: json.optional() });
const failBody = tokenBody.extend({
  error: z.string().describe("A human-readable description of the error. It is truncated to 4,000 characters"),
  details: json.optional().describe("Any JSON value. If it exceeds 16 KiB, a note is stored instead"),
  retry_after_seconds: delaySeconds.optional().describe("The delay before the next attempt; default: tasks.retry"),
  retryable: z.boolean().optional().describe("If false, the task is not retried; default true"),
});
export const heartbeatResponse = z.object({ id: z.string(), claim: claimResponse.nullable() });

const tags = ["tasks: workers"];
const permission = "tasks:work";
/** A rejected heartbeat or result would make the task run again. */
const heldClaim = { permission, rateLimit: "exempt", bare: true } as const;
const fenced = "Responds with 409 `fencing-token-stale` if the claim has ended or another claim holds the task.";

/** @param base path of the tasks: `/api/v1/tasks` or `/api/tasks` */
export function workerRoutes(parent: FastifyInstance, base: string, deps: TaskComponents): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
  const { service, dispatcher, settings } = deps;
  app.post(
    `${base}/claim`,
    {
      config: { waits: true, permission, bare: true },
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
      const { maxClaim, maxWait } = settings();
      if (limit > maxClaim) {
        throw new ApiProblem("invalid-request", `limit must be at most ${maxClaim} (tasks.max_claim), got ${limit}`);
      }
      const tasks = await dispatcher.claim({
        workerId,
        types:
          types.length > 0 ? resolveRequestedTypes(request, [...new Set(types)]) : await getDefaultTypes(request, deps),
        limit,
        wait: Math.min(wait * 1000, maxWait),
        lease: toMilliseconds(request.body.lease_seconds),
        signal: request.signal,
      });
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
        description: `Extends the claim by its lease, within the task's timeout and deadline. ${fenced}`,
        params: taskParams,
        body: heartbeatBody,
        response: { 200: heartbeatResponse, ...problemResponses(400, 404, 409, 503) },
      },
    },
    async ({ params, body }, reply) => {
      const located = await service.heartbeat(params.id, body.fencing_token, toMilliseconds(body.lease_seconds));
      return sendJson(reply, { id: params.id, claim: claimBody(located) });
    },
  );
  const responses = { 200: taskResponse, ...problemResponses(400, 404, 409, 413, 503) };
  app.post(
    `${base}/:id/complete`,
    {
      config: { ...heldClaim, keepsText: ["result"] },
      onError: recordOversizedReport(deps, "result-too-large", "result"),
      schema: {
        tags,
        summary: "Complete a task",
        description: `Idempotent: a repeated request with the same token gets the same response. After a 413, send a smaller result; otherwise the task fails with \`result-too-large\` and is not retried. ${fenced}`,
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
      onError: recordOversizedReport(deps, "error", "error report"),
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
      const retryAfter = toMilliseconds(body.retry_after_seconds);
      const located = await service.fail(params.id, token, { message, details, retryable, retryAfter });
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
        body: releaseBody,
        response: responses,
      },
    },
    async ({ params, body }, reply) => {
      const located = await service.release(params.id, body.fencing_token, toMilliseconds(body.delay_seconds));
      return sendJson(reply, taskBody(located, true));
    },
  );
}

/** Returns the caller's types without dead-letter queues, unless it has no others. Empty means all types. */
async function getDefaultTypes(request: FastifyRequest, { policies }: TaskComponents): Promise<readonly string[]> {
  const allowed = getAllowedTypes(request);
  if (allowed.length <= 1) return allowed;
  const stored = await Promise.all(allowed.map((type) => policies.read(type)));
  const types = allowed.filter((_, index) => stored[index]?.policy.queue?.isDeadLetterQueue !== true);
  return types.length === 0 ? allowed : types;
}
