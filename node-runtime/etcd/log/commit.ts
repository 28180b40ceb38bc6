/**
 * Marks all entries in a stopped member's WAL as committed. An entry that a quorum has acknowledged is in the log
 * immediately, but the commit index is persisted later. Without this step, etcd would drop the tail of the log when it
 * bootstraps a new cluster from it.
 */
import { open, readdir } from "node:fs/promises";
import { join } from "node:path";
import { crc32c, findField, encodeFrame, readRecords, selectLogFiles, recordTypes, encodeVarint } from "./record.ts";

/** The end of a file's records, and the state needed to append there. */
interface LogTail {
  at: number;
  crc: number;
  /** Data of the latest raftpb.HardState, whose last field is the committed index. */
  state: Uint8Array | undefined;
  /** Index of the latest entry. */
  index: number | undefined;
}

/** @returns the new commit index, or undefined if the log has no commit index */
export async function commitWholeLog(directory: string): Promise<number | undefined> {
  const name = selectLogFiles(await readdir(directory)).at(-1);
  if (name === undefined) return undefined;
  const path = join(directory, name);
  const end = await readTail(path);
  // A file without entries is named after the index of its first future entry.
  const last = end.index ?? Number.parseInt(name.slice(17, 33), 16) - 1;
  const commit = findField(end.state, 3);
  if (end.state === undefined || commit === undefined) return undefined;
  if (commit.value >= last) return commit.value;
  const data = Buffer.concat([end.state.subarray(0, commit.start), Buffer.from(encodeVarint(last))]);
  const file = await open(path, "r+");
  try {
    const record = encodeFrame({ type: recordTypes.state, crc: crc32c(data, end.crc), data });
    await file.write(record, 0, record.length, end.at);
    await file.sync();
  } finally {
    await file.close();
  }
  return last;
}

async function readTail(path: string): Promise<LogTail> {
  const tail: LogTail = { at: 0, crc: 0, state: undefined, index: undefined };
  for await (const { type, crc, data, end } of readRecords(path)) {
    if (type === recordTypes.state) tail.state = Uint8Array.from(data);
    if (type === recordTypes.entry) tail.index = findField(data, 3)?.value;
    tail.at = end;
    tail.crc = crc;
  }
  return tail;
}
