/** Work that grows with the data has no deadline. It counts what it has done, and a wait ends if no counter rises. */
import { isMap } from "./maps.ts";

/** Amounts of completed work by name, such as `keys written`. Negate a backlog, so that it rises too. */
export type ProgressCounters = Readonly<Record<string, number>>;

/** Reads the `progress` of a readiness response. The names include the node, so that several can be merged. */
export function parseProgress(body: unknown): ProgressCounters {
  if (!isMap(body) || !isMap(body["progress"])) return {};
  return Object.fromEntries(
    Object.entries(body["progress"]).flatMap(([name, count]) =>
      typeof count === "number" ? [[`${name} on ${String(body["node_id"])}`, count]] : [],
    ),
  );
}

/** Remembers the highest value of each counter. Work that is repeated, as in a crash loop, is therefore not progress. */
export class ProgressTracker {
  readonly #highest = new Map<string, number>();

  /** Returns the counters that are new or higher than ever. */
  advance(counters: ProgressCounters): [name: string, count: number][] {
    const risen = Object.entries(counters).filter(([name, count]) => count > (this.#highest.get(name) ?? -Infinity));
    for (const [name, count] of risen) this.#highest.set(name, count);
    return risen;
  }
}

/** The longest pause is below the shortest `backup.drill.timeout`, which these lines restart. */
const pauseMilliseconds = { first: 2_000, longest: 30_000 };

/** Returns a function that prints the counters that have risen, less often as the work continues. */
export function createProgressPrinter(print: (line: string) => void): (counters: ProgressCounters) => void {
  const tracker = new ProgressTracker();
  let pause = pauseMilliseconds.first;
  let printedAt = Date.now();
  return (counters) => {
    const risen = Date.now() - printedAt < pause ? [] : tracker.advance(counters);
    if (risen.length === 0) return;
    printedAt = Date.now();
    pause = Math.min(pause * 1.5, pauseMilliseconds.longest);
    print(`progress: ${risen.map(([name, count]) => `${count.toLocaleString("en-US")} ${name}`).join("; ")}`);
  };
}
