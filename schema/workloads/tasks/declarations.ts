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

const harmless: Details = { impact: "none" };

/** The owner of the tasks applies every declaration without a restart. */
function hot<Schema extends z.ZodType>(schema: Schema, description: string, details: Details) {
  return option(schema, { description, apply: "hot", ...details });
}

const rateLimit = section(
  { title: "Rate limit of a type", description: "How many tasks of the type may be claimed in each period." },
  {
    limit: hot(z.int().min(1).max(1_000_000_000), "Claims in each period.", {
      unit: "claims",
      example: 600,
      impact: "none",
    }),
    period: hot(duration({ min: "100ms", max: "24h" }), "Length of the period.", { example: "1m", impact: "none" }),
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
    delay: hot(upTo("1h"), "Delay before the first retry.", {
      example: "10s",
      impact: "none",
    }),
    backoff: hot(z.number().min(1).max(10).optional(), "Factor by which the delay grows.", {
      example: 3,
      impact: "none",
    }),
    maxDelay: hot(upTo("24h"), "Maximum delay.", { example: "1h", impact: "none" }),
  },
);

const period = () => duration({ min: "1m", max: "365d" }).optional();

const retention = section(
  {
    title: "Retention of a type",
    description: "A period replaces that of `tasks.retention`. Its counts and its size still limit the total.",
  },
  {
    finishedTasks: hot(period(), "How long a completed or cancelled task is kept.", { example: "1d", impact: "list" }),
    failedTasks: hot(period(), "How long a failed task is kept.", { example: "30d", impact: "list" }),
    maxFinishedTasks: hot(taskCount(0), "Maximum number of completed and cancelled tasks to keep.", {
      unit: "tasks",
      example: 10_000,
      impact: "list",
    }),
    maxFailedTasks: hot(taskCount(0), "Maximum number of failed tasks to keep.", {
      unit: "tasks",
      example: 10_000,
      impact: "list",
    }),
    maxSize: hot(size({ min: "1Ki" }).optional(), "Maximum size of the finished tasks to keep.", {
      example: "100Mi",
      impact: "list",
    }),
    deleteOnCompletion: hot(z.boolean().default(false), "Deletes a task and its result as soon as it completes.", {
      impact: "list",
    }),
  },
);

const sqs = section(
  {
    title: "SQS queue of a type",
    description:
      "Makes the type an SQS queue, and a FIFO queue if its name ends in `.fifo`. An unset attribute keeps its value, which is SQS's default for a new queue.",
  },
  {
    visibilityTimeout: hot(upTo("12h"), "How long a received message is hidden.", { example: "2m", impact: "none" }),
    messageRetention: hot(duration({ min: "1m", max: "14d" }).optional(), "How long a message may wait.", {
      example: "14d",
      impact: "list",
    }),
    delay: hot(upTo("15m"), "How long a new message is hidden.", { example: "5s", impact: "none" }),
    receiveWait: hot(upTo("20s"), "How long a receive waits by default.", { example: "20s", impact: "none" }),
    contentBasedDeduplication: hot(z.boolean().optional(), "Deduplicates a FIFO queue's messages by their bodies.", {
      example: true,
      impact: "none",
    }),
  },
);

const taskType = section(
  { title: "Task types", description: "The settings of one task type. The API cannot change those that are set here." },
  {
    name: hot(name(), "The type.", { example: "email.send", impact: "list" }),
    concurrency: hot(z.int().min(1).max(1_000_000).optional(), "Maximum number of running tasks.", {
      unit: "tasks",
      example: 10,
      impact: "none",
    }),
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
    type: hot(name(), "The type of its tasks.", { example: "report", impact: "list" }),
    name: hot(name(), "Unique among the schedules of the type.", { example: "nightly", impact: "list" }),
    cron: hot(z.string().min(1).max(200), "Five fields, or six with seconds first, or a name such as `@daily`.", {
      example: "30 6 * * MON-FRI",
      impact: "none",
    }),
    timeZone: hot(z.string().min(1).max(64).default("UTC"), "An IANA name, such as `Europe/Berlin`.", harmless),
    missedSlots: hot(z.enum(missedSlotPolicies).default("latest"), "Which slots fire after an outage.", harmless),
    overlap: hot(
      z.enum(overlapPolicies).default("allow"),
      "Whether a slot fires while the previous task is unfinished.",
      harmless,
    ),
    payload: hot(z.string().optional(), "The payload of each task, as JSON in a string. It is not secret.", {
      example: '{"format": "pdf"}',
      impact: "none",
    }),
    priority: hot(z.int().min(-1000).max(1000).optional(), "The priority of each task.", {
      example: 7,
      impact: "none",
    }),
    timeout: hot(duration({ min: "1s", max: "365d" }).optional(), "The time limit of an attempt.", {
      example: "1h",
      impact: "none",
    }),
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
