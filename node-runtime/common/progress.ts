/** The progress counters of this process. The readiness probe reports them during startup, and commands print them. */
import { readdir, readFile, stat } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { createProgressPrinter, type ProgressCounters } from "@quorumkit/schema/internal/kit/progress.ts";

const counters = new Map<string, number>();
const sampleMilliseconds = 500;

export function readProgress(): ProgressCounters {
  return Object.fromEntries(counters);
}

/** @param name follows the number in messages, and is public: `keys written` */
export function setProgress(name: string, count: number): void {
  if (count > 0) counters.set(name, count);
}

/** Returns a function that adds to a counter. Create one per attempt, so that endless retries do not count as progress. */
export function createProgressCounter(name: string): (amount: number) => void {
  let count = 0;
  return (amount) => {
    setProgress(name, (count += amount));
  };
}

/** Counts the items of each page once it is processed. */
export async function* countProgress<Page extends { length: number }>(
  name: string,
  pages: AsyncIterable<Page>,
): AsyncGenerator<Page, void> {
  const add = createProgressCounter(name);
  for await (const page of pages) {
    yield page;
    add(page.length);
    // SQLite is synchronous. Without this, probes would get no response and the watchdog would kill the process.
    await setImmediate();
  }
}

/** Calls `sample` regularly until the work has ended. A sample that fails shows no progress. */
export async function sampleDuring<Result>(work: Promise<Result>, sample: () => unknown): Promise<Result> {
  // oxlint-disable-next-line no-restricted-globals -- the timer belongs to one operation, and keeps a command alive
  const timer = setInterval(() => {
    Promise.resolve(sample()).catch(() => undefined);
  }, sampleMilliseconds);
  try {
    return await work;
  } finally {
    clearInterval(timer);
  }
}

/** Counts the bytes of the files whose paths start with `prefix`, for a program that writes them without reporting progress. */
export function countGrowth<Result>(name: string, prefix: string, work: Promise<Result>): Promise<Result> {
  const directory = dirname(prefix);
  return sampleDuring(work, async () => {
    let bytes = 0;
    const files = (await readdir(directory)).filter((file) => file.startsWith(basename(prefix)));
    for (const file of files) bytes += (await stat(join(directory, file))).size;
    setProgress(name, bytes);
  });
}

/** More than loading an executable takes. */
const baseReadBytes = 128 * 2 ** 20;

/** Counts what a process reads from disk, also through a memory map. Only Linux reports that. */
export function countDiskReads<Result>(name: string, pid: number, work: Promise<Result>): Promise<Result> {
  return sampleDuring(work, async () => {
    const bytes = Number(/^read_bytes: (\d+)/m.exec(await readFile(`/proc/${pid}/io`, "utf8"))?.[1]);
    if (bytes > baseReadBytes) setProgress(name, bytes);
  });
}

/** Above the fluctuations of an idle process. */
const memoryStepMebibytes = 16;
/** What a process needs without any data. */
const baseMebibytes = 256;

/** Counts the memory of a process that loads an index without reporting progress. Memory is finite, so a wait still ends. */
export function countMemory<Result>(
  name: string,
  readBytes: () => number | Promise<number>,
  work: Promise<Result>,
): Promise<Result> {
  return sampleDuring(work, async () => {
    const mebibytes = (await readBytes()) / 2 ** 20;
    if (mebibytes > baseMebibytes) setProgress(name, mebibytes - (mebibytes % memoryStepMebibytes));
  });
}

export function printProgress<Result>(print: (line: string) => void, work: Promise<Result>): Promise<Result> {
  const printCounters = createProgressPrinter(print);
  return sampleDuring(work, () => {
    printCounters(readProgress());
  });
}
