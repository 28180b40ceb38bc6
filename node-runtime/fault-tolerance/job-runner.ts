/** Runs a periodic job that can be enabled, disabled and rescheduled at runtime. */
import type { Change } from "@quorumkit/schema";
import type { Logger } from "pino";
import { logFirstFailure, Loop } from "../common/loop.ts";
import type { FaultToleranceSettings } from "./settings.ts";

export interface Job {
  /** The subject of the log message if a run fails. */
  readonly name: string;
  /** In milliseconds; null if the job is disabled. */
  readonly interval: (settings: FaultToleranceSettings) => number | null;
  /** A reload that changes any option triggers a run. */
  readonly runsOnReload?: boolean;
  readonly run: (signal: AbortSignal) => unknown;
}

export class JobRunner {
  readonly #job: Job;
  readonly #log: Pick<Logger, "warn">;
  #loop: Loop | undefined;
  #interval = 0;
  #stopped: Promise<void> = Promise.resolve();

  constructor(job: Job, log: Pick<Logger, "warn">) {
    this.#job = job;
    this.#log = log;
  }

  /** Starts, stops or reschedules the job. A changed interval triggers an immediate run. */
  update(settings: FaultToleranceSettings, changes: readonly Change[]): void {
    const interval = this.#job.interval(settings);
    if (interval === null) {
      void this.close();
      return;
    }
    if (interval !== this.#interval) this.#loop?.wake();
    this.#interval = interval;
    this.#loop ??= this.#start();
    if (this.#job.runsOnReload === true && changes.length > 0) this.#loop.wake();
  }

  /** Resolves after the current run has finished. */
  async close(): Promise<void> {
    if (this.#loop !== undefined)
      this.#stopped = Promise.all([this.#stopped, this.#loop.close()]).then(() => undefined);
    this.#loop = undefined;
    await this.#stopped;
  }

  #start(): Loop {
    // Prevents overlapping runs if the job is disabled and enabled again.
    const previous = this.#stopped;
    return new Loop({
      round: async (signal) => {
        await previous;
        if (!signal.aborted) await this.#job.run(signal);
        return this.#interval;
      },
      onError: logFirstFailure(this.#log, `${this.#job.name} failed and will be retried`),
      backoffMilliseconds: { initial: 1_000, max: 30_000 },
    });
  }
}
