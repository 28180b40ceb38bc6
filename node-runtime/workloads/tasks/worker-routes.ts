/** Worker routes for tasks: claim, heartbeat, complete, fail, release. */
import type { FastifyInstance } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import * as z from "zod";
import { getRemoteHold } from "../request-forwarder.ts";
import { jsonNull, buildJsonObject } from "../../common/json-text.ts";
import { problemResponses } from "../../http/problem.ts";
import { sendJson } from "../../http/send-json.ts";
import type { TaskComponents } from "./index.ts";
import { claimResponse, delaySeconds, json, taskResponse, taskParams, toMilliseconds } from "./route-common.ts";
import { recordOversizedReport } from "./oversized-reports.ts";
import { claimRequest, completeBody, formatClaimed, leaseSeconds, parseClaim, tokenBody } from "./claim-request.ts";
import { claimBody, taskBody } from "./task.ts";

const claimedTasksResponse = z.object({ tasks: z.array(taskResponse) });

const heartbeatBody = tokenBody.extend({ lease_seconds: leaseSeconds.describe("Replaces the claim's lease") });
const releaseBody = tokenBody.extend({
  delay_seconds: delaySeconds.optional().describe("The task becomes pending after this time"),
});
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
  const { service, dispatcher } = deps;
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
      const claim = await parseClaim(request, request.body, deps);
      // It may already have waited on an owner that then failed.
      const tasks = await dispatcher.claim({
        ...claim,
        wait: claim.wait - reply.elapsedTime,
        hold: getRemoteHold(reply),
      });
      return sendJson(reply, buildJsonObject({}, { tasks: formatClaimed(tasks) }));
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
      const state = await service.heartbeat(params.id, body.fencing_token, toMilliseconds(body.lease_seconds));
      return sendJson(reply, { id: params.id, claim: claimBody(state) });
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
      const state = await service.complete(params.id, body.fencing_token, body.result ?? jsonNull);
      return sendJson(reply, taskBody(state, true));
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
      const state = await service.fail(params.id, token, { message, details, retryable, retryAfter });
      return sendJson(reply, taskBody(state, true));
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
      const state = await service.release(params.id, body.fencing_token, toMilliseconds(body.delay_seconds));
      return sendJson(reply, taskBody(state, true));
    },
  );
}
