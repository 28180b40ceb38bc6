/** A periodic task that can be enabled, disabled and rescheduled at runtime. */
import { Loop } from "../common/loop.ts";

interface PeriodicTaskOptions {
  round: (signal: AbortSignal) => Promise<void> | void;
  /** Called only for the first of consecutive failures. */
  onError: (error: unknown) => void;
}

export class PeriodicTask {
  readonly #options: PeriodicTaskOptions;
  #loop: Loop | undefined;
  #interval = 0;
  #stopped: Promise<void> = Promise.resolve();

  constructor(options: PeriodicTaskOptions) {
    this.#options = options;
  }

  get running(): boolean {
    return this.#loop !== undefined;
  }

  /** @param interval in milliseconds, or null to stop the timer. A changed interval triggers an immediate run */
  set(interval: number | null): void {
    if (interval === null) {
      this.#stop();
      return;
    }
    const changed = interval !== this.#interval;
    this.#interval = interval;
    if (this.#loop === undefined) this.#start();
    else if (changed) this.#loop.wake();
  }

  wake(): void {
    this.#loop?.wake();
  }

  /** Resolves after the current run has finished. */
  async close(): Promise<void> {
    this.#stop();
    await this.#stopped;
  }

  #start(): void {
    const { round, onError } = this.#options;
    // Prevents overlapping runs if the task is disabled and enabled again.
    const previous = this.#stopped;
    this.#loop = new Loop({
      round: async (signal) => {
        await previous;
        if (!signal.aborted) await round(signal);
        return this.#interval;
      },
      onError: (error, consecutiveFailures) => {
        if (consecutiveFailures === 1) onError(error);
      },
      backoffMilliseconds: { first: 1_000, most: 30_000 },
    });
  }

  #stop(): void {
    const loop = this.#loop;
    this.#loop = undefined;
    this.#interval = 0;
    if (loop !== undefined) this.#stopped = Promise.all([this.#stopped, loop.close()]).then(() => undefined);
  }
}
