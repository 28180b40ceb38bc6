/** Backup failure handling: reporting, backoff for scheduled work, and immediate retries. */
import { type NodeConfig, parseDuration } from "@quorumkit/schema";
import { ExponentialBackoff, handleWhen, retry } from "cockatiel";
import type { Logger } from "pino";
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import type { ClusterEvent } from "../../cluster/events/event.ts";
import { BackupError } from "../errors.ts";

/** Label values of the metric `backup_failures_total`. */
export const backupOperations = ["full", "delta", "retention", "drill", "checkpoint"] as const;
export type BackupOperation = (typeof backupOperations)[number];

interface FailureSinks {
  nodeId: string;
  log: Pick<Logger, "error" | "info">;
  count: (operation: BackupOperation) => void;
  enqueueEvent: (event: ClusterEvent) => void;
  now: () => number;
}

const operationLabels: Readonly<Record<BackupOperation, string>> = {
  full: "a full backup",
  delta: "an incremental backup",
  retention: "removing old backups",
  drill: "a restore drill",
  checkpoint: "a checkpoint",
};

/** Counts every failure, but logs and records an event only for the first of consecutive failures. */
export class FailureTracker {
  readonly #sinks: FailureSinks;
  /** The latest failure reason of each operation that is currently failing. */
  readonly #failing = new Map<BackupOperation, string>();

  constructor(sinks: FailureSinks) {
    this.#sinks = sinks;
  }

  /** Returns why the last attempt failed, or undefined if it succeeded. */
  getReason(operation: BackupOperation): string | undefined {
    return this.#failing.get(operation);
  }

  failed(operation: BackupOperation, error: unknown): void {
    const { log, count, enqueueEvent, now, nodeId } = this.#sinks;
    const reason = getErrorMessage(error);
    count(operation);
    const isFirst = !this.#failing.has(operation);
    this.#failing.set(operation, reason);
    if (!isFirst) return;
    log.error(
      { operation, reason, code: getErrorCode(error) },
      `${operationLabels[operation]} failed and will be retried`,
    );
    // Checkpoints are local to a node, and a drill has its own, more detailed event.
    if (operation === "checkpoint" || operation === "drill") return;
    const at = new Date(now()).toISOString();
    const id = `backup-failed/${nodeId}/${operation}/${at}`;
    enqueueEvent({
      type: "backup-failed",
      id,
      at,
      written_by: nodeId,
      backup: null,
      detail: `${operationLabels[operation]}: ${reason}`,
    });
  }

  succeeded(operation: BackupOperation): void {
    if (!this.#failing.delete(operation)) return;
    this.#sinks.log.info({ operation }, `${operationLabels[operation]} succeeded again`);
  }
}

function getErrorCode(error: unknown): string | undefined {
  return error instanceof Error && "code" in error ? String(error.code) : undefined;
}

const backoffLimits = { initialDelay: 30_000, maxDelay: 600_000 };

export class ScheduleBackoff {
  #backoff: ReturnType<ExponentialBackoff<unknown>["next"]> | undefined;
  #notBefore = 0;

  /** @param now milliseconds, as in the other methods */
  canStart(now: number): boolean {
    // A longer wait than any backoff means that the clock was set back.
    return now >= this.#notBefore || this.#notBefore - now > backoffLimits.maxDelay;
  }

  failed(now: number): void {
    this.#backoff =
      this.#backoff === undefined ? new ExponentialBackoff(backoffLimits).next() : this.#backoff.next(undefined);
    this.#notBefore = now + this.#backoff.duration;
  }

  succeeded(): void {
    this.#backoff = undefined;
    this.#notBefore = 0;
  }
}

/** fault_tolerance.max_retries and retry_backoff, for background work. */
export type RetryPolicy = ReturnType<typeof getRetryPolicy>;

const maxDelayMilliseconds = 60_000;

export function getRetryPolicy({ faultTolerance }: Pick<NodeConfig, "faultTolerance">) {
  return { maxRetries: faultTolerance.maxRetries, backoffMilliseconds: parseDuration(faultTolerance.retryBackoff) };
}

/** Retries if the storage is unreachable. Permanent errors (storage full, no permission, wrong key) fail immediately. */
export function withRetries<Result>(
  work: () => Promise<Result>,
  { maxRetries, backoffMilliseconds }: RetryPolicy,
  signal: AbortSignal,
): Promise<Result> {
  const policy = retry(handleWhen(isTransient), {
    maxAttempts: maxRetries,
    backoff: new ExponentialBackoff({ initialDelay: backoffMilliseconds, maxDelay: maxDelayMilliseconds }),
  });
  return policy.execute(work, signal);
}

function isTransient(error: unknown): boolean {
  return error instanceof BackupError && error.code === "backup-storage-unavailable";
}
