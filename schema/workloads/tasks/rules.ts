/** Validation rules for the `tasks` workload. */
import { parseDuration } from "../../kit/duration.ts";
import { parseSize } from "../../kit/size.ts";
import { type Rule, violationIf } from "../../rules/rule.ts";
import type { SharedConfig } from "../../sections.ts";
import { declarationRules } from "./declaration-rules.ts";

export const rules: readonly Rule<SharedConfig>[] = [
  ...declarationRules,
  {
    id: "task-priorities-in-order",
    severity: "error",
    description: "The default task priority must be between the lowest and the highest priority.",
    reads: ["tasks.priorities"],
    check: ({ tasks: { priorities } }) =>
      violationIf(priorities.default < priorities.lowest || priorities.default > priorities.highest, {
        path: "tasks.priorities.default",
        message: "the default priority must be between the lowest and the highest priority",
        want: `between ${priorities.lowest} and ${priorities.highest}`,
      }),
    counterexample: { tasks: { priorities: { default: 10 } } },
  },
  {
    id: "task-retry-delay-at-most-max-delay",
    severity: "error",
    description: "tasks.retry.delay must not exceed max_delay.",
    reads: ["tasks.retry"],
    check: ({ tasks: { retry } }) =>
      violationIf(parseDuration(retry.delay) > parseDuration(retry.maxDelay), {
        path: "tasks.retry.delay",
        message: "delay must be at most max_delay",
        want: `at most ${retry.maxDelay} (tasks.retry.max_delay)`,
      }),
    counterexample: { tasks: { retry: { delay: "10m" } } },
  },
  {
    id: "task-sweep-within-heartbeat-timeout",
    severity: "warning",
    description:
      "tasks.sweep_interval should not exceed heartbeat_timeout, so that expired claims are detected promptly.",
    reads: ["tasks.sweepInterval", "tasks.heartbeatTimeout"],
    check: ({ tasks: { sweepInterval, heartbeatTimeout } }) =>
      violationIf(parseDuration(sweepInterval) > parseDuration(heartbeatTimeout), {
        path: "tasks.sweepInterval",
        message: "sweep_interval should be at most heartbeat_timeout",
        want: `at most ${heartbeatTimeout} (tasks.heartbeat_timeout)`,
      }),
    counterexample: { tasks: { sweep_interval: "1m" } },
  },
  {
    id: "task-sizes-within-body-limit",
    severity: "error",
    description: "For system coordinator, the maximum payload, result and value sizes must not exceed api.body_limit.",
    reads: ["system", "api.bodyLimit", "tasks.maxPayloadSize", "tasks.maxResultSize", "tasks.keyValue.maxValueSize"],
    check: ({ system, api: { bodyLimit }, tasks: { maxPayloadSize, maxResultSize, keyValue } }) =>
      system !== "coordinator"
        ? []
        : [
            { path: "tasks.maxPayloadSize", size: maxPayloadSize },
            { path: "tasks.maxResultSize", size: maxResultSize },
            { path: "tasks.keyValue.maxValueSize", size: keyValue.maxValueSize },
          ]
            .filter(({ size }) => parseSize(size) > parseSize(bodyLimit))
            .map(({ path }) => ({
              path,
              message: "the size exceeds the API's request body limit",
              want: `at most ${bodyLimit} (api.body_limit)`,
            })),
    counterexample: { api: { body_limit: "512Ki" }, tasks: { max_payload_size: "1Mi" } },
  },
];
