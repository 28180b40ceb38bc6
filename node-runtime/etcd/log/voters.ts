/** Reads the membership from etcd's write-ahead log, which needs neither a quorum nor a running etcd. */
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { findField, parseFields, readNumber, readRecords, recordTypes, selectLogFiles } from "./record.ts";

/** Values of raftpb.EntryType and raftpb.ConfChangeType. The promotion of a learner is an `addNode` too. */
const confChangeEntry = 1;
const addNode = 0;
const removeNode = 1;

/** Counts the voters of the newest snapshot, with the changes after it. etcd keeps the log from that snapshot on. */
export async function countLoggedVoters(directory: string): Promise<number> {
  // The 64-bit IDs are rounded, which still tells them apart.
  let snapshot = { index: 0, voters: new Set<number>() };
  let changes: { index: number; type: number; id: number }[] = [];
  for (const name of selectLogFiles(await readdir(directory))) {
    for await (const { type, data } of readRecords(join(directory, name))) {
      if (type === recordTypes.snapshot && readNumber(data, 1) > snapshot.index) {
        const voters = parseFields(findField(data, 3)?.bytes).filter(({ number }) => number === 1);
        snapshot = { index: readNumber(data, 1), voters: new Set(voters.map(({ value }) => value)) };
      }
      if (type !== recordTypes.entry) continue;
      const index = readNumber(data, 3);
      // An entry replaces all entries from its index on.
      changes = changes.filter((change) => change.index < index);
      if (readNumber(data, 1) !== confChangeEntry) continue;
      const change = findField(data, 4)?.bytes;
      changes.push({ index, type: readNumber(change, 2), id: readNumber(change, 3) });
    }
  }
  for (const { type, id } of changes.filter(({ index }) => index > snapshot.index)) {
    if (type === addNode) snapshot.voters.add(id);
    if (type === removeNode) snapshot.voters.delete(id);
  }
  return snapshot.voters.size;
}
