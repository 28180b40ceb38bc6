/**
 * The first keys of a large range, from etcd. It goes through all keys of a range whatever the limit is, and for a descending one
 * it reads and sorts their values too (measured with 100,000 keys: 11 ms and 150 ms). So where the same page is asked for again,
 * as the head of a queue or the latest tasks are, it is looked for only up to a key that lay a little behind it. The answer is
 * that of one call, and counts only where more keys follow in it: so it is what the whole range would have given.
 */
import type { KeyInterval } from "../keys.ts";
import type { RangeResult, RangeShape } from "../store.ts";

/** Reads a range, and tells how many keys it has in all. */
type Read = (interval: KeyInterval, shape: RangeShape) => Promise<{ page: RangeResult; count: number }>;

/** From so many keys on a range is large. */
const manyKeys = 2_048;
/** Large ranges that are remembered; a walk through many pages brings a new one with each. */
const mostRanges = 256;

export class Pages {
  /** The part of each large range that is looked at; null until it is asked for a second time. */
  readonly #near = new Map<string, KeyInterval | null>();

  async read(interval: KeyInterval, shape: RangeShape, read: Read): Promise<RangeResult> {
    const { limit, order, keysOnly = false } = shape;
    if (limit === undefined || limit >= manyKeys / 2) return (await read(interval, shape)).page;
    const name = JSON.stringify([interval.start, interval.end, order, limit]);
    const near = this.#near.get(name);
    if (near === undefined) {
      const { page, count } = await read(interval, shape);
      if (count >= manyKeys) this.#remember(name, null);
      return page;
    }
    if (near !== null) {
      const { page, count } = await read(near, shape);
      if (count >= manyKeys) this.#remember(name, null);
      if (page.more) return page;
    }
    // Values may be large: of them less is read ahead.
    const { page, count } = await read(interval, { ...shape, limit: limit + (keysOnly ? 256 : Math.max(16, limit)) });
    const last = page.entries.at(-1)?.key;
    if (last === undefined || count < manyKeys) this.#near.delete(name);
    else
      this.#remember(name, order === "descending" ? { ...interval, start: last } : { ...interval, end: `${last}\0` });
    return { ...page, entries: page.entries.slice(0, limit), more: page.more || page.entries.length > limit };
  }

  #remember(name: string, near: KeyInterval | null): void {
    if (this.#near.size >= mostRanges && !this.#near.has(name)) this.#near.clear();
    this.#near.set(name, near);
  }
}
