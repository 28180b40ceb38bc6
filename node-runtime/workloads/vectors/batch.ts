/** Tracks which documents of a write request have been rejected. */
import type { DocumentError, DocumentInput, ParsedWrite } from "./input/documents.ts";

export interface WriteResult {
  readonly written: number;
  /** By position in the request. Null for a rejected document. */
  readonly ids: (string | null)[];
  readonly errors: DocumentError[];
}

/** The documents of a request that have passed the checks so far. */
export class Batch {
  readonly request: ParsedWrite;
  readonly #errors: DocumentError[];
  readonly #accepted: Set<DocumentInput>;
  readonly #byId: Map<string, DocumentInput[]>;

  constructor(request: ParsedWrite) {
    this.request = request;
    this.#errors = [...request.errors];
    this.#accepted = new Set(request.documents);
    this.#byId = Map.groupBy(request.documents, ({ id }) => id);
  }

  get errors(): DocumentError[] {
    return this.#errors.sort((left, right) => left.index - right.index);
  }

  /** Of several documents with one ID, the last is written. */
  list(): DocumentInput[] {
    return [...new Map(Array.from(this.#accepted, (document) => [document.id, document])).values()];
  }

  reject(document: DocumentInput, field: string, message: string): void {
    if (this.#accepted.delete(document)) this.#errors.push(toError(document, field, message));
  }

  rejectId(id: string, field: string, message: string): void {
    for (const document of this.#byId.get(id) ?? []) this.reject(document, field, message);
  }

  toResult(written: number): WriteResult {
    const ids = Array.from<unknown, string | null>({ length: this.request.count }, () => null);
    for (const { index, id } of this.#accepted) ids[index] = id;
    return { written, ids, errors: this.errors };
  }
}

export function toError({ index, id, hasId }: DocumentInput, field: string, message: string): DocumentError {
  return { index, id: hasId ? id : null, field, message };
}
