/**
 * Speeds up reading a page of a large range. etcd scans all keys of a range regardless of the limit, and for
 * descending order it also reads and sorts their values (measured with 100,000 keys: 11 ms and 150 ms). If the same page is
 * requested again, such as the head of a queue or the latest items, the range is therefore narrowed to end at a key slightly
 * past the previous page. The result always comes from one call, and a narrowed result is used only if more keys follow
 * within it, so it equals the result for the whole range.
 */
import { LRUCache } from "lru-cache";
import { compareKeys, getPrefixEnd, type KeyInterval } from "../keys.ts";
import type { RangeResult, RangeShape } from "../store.ts";

/** Reads a range and also returns its total key count. */
type RangeReader = (interval: KeyInterval, shape: RangeShape) => Promise<{ page: RangeResult; count: number }>;

/** Requests with at least this limit are passed through unchanged. */
const largePageLimit = 1_024;
/** Maximum number of remembered ranges. Paginating adds a new range with each page. */
const maxCachedRanges = 256;

/** The part of a large range that is searched for its page. */
interface NarrowedRange {
  readonly interval: KeyInterval;
  /** The interval is still large, so the next read narrows it. */
  readonly large: boolean;
}

/**
 * Returns the key count from which a range is large, and the number of keys to read ahead. Both are small if etcd reads
 * values.
 */
function getThresholds(limit: number, { order, keysOnly = false }: RangeShape): { many: number; ahead: number } {
  if (order === "descending") return { many: 2 * limit + 32, ahead: 16 };
  return { many: 2 * largePageLimit, ahead: keysOnly ? 256 : Math.max(16, limit) };
}

/** Returns the part of a range whose keys start with the first `length` characters of the bound that a page starts at. */
function narrowToPrefix({ start, end }: KeyInterval, { order }: RangeShape, length: number): KeyInterval | undefined {
  const bound = order === "descending" ? (end ?? "") : start;
  const prefix = bound.slice(0, Math.max(0, length));
  // A shorter bound does not continue the previous page, and widening it step by step would only cost calls.
  if (prefix === "" || bound.length < length || !prefix.isWellFormed()) return undefined;
  if (order === "descending")
    return compareKeys(prefix, start) > 0 && prefix !== end ? { start: prefix, end } : undefined;
  const prefixEnd = getPrefixEnd(prefix);
  return prefixEnd !== null && (end === null || compareKeys(prefixEnd, end) < 0)
    ? { start, end: prefixEnd }
    : undefined;
}

function countCommonCharacters({ entries }: RangeResult): number {
  const first = entries[0]?.key ?? "";
  const last = entries.at(-1)?.key ?? "";
  let length = 0;
  while (length < first.length && first[length] === last[length]) length += 1;
  return length;
}

export class RangePager {
  /** By the fixed bound of a large range: the length of the prefix that the keys of its latest page shared. */
  readonly #prefixLengths = new LRUCache<string, number>({ max: maxCachedRanges });
  readonly #hints = new Map<string, NarrowedRange>();

  async read(interval: KeyInterval, shape: RangeShape, read: RangeReader): Promise<RangeResult> {
    const { limit, order } = shape;
    if (limit === undefined || limit >= largePageLimit) return (await read(interval, shape)).page;
    const { many, ahead } = getThresholds(limit, shape);
    const name = JSON.stringify([interval.start, interval.end, order, limit]);
    const hint = this.#hints.get(name);
    if (hint?.large !== true) {
      const queried = hint?.interval ?? interval;
      const { page, count } = await (hint === undefined ? this.#readNext(interval, shape, read) : read(queried, shape));
      if (count >= many) this.#remember(name, { interval: queried, large: true });
      if (hint === undefined || page.more) return page;
    }
    const longer = { ...shape, limit: limit + ahead };
    const narrowedResult = hint.large ? await read(hint.interval, longer) : undefined;
    const { page, count } = narrowedResult?.page.more === true ? narrowedResult : await read(interval, longer);
    const last = page.entries.at(-1)?.key;
    if (last === undefined || count < many) this.#hints.delete(name);
    else {
      const narrowed = order === "descending" ? { ...interval, start: last } : { ...interval, end: `${last}\0` };
      this.#remember(name, { interval: narrowed, large: false });
    }
    return { ...page, entries: page.entries.slice(0, limit), more: page.more || page.entries.length > limit };
  }

  /** The next page probably spans as much of the key space as the previous one. Otherwise the range is widened. */
  async #readNext(interval: KeyInterval, shape: RangeShape, read: RangeReader): ReturnType<RangeReader> {
    const name = JSON.stringify([shape.order, shape.order === "descending" ? interval.start : interval.end]);
    const length = this.#prefixLengths.get(name) ?? 0;
    for (let shorter = 0; ; shorter = 2 * shorter || 1) {
      const narrowed = narrowToPrefix(interval, shape, length - shorter);
      const result = await read(narrowed ?? interval, shape);
      if (narrowed !== undefined && !result.page.more) continue;
      const isLarge = narrowed !== undefined || result.count >= getThresholds(shape.limit ?? 0, shape).many;
      if (isLarge && result.page.entries.length > 1) this.#prefixLengths.set(name, countCommonCharacters(result.page));
      return result;
    }
  }

  #remember(name: string, hint: NarrowedRange): void {
    if (this.#hints.size >= maxCachedRanges && !this.#hints.has(name)) this.#hints.clear();
    this.#hints.set(name, hint);
  }
}
