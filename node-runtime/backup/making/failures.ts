/** Failures of backups: what is said of them, when what is due is tried again, and what is tried again at once. */
import { type NodeConfig, parseDuration } from "@quorumkit/schema";
import { ExponentialBackoff, handleWhen, retry } from "cockatiel";
import type { Logger } from "pino";
import type { ClusterEvent } from "../../cluster/events/event.ts";
import { BackupError } from "../errors.ts";

/** As the metric `backup_failures_total` names them. */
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

/** Each failure is counted, the first of a row is logged and written down. */
export class Failures {
  readonly #sinks: FailureSinks;
  /** Reason of the latest failure of those that fail now. */
  readonly #failing = new Map<BackupOperation, string>();

  constructor(sinks: FailureSinks) {
    this.#sinks = sinks;
  }

  /** Why it failed the last time; undefined where it did not. */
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
    // Checkpoints are a node's own, and a drill has an event that says more.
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

/** When something that is due and failed may begin again. */
export class Attempts {
  #backoff: ReturnType<ExponentialBackoff<unknown>["next"]> | undefined;
  #notBefore = 0;

  /** @param now milliseconds, as of every call */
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

/** fault_tolerance.max_retries and retry_backoff, for work that nobody waits for. */
export interface RetryRules {
  /** Retries after the first attempt. */
  readonly maxRetries: number;
  readonly backoffMilliseconds: number;
}

/** Waits grow up to this. */
const longestMilliseconds = 60_000;

export function retryRules({ faultTolerance }: Pick<NodeConfig, "faultTolerance">): RetryRules {
  return { maxRetries: faultTolerance.maxRetries, backoffMilliseconds: parseDuration(faultTolerance.retryBackoff) };
}

/**
 * Tries again where the storage could not be reached. What a retry doesn't mend (no room, no permission, a wrong key) fails
 * at once.
 */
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
