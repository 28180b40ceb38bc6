/** The workload's options, converted to its internal units. */
import { parseDuration, parseSize, type NodeConfig } from "@quorumkit/schema";

/** Maximum wait of a claim request, unless half of `api.request_timeout` is less. */
const maxWaitMilliseconds = 30_000;

/** The `tasks` options of a config file. Durations are in milliseconds and sizes in bytes. */
export interface TaskSettings {
  readonly heartbeatTimeout: number;
  readonly sweepInterval: number;
  /** Measured from submission. Null for no deadline. */
  readonly defaultDeadline: number | null;
  /** Pending and scheduled tasks together. */
  readonly maxQueued: number;
  readonly maxClaim: number;
  readonly maxPayloadBytes: number;
  readonly maxResultBytes: number;
  readonly maintenanceRetryAfter: number;
  readonly maxWait: number;
  /** Maximum concurrent waiting claims. Each holds a connection, and submitters need connections too. */
  readonly maxWaiting: number;
  /** Whether tasks are replicated to standby regions. */
  readonly hasStandbys: boolean;
  readonly priorities: { readonly lowest: number; readonly highest: number; readonly default: number };
  readonly retry: RetrySettings;
  readonly retention: {
    readonly finishedTasks: number;
    readonly maxFinishedTasks: number;
    readonly maxOperations: number;
  };
}

export interface RetrySettings {
  readonly maxAttempts: number;
  readonly delay: number;
  readonly backoff: number;
  readonly maxDelay: number;
}

export function taskSettings(config: Pick<NodeConfig, "tasks" | "api" | "network" | "multiRegion">): TaskSettings {
  const { tasks } = config;
  return {
    heartbeatTimeout: parseDuration(tasks.heartbeatTimeout),
    sweepInterval: parseDuration(tasks.sweepInterval),
    defaultDeadline: tasks.defaultDeadline === undefined ? null : parseDuration(tasks.defaultDeadline),
    maxQueued: tasks.maxQueued,
    maxClaim: tasks.maxClaim,
    maxPayloadBytes: parseSize(tasks.maxPayloadSize),
    maxResultBytes: parseSize(tasks.maxResultSize),
    maintenanceRetryAfter: parseDuration(tasks.maintenanceRetryAfter),
    maxWait: Math.min(maxWaitMilliseconds, parseDuration(config.api.requestTimeout) / 2),
    maxWaiting: Math.floor(config.network.maxConcurrentConnections / 2),
    hasStandbys: config.multiRegion?.mode === "standby",
    priorities: tasks.priorities,
    retry: {
      maxAttempts: tasks.retry.maxAttempts,
      delay: parseDuration(tasks.retry.delay),
      backoff: tasks.retry.backoff,
      maxDelay: parseDuration(tasks.retry.maxDelay),
    },
    retention: {
      finishedTasks: parseDuration(tasks.retention.finishedTasks),
      maxFinishedTasks: tasks.retention.maxFinishedTasks,
      maxOperations: tasks.retention.maxOperations,
    },
  };
}
