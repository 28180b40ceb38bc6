/** The final value of each key that incremental backups change. An external merge sort keeps them from filling the heap. */
import { randomBytes } from "node:crypto";
import { mkdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { readBlocks } from "../../object-store/filesystem-store.ts";
import { compareKeys } from "../../store/keys.ts";
import type { StateChange, StateEntry } from "../types.ts";
import { toBlocks, toJsonLines, toLines } from "./lines.ts";

type Change = StateChange["changes"][number];
/** Ascending by key. */
type Run = AsyncIterable<Change> | Iterable<Change>;

const defaultMemoryBytes = 32 * 1024 ** 2;
/** An estimate of what an entry takes in addition to its characters. */
const entryOverheadBytes = 100;

export class CollapsedChanges {
  readonly #directory: string | undefined;
  readonly #memoryBytes: number;
  readonly #values = new Map<string, string | null>();
  /** Sorted runs, oldest first. */
  readonly #files: string[] = [];
  #bytes = 0;

  /** @param directory for temporary files; without it, all changes stay in memory */
  constructor(directory: string | undefined, memoryBytes = defaultMemoryBytes) {
    this.#directory = directory;
    this.#memoryBytes = memoryBytes;
  }

  /** @throws errors of the file system */
  async apply(changes: readonly Change[]): Promise<void> {
    for (const { key, value } of changes) {
      const previous = this.#values.get(key);
      if (previous === undefined) this.#bytes += key.length + entryOverheadBytes;
      this.#bytes += (value?.length ?? 0) - (previous?.length ?? 0);
      this.#values.set(key, value);
    }
    if (this.#directory === undefined || this.#bytes < this.#memoryBytes) return;
    const path = join(this.#directory, `.changes-${randomBytes(6).toString("hex")}`);
    await mkdir(this.#directory, { recursive: true, mode: 0o700 });
    await writeFile(path, toBlocks(toJsonLines(this.#sorted())), { mode: 0o600 });
    this.#files.push(path);
    this.#values.clear();
    this.#bytes = 0;
  }

  /**
   * Yields the state after the changes, and removes the temporary files.
   * @param entries the state before them, ascending by key
   */
  async *merge(entries: AsyncIterable<StateEntry> | Iterable<StateEntry>): AsyncGenerator<StateEntry> {
    try {
      for await (const { key, value } of mergeTwo(entries, mergeAll([...this.#files.map(readRun), this.#sorted()]))) {
        if (value !== null) yield { key, value };
      }
    } finally {
      for (const path of this.#files) await rm(path, { force: true });
    }
  }

  #sorted(): Change[] {
    return Array.from(this.#values, ([key, value]) => ({ key, value })).sort((a, b) => compareKeys(a.key, b.key));
  }
}

async function* readRun(path: string): AsyncGenerator<Change> {
  for await (const lines of toLines(readBlocks(path))) for (const line of lines) yield JSON.parse(line) as Change;
}

function mergeAll(runs: readonly Run[]): Run {
  if (runs.length < 2) return runs[0] ?? [];
  const half = Math.floor(runs.length / 2);
  return mergeTwo(mergeAll(runs.slice(0, half)), mergeAll(runs.slice(half)));
}

async function* mergeTwo(older: Run, newer: Run): AsyncGenerator<Change> {
  const rest = Symbol.asyncIterator in newer ? newer[Symbol.asyncIterator]() : newer[Symbol.iterator]();
  try {
    let next = await rest.next();
    for await (const change of older) {
      for (; next.done !== true && compareKeys(next.value.key, change.key) < 0; next = await rest.next()) {
        yield next.value;
      }
      if (next.done === true || next.value.key !== change.key) yield change;
    }
    for (; next.done !== true; next = await rest.next()) yield next.value;
  } finally {
    await rest.return?.();
  }
}
