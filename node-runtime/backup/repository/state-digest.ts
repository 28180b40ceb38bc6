/**
 * Summarizes a state: a digest that depends only on keys and values (not on the engine or the paging), and the split points
 * for reading it back.
 */
import { createHash, type Hash } from "node:crypto";
import { compareKeys } from "../../store/keys.ts";
import type { KeySelection, Store } from "../../store/store.ts";
import type { StateEntry } from "../types.ts";

const lengthBytes = 4;
const blockBytes = 64 * 1024;

/**
 * SHA-256 over the entries, ordered by the UTF-8 bytes of their keys. Each entry is framed as key length (4 bytes,
 * big-endian), key, value length (4 bytes), value, so that no two states have the same encoding.
 */
export class StateDigest {
  readonly #hash: Hash = createHash("sha256");
  readonly #block = Buffer.allocUnsafe(blockBytes);
  #used = 0;
  #previous: string | undefined;
  #items = 0;

  get items(): number {
    return this.#items;
  }

  /** @throws StateOrderError if the key does not sort after the previous one */
  add(entry: StateEntry): void {
    if (this.#previous !== undefined && compareKeys(this.#previous, entry.key) >= 0) {
      throw new StateOrderError(this.#previous, entry.key);
    }
    this.#previous = entry.key;
    this.#items += 1;
    this.#addText(entry.key);
    this.#addText(entry.value);
  }

  /** Returns the hex digest. No entries can be added afterwards. */
  finish(): string {
    this.#flush();
    return this.#hash.digest("hex");
  }

  #addText(text: string): void {
    // UTF-8 takes at most three bytes for one UTF-16 unit.
    const maxBytes = lengthBytes + text.length * 3;
    if (maxBytes > blockBytes) {
      this.#flush();
      const bytes = Buffer.from(text);
      const length = Buffer.allocUnsafe(lengthBytes);
      length.writeUInt32BE(bytes.length);
      this.#hash.update(length).update(bytes);
      return;
    }
    if (this.#used + maxBytes > blockBytes) this.#flush();
    const length = this.#block.write(text, this.#used + lengthBytes);
    this.#block.writeUInt32BE(length, this.#used);
    this.#used += lengthBytes + length;
  }

  #flush(): void {
    this.#hash.update(this.#block.subarray(0, this.#used));
    this.#used = 0;
  }
}

/** Keys are out of order or duplicated. */
export class StateOrderError extends Error {
  override readonly name = "StateOrderError";

  constructor(previous: string, key: string) {
    super(
      previous === key
        ? `the key ${JSON.stringify(key)} appears twice`
        : `the key ${JSON.stringify(key)} comes after ${JSON.stringify(previous)}`,
    );
  }
}

/** Section limits. They let a section be read back in one request, regardless of value sizes. */
const sectionKeys = 512;
const sectionBytes = 1024 * 1024;

/** Equal for states with the same keys and values. */
export interface StateSummary {
  readonly keys: number;
  /** UTF-8 bytes of keys and values. */
  readonly bytes: number;
  /** The same digest as in backup records. */
  readonly digest: string;
  /**
   * Keys that split the state into sections for reading back. etcd counts all keys after the start of a range even if there
   * is a limit, so plain paging would take quadratic time.
   */
  readonly cuts: readonly string[];
}

/** Summarizes a state. Entries must be added in key order. */
export class StateSummarizer {
  readonly #digest = new StateDigest();
  readonly #cuts: string[] = [];
  bytes = 0;
  /** Totals at the latest cut. */
  #cut = { keys: 0, bytes: 0 };

  /** @throws StateOrderError */
  add(entries: readonly StateEntry[]): void {
    for (const entry of entries) {
      if (this.keys - this.#cut.keys >= sectionKeys || this.bytes - this.#cut.bytes >= sectionBytes) {
        this.#cuts.push(entry.key);
        this.#cut = { keys: this.keys, bytes: this.bytes };
      }
      this.#digest.add(entry);
      this.bytes += Buffer.byteLength(entry.key) + Buffer.byteLength(entry.value);
    }
  }

  get keys(): number {
    return this.#digest.items;
  }

  finish(): StateSummary {
    return { keys: this.keys, bytes: this.bytes, digest: this.#digest.finish(), cuts: this.#cuts };
  }
}

/** Returns the sections between the cuts. They cover the entire keyspace, so unexpected keys are found too. */
export function toSections(cuts: readonly string[]): KeySelection[] {
  return [...cuts, undefined].map((end, index) => ({
    start: cuts[index - 1] ?? "",
    ...(end === undefined ? {} : { end }),
  }));
}

/** Yields every entry of a store in key order. There must be no concurrent writes. */
export async function* allEntries(
  store: Pick<Store, "range">,
  cuts: readonly string[],
): AsyncGenerator<readonly StateEntry[], void> {
  for (const section of toSections(cuts)) yield (await store.range(section)).entries;
}

export async function summarizeState(pages: AsyncIterable<readonly StateEntry[]>): Promise<StateSummary> {
  const summarizer = new StateSummarizer();
  for await (const entries of pages) summarizer.add(entries);
  return summarizer.finish();
}
