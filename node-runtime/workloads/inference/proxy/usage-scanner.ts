/**
 * Reads the token counts from a response as it passes through: from the parsed records of a stream, or from JSON of any size
 * in any chunks. It follows the structure, because model output and echoed request fields can contain the same keys.
 */
import { isMap } from "@quorumkit/schema";
import {
  backslash,
  closeBrace,
  closeBracket,
  colon,
  openBrace,
  openBracket,
  quote,
} from "../../../common/json-shape.ts";
import type { JsonObject } from "./stream-state.ts";

const space = 0x20;
const zero = 0x30;
const nine = 0x39;

/** Keys are compared by their hash, because a key may span chunks. */
function extendHash(hash: number, byte: number): number {
  return (Math.imul(hash, 131) + byte) & 0x3fff_ffff;
}

function hashKey(key: string): number {
  return Buffer.from(key).reduce(extendHash, 0);
}

const input = 0;
const output = 1;
const cacheRead = 2;
const cacheWrite = 3;
const ollamaFields = Object.entries({ prompt_eval_count: input, eval_count: output });
const usageFields = Object.entries({
  prompt_tokens: input,
  input_tokens: input,
  completion_tokens: output,
  output_tokens: output,
  // Anthropic's `input_tokens` excludes these two.
  cache_read_input_tokens: cacheRead,
  cache_creation_input_tokens: cacheWrite,
});
const textFields = new Set(
  "response content text delta thinking reasoning reasoning_content arguments partial_json".split(" "),
);
/** The arguments of a tool call, if they are an object. */
const argumentFields = new Set(["arguments", "input"]);

const ollamaCounts = new Map(ollamaFields.map(([name, count]) => [hashKey(name), count]));
const usageCounts = new Map(usageFields.map(([name, count]) => [hashKey(name), count]));
const usageKey = hashKey("usage");
const textKeys = new Set([...textFields].map(hashKey));
const argumentKeys = new Set([...argumentFields].map(hashKey));
const maxCount = 1e9;

/** Returns the size of the generated text in a record. */
function measureText(record: JsonObject): number {
  let bytes = 0;
  const rest: object[] = [record];
  for (let item = rest.pop(); item !== undefined; item = rest.pop()) {
    if (Array.isArray(item)) {
      for (const element of item as unknown[]) if (isMap(element)) rest.push(element);
      continue;
    }
    for (const name in item) {
      const value = (item as JsonObject)[name];
      if (typeof value === "string") bytes += textFields.has(name) ? value.length : 0;
      else if (typeof value !== "object" || value === null) continue;
      else if (argumentFields.has(name)) bytes += JSON.stringify(value).length;
      else rest.push(value);
    }
  }
  return bytes;
}

export class UsageScanner {
  /** Complete top-level objects so far. */
  records = 0;
  /** Size of the generated text so far. */
  textBytes = 0;
  readonly #counts = [0, 0, 0, 0];
  #depth = 0;
  #inString = false;
  #escaped = false;
  #hash = 0;
  /** The key of the value that is being read; 0 between values. */
  #key = 0;
  /** The latest key at depth 1. */
  #firstKey = 0;
  /** The depth of the tool call arguments that are being read; 0 outside them. */
  #argumentsDepth = 0;
  #inText = false;
  /** The count whose digits are being read. */
  #count: number | undefined;
  #number = 0;

  /** The last reported count; 0 if there was none. */
  get input(): number {
    return (this.#counts[input] ?? 0) + (this.#counts[cacheRead] ?? 0) + (this.#counts[cacheWrite] ?? 0);
  }

  /** The last reported count; 0 if there was none. */
  get output(): number {
    return this.#counts[output] ?? 0;
  }

  addRecord(record: JsonObject): void {
    this.records += 1;
    this.textBytes += measureText(record);
    // Events wrap the object that has `usage`.
    const { response, message = response, usage = isMap(message) ? message["usage"] : undefined } = record;
    this.#readCounts(record, ollamaFields);
    if (isMap(usage)) this.#readCounts(usage, usageFields);
  }

  #readCounts(source: JsonObject, fields: readonly [string, number][]): void {
    for (const [name, count] of fields) {
      const value = source[name];
      if (typeof value === "number" && value >= 0) this.#counts[count] = Math.min(maxCount, Math.floor(value));
    }
  }

  push(chunk: Buffer): void {
    for (let at = 0; at < chunk.length; at += 1) {
      if (this.#inString) at = this.#readString(chunk, at);
      else this.#readSyntax(chunk[at] as number);
    }
  }

  /** @returns the offset of the string's end, or of the chunk's end */
  #readString(chunk: Buffer, start: number): number {
    let hash = this.#hash;
    let escaped = this.#escaped;
    let at = start;
    for (; at < chunk.length; at += 1) {
      const byte = chunk[at] as number;
      if (byte === quote && !escaped) {
        this.#inString = false;
        break;
      }
      escaped = byte === backslash && !escaped;
      hash = extendHash(hash, byte);
    }
    this.#hash = hash;
    this.#escaped = escaped && this.#inString;
    if (this.#inText) this.textBytes += at - start;
    return at;
  }

  #readSyntax(byte: number): void {
    if (byte <= space) return;
    if (byte >= zero && byte <= nine) {
      if (this.#count === undefined) return;
      this.#number = Math.min(maxCount, 10 * this.#number + byte - zero);
      this.#counts[this.#count] = this.#number;
      return;
    }
    const key = this.#key;
    this.#key = 0;
    this.#count = undefined;
    if (byte === quote) {
      this.#inString = true;
      this.#hash = 0;
      this.#inText = this.#argumentsDepth > 0 || (key !== 0 && textKeys.has(key));
    } else if (byte === colon) {
      this.#beginValue(this.#hash);
    } else if (byte === openBrace || byte === openBracket) {
      this.#depth += 1;
      if (this.#argumentsDepth === 0 && argumentKeys.has(key)) this.#argumentsDepth = this.#depth;
    } else if ((byte === closeBrace || byte === closeBracket) && this.#depth > 0) {
      if (this.#depth === this.#argumentsDepth) this.#argumentsDepth = 0;
      this.#depth -= 1;
      if (this.#depth === 0 && byte === closeBrace) this.records += 1;
    }
  }

  #beginValue(key: number): void {
    this.#key = key;
    this.#number = 0;
    if (this.#depth === 1) {
      this.#firstKey = key;
      this.#count = ollamaCounts.get(key);
    } else if (this.#depth === 2 && this.#firstKey === usageKey) {
      this.#count = usageCounts.get(key);
    }
  }
}
