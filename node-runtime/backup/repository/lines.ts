/** The content format of a backup: one line of UTF-8 JSON per entry or change. */
import type { Hash } from "node:crypto";
import * as z from "zod";
import type { ChangeBatch, StateChange, StateEntry } from "../types.ts";

/** Approximate size of a block of lines. Each block costs one pass through gzip and encryption. */
const blockBytes = 64 * 1024;
/** Limits for a page of decoded entries. */
const pageEntries = 500;
const pageCharacters = 256 * 1024;
/** Far larger than any entry that a store accepts. */
const maxLineBytes = 256 * 1024 * 1024;

const entryLine = z.tuple([z.string(), z.string()]);
const changeLine = z.tuple([
  z.int().positive(),
  z.int().nonnegative(),
  z.array(z.tuple([z.string(), z.string().nullable()])),
  // Absent in format 1.
  z.int().nullable().optional(),
]);

/** Encodes a line of a full backup: `["key","value"]`. */
export function encodeEntry({ key, value }: StateEntry): string {
  return `${JSON.stringify([key, value])}\n`;
}

/** Size at which {@link ChangeLines} starts a new string. A single string could exceed the maximum string length. */
const textCharacters = 16 * 1024;

/**
 * Lines of a delta: `[revision,time in ms,[["key","value"],["gone",null]],lag]`. The revision was acknowledged at most `lag`
 * milliseconds before that time; null if the lag is not known.
 */
export class ChangeLines implements ChangeBatch {
  readonly revision: number;
  readonly at: number;
  earliest: number | null = null;
  count = 0;
  firstRevision = 0;
  lastRevision = 0;
  #afterRevision = "";
  /** The suffix of the lines that are added next, and that of the open line. */
  #nextEnd = "";
  #end = "";
  readonly #full: string[] = [];
  /** The last line is left open, because its revision may have more changes. */
  #text = "";

  constructor(revision: number, at: number) {
    this.revision = revision;
    this.at = at;
    this.setTimes(at, null);
  }

  /** Sets the times of the revisions that are added next (see {@link StateChange}). */
  setTimes(at: number, earliest: number | null): void {
    if (this.count === 0) this.earliest = earliest;
    this.#afterRevision = `,${at},[[`;
    this.#nextEnd = `]],${earliest === null ? "null" : at - earliest}]\n`;
  }

  /**
   * Revisions must be added in ascending order.
   * @param value null if the key was deleted
   */
  add(revision: number, key: string, value: string | null): void {
    this.addPair(revision, `${JSON.stringify(key)},${JSON.stringify(value)}`);
  }

  /** Like {@link add}, but takes `"key","value"` already encoded as JSON. */
  addPair(revision: number, pair: string): void {
    if (this.#text.length >= textCharacters) {
      this.#full.push(this.#text);
      this.#text = "";
    }
    if (revision === this.lastRevision) {
      this.#text += `],[${pair}`;
      return;
    }
    this.#text += `${this.#end}[${revision}${this.#afterRevision}${pair}`;
    this.#end = this.#nextEnd;
    this.count += 1;
    if (this.count === 1) this.firstRevision = revision;
    this.lastRevision = revision;
  }

