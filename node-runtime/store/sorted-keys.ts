import { compareKeys, type KeyInterval } from "./keys.ts";

/** A block is split when it exceeds this length. */
const maximumBlock = 512;

/** A key set sorted by UTF-8 bytes, stored as a list of short sorted blocks. */
export class SortedKeys {
  /** No block is empty. */
  readonly #blocks: string[][] = [];

  /** The keys must already be sorted. */
  constructor(sorted: readonly string[] = []) {
    const step = maximumBlock / 2;
    for (let from = 0; from < sorted.length; from += step) this.#blocks.push(sorted.slice(from, from + step));
  }

  get first(): string | undefined {
    return this.#blocks[0]?.[0];
  }

  get last(): string | undefined {
    return this.#blocks.at(-1)?.at(-1);
  }

  /** The key must not be present yet. */
  add(key: string): void {
    const index = Math.max(0, this.#findBlock(key));
    const block = this.#blocks[index];
    if (block === undefined) {
      this.#blocks.push([key]);
      return;
    }
    block.splice(lowerBound(block, key), 0, key);
    if (block.length > maximumBlock) this.#blocks.splice(index + 1, 0, block.splice(maximumBlock / 2));
  }

  /** @returns whether the key was present */
  delete(key: string): boolean {
    const index = this.#findBlock(key);
    const block = this.#blocks[index];
    if (block === undefined) return false;
    const position = lowerBound(block, key);
    if (block[position] !== key) return false;
    block.splice(position, 1);
    if (block.length === 0) this.#blocks.splice(index, 1);
    return true;
  }

  *ascending({ start, end }: KeyInterval): Generator<string, void> {
    const first = Math.max(0, this.#findBlock(start));
    for (let index = first; index < this.#blocks.length; index += 1) {
      const block = this.#blocks[index] ?? [];
      const from = index === first ? lowerBound(block, start) : 0;
      for (let position = from; position < block.length; position += 1) {
        const key = block[position] ?? "";
        if (end !== null && compareKeys(key, end) >= 0) return;
        yield key;
      }
    }
  }

  *descending({ start, end }: KeyInterval): Generator<string, void> {
    const last = end === null ? this.#blocks.length - 1 : this.#findBlock(end);
    for (let index = last; index >= 0; index -= 1) {
      const block = this.#blocks[index] ?? [];
      const from = end !== null && index === last ? lowerBound(block, end) : block.length;
      for (let position = from - 1; position >= 0; position -= 1) {
        const key = block[position] ?? "";
        if (compareKeys(key, start) < 0) return;
        yield key;
      }
    }
  }

  /** Returns the index of the last block that starts at or before the key, or -1 if there is none. */
  #findBlock(key: string): number {
    const compare = selectComparison(key);
    let low = 0;
    let high = this.#blocks.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (compare(this.#blocks[middle]?.[0] ?? "", key) <= 0) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }
}

/** Returns the position of the first key that is not less than `key`. */
function lowerBound(block: readonly string[], key: string): number {
  const compare = selectComparison(key);
  let low = 0;
  let high = block.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (compare(block[middle] ?? "", key) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

const compareUnits = (left: string, right: string): number => (left < right ? -1 : left === right ? 0 : 1);

/** JavaScript's order is much faster, and differs only if both keys have a surrogate or a later code unit. */
function selectComparison(key: string): typeof compareKeys {
  return /[\ud800-\uffff]/.test(key) ? compareKeys : compareUnits;
}
