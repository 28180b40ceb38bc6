/** Learned healing success rates and baselines, and the checkpoint file that persists them across restarts. */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import * as z from "zod";
import { ignoreMissing, replaceFile } from "../common/files.ts";

/** Decayed counts of attempts and successes. Stored in the checkpoint. */
const rate = z.object({ attempts: z.number().min(0), successes: z.number().min(0) });
type LearnedRate = z.output<typeof rate>;

interface HealingOutcome {
  readonly action: string;
  readonly succeeded: boolean;
}

/** Earlier outcomes are multiplied by this factor in each learning round that has new ones. */
const decayFactor = 0.9;
/** Maximum number of outcomes kept between rounds. More would add no information. */
const capacity = 1_000;

/** Tracks the success rate of each healing action. Older outcomes have less weight. */
export class HealingOutcomes {
  readonly #rates = new Map<string, LearnedRate>();
  #pending: HealingOutcome[] = [];

  /** Records a finished attempt. It takes effect in the next learning round. */
  record(action: string, succeeded: boolean): void {
    this.#pending.push({ action, succeeded });
    if (this.#pending.length > capacity) this.#pending.shift();
  }

  /**
   * Folds the pending outcomes into the rates.
   * @returns whether anything changed
   */
  learn(): boolean {
    const pending = this.#pending;
    this.#pending = [];
    for (const action of new Set(pending.map((outcome) => outcome.action))) {
      const matching = pending.filter((outcome) => outcome.action === action);
      const { attempts, successes } = this.#rates.get(action) ?? { attempts: 0, successes: 0 };
      this.#rates.set(action, {
        attempts: attempts * decayFactor + matching.length,
        successes: successes * decayFactor + matching.filter(({ succeeded }) => succeeded).length,
      });
    }
    return pending.length > 0;
  }

  /** Probability that an action succeeds, from 0 to 1. It is 0.5 without data (Laplace's rule of succession). */
  rate(action: string): number {
    const { attempts, successes } = this.#rates.get(action) ?? { attempts: 0, successes: 0 };
    return (successes + 1) / (attempts + 2);
  }

  all(): ReadonlyMap<string, LearnedRate> {
    return this.#rates;
  }

  restore(rates: Readonly<Record<string, LearnedRate>>): void {
    this.clear();
    for (const [action, rate] of Object.entries(rates)) this.#rates.set(action, rate);
  }

  clear(): void {
    this.#rates.clear();
    this.#pending = [];
  }
}

const checkpointSchema = z.object({
  format: z.literal(1),
  saved_at: z.iso.datetime(),
  outcomes: z.record(z.string(), rate),
  /** Baselines of the performance metrics and signals. */
  performance: z.record(z.string(), z.number()),
  signals: z.record(z.string(), z.number()),
});

type Checkpoint = Omit<z.output<typeof checkpointSchema>, "format" | "saved_at">;

export class CheckpointFile {
  readonly #path: string;
  readonly #now: () => number;
  #saved = "";

  constructor(dataDirectory: string, now: () => number) {
    this.#path = join(dataDirectory, "fault-tolerance.json");
    this.#now = now;
  }

  /**
   * @returns undefined if there is no file
   * @throws Error if the file is unusable; the node continues without it
   */
  async read(): Promise<Checkpoint | undefined> {
    const text = await readFile(this.#path, "utf8").catch(ignoreMissing);
    if (text === undefined) return undefined;
    const { outcomes, performance, signals } = checkpointSchema.parse(JSON.parse(text));
    return { outcomes, performance, signals };
  }

  /**
   * Skips the write if nothing has changed.
   * @returns whether the file was written
   */
  async save(checkpoint: Checkpoint): Promise<boolean> {
    const content = JSON.stringify(checkpoint);
    if (content === this.#saved) return false;
    const text = JSON.stringify({ format: 1, saved_at: new Date(this.#now()).toISOString(), ...checkpoint });
    await replaceFile(this.#path, `${text}\n`, 0o600);
    this.#saved = content;
    return true;
  }
}
