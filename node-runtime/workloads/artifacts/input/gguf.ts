/** Reads the metadata at the start of a GGUF file. See https://github.com/ggml-org/ggml/blob/master/docs/gguf.md. */
import { ApiProblem } from "../../../http/problem.ts";

/** Most of the metadata is the vocabulary, which is skipped. These limits bound the time and memory for a hostile file. */
export const maxMetadataBytes = 32 * 1024 * 1024;
const maxEntries = 4_096;
const maxKeyBytes = 1_024;
const maxValueBytes = 256 * 1024;

const magic = 0x46_55_47_47;
const stringType = 8;
const arrayType = 9;
/** The sizes of numbers and booleans, by value type. */
const scalarSizes = [1, 1, 2, 2, 4, 4, 4, 1, undefined, undefined, 8, 8, 8];

export interface GgufMetadata {
  readonly architecture: string;
  /** A Jinja template. */
  readonly chatTemplate: string | undefined;
  /** Ollama recognizes an embedding model by its pooling type. */
  readonly hasPooling: boolean;
  /** Whether the file is one of several that a model is split into. */
  readonly isSplit: boolean;
}

function invalid(reason: string): ApiProblem {
  return new ApiProblem("invalid-request", `the content type is that of an Ollama model, but the content ${reason}`);
}

/** Keeps only the current chunk, and what was left of the previous one. */
class Cursor {
  readonly #chunks: AsyncIterator<Buffer>;
  #buffer = Buffer.alloc(0);
  /** Beyond the buffer after a long skip. */
  #offset = 0;

  constructor(chunks: AsyncIterator<Buffer>) {
    this.#chunks = chunks;
  }

  async read(length: number): Promise<Buffer> {
    while (this.#offset + length > this.#buffer.length) {
      const next = await this.#chunks.next();
      if (next.done === true) throw invalid(`is not a GGUF file whose metadata ends within ${maxMetadataBytes} bytes`);
      const rest = this.#buffer.subarray(this.#offset);
      this.#offset = Math.max(0, this.#offset - this.#buffer.length);
      this.#buffer = Buffer.concat([rest, next.value]);
    }
    this.#offset += length;
    return this.#buffer.subarray(this.#offset - length, this.#offset);
  }

  async readUint32(): Promise<number> {
    return (await this.read(4)).readUInt32LE();
  }

  async readUint64(): Promise<number> {
    return getUint64(await this.read(8), 0);
  }

  async readString(maxBytes: number): Promise<string> {
    const length = await this.readUint64();
    if (length > maxBytes) throw invalid(`has a GGUF metadata string of more than ${maxBytes} bytes`);
    return (await this.read(length)).toString();
  }

  async skipValue(type: number): Promise<void> {
    const [itemType, count] = type === arrayType ? [await this.readUint32(), await this.readUint64()] : [type, 1];
    if (itemType === stringType) {
      for (let index = 0; index < count; index += 1) {
        // A promise for each token of a vocabulary would be slow.
        if (this.#offset + 8 <= this.#buffer.length) this.#offset += 8 + getUint64(this.#buffer, this.#offset);
        else this.#skip(await this.readUint64());
      }
      return;
    }
    const size = scalarSizes[itemType];
    if (size === undefined) throw invalid(`has GGUF metadata of the unsupported type ${itemType}`);
    this.#skip(size * count);
  }

  #skip(length: number): void {
    this.#offset += length;
  }
}

function getUint64(bytes: Buffer, offset: number): number {
  return bytes.readUInt32LE(offset) + bytes.readUInt32LE(offset + 4) * 2 ** 32;
}

/**
 * @param chunks at most the first {@link maxMetadataBytes} of the file. Each must stay valid until the next is requested.
 * @throws ApiProblem
 */
export async function readGgufMetadata(chunks: AsyncGenerator<Buffer, void>): Promise<GgufMetadata> {
  try {
    return await readMetadata(new Cursor(chunks));
  } finally {
    await chunks.return();
  }
}

async function readMetadata(cursor: Cursor): Promise<GgufMetadata> {
  if ((await cursor.readUint32()) !== magic) throw invalid("is not a GGUF file");
  if (![2, 3].includes(await cursor.readUint32())) throw invalid("is not little-endian GGUF of version 2 or 3");
  await cursor.readUint64(); // The number of tensors.
  const count = await cursor.readUint64();
  if (count > maxEntries) throw invalid(`has more than ${maxEntries} GGUF metadata entries`);
  let architecture: string | undefined;
  let chatTemplate: string | undefined;
  let hasPooling = false;
  let isSplit = false;
  for (let index = 0; index < count; index += 1) {
    const key = await cursor.readString(maxKeyBytes);
    const type = await cursor.readUint32();
    hasPooling ||= key.endsWith(".pooling_type");
    if (key === "general.architecture" && type === stringType) architecture = await cursor.readString(maxKeyBytes);
    else if (key === "tokenizer.chat_template" && type === stringType)
      chatTemplate = await cursor.readString(maxValueBytes);
    else if (key === "split.count" && scalarSizes[type] === 2) isSplit = (await cursor.read(2)).readUInt16LE() > 1;
    else await cursor.skipValue(type);
  }
  // Fails if the last value was skipped beyond the end.
  await cursor.read(0);
  if (architecture === undefined) throw invalid("has no general.architecture in its GGUF metadata");
  return { architecture, chatTemplate, hasPooling, isSplit };
}