  get texts(): readonly string[] {
    return this.count === 0 ? [] : [...this.#full, this.#text + this.#end];
  }
}

/** @throws Error if the line is malformed */
export function decodeEntry(line: string): StateEntry {
  const [key, value] = entryLine.parse(JSON.parse(line));
  return { key, value };
}

/** @throws Error if the line is malformed */
export function decodeChange(line: string): StateChange {
  const [revision, at, changes, lag = 0] = changeLine.parse(JSON.parse(line));
  return {
    revision,
    at,
    earliest: lag === null ? null : at - lag,
    changes: changes.map(([key, value]) => ({ key, value })),
  };
}

export function* toJsonLines(values: Iterable<object>): Generator<string> {
  for (const value of values) yield `${JSON.stringify(value)}\n`;
}

/** Packs strings of one or more lines into blocks of bytes. */
export async function* toBlocks(lines: AsyncIterable<string> | Iterable<string>): AsyncGenerator<Uint8Array> {
  let block = "";
  for await (const more of lines) {
    block += more;
    if (block.length < blockBytes) continue;
    yield Buffer.from(block);
    block = "";
  }
  if (block !== "") yield Buffer.from(block);
}

/**
 * Yields the lines of each block, without newlines.
 * @throws Error if the last line is unterminated
 */
export async function* toLines(blocks: AsyncIterable<Uint8Array>, digest?: Hash): AsyncGenerator<readonly string[]> {
  const rest: Uint8Array[] = [];
  let restBytes = 0;
  for await (const block of blocks) {
    digest?.update(block);
    const end = block.lastIndexOf(newline);
    if (end < 0) {
      rest.push(block);
      restBytes += block.length;
      if (restBytes > maxLineBytes) throw new Error("a line is too long");
      continue;
    }
    const complete = Buffer.concat([...rest, block.subarray(0, end)]);
    rest.splice(0, rest.length, block.subarray(end + 1));
    restBytes = block.length - end - 1;
    yield decoder.decode(complete).split("\n");
  }
  if (restBytes > 0) throw new Error("the last line is truncated");
}

const newline = 0x0a;
const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

export async function* toPages(
  entries: AsyncIterable<StateEntry> | Iterable<StateEntry>,
): AsyncGenerator<readonly StateEntry[]> {
  let page: StateEntry[] = [];
  let characters = 0;
  for await (const entry of entries) {
    page.push(entry);
    characters += entry.key.length + entry.value.length;
    if (page.length < pageEntries && characters < pageCharacters) continue;
    yield page;
    page = [];
    characters = 0;
  }
  if (page.length > 0) yield page;
}

/** The maximum UTF-8 size of one UTF-16 code unit. */
const maxBytesPerCodeUnit = 3;
/** Changes are buffered in memory anyway, so their blocks are larger, which saves gzip calls. */
const changeBlockBytes = 256 * 1024;

/** Changes in the backup format. They are encoded on arrival, so that the garbage collector has no objects to trace. */
export class EncodedChanges {
  readonly #spare: Buffer[];
  readonly #full: Buffer[] = [];
  #block: Buffer = Buffer.alloc(0);
  #used = 0;
  #bytes = 0;
  #count = 0;
  #first = 0;
  #last = 0;
  #released = false;

  /** @param spare blocks returned by {@link release}; they are taken from this list before new ones are allocated */
  constructor(spare: Buffer[] = []) {
    this.#spare = spare;
  }

  /** @throws RangeError if the revisions are out of order */
  add({ count, firstRevision, lastRevision, texts }: ChangeBatch): void {
    if (count === 0) return;
    if (firstRevision <= this.#last)
      throw new RangeError(`revision ${firstRevision} is out of order: it comes after ${this.#last}`);
    for (const text of texts) this.#write(text);
    if (this.#count === 0) this.#first = firstRevision;
    this.#count += count;
    this.#last = lastRevision;
  }

  get count(): number {
    return this.#count;
  }

  /** Revision of the first change; 0 if there is none. */
  get firstRevision(): number {
    return this.#first;
  }

  /** Revision of the last change; 0 if there is none. */
  get lastRevision(): number {
    return this.#last;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /**
   * All lines, UTF-8.
   * @throws Error after {@link release}
   */
  get blocks(): readonly Uint8Array[] {
    if (this.#released) throw new Error(`the changes up to revision ${this.#last} were released`);
    return this.#used === 0 ? [...this.#full] : [...this.#full, this.#block.subarray(0, this.#used)];
  }

  /** Frees the unused capacity, because many small batches can pile up while the storage is unavailable. */
  trim(): void {
    const trimmed = Buffer.allocUnsafeSlow(this.#used);
    this.#block.copy(trimmed);
    this.#block = trimmed;
  }

  /**
   * Invalidates this object and returns its blocks for reuse. Repeatedly allocating buffers that live for seconds counts as
   * heap growth (measured: full garbage collections run twice as often).
   */
  release(): Buffer[] {
    this.#released = true;
    const blocks = this.#full.splice(0).map(({ buffer }) => Buffer.from(buffer));
    return blocks.filter(({ length }) => length === changeBlockBytes);
  }

  #write(text: string): void {
    // Count the bytes only if the worst case does not fit.
    if (maxBytesPerCodeUnit * text.length > this.#block.length - this.#used)
      this.#ensureCapacity(Buffer.byteLength(text));
    const bytes = this.#block.write(text, this.#used);
    this.#bytes += bytes;
    this.#used += bytes;
  }

  #ensureCapacity(bytes: number): void {
    if (bytes <= this.#block.length - this.#used) return;
    if (this.#used > 0) this.#full.push(this.#block.subarray(0, this.#used));
    const spare = bytes <= changeBlockBytes ? this.#spare.pop() : undefined;
    this.#block = spare ?? Buffer.allocUnsafeSlow(Math.max(changeBlockBytes, bytes));
    this.#used = 0;
  }
}
