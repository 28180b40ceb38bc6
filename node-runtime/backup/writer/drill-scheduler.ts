/** Runs restore drills on their schedule, one at a time. */
import { isDue } from "../../common/schedule.ts";
import type { DrillResult } from "../status.ts";
import type { BackupAuthor } from "../types.ts";
import { ScheduleBackoff, type FailureTracker } from "./failures.ts";
import { unlessFuture } from "./full-backup.ts";

export interface DrillSchedulerOptions {
  /** Undefined if the node cannot run drills. */
  drill: ((signal: AbortSignal) => Promise<DrillResult>) | undefined;
  /** @throws StoreError */
  recordDrill: (result: DrillResult) => Promise<unknown>;
  author: BackupAuthor;
  failures: FailureTracker;
}

export class DrillScheduler {
  readonly #options: DrillSchedulerOptions;
  readonly #signal: AbortSignal;
  readonly #backoff = new ScheduleBackoff();
  #last: Date | null;
  #running: Promise<void> | null = null;

  /** @param last start time of the latest drill */
  constructor(options: DrillSchedulerOptions, last: Date | null, signal: AbortSignal) {
    this.#options = options;
    this.#last = last;
    this.#signal = signal;
  }

  /**
   * Starts a drill if one is due.
   * @param oldestFull the schedule counts from this time until the first drill
   */
  tick(schedule: string, oldestFull: Date): void {
    const { drill, author } = this.#options;
    const now = new Date(author.now());
    if (drill === undefined || this.#running !== null) return;
    if (!isDue(schedule, unlessFuture(this.#last ?? oldestFull, now), now) || !this.#backoff.canStart(now.getTime()))
      return;
    this.#running = this.#run(drill).finally(() => {
      this.#running = null;
    });
  }

  /** Resolves when the running drill has finished. */
  async settled(): Promise<void> {
    await this.#running;
  }

  async #run(drill: NonNullable<DrillSchedulerOptions["drill"]>): Promise<void> {
    const { author, failures, recordDrill } = this.#options;
    try {
      const result = await drill(this.#signal);
      if (this.#signal.aborted) return;
      this.#last = new Date(result.at);
      this.#backoff.succeeded();
      if (result.succeeded) failures.succeeded("drill");
      else failures.failed("drill", result.reason ?? "unknown reason");
      await recordDrill(result);
    } catch (error) {
      if (this.#signal.aborted) return;
      this.#backoff.failed(author.now());
      failures.failed("drill", error);
    }
  }
}
