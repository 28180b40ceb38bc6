/**
 * A crash can cut the log of an HNSW graph where a vector has no links on level 0, although searches enter that level through it.
 * Later inserts then form a separate graph around it, and writing documents again does not join the two. So such a vector gets
 * links before Weaviate loads the log. The format is that of `hnsw/compact/wal_writer.go`.
 *
 * The only vector of a graph has no links either, even after a clean shutdown. Weaviate's compaction would drop it from the graph,
 * so it gets a link to itself.
 */
import { globSync } from "node:fs";
import { open } from "node:fs/promises";
import { basename, dirname, join } from "node:path";

/** The fields are unsigned and little-endian. */
const fieldBytes = { type: 1, id: 8, level: 2, target: 8, count: 2 };
/** Node.js reads integers of up to 48 bits, which no ID exceeds. */
const significantBytes = 6;

type Field = keyof typeof fieldBytes;

function defineLayout<Name extends string>(name: Name, fields: readonly Field[]) {
  const offsets: Partial<Record<Field, number>> = {};
  let bytes = fieldBytes.type;
  for (const field of fields) {
    offsets[field] = bytes;
    bytes += fieldBytes[field];
  }
  return { name, offsets, bytes };
}

/** By the type byte that precedes the fields. `count` targets follow them. Other types belong to quantizers that we do not use. */
const layouts = [
  defineLayout("addNode", ["id", "level"]),
  defineLayout("setEntryPoint", ["id", "level"]),
  defineLayout("addLink", ["id", "level", "target"]),
  defineLayout("replaceLinks", ["id", "level", "count"]),
  defineLayout("addTombstone", ["id"]),
  defineLayout("removeTombstone", ["id"]),
  defineLayout("clearLinks", ["id"]),
  defineLayout("deleteNode", ["id"]),
  defineLayout("resetIndex", []),
  defineLayout("clearLevel", ["id", "level"]),
  defineLayout("addLinks", ["id", "level", "count"]),
];

/** A field that the layout lacks is 0. */
interface LogRecord extends Record<"id" | "level" | "count", number> {
  readonly name: (typeof layouts)[number]["name"];
  /** The offset of the next record. */
  readonly end: number;
}

/** More than the inserts that run concurrently. */
const recentLists = 1_000;

/** The minor versions of Weaviate that are known to have this format. */
const knownVersions = new Set<number | undefined>([33, 39]);

/** @param directory of an instance that is not running */
export async function linkDeadEnds(directory: string, minorVersion: number | undefined): Promise<void> {
  if (!knownVersions.has(minorVersion)) return;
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
  const unlinked = new Set<number>();
  const deleted = new Set<number>();
  const lists: LogRecord[] = [];
  let offset = 0;
  while (offset < log.length) {
    const record = readRecord(log, offset);
    if (record === "unknown") return { offset, records: Buffer.alloc(0) };
    if (record === "truncated") break;
    if (createsDeadEnd(record)) unlinked.add(record.id);
    else if (resolvesDeadEnd(record)) unlinked.delete(record.id);
    if (record.name === "deleteNode") deleted.add(record.id);
    if (record.name === "resetIndex") {
      unlinked.clear();
      lists.length = 0;
    }
    if (record.count > 0 && lists.push(record) > recentLists) lists.shift();
    offset = record.end;
  }
  // A vector and its list of links are near each other. Searches do not reach a vector that is in no list.
  const neighborhoods = lists.map((record) => [record.id, ...readTargets(log, record)]);
  const records = [...unlinked].flatMap((id) => {
    const neighbors = neighborhoods.findLast((ids) => ids.includes(id)) ?? [];
    const targets = neighbors.filter((target) => target !== id && !deleted.has(target));
    return (targets.length > 0 ? targets : [id]).map((target) => encodeLink(id, target));
  });
  return { offset, records: Buffer.concat(records) };
}

function createsDeadEnd({ name, level, count }: LogRecord): boolean {
  const emptiesLevel = name === "clearLevel" || (name === "replaceLinks" && count === 0);
  return name === "addNode" || name === "clearLinks" || (emptiesLevel && level === 0);
}

function resolvesDeadEnd({ name, level, count }: LogRecord): boolean {
  return name === "deleteNode" || (level === 0 && (name === "addLink" || count > 0));
}

function readRecord(log: Buffer, offset: number): LogRecord | "unknown" | "truncated" {
  const layout = layouts[log.readUInt8(offset)];
  if (layout === undefined) return "unknown";
  const { name, offsets, bytes } = layout;
  if (offset + bytes > log.length) return "truncated";
  const id = offsets.id === undefined ? 0 : log.readUIntLE(offset + offsets.id, significantBytes);
  const level = offsets.level === undefined ? 0 : log.readUInt16LE(offset + offsets.level);
  const count = offsets.count === undefined ? 0 : log.readUInt16LE(offset + offsets.count);
  const end = offset + bytes + count * fieldBytes.target;
  return end > log.length ? "truncated" : { name, id, level, count, end };
}

function readTargets(log: Buffer, { count, end }: LogRecord): number[] {
  const start = end - count * fieldBytes.target;
  return Array.from({ length: count }, (_, at) => log.readUIntLE(start + at * fieldBytes.target, significantBytes));
}

function encodeLink(id: number, target: number): Buffer {
  const type = layouts.findIndex(({ name }) => name === "addLink");
  return Buffer.concat([encode("type", type), encode("id", id), encode("level", 0), encode("target", target)]);
}

function encode(field: Field, value: number): Buffer {
  const bytes = Buffer.alloc(fieldBytes[field]);
  bytes.writeUIntLE(value, 0, Math.min(bytes.length, significantBytes));
  return bytes;
}
