/**
 * A background loop that runs until it is closed. Each round sets the next delay, and `wake` skips that delay. A waiting loop
 * does not keep the process alive.
 */
import { ExponentialBackoff } from "cockatiel";
import type { Logger } from "pino";
import { runInSpan } from "./spans.ts";

export interface LoopOptions {
  /**
   * Runs one round.
   * @returns milliseconds until the next round, or Infinity to wait until woken
   */
  round: (signal: AbortSignal) => Promise<number>;
  /** Called for each failed round. `consecutiveFailures` starts at 1. */
  onError: (error: unknown, consecutiveFailures: number) => void;
  /** Initial and maximum delay of the jittered backoff after failed rounds. Default 100 and 2000. */
  backoffMilliseconds?: { initial: number; max: number };
  /** By default, the first round runs immediately. */
  firstDelayMilliseconds?: number;
}

/** Returns an `onError` that logs one warning for each series of failures. */
export function logFirstFailure(log: Pick<Logger, "warn">, message: string): LoopOptions["onError"] {
  return (error, consecutiveFailures) => {
    if (consecutiveFailures === 1) log.warn({ err: error }, message);
  };
}

/** The maximum timer delay. A loop that waits this long relies on being woken. */
const maxTimerMilliseconds = 2_147_483_647;

export class Loop {
  readonly #options: LoopOptions;
  readonly #stop = new AbortController();
  readonly #finished: Promise<void>;
  #isWoken = false;
  #endPause: (() => void) | undefined;

  /**
   * Calls `work` at a fixed rate, for the first time after one interval. If it returns a promise, the next call waits for it.
   * The work must handle its own errors: any other ends the loop with an unhandled rejection.
   */
  static every(milliseconds: number, work: () => void | Promise<void>): Loop {
    return new Loop({
      firstDelayMilliseconds: milliseconds,
      round: async () => {
        const startedAt = performance.now();
        await work();
        return milliseconds - Math.floor(performance.now() - startedAt);
      },
      onError: (error) => {
        throw error;
      },
    });
  }

  constructor(options: LoopOptions) {
    this.#options = options;
    this.#finished = runInSpan(undefined, () => this.#run());
  }

  /** Starts the next round immediately, or as soon as the current one finishes. */
  wake(): void {
    this.#isWoken = true;
    this.#endPause?.();
  }

  /** No round starts after this call. Resolves when the current round has finished. */
  async close(): Promise<void> {
    this.#stop.abort();
    this.wake();
    await this.#finished;
  }

  async #run(): Promise<void> {
    const { round, onError, firstDelayMilliseconds } = this.#options;
    const { initial, max } = this.#options.backoffMilliseconds ?? { initial: 100, max: 2_000 };
    const initialBackoff = new ExponentialBackoff({ initialDelay: initial, maxDelay: max });
    let backoff: ReturnType<typeof initialBackoff.next> | undefined;
    let consecutiveFailures = 0;
    if (firstDelayMilliseconds !== undefined) await this.#pause(firstDelayMilliseconds);
    while (!this.#stopped()) {
      this.#isWoken = false;
      let wait: number;
      try {
        wait = await round(this.#stop.signal);
        backoff = undefined;
        consecutiveFailures = 0;
      } catch (error) {
        if (this.#stopped()) return;
        consecutiveFailures += 1;
        onError(error, consecutiveFailures);
        backoff = backoff === undefined ? initialBackoff.next() : backoff.next(undefined);
        wait = backoff.duration;
      }
      await this.#pause(wait);
    }
  }

  #stopped(): boolean {
    return this.#stop.signal.aborted;
  }

  async #pause(milliseconds: number): Promise<void> {
    if (this.#isWoken) return;
    const wait = Math.min(Math.max(milliseconds, 0), maxTimerMilliseconds);
    const { promise, resolve } = Promise.withResolvers<undefined>();
    const timer = setTimeout(resolve, wait, undefined).unref();
    this.#endPause = () => {
      resolve(undefined);
    };
    await promise;
    clearTimeout(timer);
  }
}
