/** What is in a backup: one line of JSON for each entry or change, UTF-8. */
import type { Hash } from "node:crypto";
import { z } from "zod";
import type { SeenChanges, StateChange, StateEntry } from "../types.ts";

/** Lines are handed on in blocks of about this size: each costs one turn through gzip and encryption. */
const blockBytes = 64 * 1024;
/** A page of entries that were read holds no more than these. */
const pageEntries = 500;
const pageCharacters = 256 * 1024;
/** No store takes an entry anywhere near as long. */
const longestLine = 256 * 1024 * 1024;

const entryLine = z.tuple([z.string(), z.string()]);
const changeLine = z.tuple([
  z.int().positive(),
  z.int().nonnegative(),
  z.array(z.tuple([z.string(), z.string().nullable()])),
  // Absent in format 1.
  z.int().nullable().optional(),
]);

/** A full backup: `["key","value"]`. */
export function encodeEntry({ key, value }: StateEntry): string {
  return `${JSON.stringify([key, value])}\n`;
}

/** A text of {@link ChangeLines} is full with so many characters: all in one could be more than a string holds. */
const textCharacters = 16 * 1024;

/**
 * Lines of a delta: `[revision,time in ms,[["key","value"],["gone",null]],lag]`. The revision was acknowledged at most `lag`
 * milliseconds before that time; null if the lag is not known.
 */
export class ChangeLines implements SeenChanges {
  readonly revision: number;
  readonly at: number;
  earliest: number | null = null;
  count = 0;
  firstRevision = 0;
  lastRevision = 0;
  #afterRevision = "";
  /** The end of the lines that are added next, and of the open one. */
  #nextEnd = "";
  #end = "";
  readonly #full: string[] = [];
  /** Ends within its last line: the revision may change more. */
  #text = "";

  constructor(revision: number, at: number) {
    this.revision = revision;
    this.at = at;
    this.stamp(at, null);
  }

  /** Sets the times of the revisions that are added next (see {@link StateChange}). */
  stamp(at: number, earliest: number | null): void {
    if (this.count === 0) this.earliest = earliest;
    this.#afterRevision = `,${at},[[`;
    this.#nextEnd = `]],${earliest === null ? "null" : at - earliest}]\n`;
  }

  /** By ascending revisions. @param value null: the key is gone */
  add(revision: number, key: string, value: string | null): void {
    this.addPair(revision, `${JSON.stringify(key)},${JSON.stringify(value)}`);
  }

  /** The same with `"key","value"` as JSON. */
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

/** @throws Error where it is no such line */
export function decodeEntry(line: string): StateEntry {
  const [key, value] = entryLine.parse(JSON.parse(line));
  return { key, value };
}

/** @throws Error where it is no such line */
export function decodeChange(line: string): StateChange {
  const [revision, at, changes, lag = 0] = changeLine.parse(JSON.parse(line));
  return {
    revision,
    at,
    earliest: lag === null ? null : at - lag,
    changes: changes.map(([key, value]) => ({ key, value })),
  };
}

/** Lines, one or several at a time, as blocks of bytes. */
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

/** The lines of a block of bytes each time, without their ends. @throws Error when the last line has none */
export async function* toLines(blocks: AsyncIterable<Uint8Array>, digest?: Hash): AsyncGenerator<readonly string[]> {
  const rest: Uint8Array[] = [];
  let restBytes = 0;
  for await (const block of blocks) {
    digest?.update(block);
    const end = block.lastIndexOf(newline);
    if (end < 0) {
      rest.push(block);
      restBytes += block.length;
      if (restBytes > longestLine) throw new Error("a line is too long");
      continue;
    }
    const whole = Buffer.concat([...rest, block.subarray(0, end)]);
    rest.splice(0, rest.length, block.subarray(end + 1));
    restBytes = block.length - end - 1;
    yield decoder.decode(whole).split("\n");
  }
  if (restBytes > 0) throw new Error("the last line is cut off");
}

/** Ends every line. */
const newline = 0x0a;
const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Gathers entries into pages of a fit size. */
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

/** UTF-8 takes no more for one UTF-16 code unit. */
const mostBytesPerUnit = 3;
/** Changes wait in memory anyway, so their blocks are larger: fewer turns through gzip. */
const changeBlockBytes = 256 * 1024;

/** Changes as a backup of them holds them: encoded as they come, so that the garbage collector has nothing to carry. */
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

  /** @param spare blocks that {@link release} gave, which it takes out of this list before it makes new ones */
  constructor(spare: Buffer[] = []) {
    this.#spare = spare;
  }

  /** @throws RangeError where they are not after those before */
  add({ count, firstRevision, lastRevision, texts }: SeenChanges): void {
    if (count === 0) return;
    if (firstRevision <= this.#last)
      throw new RangeError(`revision ${firstRevision} is out of order: it comes after ${this.#last}`);
    for (const text of texts) this.#write(text);
    if (this.#count === 0) this.#first = firstRevision;
    this.#count += count;
    this.#last = lastRevision;
  }

  /** Number of changes. */
  get count(): number {
    return this.#count;
  }

  /** Revision of the first change; 0 where there is none. */
  get firstRevision(): number {
    return this.#first;
  }

  /** Revision of the last change; 0 where there is none. */
  get lastRevision(): number {
    return this.#last;
  }

  /** Of all lines. */
  get bytes(): number {
    return this.#bytes;
  }

  /** All lines, UTF-8. @throws Error after {@link release} */
  get blocks(): readonly Uint8Array[] {
    if (this.#released) throw new Error(`the changes up to revision ${this.#last} were released`);
    return this.#used === 0 ? [...this.#full] : [...this.#full, this.#block.subarray(0, this.#used)];
  }

  /** Gives back the room that was kept for more: what waits for a storage that is away may be many small ones. */
  trim(): void {
    const trimmed = Buffer.allocUnsafeSlow(this.#used);
    this.#block.copy(trimmed);
    this.#block = trimmed;
  }

  /**
   * Ends it, and gives its blocks to be written over. Memory that is made anew all the time and lives for seconds counts
   * as growth of the heap (measured: all of the heap is collected twice as often).
   */
  release(): Buffer[] {
    this.#released = true;
    const blocks = this.#full.splice(0).map(({ buffer }) => Buffer.from(buffer));
    return blocks.filter(({ length }) => length === changeBlockBytes);
  }

  #write(text: string): void {
    // Counting bytes is worth it only where the worst case doesn't fit.
    if (mostBytesPerUnit * text.length > this.#block.length - this.#used) this.#makeRoom(Buffer.byteLength(text));
    const bytes = this.#block.write(text, this.#used);
    this.#bytes += bytes;
    this.#used += bytes;
  }

  #makeRoom(bytes: number): void {
    if (bytes <= this.#block.length - this.#used) return;
    if (this.#used > 0) this.#full.push(this.#block.subarray(0, this.#used));
    const spare = bytes <= changeBlockBytes ? this.#spare.pop() : undefined;
    this.#block = spare ?? Buffer.allocUnsafeSlow(Math.max(changeBlockBytes, bytes));
    this.#used = 0;
  }
}
