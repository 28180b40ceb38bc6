/** Validation rules for the declared task types and schedules. */
import { parseJson } from "../../kit/json.ts";
import { checkEach, type Rule, type Violation, violationIf } from "../../rules/rule.ts";
import type { SharedConfig } from "../../sections.ts";
import { validateCron } from "./cron.ts";
import type { DeclaredSchedule, DeclaredType } from "./declarations.ts";

export const queueNamePattern = /^(?=.{1,80}$)[A-Za-z0-9_-]+(?:\.fifo)?$/;

/** Each slot rewrites the schedule. */
export const maxSchedulePayloadBytes = 64 * 1024;

export function isFifoName(name: string): boolean {
  return name.endsWith(".fifo");
}

export const declarationRules: readonly Rule<SharedConfig>[] = [
  {
    id: "task-types-valid",
    severity: "error",
    description: "A task type must be declared once, and its SQS queue and dead-letter queue must be possible.",
    reads: ["tasks.types"],
    check: ({ tasks: { types = [] } }) => checkEach("tasks.types", types, (type) => checkType(type, types)),
    counterexample: { tasks: { types: [{ name: "a" }, { name: "a" }] } },
  },
  {
    id: "task-schedules-valid",
    severity: "error",
    description: "A schedule must be declared once, with a valid cron expression, time zone, priority and payload.",
    reads: ["tasks.schedules", "tasks.priorities"],
    check: ({ tasks: { schedules = [], priorities } }) =>
      checkEach("tasks.schedules", schedules, (schedule, earlier) => checkSchedule(schedule, earlier, priorities)),
    counterexample: { tasks: { schedules: [{ type: "a", name: "b", cron: "0 10 * * ? *" }] } },
  },
  {
    id: "task-types-within-totals",
    severity: "warning",
    description: "The limits of the declared task types should leave a part of each total to the other types.",
    reads: ["tasks.types", "tasks.maxQueued", "tasks.retention"],
    check: ({ tasks: { types = [], maxQueued, retention } }) => {
      const check = (option: string, total: number, read: (type: DeclaredType) => number | undefined) => {
        const sum = types.reduce((sum, type) => sum + (read(type) ?? 0), 0);
        const message = `the types' limits add up to ${sum}, so they can use up ${option}`;
        return violationIf(sum > 0 && sum >= total, { path: "tasks.types", message, want: `less than ${total}` });
      };
      const { maxFinishedTasks, maxFailedTasks = maxFinishedTasks } = retention;
      return [
        ...check("tasks.max_queued", maxQueued, (type) => type.maxQueued),
        ...check("tasks.retention.max_finished_tasks", maxFinishedTasks, (type) => type.retention.maxFinishedTasks),
        ...check("tasks.retention.max_failed_tasks", maxFailedTasks, (type) => type.retention.maxFailedTasks),
      ];
    },
    counterexample: { tasks: { types: [{ name: "a", max_queued: 100_000 }] } },
  },
];

function checkType(type: DeclaredType, all: readonly DeclaredType[]): Violation[] {
  const { name, sqs, deadLetterQueue } = type;
  const target = all.find((each) => each.name === deadLetterQueue);
  return [
    ...violationIf(all.find((each) => each.name === name) !== type, {
      path: "name",
      message: "an earlier type has the same name",
      want: "a unique name",
    }),
    ...violationIf(sqs !== undefined && !queueNamePattern.test(name), {
      path: "name",
      message: "an SQS queue cannot have this name",
      want: "letters, digits, hyphens and underscores, and optionally the suffix .fifo",
    }),
    ...violationIf(sqs?.contentBasedDeduplication === true && !isFifoName(name), {
      path: "sqs.contentBasedDeduplication",
      message: "only a FIFO queue deduplicates messages",
      want: "false, or a name that ends in .fifo",
    }),
    ...violationIf(deadLetterQueue === name, {
      path: "deadLetterQueue",
      message: "a type cannot be its own dead-letter queue",
      want: "a different type",
    }),
    ...violationIf(sqs !== undefined && deadLetterQueue !== undefined && target?.sqs === undefined, {
      path: "deadLetterQueue",
      message: "the dead-letter queue of an SQS queue must be an SQS queue too",
      want: "a type that is declared with `sqs`",
    }),
  ];
}

function checkSchedule(
  { type, name, cron, timeZone, priority, payload = "null" }: DeclaredSchedule,
  earlier: readonly DeclaredSchedule[],
  { lowest, highest }: SharedConfig["tasks"]["priorities"],
): Violation[] {
  // A config must not become invalid as time passes.
  const cronProblem = validateCron(cron, timeZone, 0);
  return [
    ...violationIf(
      earlier.some((each) => each.type === type && each.name === name),
      { path: "name", message: "an earlier schedule has the same type and name", want: "a unique name" },
    ),
    ...violationIf(cronProblem !== undefined, {
      path: "cron",
      message: cronProblem ?? "",
      want: "an expression such as `30 6 * * MON-FRI`, in a time zone such as Europe/Berlin",
    }),
    ...violationIf(priority !== undefined && (priority < lowest || priority > highest), {
      path: "priority",
      message: "the priority is out of range",
      want: `between ${lowest} and ${highest} (tasks.priorities)`,
    }),
    ...violationIf(parseJson(payload) === undefined || Buffer.byteLength(payload) > maxSchedulePayloadBytes, {
      path: "payload",
      message: "the payload is not JSON, or is too large",
      want: `at most ${maxSchedulePayloadBytes} bytes as JSON`,
    }),
  ];
}
