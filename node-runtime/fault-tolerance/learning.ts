/** What was learned of healing, performance and signals, and the file that keeps it over a restart. */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { z } from "zod";
import { ignoreMissing, replaceFile } from "../common/files.ts";

/** Successes and attempts with the older ones worn down; kept in the checkpoint. */
interface LearnedRate {
  readonly attempts: number;
  readonly successes: number;
}

interface Outcome {
  readonly action: string;
  readonly succeeded: boolean;
}

/** What is left of the weight of earlier outcomes after each round of learning in which there are new ones. */
const fading = 0.9;
/** Outcomes between two rounds; more of them say nothing new. */
const capacity = 1_000;

/** How often each way of healing helped. Older outcomes count less. */
export class Outcomes {
  readonly #rates = new Map<string, LearnedRate>();
  #fresh: Outcome[] = [];

  /** An attempt is over. It counts from the next round of learning on. */
  note(action: string, succeeded: boolean): void {
    this.#fresh.push({ action, succeeded });
    if (this.#fresh.length > capacity) this.#fresh.shift();
  }

  /** Takes what happened since the round before into account. @returns whether anything has changed */
  learn(): boolean {
    const fresh = this.#fresh;
    this.#fresh = [];
    for (const action of new Set(fresh.map((outcome) => outcome.action))) {
      const mine = fresh.filter((outcome) => outcome.action === action);
      const { attempts, successes } = this.#rates.get(action) ?? { attempts: 0, successes: 0 };
      this.#rates.set(action, {
        attempts: attempts * fading + mine.length,
        successes: successes * fading + mine.filter(({ succeeded }) => succeeded).length,
      });
    }
    return fresh.length > 0;
  }

  /** Chance that a way of healing helps, 0 to 1; one half where nothing is known (Laplace's rule). */
  rate(action: string): number {
    const { attempts, successes } = this.#rates.get(action) ?? { attempts: 0, successes: 0 };
    return (successes + 1) / (attempts + 2);
  }

  all(): ReadonlyMap<string, LearnedRate> {
    return this.#rates;
  }

  restore(rates: Readonly<Record<string, LearnedRate>>): void {
    this.forget();
    for (const [action, rate] of Object.entries(rates)) this.#rates.set(action, rate);
  }

  forget(): void {
    this.#rates.clear();
    this.#fresh = [];
  }
}

const rate = z.object({ attempts: z.number().min(0), successes: z.number().min(0) });

const checkpointSchema = z.object({
  format: z.literal(1),
  saved_at: z.iso.datetime(),
  outcomes: z.record(z.string(), rate),
  /** What figures and signals usually are. */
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

  /** @returns undefined where there is none. @throws Error saying why it can't be used; the node goes on without it */
  async read(): Promise<Checkpoint | undefined> {
    const text = await readFile(this.#path, "utf8").catch(ignoreMissing);
    if (text === undefined) return undefined;
    const { outcomes, performance, signals } = checkpointSchema.parse(JSON.parse(text));
    return { outcomes, performance, signals };
  }

  /** Writes nothing where nothing has changed. @returns whether it was written */
  async save(checkpoint: Checkpoint): Promise<boolean> {
    const content = JSON.stringify(checkpoint);
    if (content === this.#saved) return false;
    const text = JSON.stringify({ format: 1, saved_at: new Date(this.#now()).toISOString(), ...checkpoint });
    await replaceFile(this.#path, `${text}\n`, 0o600);
    this.#saved = content;
    return true;
  }
}
