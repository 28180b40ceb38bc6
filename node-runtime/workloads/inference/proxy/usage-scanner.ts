/**
 * Reads the token counts from a response as it passes through: JSON, lines of JSON or server-sent events, in any chunks and
 * without buffering. It follows the structure, because model output and echoed request fields can contain the same keys.
 */
import {
  backslash,
  closeBrace,
  closeBracket,
  colon,
  openBrace,
  openBracket,
  quote,
} from "../../../common/json-shape.ts";

const newline = 0x0a;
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
const ollamaCounts = new Map([
  [hashKey("prompt_eval_count"), input],
  [hashKey("eval_count"), output],
]);
const usageCounts = new Map([
  [hashKey("prompt_tokens"), input],
  [hashKey("input_tokens"), input],
  [hashKey("completion_tokens"), output],
  [hashKey("output_tokens"), output],
  // Anthropic's `input_tokens` excludes these two.
  [hashKey("cache_read_input_tokens"), cacheRead],
  [hashKey("cache_creation_input_tokens"), cacheWrite],
]);
const usageKey = hashKey("usage");
/** Events wrap the object that has `usage` in one of these. */
const eventKeys = new Set(["response", "message"].map(hashKey));
const textKeys = new Set(
  "response content text delta thinking reasoning reasoning_content arguments partial_json".split(" ").map(hashKey),
);
/** The arguments of a tool call, if they are an object. */
const argumentKeys = new Set(["arguments", "input"].map(hashKey));
const maxCount = 1e9;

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
  /** The latest keys at depths 1 and 2. */
  #firstKey = 0;
  #secondKey = 0;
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
      // A newline ends an unbalanced quote in an event's comment.
      if ((byte === quote && !escaped) || byte === newline) {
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
      if (this.#depth === 2) this.#secondKey = 0;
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
    } else if (this.#depth === 2) {
      this.#secondKey = key;
      if (this.#firstKey === usageKey) this.#count = usageCounts.get(key);
    } else if (this.#depth === 3 && this.#secondKey === usageKey && eventKeys.has(this.#firstKey)) {
      this.#count = usageCounts.get(key);
    }
  }
}
