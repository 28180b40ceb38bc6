import type { TypedWorkload } from "../definition.ts";
import { taskMetrics } from "./metrics.ts";
import { tasks } from "./options.ts";
import { optionUse } from "./option-use.ts";
import { rateLimitError, table } from "./routes.ts";
import { rules } from "./rules.ts";
import { system } from "./system.ts";
import { data } from "./data.ts";

const shape = { name: "tasks", system, options: tasks, metrics: taskMetrics } as const;

/** The `tasks` workload: a task queue and a key-value store. */
export const tasksWorkload: TypedWorkload<typeof shape> = {
  ...shape,
  data,
  routes: {
    table,
    rateLimitError,
    untimed: [
      "/api/(v1/)?tasks/(claim|retry)",
      "/sqs/(ReceiveMessage|SetQueueAttributes|PurgeQueue|DeleteQueue|StartMessageMoveTask)",
    ],
    openApiFile: "openapi.json",
  },
  permissions: {
    "tasks:work": "data:write",
    "tasks:submit": "data:write",
    "tasks:manage": "data:write",
    "tasks:read": "data:read",
  },
  rules,
  optionUse,
  queue: { metric: taskMetrics.tasks, labels: { status: "pending" }, scope: "cluster" },
};
