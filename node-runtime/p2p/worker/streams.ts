/**
 * Reads and writes libp2p streams with backpressure in both directions. libp2p's own helpers lack it: its iterator buffers
 * without limit, and `onDrain()` resolves immediately after its first wait and causes an unhandled rejection when the stream
 * ends.
 */
import type { Stream } from "@libp2p/interface";
import type { z } from "zod";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";

/** Number of bytes to read ahead before pausing the sender. */
const readAheadBytes = 512 * 1024;

function nextEvent(stream: Stream, names: readonly ("drain" | "message" | "end" | "close")[], limit: number) {
  const { promise, resolve, reject } = Promise.withResolvers<undefined>();
  const onEvent = (): void => {
    resolve(undefined);
  };
  const timer = setTimeout(() => {
    reject(new Error(`no data was transferred for ${limit} ms`));
  }, limit);
  for (const name of names) stream.addEventListener(name, onEvent);
  return promise.finally(() => {
    clearTimeout(timer);
    for (const name of names) stream.removeEventListener(name, onEvent);
  });
}

/**
 * Sends data and waits for the stream to drain.
 * @throws if the stream ends or stalls
 */
async function write(stream: Stream, data: Uint8Array, stallMilliseconds: number): Promise<void> {
  requireOpen(stream);
  if (stream.send(data)) return;
  while (stream.writableNeedsDrain) {
    requireOpen(stream);
    await nextEvent(stream, ["drain", "close"], stallMilliseconds);
  }
}

function requireOpen({ status }: Stream): void {
  if (status !== "open") throw new Error(`the stream is ${status}`);
}

/** A stream must have only one reader. */
export class StreamReader {
  readonly #stream: Stream;
  readonly #stall: number;
  /** Data that has been received but not yet read. */
  readonly #chunks: Uint8Array[] = [];
  #buffered = 0;
  #resuming = false;

  constructor(stream: Stream, stallMilliseconds: number) {
    this.#stream = stream;
    this.#stall = stallMilliseconds;
    stream.addEventListener("message", ({ data }) => {
      for (const chunk of data instanceof Uint8Array ? [data] : data) {
        this.#chunks.push(chunk);
        this.#buffered += chunk.byteLength;
      }
      this.#pauseWhenFull();
    });
  }

  /** @throws if the stream ends or stalls */
  async readExactly(count: number): Promise<Uint8Array> {
    const parts: Uint8Array[] = [];
    let missing = count;
    while (missing > 0) {
      const part = await this.readSome(missing);
      parts.push(part);
      missing -= part.byteLength;
    }
    return parts.length === 1 && parts[0] !== undefined ? parts[0] : Buffer.concat(parts);
  }

  /**
   * Reads between one and `limit` bytes.
   * @throws if the stream ends or stalls
   */
  async readSome(limit: number): Promise<Uint8Array> {
    let chunk = this.#chunks[0];
    while (chunk === undefined) {
      this.#resume();
      if (this.#chunks.length === 0) {
        if (this.#ended) throw new Error("the peer ended the stream early");
        await nextEvent(this.#stream, ["message", "end", "close"], this.#stall);
      }
      chunk = this.#chunks[0];
    }
    const data = chunk.subarray(0, limit);
    if (data.byteLength === chunk.byteLength) this.#chunks.shift();
    else this.#chunks[0] = chunk.subarray(data.byteLength);
    this.#buffered -= data.byteLength;
    if (this.#buffered < readAheadBytes / 2) this.#resume();
    return data;
  }

  get #ended(): boolean {
    return this.#stream.readableEnded || this.#stream.status === "aborted" || this.#stream.status === "reset";
  }

  #pauseWhenFull(): void {
    const full = this.#buffered >= readAheadBytes;
    if (full && !this.#resuming && this.#stream.readStatus === "readable") this.#stream.pause();
  }

  #resume(): void {
    if (this.#stream.readStatus !== "paused") return;
    // A pause while `resume` flushes its buffer would be lost, because yamux reopens the window afterwards.
    this.#resuming = true;
    try {
      this.#stream.resume();
    } catch (error) {
      // Only the connection can reject this, in which case the stream has ended. Buffered data is still returned.
      if (this.#stream.status === "open") throw error;
    } finally {
      this.#resuming = false;
    }
    this.#pauseWhenFull();
  }
}

// Framing: a four-byte big-endian length, then the payload. An empty frame ends a body.

/** Maximum payload of a body frame. */
export const bodyFrameBytes = 128 * 1024;

const noBytes = new Uint8Array(0);

function writeFrame(stream: Stream, payload: Uint8Array, stallMilliseconds: number): Promise<void> {
  const frame = Buffer.allocUnsafe(4 + payload.byteLength);
  frame.writeUInt32BE(payload.byteLength, 0);
  frame.set(payload, 4);
  return write(stream, frame, stallMilliseconds);
}

/**
 * Reads one frame.
 * @throws if it exceeds the limit
 */
export async function readFrame(reader: StreamReader, limitBytes: number): Promise<Uint8Array> {
  const header = await reader.readExactly(4);
  const length = new DataView(header.buffer, header.byteOffset, 4).getUint32(0);
  if (length > limitBytes) throw new Error(`a frame has ${length} bytes, more than the limit of ${limitBytes}`);
  return length === 0 ? noBytes : reader.readExactly(length);
}

export function writeJson(stream: Stream, value: unknown, stallMilliseconds: number): Promise<void> {
  return writeFrame(stream, new TextEncoder().encode(JSON.stringify(value)), stallMilliseconds);
}

/**
 * Reads a JSON frame.
 * @throws if it does not match the schema
 */
export async function readJson<Value>(
  reader: StreamReader,
  schema: z.ZodType<Value>,
  limitBytes: number,
): Promise<Value> {
  const bytes = await readFrame(reader, limitBytes);
  const value = parseJson(new TextDecoder().decode(bytes));
  if (value === undefined) throw new Error("a frame is not valid JSON");
  const parsed = schema.safeParse(value);
  if (!parsed.success) throw new Error(`a frame has an unexpected format: ${parsed.error.issues[0]?.message ?? ""}`);
  return parsed.data;
}

/**
 * Sends a body as frames, followed by the end marker.
 * @throws if it exceeds the limit
 */
export async function writeBody(
  stream: Stream,
  body: AsyncIterable<Uint8Array>,
  { limitBytes, stallMilliseconds }: { limitBytes: number; stallMilliseconds: number },
): Promise<void> {
  let sent = 0;
  for await (const chunk of body) {
    sent += chunk.byteLength;
    if (sent > limitBytes) throw new Error(`the body is larger than ${limitBytes} bytes`);
    for (let start = 0; start < chunk.byteLength; start += bodyFrameBytes) {
      await writeFrame(stream, chunk.subarray(start, start + bodyFrameBytes), stallMilliseconds);
    }
  }
  await writeFrame(stream, noBytes, stallMilliseconds);
}
