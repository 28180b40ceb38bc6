/** The options that declare task types and schedules. */
import * as z from "zod";
import { duration } from "../../kit/duration.ts";
import { deletes, locksOut, warns } from "../../kit/impact.ts";
import { option, type OptionDetails, section } from "../../kit/option.ts";
import { size } from "../../kit/size.ts";
import { assigned, entryAdded, entryRemoved, lowered, sizeLowered } from "../../kit/triggers.ts";
import { missedSlotPolicies, overlapPolicies } from "./cron.ts";
import { attemptsLowered, retentionReduced, setsLimits, sqsRemoved } from "./type-impacts.ts";

export const typeNamePattern = /^[A-Za-z0-9_-][A-Za-z0-9._:-]{0,79}$/;
export const typeNameMessage =
  "must be 1 to 80 letters, digits, dots, colons, hyphens and underscores, and not start with a dot or a colon";

const name = () => z.string().regex(typeNamePattern, typeNameMessage);
const upTo = (max: string) => duration({ min: "0s", max }).optional();
const taskCount = (min: number) => z.int().min(min).max(10_000_000).optional();

type Details = Omit<OptionDetails, "description" | "apply">;

const harmless = (example?: unknown, unit?: string): Details => ({ impact: "none", example, ...(unit && { unit }) });

/** The impact depends on the whole list, which declares it. */
const listed = (example?: unknown, unit?: string): Details => ({ ...harmless(example, unit), impact: "list" });

/** The owner of the tasks applies every declaration without a restart. */
function hot<Schema extends z.ZodType>(schema: Schema, description: string, details: Details) {
  return option(schema, { description, apply: "hot", ...details });
}

const rateLimit = section(
  { title: "Rate limit of a type", description: "How many tasks of the type may be claimed in each period." },
  {
    limit: hot(z.int().min(1).max(1_000_000_000), "Claims in each period.", harmless(600, "claims")),
    period: hot(duration({ min: "100ms", max: "24h" }), "Length of the period.", harmless("1m")),
  },
);

const retry = section(
  { title: "Retries of a type", description: "Each option replaces that of `tasks.retry`." },
  {
    maxAttempts: hot(
      z.int().min(1).max(1_000).optional(),
      "The default and the maximum number of attempts. With `dead_letter_queue`, also the receives of an SQS message, which are 10 by default.",
      { unit: "attempts", example: 10, impact: locksOut(attemptsLowered, "clients that request more attempts") },
    ),
    delay: hot(upTo("1h"), "Delay before the first retry.", harmless("10s")),
    backoff: hot(z.number().min(1).max(10).optional(), "Factor by which the delay grows.", harmless(3)),
    maxDelay: hot(upTo("24h"), "Maximum delay.", harmless("1h")),
  },
);

const period = () => duration({ min: "1m", max: "365d" }).optional();

const retention = section(
  {
    title: "Retention of a type",
    description: "A period replaces that of `tasks.retention`. Its counts and its size still limit the total.",
  },
  {
    finishedTasks: hot(period(), "How long a completed or cancelled task is kept.", listed("1d")),
    failedTasks: hot(period(), "How long a failed task is kept.", listed("30d")),
    maxFinishedTasks: hot(
      taskCount(0),
      "Maximum number of completed and cancelled tasks to keep.",
      listed(10_000, "tasks"),
    ),
    maxFailedTasks: hot(taskCount(0), "Maximum number of failed tasks to keep.", listed(10_000, "tasks")),
    maxSize: hot(size({ min: "1Ki" }).optional(), "Maximum size of the finished tasks to keep.", listed("100Mi")),
    deleteOnCompletion: hot(
      z.boolean().default(false),
      "Deletes a task and its result as soon as it completes.",
      listed(),
    ),
  },
);

