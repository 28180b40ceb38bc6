/**
 * Retries with exponential backoff, jitter, an attempt limit and a retry budget. Only for idempotent work. `foreground` work
 * has a waiting caller (retry_attempts, retry_delay); `background` work does not (max_retries, retry_backoff).
 */
import { ExponentialBackoff, handleWhen, retry, TaskCancelledError } from "cockatiel";
import { SlidingWindowCounter } from "./sliding-count.ts";

export const windowSeconds = 10;

export const freeRetries = 10;
const defaultBudgetLimits = { share: 0.2, free: freeRetries };

interface BudgetLimits {
  /** Allowed ratio of retries to calls in the window, in addition to `free`. */
  readonly share: number;
  /** Retries per window that are allowed regardless of the number of calls. */
  readonly free: number;
}

/** Limits retries to a fraction of recent calls plus a fixed allowance, so that they do not worsen an outage. */
export class RetryBudget {
  readonly #limits: () => BudgetLimits;
  readonly #now: () => number;
  readonly #calls = new SlidingWindowCounter(windowSeconds);
  readonly #retries = new SlidingWindowCounter(windowSeconds);

  /**
   * @param limits may change between calls
   * @param now returns milliseconds
   */
  constructor(limits: () => BudgetLimits, now: () => number) {
    this.#limits = limits;
    this.#now = now;
  }

  /** Records a first attempt. */
  recordCall(): void {
    this.#calls.add(this.#now());
  }

  /** Returns whether another retry is allowed, and counts it if so. */
  tryAcquire(): boolean {
    const now = this.#now();
    const { share, free } = this.#limits();
    if (this.#retries.sum(now) + 1 > this.#calls.sum(now) * share + free) return false;
    this.#retries.add(now);
    return true;
  }

  /** Calls and retries in the current window. */
  get counts(): { calls: number; retries: number } {
    const now = this.#now();
    return { calls: this.#calls.sum(now), retries: this.#retries.sum(now) };
  }
}

type RetryKind = "foreground" | "background";
export const retryOutcomes = ["succeeded", "failed", "over-budget"] as const;
export type RetryOutcome = (typeof retryOutcomes)[number];

interface RetryLimits {
  /** Retries after the first attempt; 0 if fault tolerance is disabled. */
  readonly retries: number;
  /** Delay before the first retry, in milliseconds. */
  readonly delay: number;
}

interface RetrierOptions {
  /** Evaluated on each call, because the limits are hot-reloadable. */
  readonly limits: (kind: RetryKind) => RetryLimits;
  /** Called with the outcome of each retry, including retries that the budget denied. */
  readonly onRetry: (operation: string, outcome: RetryOutcome) => void;
  /** Default: a monotonic clock. */
  readonly now?: () => number;
}

export interface RetryCall {
  /** A stable name, for metrics. */
  readonly operation: string;
  readonly kind: RetryKind;
  readonly isTransient: (error: unknown) => boolean;
  readonly signal?: AbortSignal | undefined;
}

/** The maximum delay, as a multiple of the initial delay. */
const maxBackoffFactor = 16;

export class Retrier {
  readonly #options: RetrierOptions;
  readonly #budgets: Readonly<Record<RetryKind, RetryBudget>>;

  constructor(options: RetrierOptions) {
    this.#options = options;
    const now = options.now ?? (() => performance.now());
    this.#budgets = {
      foreground: new RetryBudget(() => defaultBudgetLimits, now),
      background: new RetryBudget(() => defaultBudgetLimits, now),
    };
  }

  /** Calls and retries of the last 10 s, by kind. */
  get counts(): Readonly<Record<RetryKind, { calls: number; retries: number }>> {
    return { foreground: this.#budgets.foreground.counts, background: this.#budgets.background.counts };
  }

  /** @throws the error of the last attempt, or the signal's abort reason */
  async run<Result>(call: RetryCall, work: (attempt: number) => Promise<Result>): Promise<Result> {
    const { limits, onRetry } = this.#options;
    const { retries, delay } = limits(call.kind);
    if (retries === 0) return work(0);
    const budget = this.#budgets[call.kind];
    budget.recordCall();
    const policy = retry(
      // Cockatiel also calls this after the last attempt, which must not consume the budget.
      handleWhen((error) => attempt <= retries && call.isTransient(error) && this.#mayRetry(call, budget)),
      {
        maxAttempts: retries,
        backoff: new ExponentialBackoff({ initialDelay: delay, maxDelay: delay * maxBackoffFactor }),
      },
    );
    let attempt = 0;
    try {
      return await policy.execute(async () => {
        const number = attempt;
        attempt += 1;
        try {
          const result = await work(number);
          if (number > 0) onRetry(call.operation, "succeeded");
          return result;
        } catch (error) {
          if (number > 0) onRetry(call.operation, "failed");
          throw error;
        }
      }, call.signal);
    } catch (error) {
      if (error instanceof TaskCancelledError) call.signal?.throwIfAborted();
      throw error;
    }
  }

  #mayRetry({ operation, signal }: RetryCall, budget: RetryBudget): boolean {
    if (signal?.aborted === true) return false;
    if (budget.tryAcquire()) return true;
    this.#options.onRetry(operation, "over-budget");
    return false;
  }
}
