/** The format of etcd's WAL (etcd server/storage/wal): each record is preceded by an 8-byte frame. */
import { type FileHandle, open } from "node:fs/promises";

/** The types of walpb.Record. Each file starts with the checksum of the previous file. */
export const recordTypes = { metadata: 1, entry: 2, state: 3, checksum: 4, snapshot: 5 } as const;

export interface LogRecord {
  type: number;
  /** Running CRC-32C of the data of all records up to this one. */
  crc: number;
  data: Uint8Array;
}

/** Records are padded so that each frame starts at a multiple of this size. */
export const frameBytes = 8;

const polynomial = 0x82f63b78;
const table = Int32Array.from({ length: 256 }, (_, byte) => {
  let value = byte;
  for (let bit = 0; bit < 8; bit += 1) value = value & 1 ? (value >>> 1) ^ polynomial : value >>> 1;
  return value >>> 0;
});

/** CRC-32C (Castagnoli), which zlib does not provide. */
export function crc32c(data: Uint8Array, before = 0): number {
  let value = ~before;
  for (const byte of data) value = (table[(value ^ byte) & 0xff] ?? 0) ^ (value >>> 8);
  return ~value >>> 0;
}

/**
 * The lower 56 bits are the record length. If the top bit is set, the top byte holds the padding. Returns undefined for an
 * all-zero frame, which is preallocated space.
 */
export function parseFrame(bytes: Buffer): { length: number; padding: number } | undefined {
  const field = bytes.readBigInt64LE();
  if (field === 0n) return undefined;
  const length = Number(BigInt.asUintN(56, field));
  return { length, padding: field < 0n ? Number(BigInt.asUintN(64, field) >> 56n) & 0x7 : 0 };
}

/** Returns the WAL file names from a directory listing, in order. */
export function selectLogFiles(names: readonly string[]): string[] {
  return names.filter((name) => /^[0-9a-f]{16}-[0-9a-f]{16}\.wal$/.test(name)).sort();
}

const knownTypes: ReadonlySet<number> = new Set(Object.values(recordTypes));

/** Parses a walpb.Record: type (field 1), crc (field 2), data (field 3). Returns undefined if it is invalid. */
export function parseRecord(bytes: Buffer): LogRecord | undefined {
  const record: LogRecord = { type: 0, crc: 0, data: new Uint8Array() };
  for (let at = 0; at < bytes.length;) {
    const tag = decodeVarint(bytes, at);
    const value = tag === undefined ? undefined : decodeVarint(bytes, tag.end);
    if (tag === undefined || value === undefined) return undefined;
    at = value.end;
    if (tag.value === 0x08) record.type = value.value;
    else if (tag.value === 0x10) record.crc = value.value >>> 0;
    else if (tag.value === 0x1a) {
      if (at + value.value > bytes.length) return undefined;
      record.data = bytes.subarray(at, at + value.value);
      at += value.value;
    } else return undefined;
  }
  return knownTypes.has(record.type) ? record : undefined;
}

interface Field {
  number: number;
  /** The value of a varint, or the length of `bytes`. */
  value: number;
  /** Offset of `value` in the message. */
  start: number;
  bytes: Uint8Array | undefined;
}

/** Parses the varint and length-delimited fields of a protobuf message. Stops at the first field of another type. */
export function parseFields(message: Uint8Array = new Uint8Array()): Field[] {
  const fields: Field[] = [];
  for (let at = 0; at < message.length;) {
    const tag = decodeVarint(message, at);
    const varint = tag && [0, 2].includes(tag.value % 8) ? decodeVarint(message, tag.end) : undefined;
    if (tag === undefined || varint === undefined) break;
    const { value, end } = varint;
    const bytes = tag.value % 8 === 2 ? message.subarray(end, end + value) : undefined;
    fields.push({ number: tag.value >> 3, value, start: tag.end, bytes });
    at = end + (bytes?.length ?? 0);
  }
  return fields;
}

export function findField(message: Uint8Array | undefined, number: number): Field | undefined {
  return parseFields(message).find((field) => field.number === number);
}

/** An absent varint field is 0. */
export function readNumber(message: Uint8Array | undefined, number: number): number {
  return findField(message, number)?.value ?? 0;
}

