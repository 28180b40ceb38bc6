/** Splits a stream into records without parsing them, so that our error record always follows a complete record. */
import type { ApiStyle } from "./style.ts";

/** A longer record is emitted in parts. */
const maxPendingBytes = 64 * 1024;
const newline = 10;

export class RecordSplitter {
  readonly #style: ApiStyle;
  #pending: Buffer | undefined;
  /** Whether part of a long record has been emitted. */
  #inRecord = false;

  constructor(style: ApiStyle) {
    this.#style = style;
  }

  /** @returns the complete records so far, unchanged; undefined if there are none */
  push(chunk: Buffer): Buffer | undefined {
    const data = this.#pending === undefined ? chunk : Buffer.concat([this.#pending, chunk]);
    this.#pending = undefined;
    const { separator } = this.#style;
    const index = data.lastIndexOf(separator);
    if (index === -1 && data.length <= maxPendingBytes) {
      this.#pending = data;
      return undefined;
    }
    this.#inRecord = index === -1;
    const end = index + separator.length;
    if (index === -1 || end === data.length) return data;
    this.#pending = data.subarray(end);
    return data.subarray(0, end);
  }

  /** Returns the remaining bytes at the end of the stream. */
  flush(): Buffer | undefined {
    const pending = this.#pending;
    this.#pending = undefined;
    return pending;
  }

  /** Returns the final record for an interrupted stream. */
  errorRecord(message: string): string {
    return (this.#inRecord ? this.#style.separator.toString() : "") + this.#style.errorRecord(message);
  }
}

/** Returns the offset of the first error record, or -1 if there is none. */
export function findErrorRecord(data: Buffer, starts: readonly Buffer[]): number {
  let first = -1;
  for (const start of starts) {
    let index = data.indexOf(start);
    while (index > 0 && data[index - 1] !== newline) index = data.indexOf(start, index + 1);
    if (index !== -1 && (first === -1 || index < first)) first = index;
  }
  return first;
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
