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

/** Pages of so many keys are asked for as they are. */
const longPage = 1_024;
/** Large ranges that are remembered; a walk through many pages brings a new one with each. */
const mostRanges = 256;

/** The part of a large range in which its page is looked for. */
interface Near {
  readonly interval: KeyInterval;
  /** It is large itself: the next read narrows it. */
  readonly large: boolean;
}

/** From how many keys on a range is large, and how many are taken in behind the page. Both are few where etcd reads values. */
function sizesFor(limit: number, { order, keysOnly = false }: RangeShape): { many: number; ahead: number } {
  if (order === "descending") return { many: 2 * limit + 32, ahead: 16 };
  return { many: 2 * longPage, ahead: keysOnly ? 256 : Math.max(16, limit) };
}

export class Pages {
  readonly #near = new Map<string, Near>();

  async read(interval: KeyInterval, shape: RangeShape, read: Read): Promise<RangeResult> {
    const { limit, order } = shape;
    if (limit === undefined || limit >= longPage) return (await read(interval, shape)).page;
    const { many, ahead } = sizesFor(limit, shape);
    const name = JSON.stringify([interval.start, interval.end, order, limit]);
    const near = this.#near.get(name);
    if (near?.large !== true) {
      const asked = near?.interval ?? interval;
      const { page, count } = await read(asked, shape);
      if (count >= many) this.#remember(name, { interval: asked, large: true });
      if (near === undefined || page.more) return page;
    }
    const longer = { ...shape, limit: limit + ahead };
    const within = near.large ? await read(near.interval, longer) : undefined;
    const { page, count } = within?.page.more === true ? within : await read(interval, longer);
    const last = page.entries.at(-1)?.key;
    if (last === undefined || count < many) this.#near.delete(name);
    else {
      const narrowed = order === "descending" ? { ...interval, start: last } : { ...interval, end: `${last}\0` };
      this.#remember(name, { interval: narrowed, large: false });
    }
    return { ...page, entries: page.entries.slice(0, limit), more: page.more || page.entries.length > limit };
  }

  #remember(name: string, near: Near): void {
    if (this.#near.size >= mostRanges && !this.#near.has(name)) this.#near.clear();
    this.#near.set(name, near);
  }
}
