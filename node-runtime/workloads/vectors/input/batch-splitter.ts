/** Cuts a batch into its documents while it arrives, so that the whole body is never in memory. */
import {
  backslash,
  closeBrace,
  closeBracket,
  comma,
  openBrace,
  openBracket,
  quote,
} from "../../../common/json-shape.ts";
import { invalidBody } from "../problems.ts";
import { describeBatchLimit, listFields, type ParseOptions } from "./documents.ts";

/** Enough for the largest document, even if it is indented and all of its text is escaped. */
export const maxDocumentBytes = 8 * 1024 * 1024;

/** What Qdrant accepts by default. An upsert in columns has no list that could be cut. */
export const maxQdrantBytes = 32 * 1024 * 1024;

/** Bytes that arrive in pieces. Those beyond the limit are only counted. */
class Pieces {
  #pieces: Buffer[] = [];
  #length = 0;
  readonly limit: number;

  constructor(limit: number) {
    this.limit = limit;
  }

  add(piece: Buffer): void {
    if ((this.#length += piece.length) <= this.limit) this.#pieces.push(piece);
  }

  /** Returns null if there were too many. */
  take(): Buffer | null {
    const bytes = this.#length > this.limit ? null : Buffer.concat(this.#pieces);
    this.#pieces = [];
    this.#length = 0;
    return bytes;
  }
}

/** The body is valid JSON if the envelope and all documents are. */
export class BatchSplitter {
  count = 0;
  readonly #options: Pick<ParseOptions, "kind" | "maxBatchSize">;
  readonly #field: string;
  readonly #envelope: Pieces;
  readonly #document = new Pieces(maxDocumentBytes);
  #list: "before" | "inside" | "after" = "before";
  #depth = 0;
  #isInString = false;
  /** 1 if the previous chunk ended with the backslash of an escape. */
  #skip = 0;

  constructor(options: Pick<ParseOptions, "kind" | "maxBatchSize">) {
    this.#options = options;
    this.#field = listFields[options.kind] ?? "";
    this.#envelope = new Pieces(options.kind === "points" ? maxQdrantBytes : maxDocumentBytes);
  }

  /**
   * @returns the documents that end in this chunk, and null for one that is too large
   * @throws ApiProblem
   */
  push(chunk: Buffer): (Buffer | null)[] {
    const documents: (Buffer | null)[] = [];
    let start = 0;
    for (let at = this.#findDelimiter(chunk, this.#skip); at !== -1; at = this.#findDelimiter(chunk, at + 1)) {
      if (chunk[at] === openBracket) {
        if (this.#list !== "before") throw invalidBody("", `must have only one array, ${this.#field}`);
        this.#envelope.add(chunk.subarray(start, at + 1));
        this.#list = "inside";
        start = at + 1;
      } else if (this.#list === "inside") {
        this.#document.add(chunk.subarray(start, at));
        [this.#list, start] = chunk[at] === comma ? ["inside", at + 1] : ["after", at];
        documents.push(...this.#endDocument());
      }
    }
    (this.#list === "inside" ? this.#document : this.#envelope).add(chunk.subarray(start));
    return documents;
  }

  /**
   * @returns the body with an empty list
   * @throws ApiProblem
   */
  end(): Buffer {
    const envelope = this.#envelope.take();
    if (envelope === null)
      throw invalidBody("", `has more than ${this.#envelope.limit} bytes outside of ${this.#field}`);
    return envelope;
  }

  #endDocument(): (Buffer | null)[] {
    const bytes = this.#document.take();
    const isOnly = this.#list === "after" && this.count === 0;
    if (isOnly && bytes !== null && !/[^ \t\r\n]/.test(bytes.toString("latin1"))) return [];
    if ((this.count += 1) <= this.#options.maxBatchSize) return [bytes];
    throw invalidBody(this.#field, `has more items than ${describeBatchLimit(this.#options)}`);
  }

  /** Returns the position of the next opening bracket, comma or end of a value of the top-level object, or -1. */
  #findDelimiter(chunk: Buffer, from: number): number {
    let at = from;
    for (; at < chunk.length; at += 1) {
      const byte = chunk[at] as number;
      // Most bytes are digits or lowercase letters.
      if ((byte > comma && byte < openBracket) || (byte > closeBracket && byte < openBrace)) continue;
      if (byte === quote) this.#isInString = !this.#isInString;
      else if (this.#isInString) at += Number(byte === backslash);
      else if (byte === openBrace || byte === openBracket) {
        if ((this.#depth += 1) === 2 && byte === openBracket) return at;
      } else if (byte === closeBrace || byte === closeBracket) {
        if ((this.#depth -= 1) === 1) return at;
      } else if (byte === comma && this.#depth === 2) return at;
    }
    this.#skip = at - chunk.length;
    return -1;
  }
}
