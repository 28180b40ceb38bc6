/** Splits a stream into records without parsing them, so that our error record always follows a complete record. */
import type { ApiStyle } from "./style.ts";

/** A longer record is emitted in parts. */
const longestHeld = 64 * 1024;
const newline = 10;

export class Records {
  readonly #style: ApiStyle;
  #held: Buffer | undefined;
  /** Whether part of a long record has been emitted. */
  #inRecord = false;

  constructor(style: ApiStyle) {
    this.#style = style;
  }

  /** @returns the complete records so far, unchanged; undefined if there are none */
  push(chunk: Buffer): Buffer | undefined {
    const data = this.#held === undefined ? chunk : Buffer.concat([this.#held, chunk]);
    this.#held = undefined;
    const { separator } = this.#style;
    const place = data.lastIndexOf(separator);
    if (place === -1 && data.length <= longestHeld) {
      this.#held = data;
      return undefined;
    }
    this.#inRecord = place === -1;
    const end = place + separator.length;
    if (place === -1 || end === data.length) return data;
    this.#held = data.subarray(end);
    return data.subarray(0, end);
  }

  /** Returns the remaining bytes at the end of the stream. */
  rest(): Buffer | undefined {
    const held = this.#held;
    this.#held = undefined;
    return held;
  }

  /** Returns the final record for an interrupted stream. */
  cut(message: string): string {
    return (this.#inRecord ? this.#style.separator.toString() : "") + this.#style.cutRecord(message);
  }
}

/** Returns the offset of an error record, or -1 if there is none. */
export function errorRecordIn(data: Buffer, start: Buffer): number {
  for (let place = data.indexOf(start); place !== -1; place = data.indexOf(start, place + 1)) {
    if (place === 0 || data[place - 1] === newline) return place;
  }
  return -1;
}

const usageMark = Buffer.from('"usage":{');
const usageRecord = /^data: \{.*"choices":\[\].*\n\n/gm;
/** `/v1/completions` adds this to all other records. */
const usageOfZeros = ',"usage":{"prompt_tokens":0,"completion_tokens":0,"total_tokens":0}';

/** Returns OpenAI records as they would be without `include_usage`. */
export function withoutUsage(records: Buffer): Buffer {
  if (!records.includes(usageMark)) return records;
  return Buffer.from(records.toString("latin1").replace(usageRecord, "").replaceAll(usageOfZeros, ""), "latin1");
}
