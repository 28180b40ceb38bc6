/** What is in a backup: one line of JSON for each entry or change, UTF-8. */
import type { Hash } from "node:crypto";
import { z } from "zod";
import type { SeenChange, StateChange, StateEntry } from "../types.ts";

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
]);

/** A full backup: `["key","value"]`. */
export function encodeEntry({ key, value }: StateEntry): string {
  return `${JSON.stringify([key, value])}\n`;
}

/** A backup of changes: `[revision,time in ms,[["key","value"],["gone",null]]]`, without the end of the line. */
export function encodeChange({ revision, at, json }: SeenChange): string {
  return `[${revision},${at},[${json}]]`;
}

/** What became of one key, as a {@link SeenChange} has it. */
export function encodeKeyChange(key: string, value: string | null): string {
  return JSON.stringify([key, value]);
}

/** @throws Error where it is no such line */
export function decodeEntry(line: string): StateEntry {
  const [key, value] = entryLine.parse(JSON.parse(line));
  return { key, value };
}

/** @throws Error where it is no such line */
export function decodeChange(line: string): StateChange {
  const [revision, at, changes] = changeLine.parse(JSON.parse(line));
  return { revision, at, changes: changes.map(([key, value]) => ({ key, value })) };
}

/** Lines, one or several at a time, as blocks of bytes. */
export async function* toBlocks(lines: AsyncIterable<string>): AsyncGenerator<Uint8Array> {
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

  /** @throws RangeError where its revision is not after that of the one before */
  add(change: SeenChange): void {
    const { revision } = change;
    if (revision <= this.#last)
      throw new RangeError(`revision ${revision} is out of order: it comes after ${this.#last}`);
    const line = encodeChange(change);
    // Counting bytes is worth it only where the worst case doesn't fit.
    if (mostBytesPerUnit * line.length >= this.#block.length - this.#used) this.#makeRoom(Buffer.byteLength(line) + 1);
    const end = this.#used + this.#block.write(line, this.#used);
    // Not added to the line: that would copy it.
    this.#block[end] = newline;
    this.#bytes += end + 1 - this.#used;
    this.#used = end + 1;
    this.#count += 1;
    if (this.#count === 1) this.#first = revision;
    this.#last = revision;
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
    return blocks.filter(({ length }) => length === blockBytes);
  }

  #makeRoom(bytes: number): void {
    if (bytes <= this.#block.length - this.#used) return;
    if (this.#used > 0) this.#full.push(this.#block.subarray(0, this.#used));
    const spare = bytes <= blockBytes ? this.#spare.pop() : undefined;
    this.#block = spare ?? Buffer.allocUnsafeSlow(Math.max(blockBytes, bytes));
    this.#used = 0;
  }
}
