/** Reads the position of the last entry in etcd's write-ahead log. Read-only, so etcd may be running. */
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { crc32c, parseVarintFields, LogFile, selectLogFiles, recordTypes } from "./record.ts";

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
  const file = await LogFile.open(path);
  let position: LogPosition | undefined;
  try {
    for (let offset = 0, checksum = 0; ;) {
      const framed = await file.readFrame(offset);
      if (framed === undefined || "beyond" in framed || framed.record === undefined) return position;
      const { type, crc, data } = framed.record;
      // A torn write ends the log.
      if (type !== recordTypes.checksum && crc32c(data, checksum) !== crc) return position;
      const field = (number: number): number => parseVarintFields(data).get(number)?.value ?? 0;
      // raftpb.Entry. A later entry replaces conflicting ones, so the last one counts even if its index is lower.
      if (type === recordTypes.entry) position = { term: field(2), index: field(3) };
      // walpb.Snapshot. It is ahead of the entries if the member received it from the leader.
      if (type === recordTypes.snapshot && field(1) > (position?.index ?? 0)) {
        position = { term: field(2), index: field(1) };
      }
      [offset, checksum] = [framed.end, crc];
    }
  } finally {
    await file.close();
  }
}
