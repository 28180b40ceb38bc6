/**
 * Checks the integrity of a stopped etcd's WAL. Read-only. Each record carries the running CRC-32C of all data up to it. The
 * last file may end mid-record, which is normal after a crash.
 */
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { describeCorruption } from "../diagnose.ts";
import { EtcdError, fileError } from "../errors.ts";
import type { EtcdPlan } from "../plan.ts";
import { crc32c, frameBytes, hasEmptySector, LogFile, selectLogFiles, type LogRecord, recordTypes } from "./record.ts";

// etcd treats an unreadable record in the last file as a torn write and drops everything after it. If later records were
// already synced, the member would lose acknowledged writes, so the check scans for them.

/** A run of zeros this long is etcd's preallocated space. A disk loses less than this. */
const preallocatedBytes = 1024 * 1024;
const scanBytes = 64 * 1024;
const zeros = Buffer.alloc(scanBytes);

/**
 * Whether synced records follow an unreadable one.
 * @param end end of the unreadable record, according to its frame
 */
async function hasSyncedRecordsAfter(file: LogFile, at: number, end: number): Promise<boolean> {
  let stage: "nothing" | "entry" | "state" = "nothing";
  for await (const record of recordsAfter(file, at)) {
    // Another record starts inside this one, so its length is wrong. A torn write cannot cause that.
    if (record.at < end) return true;
    // etcd syncs entries before it continues, so unsynced data is at most a few states plus the entries and state of one
    // write. A disk may have kept those while losing the bytes before them.
    if (record.type === recordTypes.snapshot && stage !== "nothing") return true;
    if (record.type === recordTypes.state && stage === "entry") stage = "state";
    if (record.type === recordTypes.entry) {
      if (stage === "state") return true;
      stage = "entry";
    }
  }
  return false;
}

/** Yields the records after an offset, at any position, whose checksum continues from their predecessor. */
async function* recordsAfter(file: LogFile, from: number): AsyncGenerator<{ at: number; type: number }> {
  let at: number | undefined = from + frameBytes;
  while ((at = await nextCandidate(file, at)) !== undefined) {
    let before = await readIntactRecord(file, at);
    at += frameBytes;
    while (before !== undefined) {
      const record = await readIntactRecord(file, before.end);
      if (record === undefined || crc32c(record.data, before.crc) !== record.crc) break;
      yield { at: before.end, type: record.type };
      at = before.end + frameBytes;
      before = record;
    }
  }
}

async function readIntactRecord(file: LogFile, at: number): Promise<(LogRecord & { end: number }) | undefined> {
  const framed = await file.readFrame(at);
  if (framed === undefined || "beyond" in framed || framed.record === undefined) return undefined;
  return { ...framed.record, end: framed.end };
}

/** Finds the next possible frame: an offset that is followed by the first bytes of a record. */
async function nextCandidate(file: LogFile, from: number): Promise<number | undefined> {
  let empty = 0;
  for (let start = from; start < file.size && empty < preallocatedBytes; start += scanBytes) {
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

/** @returns a description of the corruption, or null if the log is intact or missing */
export async function checkLog(directory: string): Promise<string | null> {
  return checkFiles(directory, await listLogFiles(directory));
}

/**
 * Checks only the last file, which etcd truncates if it is unreadable. etcd itself fails on corruption in other files.
 * @returns the same as `checkLog`
 */
export async function checkEndOfLog(directory: string): Promise<string | null> {
  return checkFiles(directory, (await listLogFiles(directory)).slice(-1));
}

async function listLogFiles(directory: string): Promise<string[]> {
  return selectLogFiles(await readdir(directory).catch(() => []));
}

async function checkFiles(directory: string, names: readonly string[]): Promise<string | null> {
  let crc: number | undefined;
  for (const [index, name] of names.entries()) {
    const path = join(directory, name);
    await using file = await LogFile.open(path);
    const { crc: end, problem } = await checkFile(file, crc, index === names.length - 1);
    if (problem !== undefined) return `${path} is corrupted at byte ${problem.at}: ${problem.what}`;
    crc = end;
  }
  return null;
}

/** Larger than any record that etcd accepts. A frame is within one sector, so a torn write cannot alter its length. */
const maxRecordBytes = 10 * 1024 * 1024;

interface FileCheckResult {
  crc: number | undefined;
  problem?: { at: number; what: string };
}

async function checkFile(file: LogFile, before: number | undefined, last: boolean): Promise<FileCheckResult> {
  let crc = before;
  for (let at = 0; ;) {
    const framed = await file.readFrame(at);
    if (framed === undefined) {
      const lost = last && (await hasSyncedRecordsAfter(file, at, at));
      return lost ? { crc, problem: { at, what: "a record is missing, but later records exist" } } : { crc };
    }
    if ("beyond" in framed) {
      const torn = last && framed.beyond < maxRecordBytes && !(await hasSyncedRecordsAfter(file, at, file.size));
      return torn ? { crc } : { crc, problem: { at, what: "a record extends past the end of the file" } };
    }
    const { record, bytes, end } = framed;
    const found = record === undefined || record.type === recordTypes.checksum ? undefined : crc32c(record.data, crc);
    if (record === undefined || (found !== undefined && found !== record.crc)) {
      const torn = last && hasEmptySector(bytes, at + frameBytes) && !(await hasSyncedRecordsAfter(file, at, end));
      const what = record === undefined ? "a record cannot be decoded" : "checksum mismatch";
      return torn ? { crc } : { crc, problem: { at, what } };
    }
    // No checksum covers the padding. Later records would be read misaligned and look like a torn write.
    if (end % frameBytes !== 0) return { crc, problem: { at, what: "a record has invalid padding" } };
    if (found === undefined && crc !== undefined && crc !== 0 && crc !== record.crc) {
      return { crc, problem: { at, what: "the file does not continue where the previous file ends" } };
    }
    crc = found ?? record.crc;
    at = end;
  }
}

/**
 * etcd mistakes corruption in its last WAL file for a torn write, drops everything after it, and keeps serving. A member
 * that loses acknowledged writes can cause the whole cluster to lose them.
 * @throws EtcdError etcd-data-damaged, or the reason why the log is unreadable
 */
export async function requireIntactLog(plan: EtcdPlan): Promise<void> {
  const problem = await checkEndOfLog(plan.logDirectory).catch((error: unknown) => {
    throw fileError(error, plan.logDirectory, "storage.data_dir");
  });
  if (problem !== null) throw new EtcdError("etcd-data-damaged", describeCorruption(plan, problem));
}
