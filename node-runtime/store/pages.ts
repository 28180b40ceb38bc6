/** Reads a large key range in pages whose size adapts to the values. */
import { getPrefixEnd } from "./keys.ts";
import type { Entry, Store } from "./store.ts";

/** All keys in [`start`, `end`) at `revision`. */
export interface Page {
  readonly start: string;
  readonly end: string;
  readonly entries: readonly Entry[];
  readonly revision: number;
}

const pageCharacters = 512 * 1024;
const firstPageKeys = 16;
const maxPageKeys = 1_000;

/** Yields pages that cover a key range without gaps. Each page is read on demand. */
export async function* pagesBetween(
  store: Pick<Store, "range">,
  first: string,
  last: string,
): AsyncGenerator<Page, void> {
  let limit = firstPageKeys;
  for (let start = first; start !== last;) {
    const { entries, more, revision } = await store.range({ start, end: last, limit });
    const end = more ? `${entries.at(-1)?.key ?? start}\0` : last;
    yield { start, end, entries, revision };
    const characters = entries.reduce((sum, { key, value }) => sum + key.length + value.length, 1);
    limit = Math.max(1, Math.min(maxPageKeys, 4 * limit, Math.floor((pageCharacters * entries.length) / characters)));
    start = end;
  }
}

export function pagesWithPrefix(store: Pick<Store, "range">, prefix: string): AsyncGenerator<Page, void> {
  return pagesBetween(store, prefix, getPrefixEnd(prefix) ?? prefix);
}
