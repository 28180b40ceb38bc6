/** Client workloads. A workload is data: add new ones to this file and use them in a scenario. */
import type { Operation, ObservedValue } from "./history.ts";
import type { Random } from "../support/random.ts";

/** The state from which a client chooses its next call. */
export interface ClientView {
  number: number;
  keys: KeyPool;
  /** Returns a value that has never been written. */
  freshValue: () => string;
}

/** Chooses calls. */
export interface Workload {
  name: string;
  /** How many keys are in use at a time. */
  keys: number;
  next: (client: ClientView, random: Random) => Operation;
}

/**
 * The keys in use. A key is retired if its history gets long or has many unknown outcomes, because the checker's search
 * space grows steeply with both.
 */
export class KeyPool {
  readonly #prefix: string;
  readonly #maxOperations: number;
  readonly #active: { key: string; operations: number; unknown: number }[] = [];
  readonly #seen = new Map<string, ObservedValue | null>();
  #createdCount = 0;

  constructor(prefix: string, size: number, maxOperations = 400) {
    this.#prefix = prefix;
    this.#maxOperations = maxOperations;
    for (let position = 0; position < size; position += 1) this.#active.push(this.#fresh());
  }

  /** One of the keys in use. */
  pick(random: Random): string {
    return random.pick(this.#active).key;
  }

  /** Returns a new key that no other call will use. */
  uniqueKey(): string {
    return this.#fresh().key;
  }

  /** Returns the value of a key that any client last observed, or null if the key was absent. */
  lastSeen(key: string): ObservedValue | null {
    return this.#seen.get(key) ?? null;
  }

  /** Records a finished call. `seen` is set if the call revealed the key's value. */
  recordUse(key: string, unknown: boolean, seen: ObservedValue | null | undefined): void {
    if (seen !== undefined) this.#seen.set(key, seen);
    const index = this.#active.findIndex((item) => item.key === key);
    const use = this.#active[index];
    if (use === undefined) return;
    use.operations += 1;
    if (unknown) use.unknown += 1;
    if (use.operations >= this.#maxOperations || use.unknown >= 4) {
      this.#active[index] = this.#fresh();
      this.#seen.delete(key);
    }
  }

  #fresh(): { key: string; operations: number; unknown: number } {
    this.#createdCount += 1;
    return { key: `${this.#prefix}${String(this.#createdCount).padStart(6, "0")}`, operations: 0, unknown: 0 };
  }
}

/** All operations, on keys that all clients share. */
export const registers: Workload = {
  name: "registers",
  keys: 24,
  next: ({ keys, freshValue }, random) => {
    const key = keys.pick(random);
    const chance = random.number();
    if (chance < 0.4) return { kind: "read", key };
    if (chance < 0.75) return { kind: "write", key, value: freshValue() };
    if (chance < 0.95) return { kind: "cas", key, expected: keys.lastSeen(key), value: freshValue() };
    return { kind: "delete", key };
  },
};

/** Clients compete to change a few keys. */
export const contention: Workload = {
  name: "contention",
  keys: 4,
  next: ({ keys, freshValue }, random) => {
    const key = keys.pick(random);
    if (random.number() < 0.3) return { kind: "read", key };
    return { kind: "cas", key, expected: keys.lastSeen(key), value: freshValue() };
  },
};

/** Keys that are written once and must not be lost. */
export const creation: Workload = {
  name: "creation",
  keys: 1,
  next: ({ keys, freshValue }) => ({ kind: "cas", key: keys.uniqueKey(), expected: null, value: freshValue() }),
};

/** A few keys that are constantly written and read, so that stale reads show immediately. */
export const freshness: Workload = {
  name: "freshness",
  keys: 8,
  next: ({ keys, freshValue }, random) => {
    const key = keys.pick(random);
    return random.number() < 0.5 ? { kind: "read", key } : { kind: "write", key, value: freshValue() };
  },
};
