/** Lists points in Qdrant's order: integer IDs by value, then the others. The store has them in byte order, with 10 before 2. */
import type { Filter } from "../types.ts";
import { isInteger, maxInteger, parseId, renderId } from "./ids.ts";
import type { Point } from "./points.ts";
import type { PointReader } from "./point-reader.ts";

/**
 * It would take a scan to learn that a large collection has no integer IDs. So if its first IDs have none, all points are listed
 * in byte order. The offsets then have this prefix, which no ID can have.
 */
const byteOrderPrefix = "\u0001";
const probeSize = 5_000;

/** Sorts just before the digits. */
const beforeDigits = "/\u{10FFFF}";

const windowSize = 1_000;
const maxPageSize = 10_000;

export class Scroll {
  /** As JSON text, after {@link Scroll.run} has ended. */
  nextOffset = "null";
  readonly #reader: Pick<PointReader, "listIds" | "selectIds" | "read">;
  readonly #filter: Filter | null;
  readonly #limit: number;
  #isByteOrder = false;

  constructor(reader: Pick<PointReader, "listIds" | "selectIds" | "read">, filter: Filter | null, limit: number) {
    this.#reader = reader;
    this.#filter = filter;
    this.#limit = limit;
  }

  /** @param offset the first ID, as in the request */
  async *run(offset: unknown, includeVector: boolean): AsyncGenerator<Point, void> {
    let pending: string[] = [];
    let count = 0;
    for await (const id of this.#listIds(offset ?? null)) {
      if (count === this.#limit) {
        this.nextOffset = this.#isByteOrder ? JSON.stringify(byteOrderPrefix + id) : renderId(id);
        break;
      }
      count += 1;
      if (pending.push(id) < windowSize) continue;
      yield* this.#reader.read(pending, includeVector, this.#filter);
      pending = [];
    }
    yield* this.#reader.read(pending, includeVector, this.#filter);
  }

  async *#listIds(offset: unknown): AsyncGenerator<string, void> {
    if (offset === null) {
      const first = await this.#reader.listIds(null, beforeDigits, probeSize);
      const hasIntegers = first.some(isInteger);
      this.#isByteOrder = !hasIntegers && (first[probeSize - 1] ?? ":") < ":";
      yield* hasIntegers ? this.#listFromInteger(0n) : this.#listOthers("");
      return;
    }
    this.#isByteOrder = typeof offset === "string" && offset.startsWith(byteOrderPrefix);
    const forms = parseId("offset", this.#isByteOrder ? (offset as string).slice(1) : offset);
    const literal = forms.at(-1) ?? "";
    if (!this.#isByteOrder && isInteger(literal)) {
      yield* this.#listFromInteger(BigInt(literal));
      return;
    }
    const existing = await this.#reader.selectIds(forms, this.#filter);
    const start = existing.includes(literal) ? literal : existing[0];
    if (start !== undefined) yield start;
    yield* this.#listOthers(start ?? literal);
  }

  async *#listOthers(after: string): AsyncGenerator<string, void> {
    for await (const id of this.#scan(after)) if (this.#isByteOrder || !isInteger(id)) yield id;
  }

  async *#listFromInteger(first: bigint): AsyncGenerator<string, void> {
    let next = first;
    // Integer IDs are mostly consecutive, so the next ones can be guessed.
    for (let size = Math.min(this.#limit + 1, windowSize), found = 1; found > 0; size = windowSize) {
      const window = Array.from({ length: size }, (_, at) => String(next + BigInt(at))).filter(isInteger);
      const existing = new Set(await this.#reader.selectIds(window, this.#filter));
      yield* window.filter((id) => existing.has(id));
      next += BigInt(size);
      found = existing.size;
    }
    // Integers with the same number of digits are in order, so there is a scan for each number of digits.
    let after = String(next - 1n < maxInteger ? next - 1n : maxInteger);
    let hasOthers = false;
    for (let digits = after.length; digits !== Infinity; after = "") {
      let longer = after === "" ? Infinity : digits + 1;
      for await (const id of this.#scan(after)) {
        if (!isInteger(id)) hasOthers = true;
        else if (id.length === digits) yield id;
        else if (id.length > digits) longer = Math.min(longer, id.length);
      }
      digits = longer;
    }
    if (hasOthers) yield* this.#listOthers("");
  }

  async *#scan(start: string): AsyncGenerator<string, void> {
    for (let after = start, size = Math.min(this.#limit + 1, maxPageSize); ; size = Math.min(4 * size, maxPageSize)) {
      const page = await this.#reader.listIds(this.#filter, after, size);
      yield* page;
      if (page.length < size) return;
      after = page.at(-1) ?? "";
    }
  }
}
