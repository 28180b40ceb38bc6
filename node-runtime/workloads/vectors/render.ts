/** Renders documents as JSON text. The metadata is already text, so it is not parsed again. */
import { setImmediate } from "node:timers/promises";
import type { JsonParts } from "../../http/send-json.ts";
import { ApiProblem } from "../../http/problem.ts";
import { parseExact } from "./exact-json.ts";
import { decodeSparse, encodeVector, readContent, type StoredDocument, toBytes } from "./layout.ts";
import type { DocumentView } from "./types.ts";

export const maxResponseLength = 64 * 1024 * 1024;

/** @param scores JSON members to put after the ID, each followed by a comma */
export function renderDocument(id: string, document: StoredDocument, view: DocumentView, scores = ""): string {
  const content = JSON.stringify(readContent(document.content));
  const vector = view.includeVector
    ? `,"vector":${(view.encodesVector ? encodeVector : renderVector)(document.vector)}${renderSparse(document)}`
    : "";
  return `{"id":${JSON.stringify(id)},${scores}"content":${content},"${view.metadataField}":${document.metadata}${vector}}`;
}

/** For a view that omits the body. */
export function renderHit(id: string, scores: string): string {
  return `{${scores}"id":${JSON.stringify(id)}}`;
}

function renderSparse({ sparse }: StoredDocument): string {
  if (sparse === undefined) return "";
  const members = Object.entries(sparse).map(([name, encoded]) => {
    const { indices, values } = decodeSparse(encoded);
    return `${JSON.stringify(name)}:{"indices":[${indices.join()}],"values":${renderVector(values)}}`;
  });
  return `,"sparse_vectors":{${members.join()}}`;
}

const partLength = 256 * 1024;

/** Collects the documents of one response, and limits their size. */
export class DocumentList {
  size = 0;
  readonly #parts: Uint8Array[] = [];
  #current = "[";
  #length = 0;

  add(rendered: string): void {
    this.#length += rendered.length;
    if (this.#length > maxResponseLength) {
      throw new ApiProblem(
        "invalid-request",
        `the response would exceed 64 MiB; request at most ${this.size} documents`,
      );
    }
    this.#current += this.size === 0 ? rendered : `,${rendered}`;
    this.size += 1;
    if (this.#current.length < partLength) return;
    this.#parts.push(Buffer.from(this.#current));
    this.#current = "";
  }

  /** @returns a JSON array */
  finish(): JsonParts {
    return [...this.#parts, `${this.#current}]`];
  }
}

/** Returns the documents of a {@link DocumentList}. */
export async function parseList<Item>(parts: JsonParts): Promise<Item[]> {
  const items: Item[] = [];
  for (const [at, part] of parts.entries()) {
    // Parsing a large result at once would block other requests.
    if (at > 0) await setImmediate();
    // Only the last part is a string, and has the closing bracket.
    const text = typeof part === "string" ? part : `${toBytes(part).toString()}]`;
    items.push(...(parseExact(text.startsWith("[") ? text : `[${text.replace(/^,/, "")}`) as Item[]));
  }
  return items;
}

export function renderVector(vector: Float32Array | null): string {
  return vector === null ? "null" : JSON.stringify(Array.from(vector, shortenFloat32));
}

const exactPowers = Array.from({ length: 23 }, (_, exponent) => Number(`1e${exponent}`));

/** Returns a short decimal that rounds to the same float32, so that 0.1 is not returned as 0.10000000149011612. */
function shortenFloat32(value: number): number {
  if (value === 0) return 0;
  const exponent = Math.floor(Math.log10(Math.abs(value)));
  for (let digits = 6; digits <= 9; digits += 1) {
    const scale = exactPowers[digits - 1 - exponent];
    // Arithmetic is several times faster than formatting.
    const short = scale === undefined ? Number(value.toPrecision(digits)) : Math.round(value * scale) / scale;
    if (Math.fround(short) === value) return short;
  }
  return Number(value.toPrecision(9));
}
