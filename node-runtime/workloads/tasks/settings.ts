/** The workload's options, converted to its internal units. */
import { parseDuration, parseSize, type NodeConfig } from "@quorumkit/schema";

/** Maximum wait of a claim request, unless half of `api.request_timeout` is less. */
const maxWaitMilliseconds = 30_000;

/** The `tasks` options of a config file. Durations are in milliseconds and sizes in bytes. */
export type TaskSettings = Readonly<ReturnType<typeof taskSettings>>;
export type RetrySettings = Omit<TaskSettings["retry"], "maxAttempts">;

export function taskSettings(config: Pick<NodeConfig, "tasks" | "api" | "network" | "security">) {
  const { tasks } = config;
  const { retry, retention } = tasks;
  const requestTimeout = parseDuration(config.api.requestTimeout);
  return {
    ...tasks,
    heartbeatTimeout: parseDuration(tasks.heartbeatTimeout),
    sweepInterval: parseDuration(tasks.sweepInterval),
    /** Measured from the task's start time. Null for no deadline. */
    defaultDeadline: tasks.defaultDeadline === undefined ? null : parseDuration(tasks.defaultDeadline),
    maxPayloadBytes: parseSize(tasks.maxPayloadSize),
    maxResultBytes: parseSize(tasks.maxResultSize),
    maintenanceRetryAfter: parseDuration(tasks.maintenanceRetryAfter),
    requestTimeout,
    declaredTypes: new Set(tasks.types?.map(({ name }) => name)),
    /** The types of each API key that is restricted to several, by the key's name. */
    keyTypes: new Map(
      config.security.apiKeys.flatMap(({ name, taskTypes }) => (taskTypes.length > 1 ? [[name, taskTypes]] : [])),
    ),
    maxWait: Math.min(maxWaitMilliseconds, requestTimeout / 2),
    /** Maximum concurrent waiting claims. Each holds a connection, and submitters need connections too. */
    maxWaiting: Math.floor(config.network.maxConcurrentConnections / 2),
    retry: { ...retry, delay: parseDuration(retry.delay), maxDelay: parseDuration(retry.maxDelay) },
    retention: {
      ...retention,
      finishedTasks: parseDuration(retention.finishedTasks),
      failedTasks: parseDuration(retention.failedTasks ?? retention.finishedTasks),
      maxBytes: retention.maxSize === undefined ? Infinity : parseSize(retention.maxSize),
      maxFailedTasks: retention.maxFailedTasks ?? retention.maxFinishedTasks,
    },
  };
}
