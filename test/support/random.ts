/** Reproducible random numbers. */
import { randomInt } from "node:crypto";

/**
 * The seed that the test runner prints. A file that is run directly generates its own. fast-check's property tests get it
 * automatically (toolchain/testing/seed.mjs).
 */
export const testSeed = Number(process.env["TEST_SEED"] ?? randomInt(2 ** 31));

/** A seeded generator (mulberry32). */
export class Random {
  #state: number;

  constructor(seed: number) {
    this.#state = seed;
  }

  /** Returns a number from 0 to 1. */
  number(): number {
    this.#state = (this.#state + 0x6d2b79f5) | 0;
    let mixed = Math.imul(this.#state ^ (this.#state >>> 15), 1 | this.#state);
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed;
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 4_294_967_296;
  }

  /** Returns an integer below the limit. */
  below(limit: number): number {
    return Math.floor(this.number() * limit);
  }

  pick<Item>(items: readonly Item[]): Item {
    const item = items[this.below(items.length)];
    if (item === undefined) throw new Error("there is nothing to pick from");
    return item;
  }

  /** Returns a shuffled copy. */
  shuffle<Item>(items: readonly Item[]): Item[] {
    const rest = [...items];
    const shuffled: Item[] = [];
    while (rest.length > 0) shuffled.push(...rest.splice(this.below(rest.length), 1));
    return shuffled;
  }

  /** Returns a new generator that is independent of later use of this one. */
  fork(): Random {
    return new Random(this.below(2 ** 32));
  }
}
