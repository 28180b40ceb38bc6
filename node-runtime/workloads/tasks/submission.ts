/** Validates a client's submission and fills in the defaults. Pure. */
import { checksumOf } from "@quorumkit/schema";
import * as z from "zod";
import { compactJson, comparableJson, jsonNull, type JsonText } from "../../common/json-text.ts";
import { ApiProblem } from "../../http/problem.ts";
import { delaySeconds, json, time, toMilliseconds, typeName } from "./route-common.ts";
import type { TaskSettings } from "./settings.ts";
import type { Submission } from "./transitions.ts";
import type { TypePolicy } from "./types/type-policy.ts";

/** A submission before the owner has applied the settings of its type. */
export interface Draft {
  readonly submission: Submission;
  /**
   * Returns the fields that depend on the settings.
   * @throws ApiProblem
   */
  readonly applyPolicy: (policy: TypePolicy, now: number) => Partial<Submission>;
  /** A submission with the same ID within five minutes is a duplicate. */
  readonly deduplicationId?: string | undefined;
}

const key = z.string().min(1).max(255).optional();

export const submissionBody = z.strictObject({
  type: typeName,
  payload: json.optional(),
  priority: z
    .int()
    .optional()
    .describe("Tasks with a higher priority are claimed first. tasks.priorities sets the default and the range"),
  labels: z
    .record(z.string().min(1).max(63), z.string().max(255, "must have at most 255 characters"), {
      error: ({ code }) => (code === "invalid_key" ? "a label name must have 1 to 63 characters" : undefined),
    })
    .refine((labels) => Object.keys(labels).length <= 32, "must have at most 32 labels")
    .optional(),
  delay_seconds: delaySeconds.optional().describe("The task becomes pending after this time"),
  not_before: time.optional().describe("The task becomes pending at this time, or immediately if it has passed"),
  deadline: time.nullable().optional().describe("An unfinished task fails at this time; null means no deadline"),
  timeout_seconds: z
    .number()
    .min(0.001)
    .max(31_536_000)
    .nullable()
    .optional()
    .describe("The time limit for one attempt"),
  max_attempts: z
    .int()
    .min(1)
    .optional()
    .describe("At most the type's max_attempts, or else tasks.retry.max_attempts, which is the default"),
  idempotency_key: key.describe(
    "A repeated submission with the same type and key returns the same task, as long as it is retained",
  ),
  unique_key: key.describe("While a task with the same type and key is unfinished, the submission returns that task"),
  order_key: key.describe("Tasks with the same type and key run one at a time, in the order of their submission"),
});

export type SubmissionBody = z.output<typeof submissionBody>;

/** @throws ApiProblem `invalid-request`, `body-too-large` */
export function parseSubmission(body: SubmissionBody, settings: TaskSettings, now: number): Draft {
  const { lowest, highest } = settings.priorities;
  const priority = body.priority ?? Math.min(Math.max(settings.priorities.default, lowest), highest);
  if (priority < lowest || priority > highest) {
    throw invalid(`priority must be between ${lowest} and ${highest}, got ${priority}`);
  }
  if (body.not_before !== undefined && body.delay_seconds !== undefined) {
    throw invalid("set either delay_seconds or not_before, but not both");
  }
  const requested =
    body.not_before === undefined ? now + (toMilliseconds(body.delay_seconds) ?? 0) : Date.parse(body.not_before);
  const start = Math.max(requested, now);
  const defaultDeadline = settings.defaultDeadline === null ? null : start + settings.defaultDeadline;
  const submission: Submission = {
    type: body.type,
    payload: fitToLimit("payload", body.payload ?? jsonNull, settings.maxPayloadBytes),
    priority,
    labels: body.labels ?? {},
    notBefore: start > now ? start : null,
    deadline: body.deadline === undefined ? defaultDeadline : parseDeadline(body.deadline, start),
    timeout: toMilliseconds(body.timeout_seconds ?? undefined) ?? null,
    maxAttempts: settings.retry.maxAttempts,
    idempotency: body.idempotency_key === undefined ? null : { key: body.idempotency_key, digest: computeDigest(body) },
    uniqueKey: body.unique_key,
    orderKey: body.order_key,
  };
  return { submission, applyPolicy: (policy) => ({ maxAttempts: getMaxAttempts(body, policy, settings) }) };
}

function getMaxAttempts(
  { type, max_attempts: wanted }: SubmissionBody,
  policy: TypePolicy,
  settings: TaskSettings,
): number {
  const maximum = policy.maxAttempts ?? settings.retry.maxAttempts;
  if (wanted === undefined || wanted <= maximum) return wanted ?? maximum;
  const option = policy.maxAttempts === undefined ? "tasks.retry.max_attempts" : "max_attempts of the type";
  throw invalid(`max_attempts must be at most ${maximum} (${option}), got ${wanted} for type ${type}`);
}

/**
 * Parses a deadline that is later than `earliest` into milliseconds since the epoch.
 * @throws ApiProblem `invalid-request`
 */
export function parseDeadline(text: string | null, earliest: number): number | null {
  if (text === null) return null;
  const deadline = Date.parse(text);
  if (Number.isNaN(deadline))
    throw invalid(`deadline must be a time like 2026-01-31T12:00:00Z, got ${JSON.stringify(text)}`);
  if (deadline <= earliest)
    throw invalid(`deadline must be later than ${new Date(earliest).toISOString()}, got ${JSON.stringify(text)}`);
  return deadline;
}

/**
 * Returns the JSON verbatim, or compacted if only its whitespace and escapes exceed the limit.
 * @throws ApiProblem `body-too-large` if it is too large even when compacted
 */
export function fitToLimit(field: string, text: JsonText, maximum: number): JsonText {
  if (text.length * 3 <= maximum || Buffer.byteLength(text) <= maximum) return text;
  const compact = compactJson(text);
  const bytes = Buffer.byteLength(compact);
  if (bytes <= maximum) return compact;
  throw new ApiProblem(
    "body-too-large",
    `${field} must have at most ${maximum} bytes as JSON, got ${bytes}; store it elsewhere and pass a reference`,
  );
}

/** Returns a digest of the submission that ignores whitespace and key order. */
function computeDigest({ idempotency_key: _, payload, ...rest }: SubmissionBody): string {
  return checksumOf(payload === undefined ? rest : { ...rest, payload: comparableJson(payload) });
}

function invalid(detail: string): ApiProblem {
  return new ApiProblem("invalid-request", detail);
}
