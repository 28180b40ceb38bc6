/** The parts of a claim and a completion that their routes share. */
import type { FastifyRequest } from "fastify";
import * as z from "zod";
import { buildJsonArray, type JsonText } from "../../common/json-text.ts";
import { ApiProblem } from "../../http/problem.ts";
import { getAllowedTypes, resolveRequestedTypes } from "./allowed-types.ts";
import type { ClaimRequest } from "./engine/claim-dispatcher.ts";
import type { TaskComponents } from "./index.ts";
import { json, toMilliseconds, typeName } from "./route-common.ts";
import { taskBody, type TaskState } from "./task.ts";

export const leaseSeconds = z.number().min(1).max(43_200).optional();

export const claimRequest = z.strictObject({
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

export const tokenBody = z.strictObject({
  fencing_token: z.int().min(1).describe("`claim.fencing_token` from the claim response"),
});

export const completeBody = tokenBody.extend({ result: json.optional() });

/** @throws ApiProblem `invalid-request`, `forbidden` */
export async function parseClaim(
  request: FastifyRequest,
  body: z.output<typeof claimRequest>,
  deps: TaskComponents,
): Promise<ClaimRequest> {
  const { worker_id: workerId, types = [], limit = 1, wait_seconds: wait = 0 } = body;
  const { maxClaim, maxWait } = deps.settings();
  if (limit > maxClaim) {
    throw new ApiProblem("invalid-request", `limit must be at most ${maxClaim} (tasks.max_claim), got ${limit}`);
  }
  return {
    workerId,
    types:
      types.length > 0 ? resolveRequestedTypes(request, [...new Set(types)]) : await getDefaultTypes(request, deps),
    limit,
    wait: Math.min(wait * 1000, maxWait),
    lease: toMilliseconds(body.lease_seconds),
    signal: request.signal,
  };
}

export function formatClaimed(tasks: readonly TaskState[]): JsonText {
  return buildJsonArray(tasks.map((state) => taskBody(state, true)));
}

/** Returns the caller's types without dead-letter queues, unless it has no others. Empty means all types. */
async function getDefaultTypes(request: FastifyRequest, { policies }: TaskComponents): Promise<readonly string[]> {
  const allowed = getAllowedTypes(request);
  if (allowed.length <= 1) return allowed;
  const stored = await Promise.all(allowed.map((type) => policies.read(type)));
  const types = allowed.filter((_, index) => stored[index]?.isDeadLetterQueue !== true);
  return types.length === 0 ? allowed : types;
}
