/**
 * A crash can cut the log of an HNSW graph where a vector has no links on level 0, although searches enter that level through it.
 * Later inserts then form a separate graph around it, and writing documents again does not join the two. So such a vector gets
 * links before Weaviate loads the log. The format is that of `hnsw/commitlog/logger.go` in Weaviate 1.33.
 */
import { globSync } from "node:fs";
import { open } from "node:fs/promises";
import { basename, dirname, join } from "node:path";

const recordType = {
  addNode: 0,
  addLink: 2,
  replaceLinks: 3,
  clearLinks: 6,
  deleteNode: 7,
  clearLevel: 9,
  addLinks: 10,
};

/** By record type, without the list of links. The other types belong to quantizers that we do not use. */
const headerBytes = [11, 11, 19, 13, 9, 9, 9, 9, 1, 11, 13];

/** More than the inserts that run concurrently. */
const recentLists = 1_000;

/** @param directory of an instance that is not running */
export async function linkDeadEnds(directory: string): Promise<void> {
  const names = globSync("*/*/main.hnsw.commitlog.d/*", { cwd: directory });
  // Weaviate appends to the log with the latest timestamp. Finished logs get a suffix.
  const logs = names.filter((name) => /^\d+$/.test(basename(name))).sort();
  for (const name of new Map(logs.map((each) => [dirname(each), each])).values()) {
    await using file = await open(join(directory, name), "r+");
    const { offset, records } = planLinks(await file.readFile());
    if (records.length === 0) continue;
    await file.truncate(offset);
    await file.write(records, 0, records.length, offset);
    await file.sync();
  }
}

/** Returns the records that link all dead ends, and the end of the last complete record, where they belong. */
export function planLinks(log: Buffer): { offset: number; records: Buffer } {
  const readId = (at: number): number => log.readUIntLE(at, 6);
  const unlinked = new Set<number>();
  const lists: number[] = [];
  let offset = 0;
  while (offset < log.length) {
    const type = log.readUInt8(offset);
    const header = headerBytes[type];
    if (header === undefined) return { offset, records: Buffer.alloc(0) };
    if (offset + header > log.length) break;
    const isList = type === recordType.replaceLinks || type === recordType.addLinks;
    const count = isList ? log.readUInt16LE(offset + 11) : 0;
    if (offset + header + 8 * count > log.length) break;
    const isLevelZero = header >= 11 && log.readUInt16LE(offset + 9) === 0;
    if (
      type === recordType.addNode ||
      type === recordType.clearLinks ||
      (type === recordType.clearLevel && isLevelZero)
    )
      unlinked.add(readId(offset + 1));
    else if (type === recordType.deleteNode || (isLevelZero && (type === recordType.addLink || count > 0)))
      unlinked.delete(readId(offset + 1));
    if (count > 0) lists.push(offset);
    offset += header + 8 * count;
  }
  // A vector and its list of links are near each other. Searches do not reach a vector that is in no list.
  const neighborhoods = lists.slice(-recentLists).map((at) => {
    const targets = Array.from({ length: log.readUInt16LE(at + 11) }, (_, index) => readId(at + 13 + 8 * index));
    return [readId(at + 1), ...targets];
  });
  const records = [...unlinked].flatMap((id) =>
    (neighborhoods.findLast((ids) => ids.includes(id)) ?? [])
      .filter((target) => target !== id)
      .map((target) => encodeLink(id, target)),
  );
  return { offset, records: Buffer.concat(records) };
}

function encodeLink(id: number, target: number): Buffer {
  const record = Buffer.alloc(19);
  record.writeUInt8(recordType.addLink);
  record.writeUIntLE(id, 1, 6);
  record.writeUIntLE(target, 11, 6);
  return record;
}
