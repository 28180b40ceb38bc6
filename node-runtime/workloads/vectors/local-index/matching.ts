/** Finds the rows that match a filter. It reads in short steps, so that other requests run in between. */
import { countValues } from "@quorumkit/schema/internal/workloads/vectors/filter.ts";
import type { Pacer } from "../pacer.ts";
import type { Filter } from "../types.ts";
import type { DocumentTable, ListedRow } from "./document-table.ts";
import type { ListQuery } from "./protocol.ts";
import { toKeywordQuery } from "./terms.ts";

/** A statement that reads this many rows takes a few milliseconds. */
const rowsPerStep = 2_000;
const minRowsPerStep = 8;

/** A condition with more matches is checked row by row instead of through the index. */
const maxCandidates = { list: 2_000, vectors: 100_000 };

/** A filter without `and`, `not` and `except` that matches at most `count` rows, including all that the original matches. */
interface Candidates {
  readonly filter: Filter;
  readonly count: number;
}

export class Matcher {
  readonly #table: DocumentTable;
  readonly #filter: Filter | null;
  readonly #pacer: Pacer;

  constructor(table: DocumentTable, filter: Filter | null, pacer: Pacer) {
    this.#table = table;
    this.#filter = filter;
    this.#pacer = pacer;
  }

  /** Whether the index shows that at most `count` rows match. */
  async isSelective(count: number): Promise<boolean> {
    return (await this.#narrow(this.#filter, count)) !== undefined;
  }

  /** Returns the first `limit` items that match the filter. */
  async select<Item>(items: readonly Item[], getKey: (item: Item) => number, limit = Infinity): Promise<Item[]> {
    if (this.#filter === null) return items.slice(0, limit);
    const selected: Item[] = [];
    // Binding a long filter can take a whole slice.
    const minRows = minRowsPerStep + (countValues(this.#filter) >> 4);
    for (let start = 0; start < items.length && selected.length < limit;) {
      for (const [matches] of this.#table.probe(
        items.slice(start, start + rowsPerStep / 2).map(getKey),
        this.#filter,
      )) {
        if (matches === 1) selected.push(items[start] as Item);
        if (((start += 1) % minRows === 0 && this.#pacer.isDue) || selected.length === limit) break;
      }
      if (this.#pacer.isDue) await this.#pacer.pause();
    }
    return selected;
  }

  /** Returns the first matches in the order of their IDs. */
  async list({ after, limit }: Pick<ListQuery, "after" | "limit">): Promise<ListedRow[]> {
    const found: ListedRow[] = [];
    // Undefined until the index has been tried.
    let candidates: Filter | null | undefined;
    for (let cursor = after, size = Math.min(limit, 128); ; size = Math.min(2 * size, rowsPerStep)) {
      const rows = this.#table.list({ filter: candidates ?? null, after: cursor, limit: size });
      const { changes } = this.#table;
      let matching = await this.select(rows, ([key]) => key);
      if (this.#table.changes !== changes) matching = this.#addReplaced(rows, matching);
      found.push(...matching);
      if (found.length >= limit || rows.length < size) return found.slice(0, limit);
      // If many rows match, the next ones fill the page sooner than the index.
      if (candidates === undefined && matching.length < size / 8) {
        candidates = (await this.#narrow(this.#filter, maxCandidates.list))?.filter ?? null;
      }
      cursor = rows.at(-1)?.[1] ?? "";
    }
  }

  /** Returns the current row of a document if it still matches. */
  recheck(id: string): ListedRow | undefined {
    const row = this.#table.find(id);
    return row && (this.#filter === null || [...this.#table.probe([row[0]], this.#filter)][0]?.[0] === 1)
      ? row
      : undefined;
  }

  /** Yields the matching keys above `after` that have a vector, including those that are added meanwhile. */
  async *listVectorKeys(after: number): AsyncGenerator<number[], void> {
    let cursor = after;
    const candidates = await this.#narrow(
      this.#filter,
      Math.min(maxCandidates.vectors, this.#table.lastVectorKey - after),
    );
    if (candidates !== undefined) {
      cursor = this.#table.lastVectorKey;
      yield await this.select(this.#table.listVectorKeys(after, candidates.filter), Number);
    }
    for (let keys; (keys = this.#table.listVectorKeys(cursor, null, rowsPerStep)).length > 0;) {
      cursor = keys.at(-1) ?? 0;
      yield await this.select(keys, Number);
    }
  }

  /** A document that was replaced during a pause has a new key, so the check of its old key says nothing. */
  #addReplaced(rows: readonly ListedRow[], matching: readonly ListedRow[]): ListedRow[] {
    const matched = new Set(matching);
    return rows
      .map((row) => {
        if (this.#table.find(row[1])?.[0] !== row[0]) return this.recheck(row[1]);
        return matched.has(row) ? row : undefined;
      })
      .filter((row) => row !== undefined);
  }

  async #narrow(filter: Filter | null, maxCount: number): Promise<Candidates | undefined> {
    if (filter === null || filter.operator === "not" || filter.operator === "except" || maxCount < 0) return undefined;
    if (filter.operator === "content" && toKeywordQuery(filter.condition) === undefined) return undefined;
    if (this.#pacer.isDue) await this.#pacer.pause();
    if (!("filters" in filter)) {
      const count = this.#table.countTerms(filter, maxCount + 1);
      return count > maxCount ? undefined : { filter, count };
    }
    if (filter.operator === "and") {
      let best: Candidates | undefined;
      for (const part of filter.filters) best = (await this.#narrow(part, best?.count ?? maxCount)) ?? best;
      return best;
    }
    const filters: Filter[] = [];
    let count = 0;
    for (const part of filter.filters) {
      const candidates = await this.#narrow(part, maxCount - count);
      if (candidates === undefined) return undefined;
      filters.push(candidates.filter);
      count += candidates.count;
    }
    return { filter: { operator: "or", filters }, count };
  }
}
