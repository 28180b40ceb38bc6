/** A stream, record by record, without parsing any: one that breaks off ends with a whole record before ours. */
import type { ApiStyle } from "./style.ts";

/** A record that is longer goes out in parts. */
const longestHeld = 64 * 1024;
const newline = 10;

export class Records {
  readonly #style: ApiStyle;
  #held: Buffer | undefined;
  /** A part of a long record has been given out. */
  #inRecord = false;

  constructor(style: ApiStyle) {
    this.#style = style;
  }

  /** @returns the whole records that there are now, as they came; undefined where there is none */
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

  /** What is left at the end. */
  rest(): Buffer | undefined {
    const held = this.#held;
    this.#held = undefined;
    return held;
  }

  /** The last record of a stream that isn't whole. */
  cut(message: string): string {
    return (this.#inRecord ? this.#style.separator.toString() : "") + this.#style.cutRecord(message);
  }
}

/** Where a record begins that says that the stream failed; -1 where there is none. */
export function errorRecordIn(data: Buffer, start: Buffer): number {
  for (let place = data.indexOf(start); place !== -1; place = data.indexOf(start, place + 1)) {
    if (place === 0 || data[place - 1] === newline) return place;
  }
  return -1;
}

const usageMark = Buffer.from('"usage":{');
const usageRecord = /^data: \{.*"choices":\[\].*\n\n/gm;
/** What `/v1/completions` adds to every other record. */
const usageOfZeros = ',"usage":{"prompt_tokens":0,"completion_tokens":0,"total_tokens":0}';

/** Records of OpenAI's API as they would be had nobody asked for `include_usage`. */
export function withoutUsage(records: Buffer): Buffer {
  if (!records.includes(usageMark)) return records;
  return Buffer.from(records.toString("latin1").replace(usageRecord, "").replaceAll(usageOfZeros, ""), "latin1");
}
