/** How much each type uses of what the types share. Pure. */
import type { TaskSummary } from "../layout.ts";
import { emptyLedger } from "../ledger.ts";
import { isFinal, type TaskStatus } from "../task.ts";

type Amount = TaskStatus | "queued" | "deadLetters" | "openBytes" | "finishedBytes" | "failedBytes";

/**
 * The type's tasks by status, and its amounts for the limits. In `queued`, `deadLetters` and `openBytes`, a dead letter counts
 * towards the type that it came from. `finishedBytes` is for completed and cancelled tasks.
 */
export type TypeUsage = Readonly<Record<Amount, number>>;

export const noUsage: TypeUsage = {
  ...emptyLedger.counts,
  queued: 0,
  deadLetters: 0,
  openBytes: 0,
  finishedBytes: 0,
  failedBytes: 0,
};

export class Usage {
  readonly #byType = new Map<string, Record<Amount, number>>();
  /** Of all tasks. */
  bytes = 0;

  constructor(initial: ReadonlyMap<string, TypeUsage> = new Map()) {
    for (const [type, usage] of initial) {
      this.#byType.set(type, { ...usage });
      this.bytes += usage.openBytes + getHistoryBytes(usage);
    }
  }

  /** Has only the types that use something. */
  get byType(): ReadonlyMap<string, TypeUsage> {
    return this.#byType;
  }

  get(type: string): TypeUsage {
    return this.#byType.get(type) ?? noUsage;
  }

  add({ type, bytes, source }: TaskSummary, status: TaskStatus, sign: 1 | -1): void {
    const own = this.#open(type);
    const charged = source === undefined ? own : this.#open(source);
    own[status] += sign;
    if (status === "pending" || status === "scheduled") charged.queued += sign;
    if (source !== undefined) charged.deadLetters += sign;
    charged[status === "failed" ? "failedBytes" : isFinal(status) ? "finishedBytes" : "openBytes"] += sign * bytes;
    this.bytes += sign * bytes;
    if (own[status] === 0) this.#close(type);
    if (source !== undefined) this.#close(source);
  }

  #open(type: string): Record<Amount, number> {
    let usage = this.#byType.get(type);
    if (usage === undefined) this.#byType.set(type, (usage = { ...noUsage }));
    return usage;
  }

  #close(type: string): void {
    if (Object.values(this.get(type)).every((amount) => amount === 0)) this.#byType.delete(type);
  }
}

export function getHistoryBytes({ finishedBytes, failedBytes }: TypeUsage): number {
  return finishedBytes + failedBytes;
}

export function sumUsage(all: readonly TypeUsage[]): TypeUsage {
  const sum = { ...noUsage };
  for (const amount of Object.keys(sum) as Amount[]) for (const usage of all) sum[amount] += usage[amount];
  return sum;
}
