/** Backup failure handling: reporting, backoff for scheduled work, and immediate retries. */
import { type NodeConfig, parseDuration } from "@quorumkit/schema";
import { ExponentialBackoff, handleWhen, retry } from "cockatiel";
import type { Logger } from "pino";
import type { ClusterEvent } from "../../cluster/events/event.ts";
import { BackupError } from "../errors.ts";

/** Label values of the metric `backup_failures_total`. */
export const backupOperations = ["full", "delta", "retention", "drill", "checkpoint"] as const;
export type BackupOperation = (typeof backupOperations)[number];

interface FailureSinks {
  nodeId: string;
  log: Pick<Logger, "error" | "info">;
  count: (operation: BackupOperation) => void;
  note: (event: ClusterEvent) => void;
  now: () => number;
}

const words: Readonly<Record<BackupOperation, string>> = {
  full: "a full backup",
  delta: "a backup of changes",
  retention: "removing old backups",
  drill: "a restore drill",
  checkpoint: "a checkpoint",
};

/** Counts every failure, but logs and records an event only for the first of consecutive failures. */
export class Failures {
  readonly #sinks: FailureSinks;
  /** The latest failure reason of each operation that is currently failing. */
  readonly #failing = new Map<BackupOperation, string>();

  constructor(sinks: FailureSinks) {
    this.#sinks = sinks;
  }

  /** Returns why the last attempt failed, or undefined if it succeeded. */
  reasonOf(operation: BackupOperation): string | undefined {
    return this.#failing.get(operation);
  }

  failed(operation: BackupOperation, error: unknown): void {
    const { log, count, note, now, nodeId } = this.#sinks;
    const reason = error instanceof Error ? error.message : String(error);
    count(operation);
    const isFirst = !this.#failing.has(operation);
    this.#failing.set(operation, reason);
    if (!isFirst) return;
    log.error({ operation, reason, code: codeOf(error) }, `${words[operation]} failed; it is tried again`);
    // Checkpoints are local to a node, and a drill has its own, more detailed event.
    if (operation === "checkpoint" || operation === "drill") return;
    const at = new Date(now()).toISOString();
    const id = `backup-failed/${nodeId}/${operation}/${at}`;
    note({ type: "backup-failed", id, at, written_by: nodeId, backup: null, detail: `${words[operation]}: ${reason}` });
  }

  succeeded(operation: BackupOperation): void {
    if (!this.#failing.delete(operation)) return;
    this.#sinks.log.info({ operation }, `${words[operation]} succeeded again`);
  }
}

function codeOf(error: unknown): string | undefined {
  return error instanceof Error && "code" in error ? String(error.code) : undefined;
}

const waits = { initialDelay: 30_000, maxDelay: 600_000 };

/** Delays the next attempt of scheduled work after a failure. */
export class Attempts {
  #backoff: ReturnType<ExponentialBackoff<unknown>["next"]> | undefined;
  #notBefore = 0;

  /** @param now milliseconds, as in the other methods */
  mayBegin(now: number): boolean {
    // A longer wait than any backoff means that the clock was set back.
    return now >= this.#notBefore || this.#notBefore - now > waits.maxDelay;
  }

  failed(now: number): void {
    this.#backoff = this.#backoff === undefined ? new ExponentialBackoff(waits).next() : this.#backoff.next(undefined);
    this.#notBefore = now + this.#backoff.duration;
  }

  succeeded(): void {
    this.#backoff = undefined;
    this.#notBefore = 0;
  }
}

/** fault_tolerance.max_retries and retry_backoff, for background work. */
export interface RetryRules {
  /** Retries after the first attempt. */
  readonly maxRetries: number;
  readonly backoffMilliseconds: number;
}

const longestMilliseconds = 60_000;

export function retryRules({ faultTolerance }: Pick<NodeConfig, "faultTolerance">): RetryRules {
  return { maxRetries: faultTolerance.maxRetries, backoffMilliseconds: parseDuration(faultTolerance.retryBackoff) };
}

/** Retries if the storage is unreachable. Permanent errors (storage full, no permission, wrong key) fail immediately. */
export function retried<Result>(
  work: () => Promise<Result>,
  { maxRetries, backoffMilliseconds }: RetryRules,
  signal: AbortSignal,
): Promise<Result> {
  const policy = retry(handleWhen(passesByItself), {
    maxAttempts: maxRetries,
    backoff: new ExponentialBackoff({ initialDelay: backoffMilliseconds, maxDelay: longestMilliseconds }),
  });
  return policy.execute(work, signal);
}

function passesByItself(error: unknown): boolean {
  return error instanceof BackupError && error.code === "backup-storage-unavailable";
}
