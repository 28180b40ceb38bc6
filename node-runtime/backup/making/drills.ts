/** Runs restore drills on their schedule, one at a time. */
import { isDue } from "../../common/schedule.ts";
import type { DrillResult } from "../latest.ts";
import type { BackupMaker } from "../types.ts";
import { Attempts, type Failures } from "./failures.ts";
import { past } from "./full-backup.ts";

export interface DrillsOptions {
  /** Undefined if the node cannot run drills. */
  drill: ((signal: AbortSignal) => Promise<DrillResult>) | undefined;
  /** @throws StoreError */
  recordDrill: (result: DrillResult) => Promise<unknown>;
  maker: BackupMaker;
  failures: Failures;
}

export class Drills {
  readonly #options: DrillsOptions;
  readonly #signal: AbortSignal;
  readonly #attempts = new Attempts();
  #last: Date | null;
  #running: Promise<void> | null = null;

  /** @param last start time of the latest drill */
  constructor(options: DrillsOptions, last: Date | null, signal: AbortSignal) {
    this.#options = options;
    this.#last = last;
    this.#signal = signal;
  }

  /** Starts a drill if one is due. @param oldestFull the schedule counts from this time until the first drill */
  tick(schedule: string, oldestFull: Date): void {
    const { drill, maker } = this.#options;
    const now = new Date(maker.now());
    if (drill === undefined || this.#running !== null) return;
    if (!isDue(schedule, past(this.#last ?? oldestFull, now), now) || !this.#attempts.mayBegin(now.getTime())) return;
    this.#running = this.#run(drill).finally(() => {
      this.#running = null;
    });
  }

  /** Resolves when the running drill has finished. */
  async settled(): Promise<void> {
    await this.#running;
  }

  async #run(drill: NonNullable<DrillsOptions["drill"]>): Promise<void> {
    const { maker, failures, recordDrill } = this.#options;
    try {
      const result = await drill(this.#signal);
      if (this.#signal.aborted) return;
      this.#last = new Date(result.at);
      this.#attempts.succeeded();
      if (result.succeeded) failures.succeeded("drill");
      else failures.failed("drill", result.reason ?? "no reason was given");
      await recordDrill(result);
    } catch (error) {
      if (this.#signal.aborted) return;
      this.#attempts.failed(maker.now());
      failures.failed("drill", error);
    }
  }
}
