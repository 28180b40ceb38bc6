/** Renders documents as JSON text. The metadata is already text, so it is not parsed again. */
import { ApiProblem } from "../../http/problem.ts";
import { readContent, type StoredDocument } from "./layout.ts";
import type { DocumentView } from "./types.ts";

const maxResponseLength = 64 * 1024 * 1024;

/** @param scores JSON members to put after the ID, each followed by a comma */
export function renderDocument(id: string, document: StoredDocument, view: DocumentView, scores = ""): string {
  const content = JSON.stringify(readContent(document.content));
  const vector = view.includeVector ? `,"vector":${renderVector(document.vector)}` : "";
  return `{"id":${JSON.stringify(id)},${scores}"content":${content},"${view.metadataField}":${document.metadata}${vector}}`;
}

/** Collects the documents of one response, and limits their size. */
export class DocumentList {
  readonly #items: string[] = [];
  #length = 0;

  get size(): number {
    return this.#items.length;
  }

  add(rendered: string): void {
    this.#length += rendered.length;
    if (this.#length > maxResponseLength) {
      throw new ApiProblem(
        "invalid-request",
        `the response would exceed 64 MiB; request at most ${this.size} documents`,
      );
    }
    this.#items.push(rendered);
  }

  toString(): string {
    return `[${this.#items.join(",")}]`;
  }
}

function renderVector(vector: Float32Array | null): string {
  return vector === null ? "null" : JSON.stringify(Array.from(vector, shortenFloat32));
}

/** Returns a short decimal that rounds to the same float32, so that 0.1 is not returned as 0.10000000149011612. */
function shortenFloat32(value: number): number {
  for (let digits = 6; digits < 9; digits += 1) {
    const short = Number(value.toPrecision(digits));
    if (Math.fround(short) === value) return short;
  }
  return Number(value.toPrecision(9));
}
