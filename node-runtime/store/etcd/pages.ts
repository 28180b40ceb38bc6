/**
 * Speeds up reading the first page of a large range. etcd scans all keys of a range regardless of the limit, and for
 * descending order it also reads and sorts their values (measured with 100,000 keys: 11 ms and 150 ms). If the same page is
 * requested again, such as the head of a queue or the latest tasks, the range is therefore narrowed to end at a key slightly
 * past the previous page. The result always comes from one call, and a narrowed result is used only if more keys follow
 * within it, so it equals the result for the whole range.
 */
import type { KeyInterval } from "../keys.ts";
import type { RangeResult, RangeShape } from "../store.ts";

/** Reads a range and also returns its total key count. */
type Read = (interval: KeyInterval, shape: RangeShape) => Promise<{ page: RangeResult; count: number }>;

/** Requests with at least this limit are passed through unchanged. */
const longPage = 1_024;
/** Maximum number of remembered ranges. Paginating adds a new range with each page. */
const mostRanges = 256;

/** The part of a large range that is searched for its page. */
interface Near {
  readonly interval: KeyInterval;
  /** The interval is still large, so the next read narrows it. */
  readonly large: boolean;
}

/**
 * Returns the key count from which a range is large, and the number of keys to read ahead. Both are small if etcd reads
 * values.
 */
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
