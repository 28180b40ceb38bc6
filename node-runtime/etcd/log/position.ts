/** Reads the position of the last entry in etcd's write-ahead log. Read-only, so etcd may be running. */
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { readNumber, readRecords, selectLogFiles, recordTypes } from "./record.ts";

/** Raft compares logs by term first, then by index. */
export interface LogPosition {
  term: number;
  index: number;
}

/** @returns undefined if the log has neither an entry nor a snapshot */
export async function readLogPosition(directory: string): Promise<LogPosition | undefined> {
  // The newest file has no entry right after etcd has rotated the log.
  for (const name of selectLogFiles(await readdir(directory)).reverse()) {
    const position = await readFilePosition(join(directory, name));
    if (position !== undefined) return position;
  }
  return undefined;
}

async function readFilePosition(path: string): Promise<LogPosition | undefined> {
  let position: LogPosition | undefined;
  for await (const { type, data } of readRecords(path)) {
    const field = (number: number): number => readNumber(data, number);
    // raftpb.Entry. A later entry replaces conflicting ones, so the last one counts even if its index is lower.
    if (type === recordTypes.entry) position = { term: field(2), index: field(3) };
    // walpb.Snapshot. It is ahead of the entries if the member received it from the leader.
    if (type === recordTypes.snapshot && field(1) > (position?.index ?? 0)) {
      position = { term: field(2), index: field(1) };
    }
  }
  return position;
}