const sqs = section(
  {
    title: "SQS queue of a type",
    description:
      "Makes the type an SQS queue, and a FIFO queue if its name ends in `.fifo`. An unset attribute keeps its value, which is SQS's default for a new queue.",
  },
  {
    visibilityTimeout: hot(upTo("12h"), "How long a received message is hidden.", harmless("2m")),
    messageRetention: hot(
      duration({ min: "1m", max: "14d" }).optional(),
      "How long a message may wait.",
      listed("14d"),
    ),
    delay: hot(upTo("15m"), "How long a new message is hidden.", harmless("5s")),
    receiveWait: hot(upTo("20s"), "How long a receive waits by default.", harmless("20s")),
    contentBasedDeduplication: hot(
      z.boolean().optional(),
      "Deduplicates a FIFO queue's messages by their bodies.",
      harmless(true),
    ),
  },
);

const taskType = section(
  { title: "Task types", description: "The settings of one task type. The API cannot change those that are set here." },
  {
    name: hot(name(), "The type.", listed("email.send")),
    concurrency: hot(
      z.int().min(1).max(1_000_000).optional(),
      "Maximum number of running tasks.",
      harmless(10, "tasks"),
    ),
    rateLimit: rateLimit.optional(),
    maxQueued: hot(taskCount(1), "Maximum number of pending and scheduled tasks, including the type's dead letters.", {
      unit: "tasks",
      example: 10_000,
      impact: locksOut(lowered, "submitters while more tasks are queued"),
    }),
    maxQueuedSize: hot(size({ min: "1Ki" }).optional(), "Maximum size of the unfinished tasks and dead letters.", {
      example: "500Mi",
      impact: locksOut(sizeLowered, "submitters while more data is queued"),
    }),
    retry: retry.prefault({}),
    retention: retention.prefault({}),
    deadLetterQueue: hot(name().optional(), "The type that gets the tasks whose last attempt has failed.", {
      example: "email.dead",
      impact: warns(assigned, "hides the tasks of that type from workers that claim all types"),
    }),
    sqs: sqs.optional(),
  },
);

export const types = hot(z.array(taskType).max(1_000).optional(), "Task types with settings of their own.", {
  impact: [
    deletes(retentionReduced, "older finished tasks, or expires older messages"),
    locksOut(sqsRemoved, "SQS clients"),
    warns(entryAdded("added", setsLimits), "applies the new limits to existing clients"),
  ],
  entries: { noun: "task type", field: "name" },
  example: [{ name: "email.send", max_queued: 10_000 }],
});

const schedule = section(
  { title: "Schedules", description: "A cron schedule. The API can pause, resume and run it, but not change it." },
  {
    type: hot(name(), "The type of its tasks.", listed("report")),
    name: hot(name(), "Unique among the schedules of the type.", listed("nightly")),
    cron: hot(
      z.string().min(1).max(200),
      "Five fields, or six with seconds first, or a name such as `@daily`.",
      harmless("30 6 * * MON-FRI"),
    ),
    timeZone: hot(z.string().min(1).max(64).default("UTC"), "An IANA name, such as `Europe/Berlin`.", harmless()),
    missedSlots: hot(z.enum(missedSlotPolicies).default("latest"), "Which slots fire after an outage.", harmless()),
    overlap: hot(
      z.enum(overlapPolicies).default("allow"),
      "Whether a slot fires while the previous task is unfinished.",
      harmless(),
    ),
    payload: hot(
      z.string().optional(),
      "The payload of each task, as JSON in a string. It is not secret.",
      harmless('{"format": "pdf"}'),
    ),
    priority: hot(z.int().min(-1000).max(1000).optional(), "The priority of each task.", harmless(7)),
    timeout: hot(duration({ min: "1s", max: "365d" }).optional(), "The time limit of an attempt.", harmless("1h")),
  },
);

export const schedules = hot(z.array(schedule).max(500).optional(), "Cron schedules.", {
  impact: warns(entryRemoved(), "ends the slots, and forgets any pause"),
  entries: {
    noun: "schedule",
    field: "name",
    identify: (entry) => JSON.stringify(entry, ["type", "name"]),
  },
  example: [{ type: "report", name: "nightly", cron: "@daily" }],
});

export type DeclaredType = z.output<typeof taskType>;
export type DeclaredSchedule = z.output<typeof schedule>;
