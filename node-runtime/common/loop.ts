/** A background loop that runs until it is closed. Each round sets the next delay, and `wake` skips that delay. */
import { setTimeout as delay } from "node:timers/promises";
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
  #wake = new AbortController();

  /** Runs the first round immediately. */
  constructor(options: LoopOptions) {
    this.#options = options;
    this.#finished = runInSpan(undefined, () => this.#run());
  }

  /** Starts the next round immediately, or as soon as the current one finishes. */
  wake(): void {
    this.#wake.abort();
  }

  /** Resolves when the current round has finished. */
  async close(): Promise<void> {
    this.#stop.abort();
    await this.#finished;
  }

  async #run(): Promise<void> {
    const { round, onError, backoffMilliseconds: { initial, max } = { initial: 100, max: 2_000 } } = this.#options;
    const initialBackoff = new ExponentialBackoff({ initialDelay: initial, maxDelay: max });
    let backoff: ReturnType<typeof initialBackoff.next> | undefined;
    let consecutiveFailures = 0;
    while (!this.#stopped()) {
      this.#wake = new AbortController();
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
    const signal = AbortSignal.any([this.#stop.signal, this.#wake.signal]);
    const wait = Math.min(Math.max(milliseconds, 0), maxTimerMilliseconds);
    await delay(wait, undefined, { signal, ref: false }).catch(() => undefined);
  }
}