/** Encodes a record with its frame, as etcd writes it. */
export function encodeFrame({ type, crc, data }: LogRecord): Buffer {
  const record = Buffer.from([
    0x08,
    ...encodeVarint(type),
    0x10,
    ...encodeVarint(crc),
    0x1a,
    ...encodeVarint(data.length),
    ...data,
  ]);
  const padding = (frameBytes - (record.length % frameBytes)) % frameBytes;
  const length = BigInt(record.length) | (padding === 0 ? 0n : BigInt(0x80 | padding) << 56n);
  const header = Buffer.alloc(frameBytes);
  header.writeBigInt64LE(BigInt.asIntN(64, length));
  return Buffer.concat([header, record, Buffer.alloc(padding)]);
}

export function encodeVarint(value: number): number[] {
  const bytes = [];
  for (let left = value; ; left = Math.floor(left / 128)) {
    if (left < 128) return [...bytes, left];
    bytes.push((left % 128) | 0x80);
  }
}

function decodeVarint(bytes: Uint8Array, start: number): { value: number; end: number } | undefined {
  let value = 0;
  for (let at = start, factor = 1; at < bytes.length && at < start + 10; at += 1, factor *= 128) {
    const byte = bytes[at] ?? 0;
    value += (byte & 0x7f) * factor;
    if (byte < 0x80) return { value, end: at + 1 };
  }
  return undefined;
}

const sectorBytes = 512;

/** A torn write leaves a full sector of zeros. etcd uses the same test. */
export function hasEmptySector(bytes: Buffer, offset: number): boolean {
  for (let start = 0; start < bytes.length;) {
    const end = Math.min(bytes.length, start + sectorBytes - ((offset + start) % sectorBytes));
    if (bytes.subarray(start, end).every((byte) => byte === 0)) return true;
    start = end;
  }
  return false;
}

const chunkBytes = 1024 * 1024;

interface FramedRecord {
  /** Undefined if the bytes are not a valid record. */
  record: LogRecord | undefined;
  /** The record including its padding. */
  bytes: Buffer;
  /** Offset of the next frame. */
  end: number;
}

/** Reads a WAL file forwards in chunks, because files are 64 MB or more and records only a few hundred bytes. */
export class LogFile {
  readonly size: number;
  readonly #file: FileHandle;
  #chunk = Buffer.alloc(0);
  #start = 0;

  private constructor(file: FileHandle, size: number) {
    this.#file = file;
    this.size = size;
  }

  static async open(path: string): Promise<LogFile> {
    const file = await open(path, "r");
    try {
      return new LogFile(file, (await file.stat()).size);
    } catch (error) {
      await file.close();
      throw error;
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#file.close();
  }

  /** Reads a range. Returns fewer bytes at the end of the file. */
  async bytes(from: number, length: number): Promise<Buffer> {
    if (from < this.#start || from + length > this.#start + this.#chunk.length) await this.#load(from, length);
    return this.#chunk.subarray(from - this.#start, from - this.#start + length);
  }

  /** @returns undefined at the end of the file or at preallocated space; the length if the record extends past the file */
  async readFrame(at: number): Promise<FramedRecord | { beyond: number } | undefined> {
    if (at + frameBytes > this.size) return undefined;
    const header = parseFrame(await this.bytes(at, frameBytes));
    if (header === undefined) return undefined;
    const { length, padding } = header;
    const end = at + frameBytes + length + padding;
    if (end > this.size) return { beyond: length };
    const bytes = await this.bytes(at + frameBytes, length + padding);
    return { record: length === 0 ? undefined : parseRecord(bytes.subarray(0, length)), bytes, end };
  }

  async #load(from: number, length: number): Promise<void> {
    const chunk = Buffer.allocUnsafe(Math.min(Math.max(length, chunkBytes), Math.max(0, this.size - from)));
    const { bytesRead } = await this.#file.read(chunk, 0, chunk.length, from);
    this.#chunk = chunk.subarray(0, bytesRead);
    this.#start = from;
  }
}

/** Yields a file's records, each with the offset of the next one. A torn write ends them. */
export async function* readRecords(path: string): AsyncGenerator<LogRecord & { end: number }> {
  await using file = await LogFile.open(path);
  for (let offset = 0, checksum = 0; ;) {
    const framed = await file.readFrame(offset);
    if (framed === undefined || "beyond" in framed || framed.record === undefined) return;
    const { record, end } = framed;
    if (record.type !== recordTypes.checksum && crc32c(record.data, checksum) !== record.crc) return;
    yield { ...record, end };
    offset = end;
    checksum = record.crc;
  }
}
