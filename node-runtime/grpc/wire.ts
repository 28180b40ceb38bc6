/** The subset of the Protocol Buffers encoding that the messages of etcd and of the workloads' engines use. The per-message codecs are generated. */

export const noBytes: Buffer = Buffer.alloc(0);

/** Reads the fields of a message sequentially. */
export class Reader {
  position = 0;
  readonly #bytes: Buffer;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  /**
   * Reads a varint, exact up to 2^53.
   * @throws RangeError if the message is truncated
   */
  number(): number {
    let value = 0;
    for (let factor = 1; factor < 2 ** 70; factor *= 0x80) {
      const byte = this.#bytes[this.position];
      if (byte === undefined) throw new RangeError("a message ends in the middle of a number");
      this.position += 1;
      if (byte < 0x80) return value + byte * factor;
      value += (byte - 0x80) * factor;
    }
    throw new RangeError("a message has a number of more than 64 bits");
  }

  /** Reads a full 64-bit varint as a decimal string, as needed for IDs. */
  decimal(signed: boolean): string {
    const start = this.position;
    const value = this.number();
    if (value <= Number.MAX_SAFE_INTEGER) return String(value);
    const digits = this.#bytes.subarray(start, this.position);
    const combined = digits.reduceRight((sum, byte) => (sum << 7n) | BigInt(byte & 0x7f), 0n);
    return String(signed ? BigInt.asIntN(64, combined) : combined);
  }

  /** @throws RangeError */
  float(): number {
    return this.#bytes.readFloatLE((this.position += 4) - 4);
  }

  /**
   * Reads a length prefix and returns the end position of that field.
   * @throws RangeError
   */
  end(): number {
    const end = this.number() + this.position;
    if (end > this.#bytes.length) throw new RangeError("a message ends in the middle of a field");
    return end;
  }

  /** Returns a view, not a copy. */
  bytes(): Buffer {
    const end = this.end();
    const start = this.position;
    this.position = end;
    return this.#bytes.subarray(start, end);
  }

  /**
   * Skips an unknown field from a newer server.
   * @throws RangeError
   */
  skip(tag: number): void {
    const type = tag % 8;
    if (type === 0) this.number();
    else if (type === 1) this.position += 8;
    else if (type === 2) this.position = this.end();
    else if (type === 5) this.position += 4;
    else throw new RangeError(`a message has a field with the unsupported wire type ${type}`);
    if (this.position > this.#bytes.length) throw new RangeError("a message ends in the middle of a field");
  }
}

const maxVarintBytes = 10;

/** Writes fields. A tag is the field number times 8, plus the wire type. */
export class Writer {
  #bytes = Buffer.allocUnsafe(256);
  #position: number;

  /** @param headroom bytes to leave free at the start */
  constructor(headroom: number) {
    this.#position = headroom;
  }

  get written(): Buffer {
    return this.#bytes.subarray(0, this.#position);
  }

  /** @param value a string is decimal and may use all 64 bits */
  integer(tag: number, value: number | string): void {
    this.#reserve(2 * maxVarintBytes);
    this.#number(tag);
    if (typeof value === "number" && value >= 0) {
      this.#number(value);
      return;
    }
    let rest = BigInt.asUintN(64, BigInt(value));
    for (; rest >= 0x80n; rest >>= 7n) this.#byte(Number(rest & 0x7fn) + 0x80);
    this.#byte(Number(rest));
  }

  double(tag: number, value: number): void {
    this.#reserve(maxVarintBytes + 8);
    this.#number(tag);
    this.#position = this.#bytes.writeDoubleLE(value, this.#position);
  }

  /** @param value a string is written as UTF-8 */
  bytes(tag: number, value: Uint8Array | string): void {
    const length = Buffer.byteLength(value);
    this.integer(tag, length);
    this.#reserve(length);
    if (typeof value === "string") this.#bytes.write(value, this.#position);
    else this.#bytes.set(value, this.#position);
    this.#position += length;
  }

  /** The length prefix is known only afterwards. If it needs more than one byte, the message is shifted. */
  message<Message>(tag: number, message: Message, write: (writer: Writer, message: Message) => void): void {
    this.integer(tag, 0);
    const start = this.#position;
    write(this, message);
    const length = this.#position - start;
    let extraBytes = 0;
    for (let rest = length; rest >= 0x80; rest = Math.floor(rest / 0x80)) extraBytes += 1;
    this.#reserve(extraBytes);
    if (extraBytes > 0) this.#bytes.copyWithin(start + extraBytes, start, this.#position);
    this.#position = start - 1;
    this.#number(length);
    this.#position += length;
  }

  #number(value: number): void {
    let rest = value;
    for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) this.#byte((rest % 0x80) + 0x80);
    this.#byte(rest);
  }

  #byte(value: number): void {
    this.#bytes[this.#position] = value;
    this.#position += 1;
  }

  #reserve(length: number): void {
    const needed = this.#position + length;
    if (needed <= this.#bytes.length) return;
    const larger = Buffer.allocUnsafe(2 * needed);
    this.#bytes.copy(larger, 0, 0, this.#position);
    this.#bytes = larger;
  }
}

export interface Method<Request, Response> {
  /** For error messages, for example `etcd Range`. */
  readonly name: string;
  readonly path: string;
  readonly write: (writer: Writer, request: Request) => void;
  readonly read: (reader: Reader, end: number) => Response;
}
