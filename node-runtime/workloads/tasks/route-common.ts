/** Schemas and helpers shared by the workload's routes. */
import { typeNameMessage, typeNamePattern } from "@quorumkit/schema/internal/workloads/tasks/declarations.ts";
import type { FastifyRequest } from "fastify";
import * as z from "zod";
import type { JsonText } from "../../common/json-text.ts";
import { errorReasons, identifierPattern, taskStatuses } from "./task.ts";

/** Identifies the caller for the operations log: by name, or by address if unauthenticated. */
export function getActor({ holder, ip }: Pick<FastifyRequest, "holder" | "ip">): string {
  return holder ?? `client ${ip}`;
}

/** Any JSON value. A route that accepts one must list it in `config.keepsText`. */
export const json = z.custom<JsonText>(() => true).meta({ description: "Any JSON value" });

export const time = z.iso.datetime({
  offset: true,
  error: "must be a time like 2026-01-31T12:00:00Z or 2026-01-31T13:00:00+01:00; in a URL, write + as %2B",
});

export const delaySeconds = z.number().min(0).max(315_360_000);

export function toMilliseconds(seconds: number | undefined): number | undefined {
  return seconds === undefined ? undefined : Math.round(seconds * 1000);
}

export const typeName = z
  .string()
  .regex(typeNamePattern, typeNameMessage)
  .describe("The kind of work, for example `build`. Workers can claim tasks by type");

export const taskParams = z.object({
  id: z.string().regex(new RegExp(identifierPattern), "must be a task ID (a version 7 UUID)"),
});

export const pageQuery = z.strictObject({
  limit: z.coerce.number().int().min(1).max(1_000).default(100),
  cursor: z.string().max(512).describe("`next_cursor` of the previous page").optional(),
  order: z.enum(["ascending", "descending"]).default("ascending"),
});

export type PageQuery = z.output<typeof pageQuery>;

export const namePageQuery = pageQuery.omit({ order: true });

/** @param names in ascending order; the cursor is the last name of the previous page */
export function takePage(
  names: readonly string[],
  { limit, cursor = "" }: z.output<typeof namePageQuery>,
): { page: string[]; nextCursor: string | null } {
  const rest = names.filter((name) => name > cursor);
  return { page: rest.slice(0, limit), nextCursor: rest.length > limit ? (rest[limit - 1] ?? null) : null };
}

export const reason = z.string().max(1_000).describe("A human-readable reason");

export const reasonBody = z.strictObject({ reason: reason.optional() }).nullish();

export const claimResponse = z.object({
  worker_id: z.string(),
  fencing_token: z.int().describe("Send it with every request for this claim. Later claims have higher tokens"),
  claimed_at: time,
  heartbeat_at: time,
  expires_at: time.describe("The claim expires at this time unless a heartbeat or an outage of the cluster extends it"),
});

export const listedTask = z.object({
  id: z.string(),
  type: z.string(),
  status: z.enum(taskStatuses),
  priority: z.int(),
  labels: z.record(z.string(), z.string()),
  idempotency_key: z.string().nullable(),
  unique_key: z.string().nullable(),
  order_key: z.string().nullable(),
  waits_for: z.string().nullable().describe("The ID of the previous unfinished task with the same `order_key`"),
  dead_letter_source: z.string().nullable().describe("The type from which the task has moved to a dead-letter queue"),
  submitted_at: time,
  deadline: time.nullable(),
  timeout_seconds: z.number().nullable(),
  attempts: z.int(),
  max_attempts: z.int(),
  not_before: time.nullable().describe("When a scheduled task becomes pending"),
  started_at: time.nullable().describe("When the latest attempt started"),
  finished_at: time.nullable(),
  claim: claimResponse.nullable(),
  error: z.object({ reason: z.enum(errorReasons), message: z.string(), details: json }).nullable(),
});

export const taskResponse = listedTask.extend({ payload: json, result: json }).describe("A task");
