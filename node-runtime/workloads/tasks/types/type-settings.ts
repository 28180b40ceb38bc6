/** Converts between the settings of a type in the API and its policy. Pure. */
import { snakeCase } from "@quorumkit/schema/internal/kit/naming.ts";
import * as z from "zod";
import { typeName } from "../route-common.ts";
import { getRedrivePolicy, type NumericSetting, type PolicyField, type TypePolicy } from "./type-policy.ts";

const tasks = z.int().min(0).max(10_000_000);
const bytes = z.int().min(1_024);
const retention = z.number().min(60).max(31_536_000);

const numbers = {
  concurrency: z.int().min(1).max(1_000_000).nullable().describe("The maximum number of running tasks in the cluster"),
  max_queued: tasks.min(1).nullable().describe("Of pending and scheduled tasks, including the type's dead letters"),
  max_queued_bytes: bytes.nullable().describe("Of unfinished tasks, including the type's dead letters"),
  max_attempts: z.int().min(1).max(1_000).nullable().describe("Replaces tasks.retry.max_attempts for new tasks"),
  retry_delay_seconds: z.number().min(0).max(3_600).nullable(),
  retry_backoff: z.number().min(1).max(10).nullable(),
  retry_max_delay_seconds: z.number().min(0).max(86_400).nullable(),
  finished_retention_seconds: retention.nullable().describe("How long a completed or cancelled task is kept"),
  failed_retention_seconds: retention.nullable(),
  max_finished_tasks: tasks.nullable().describe("How many completed and cancelled tasks are kept"),
  max_failed_tasks: tasks.nullable(),
  max_retained_bytes: bytes.nullable().describe("Of all finished tasks"),
};

type NumberName = keyof typeof numbers;

const fields: Readonly<Record<NumberName, NumericSetting>> = {
  concurrency: "concurrency",
  max_queued: "maxQueued",
  max_queued_bytes: "maxQueuedBytes",
  max_attempts: "maxAttempts",
  retry_delay_seconds: "retryDelay",
  retry_backoff: "retryBackoff",
  retry_max_delay_seconds: "retryMaxDelay",
  finished_retention_seconds: "finishedRetention",
  failed_retention_seconds: "failedRetention",
  max_finished_tasks: "maxFinishedTasks",
  max_failed_tasks: "maxFailedTasks",
  max_retained_bytes: "maxRetainedBytes",
};

const numberNames = Object.keys(fields) as NumberName[];

const settings = {
  paused: z.boolean().describe("Tasks of a paused type are accepted, but not claimed. Running tasks continue"),
  rate_limit: z
    .strictObject({ limit: z.int().min(1).max(1_000_000_000), period_seconds: z.number().min(0.1).max(86_400) })
    .nullable()
    .describe("The maximum number of claims in the cluster in each period"),
  ...numbers,
  delete_on_completion: z.boolean(),
  dead_letter_queue: typeName.nullable().describe("The type that gets the tasks whose last attempt has failed"),
  is_dead_letter_queue: z
    .boolean()
    .describe("Only claims that name this type get its tasks. It is set when another type names it"),
};

export const settingsBody = z.strictObject(settings).partial();

export const settingsResponse = z.object({
  type: z.string(),
  ...settings,
  declared: z.array(z.string()).describe("The settings that come from tasks.types. `sqs` stands for the SQS queue"),
});

export function applySettings(policy: TypePolicy, body: z.output<typeof settingsBody>): TypePolicy {
  const { paused, rate_limit: rate, dead_letter_queue: target } = body;
  const next = { ...policy };
  for (const name of numberNames) {
    const value = body[name];
    if (value !== undefined)
      next[fields[name]] = value === null ? undefined : isDuration(name) ? Math.round(value * 1000) : value;
  }
  if (paused !== undefined) next.paused = paused || undefined;
  if (rate !== undefined)
    next.rateLimit = rate ? { limit: rate.limit, period: Math.round(rate.period_seconds * 1000) } : undefined;
  if (body.delete_on_completion !== undefined) next.deleteOnCompletion = body.delete_on_completion || undefined;
  if (body.is_dead_letter_queue !== undefined) next.isDeadLetterQueue = body.is_dead_letter_queue || undefined;
  if (target === undefined || target === (getDeadLetterQueue(policy) ?? null)) return next;
  return { ...next, deadLetterQueue: target ?? undefined, queue: next.queue && { ...next.queue, redrive: undefined } };
}

export function formatSettings(type: string, policy: TypePolicy): z.output<typeof settingsResponse> {
  const { rateLimit, declared = [] } = policy;
  const format = (name: NumberName): number | null => {
    const value = policy[fields[name]];
    return value === undefined ? null : isDuration(name) ? value / 1000 : value;
  };
  return {
    type,
    paused: policy.paused === true,
    rate_limit: rateLimit === undefined ? null : { limit: rateLimit.limit, period_seconds: rateLimit.period / 1000 },
    ...(Object.fromEntries(numberNames.map((name) => [name, format(name)])) as Record<NumberName, number | null>),
    delete_on_completion: policy.deleteOnCompletion === true,
    dead_letter_queue: getDeadLetterQueue(policy) ?? null,
    is_dead_letter_queue: policy.isDeadLetterQueue === true,
    declared: declared.map(getSettingName),
  };
}

export function getSettingName(field: PolicyField): string {
  return field === "queue" ? "sqs" : (numberNames.find((name) => fields[name] === field) ?? snakeCase(field));
}

function getDeadLetterQueue(policy: TypePolicy): string | undefined {
  return policy.deadLetterQueue ?? getRedrivePolicy(policy)?.type;
}

function isDuration(name: NumberName): boolean {
  return name.endsWith("_seconds");
}
