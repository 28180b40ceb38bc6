/** When a change of a declared task type has an impact. An unset option has the value for all types. Pure. */
import { isSame, listUncovered } from "../../kit/covers.ts";
import { parseDuration } from "../../kit/duration.ts";
import { toList } from "../../kit/entries.ts";
import type { Trigger } from "../../kit/impact.ts";
import { valueAt } from "../../kit/problems.ts";
import { parseSize } from "../../kit/size.ts";
import { describeItems, getValues, when } from "../../kit/triggers.ts";

interface Retention {
  readonly finishedTasks?: string;
  readonly failedTasks?: string;
  readonly maxFinishedTasks?: number;
  readonly maxFailedTasks?: number;
  readonly maxSize?: string;
  readonly deleteOnCompletion?: boolean;
}

interface TaskType {
  readonly name: string;
  readonly retention: Retention;
  readonly sqs?: { readonly messageRetention?: string };
}

export const attemptsLowered = when("lowered", (change) => {
  const [before, after] = getValues(change, "tasks.retry.maxAttempts");
  return Number(change.after ?? after) < Number(change.before ?? before);
});

/** Adding or removing a type can reduce its retention too. */
export const retentionReduced: Trigger = {
  label: "the retention of a type is reduced",
  describe: (change) => {
    const [before = [], after = []] = [change.before, change.after].map((list) => toList<TaskType>(list));
    const [oldDefaults = {}, newDefaults = {}] = getValues(change, "tasks.retention") as Retention[];
    const isReduced = (name: string): boolean => {
      const [old, now] = [before, after].map((list) => list.find((type) => type.name === name));
      const previous = measure(old?.retention ?? {}, oldDefaults);
      // A queue that the API has created may have the longest retention.
      const [from = "14d", to = "14d"] = [old, now].map((type) => type?.sqs?.messageRetention);
      const isLower = (value: number, index: number): boolean => value < (previous[index] ?? 0);
      return parseDuration(to) < parseDuration(from) || measure(now?.retention ?? {}, newDefaults).some(isLower);
    };
    const names = new Set([...before, ...after].map(({ name }) => name));
    return describeItems("The retention is reduced for", [...names].filter(isReduced));
  },
};

function measure(own: Retention, all: Retention): number[] {
  const { finishedTasks = "0s", maxFinishedTasks = 0 } = all;
  return [
    parseDuration(own.finishedTasks ?? finishedTasks),
    parseDuration(own.failedTasks ?? all.failedTasks ?? finishedTasks),
    Math.min(own.maxFinishedTasks ?? Infinity, maxFinishedTasks),
    Math.min(own.maxFailedTasks ?? Infinity, all.maxFailedTasks ?? maxFinishedTasks),
    own.maxSize === undefined ? Infinity : parseSize(own.maxSize),
    own.deleteOnCompletion === true ? 0 : 1,
  ];
}

export const sqsRemoved: Trigger = {
  label: "a type loses `sqs`",
  describe: ({ before, after }) => {
    const [old = [], now = []] = [before, after].map((list) =>
      toList<TaskType>(list).flatMap(({ name, sqs }) => (sqs ? name : [])),
    );
    return describeItems("The SQS queue is removed from", listUncovered(now, old, isSame));
  },
};

export const setsLimits = {
  label: "with limits",
  matches: (entry: unknown) =>
    ["maxQueued", "maxQueuedSize", "retry.maxAttempts"].some((path) => valueAt(entry, path.split("."))),
};
