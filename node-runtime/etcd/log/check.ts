/**
 * Whether the write-ahead log of an etcd that is down is whole. Reads only. Each record has the CRC-32C of all data up to
 * it; the last file may end in the middle of a record, since that is how a crash leaves it.
 */
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { damagedData } from "../diagnose.ts";
import { EtcdError, fileError } from "../errors.ts";
import type { EtcdPlan } from "../plan.ts";
import { crc32c, frameBytes, hasEmptySector, LogFile, logFilesAmong, type LogRecord, recordTypes } from "./record.ts";

// What lies behind a place where the log can't be read on. etcd takes such a place in the last file for a write that was
// cut off, and drops all that follows; where that had reached the disk, the member would forget what it acknowledged.

/** So many zeros in a row are the space that etcd sets aside; what a disk loses is less. */
const spaceBytes = 1024 * 1024;
const scanBytes = 64 * 1024;
const zeros = Buffer.alloc(scanBytes);

/**
 * Whether records that had reached the disk follow.
 * @param end of the record that can't be read, as its frame says
 */
async function hasLostEnd(file: LogFile, at: number, end: number): Promise<boolean> {
  let stage: "nothing" | "entry" | "state" = "nothing";
  for await (const record of recordsAfter(file, at)) {
    // Another record where this one should be: its length is wrong, which no cut-off write leaves.
    if (record.at < end) return true;
    // etcd syncs entries before it goes on. So what it had not synced yet is at most some states, and the entries and the
    // state of one write: a disk may have kept these, and lost what came before them.
    if (record.type === recordTypes.snapshot && stage !== "nothing") return true;
    if (record.type === recordTypes.state && stage === "entry") stage = "state";
    if (record.type === recordTypes.entry) {
      if (stage === "state") return true;
      stage = "entry";
    }
  }
  return false;
}

/** Records behind a place, wherever they begin: those whose checksum goes on from the record before them. */
async function* recordsAfter(file: LogFile, from: number): AsyncGenerator<{ at: number; type: number }> {
  let at: number | undefined = from + frameBytes;
  while ((at = await nextCandidate(file, at)) !== undefined) {
    let before = await wholeRecord(file, at);
    at += frameBytes;
    while (before !== undefined) {
      const record = await wholeRecord(file, before.end);
      if (record === undefined || crc32c(record.data, before.crc) !== record.crc) break;
      yield { at: before.end, type: record.type };
      at = before.end + frameBytes;
      before = record;
    }
  }
}

async function wholeRecord(file: LogFile, at: number): Promise<(LogRecord & { end: number }) | undefined> {
  const framed = await file.framed(at);
  if (framed === undefined || "beyond" in framed || framed.record === undefined) return undefined;
  return { ...framed.record, end: framed.end };
}

/** Where the next frame may be: one that is followed by the first bytes of a record. */
async function nextCandidate(file: LogFile, from: number): Promise<number | undefined> {
  let empty = 0;
  for (let start = from; start < file.size && empty < spaceBytes; start += scanBytes) {
    const piece = await file.bytes(start, Math.min(scanBytes + 2 * frameBytes, file.size - start));
    const body = piece.subarray(0, scanBytes);
    if (body.equals(zeros.subarray(0, body.length))) {
      empty += body.length;
      continue;
    }
    empty = 0;
    for (let at = 0; at < body.length; at += frameBytes) {
      const [tag, type = 0, next] = piece.subarray(at + frameBytes, at + frameBytes + 3);
      if (tag === 0x08 && type >= recordTypes.metadata && type <= recordTypes.snapshot && next === 0x10)
        return start + at;
    }
  }
  return undefined;
}

/** @returns a sentence that says what is wrong; null for a log that is whole, and where there is none */
export async function checkLog(directory: string): Promise<string | null> {
  return checkFiles(directory, await filesOf(directory));
}

/**
 * Checks the file that was written last, whose end etcd cuts off where it can't read it. It stops at other damage itself.
 * @returns as `checkLog`
 */
export async function checkEndOfLog(directory: string): Promise<string | null> {
  return checkFiles(directory, (await filesOf(directory)).slice(-1));
}

async function filesOf(directory: string): Promise<string[]> {
  return logFilesAmong(await readdir(directory).catch(() => []));
}

async function checkFiles(directory: string, names: readonly string[]): Promise<string | null> {
  let crc: number | undefined;
  for (const [index, name] of names.entries()) {
    const path = join(directory, name);
    const file = await LogFile.open(path);
    try {
      const { crc: end, problem } = await checkFile(file, crc, index === names.length - 1);
      if (problem !== undefined) return `${path} is damaged at byte ${problem.at}: ${problem.what}`;
      crc = end;
    } finally {
      await file.close();
    }
  }
  return null;
}

/** More than etcd takes: a frame lies in one sector, so that a cut-off write leaves no other length. In bytes. */
const largestRecord = 10 * 1024 * 1024;

interface FileVerdict {
  crc: number | undefined;
  problem?: { at: number; what: string };
}

async function checkFile(file: LogFile, before: number | undefined, last: boolean): Promise<FileVerdict> {
  let crc = before;
  for (let at = 0; ;) {
    const framed = await file.framed(at);
    if (framed === undefined) {
      const lost = last && (await hasLostEnd(file, at, at));
      return lost ? { crc, problem: { at, what: "a record is gone, and others follow" } } : { crc };
    }
    if ("beyond" in framed) {
      const torn = last && framed.beyond < largestRecord && !(await hasLostEnd(file, at, file.size));
      return torn ? { crc } : { crc, problem: { at, what: "a record ends beyond the file" } };
    }
    const { record, bytes, end } = framed;
    const found = record === undefined || record.type === recordTypes.checksum ? undefined : crc32c(record.data, crc);
    if (record === undefined || (found !== undefined && found !== record.crc)) {
      const torn = last && hasEmptySector(bytes, at + frameBytes) && !(await hasLostEnd(file, at, end));
      const what = record === undefined ? "a record that can't be read" : "a checksum is wrong";
      return torn ? { crc } : { crc, problem: { at, what } };
    }
    // No checksum covers it. What follows would be read off the grid, where it looks like a write that was cut off.
    if (end % frameBytes !== 0) return { crc, problem: { at, what: "a record has a wrong padding" } };
    if (found === undefined && crc !== undefined && crc !== 0 && crc !== record.crc) {
      return { crc, problem: { at, what: "it doesn't go on where the file before it ends" } };
    }
    crc = found ?? record.crc;
    at = end;
  }
}

/**
 * etcd takes damage in the last file of its log for a write that was cut off, drops all that follows, and serves: a member
 * that forgets what it acknowledged can make its cluster forget it.
 * @throws EtcdError etcd-data-damaged, or why the log can't be read
 */
export async function requireWholeLog(plan: EtcdPlan): Promise<void> {
  const problem = await checkEndOfLog(plan.logDirectory).catch((error: unknown) => {
    throw fileError(error, plan.logDirectory, "storage.data_dir");
  });
  if (problem !== null) throw new EtcdError("etcd-data-damaged", damagedData(plan, problem));
}
