/** Options for the `tasks` workload (system coordinator): replicated tasks, a JSON key-value store and an operations log. */
import * as z from "zod";
import { duration } from "../../kit/duration.ts";
import { option, section } from "../../kit/option.ts";
import { size } from "../../kit/size.ts";
import { deletes, locksOut } from "../../kit/impact.ts";
import { lowered, raised, sizeLowered } from "../../kit/triggers.ts";
import { schedules, types } from "./declarations.ts";

const priority = (defaultValue: number) => z.int().min(-1000).max(1000).default(defaultValue);

const priorities = section(
  { title: "Priorities", description: "Task priorities. Tasks with a higher priority are claimed first." },
  {
    lowest: option(priority(0), {
      description: "The lowest priority that a task may have.",
      apply: "hot",
      impact: locksOut(raised, "clients that submit lower priorities"),
    }),
    highest: option(priority(9), {
      description: "The highest priority that a task may have.",
      apply: "hot",
      impact: locksOut(lowered, "clients that submit higher priorities"),
    }),
    default: option(priority(5), {
      description: "Priority of a task that does not specify one.",
      apply: "hot",
      impact: "none",
    }),
  },
);

const retry = section(
  { title: "Retries", description: "Retry policy for tasks that fail or whose worker stops sending heartbeats." },
  {
    maxAttempts: option(z.int().min(1).max(100).default(3), {
      description:
        "Maximum number of attempts, including the first, after which a task fails permanently. A task can specify fewer.",
      unit: "attempts",
      apply: "hot",
      impact: locksOut(lowered, "clients that request more attempts"),
    }),
    delay: option(duration({ min: "0s", max: "1h" }).default("1s"), {
      description: "Delay before the first retry of a task.",
      apply: "hot",
      impact: "none",
    }),
    backoff: option(z.number().min(1).max(10).default(2), {
      description: "Factor by which the retry delay grows with each attempt.",
      apply: "hot",
      impact: "none",
    }),
    maxDelay: option(duration({ min: "0s", max: "24h" }).default("5m"), {
      description: "Maximum delay between two attempts of a task.",
      apply: "hot",
      impact: "none",
    }),
  },
);

const retention = section(
  {
    title: "Retention",
    description:
      "Retention of finished tasks and of the operations log. Above a limit, the type that has the most loses its oldest tasks.",
  },
  {
    finishedTasks: option(duration({ min: "1m", max: "365d" }).default("7d"), {
      description: "How long a completed or cancelled task is kept.",
      apply: "hot",
      impact: deletes(lowered, "older finished tasks and their results"),
    }),
    maxFinishedTasks: option(z.int().min(0).max(10_000_000).default(100_000), {
      description: "Maximum number of completed and cancelled tasks to keep.",
      unit: "tasks",
      apply: "hot",
      impact: deletes(lowered, "the oldest finished tasks and their results"),
    }),
    failedTasks: option(duration({ min: "1m", max: "365d" }).optional(), {
      description: "How long a failed task is kept. If unset, it equals `finished_tasks`.",
      example: "30d",
      apply: "hot",
      impact: deletes(lowered, "older failed tasks"),
    }),
    maxFailedTasks: option(z.int().min(0).max(10_000_000).optional(), {
      description:
        "Maximum number of failed tasks to keep, in addition to `max_finished_tasks`. If unset, it equals `max_finished_tasks`.",
      example: 500_000,
      unit: "tasks",
      apply: "hot",
      impact: deletes(lowered, "the oldest failed tasks"),
    }),
    maxSize: option(size({ min: "1Mi" }).optional(), {
      description:
        "Maximum size of all finished tasks. Regardless of it, they are deleted before they would fill the store.",
      example: "500Mi",
      apply: "hot",
      impact: deletes(sizeLowered, "the oldest finished tasks and their results"),
    }),
    maxOperations: option(z.int().min(1_000).max(100_000_000).default(1_000_000), {
      description: "Maximum number of entries in the operations log. The oldest are deleted first.",
      unit: "operations",
      apply: "hot",
      impact: deletes(lowered, "the oldest entries of the operations log"),
    }),
  },
);

const keyValue = section(
  { title: "Key-value store", description: "A store for JSON values, with compare-and-set and watches." },
  {
    maxValueSize: option(size({ min: "1Ki", max: "1Mi" }).default("256Ki"), {
      description: "Maximum size of a value. etcd accepts at most 1.5 MiB per request.",
      apply: "hot",
      impact: locksOut(sizeLowered, "clients that write larger values"),
    }),
    maxWatchers: option(z.int().min(1).max(100_000).default(1_000), {
      description: "Maximum number of concurrent watches per node. Further watches get status 503.",
      unit: "watches",
      apply: "hot",
      impact: "none",
    }),
  },
);

export const tasks = section(
  {
    title: "Tasks",
    description:
      "The workload of system coordinator: a replicated queue of tasks that workers claim, run and complete.",
  },
  {
    heartbeatTimeout: option(duration({ min: "1s", max: "1h" }).default("30s"), {
      description:
        "Time without a heartbeat after which a claim expires and the task is retried, unless the claim sets its own lease. Cluster downtime does not count.",
      apply: "hot",
      impact: locksOut(lowered, "workers that send heartbeats less often"),
    }),
    sweepInterval: option(duration({ min: "100ms", max: "1m" }).default("1s"), {
      description: "How often the cluster checks for expired claims, missed deadlines and due retries.",
      apply: "hot",
      impact: "none",
    }),
    defaultDeadline: option(duration({ min: "1s", max: "365d" }).optional(), {
      description:
        "Time after submission, or after the start time of a delayed task, at which an unfinished task fails, unless it specifies its own deadline. If unset, there is no default deadline.",
      example: "1h",
      apply: "hot",
      impact: locksOut(lowered, "clients whose tasks take longer"),
    }),
    maxQueued: option(z.int().min(1).max(10_000_000).default(100_000), {
      description:
        "Maximum number of pending and scheduled tasks. The last tenth is kept for the types that have few, unless `types` sets a limit. Further submissions get status 429 with Retry-After.",
      unit: "tasks",
      apply: "hot",
      impact: locksOut(lowered, "submitters while more tasks are queued"),
    }),
    maxClaim: option(z.int().min(1).max(1_000).default(100), {
      description: "Maximum number of tasks that one request may claim.",
      unit: "tasks",
      apply: "hot",
      impact: locksOut(lowered, "workers that claim more tasks at once"),
    }),
    maxPayloadSize: option(size({ min: "1Ki", max: "1Mi" }).default("256Ki"), {
      description: "Maximum size of a task's payload. etcd accepts at most 1.5 MiB per request.",
      apply: "hot",
      impact: locksOut(sizeLowered, "clients that submit larger payloads"),
    }),
    maxResultSize: option(size({ min: "1Ki", max: "1Mi" }).default("256Ki"), {
      description: "Maximum size of a task's result.",
      apply: "hot",
      impact: locksOut(sizeLowered, "workers that report larger results"),
    }),
    maintenanceRetryAfter: option(duration({ min: "1s", max: "1h" }).default("30s"), {
      description: "Retry-After value of the 503 response to submissions in maintenance mode.",
      apply: "hot",
      impact: "none",
    }),
    priorities: priorities.prefault({}),
    retry: retry.prefault({}),
    retention: retention.prefault({}),
    types,
    schedules,
    keyValue: keyValue.prefault({}),
  },
);
