/** A periodic task that can be enabled, disabled and rescheduled at runtime. */
import { Loop } from "../common/loop.ts";

interface RoundsOptions {
  round: (signal: AbortSignal) => Promise<void> | void;
  /** Called only for the first of consecutive failures. */
  onError: (error: unknown) => void;
}

export class Rounds {
  readonly #options: RoundsOptions;
  #loop: Loop | undefined;
  #interval = 0;
  #ending: Promise<void> = Promise.resolve();

  constructor(options: RoundsOptions) {
    this.#options = options;
  }

  get running(): boolean {
    return this.#loop !== undefined;
  }

  /** @param interval in milliseconds, or null to stop the timer. A changed interval triggers an immediate run */
  set(interval: number | null): void {
    if (interval === null) {
      this.#end();
      return;
    }
    const changed = interval !== this.#interval;
    this.#interval = interval;
    if (this.#loop === undefined) this.#begin();
    else if (changed) this.#loop.wake();
  }

  wake(): void {
    this.#loop?.wake();
  }

  /** Resolves after the current run has finished. */
  async close(): Promise<void> {
    this.#end();
    await this.#ending;
  }

  #begin(): void {
    const { round, onError } = this.#options;
    // Prevents overlapping runs if the task is disabled and enabled again.
    const before = this.#ending;
    this.#loop = new Loop({
      round: async (signal) => {
        await before;
        if (!signal.aborted) await round(signal);
        return this.#interval;
      },
      onError: (error, row) => {
        if (row === 1) onError(error);
      },
      backoffMilliseconds: { first: 1_000, most: 30_000 },
    });
  }

  #end(): void {
    const loop = this.#loop;
    this.#loop = undefined;
    this.#interval = 0;
    if (loop !== undefined) this.#ending = Promise.all([this.#ending, loop.close()]).then(() => undefined);
  }
}
