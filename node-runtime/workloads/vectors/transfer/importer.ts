/** Imports an export into a new collection, which serves no requests until it has all documents. */
import { randomBytes } from "node:crypto";
import { toProblem } from "../../../http/error-handlers.ts";
import { ApiProblem } from "../../../http/problem.ts";
import type { StoredCollection } from "../collections.ts";
import type { WriteParser } from "../input/write-parser.ts";
import { collectionExists } from "../problems.ts";
import { requireName, requireNoFilter, type Scope } from "../scope.ts";
import type { Collection } from "../types.ts";
import type { WriteOptions, Writer, WriterDeps } from "../writer.ts";
import { invalidLine, type Line, parseHeader, parseTrailer, splitLines } from "./format.ts";

interface ImporterDeps extends WriterDeps {
  readonly writer: Writer;
  readonly parser: WriteParser;
}

type ImportOptions = Omit<WriteOptions, "partial">;

const batchLimits = { documents: 1_000, bytes: 2 * 1024 * 1024 };

export class Importer {
  readonly #deps: ImporterDeps;

  constructor(deps: ImporterDeps) {
    this.#deps = deps;
  }

  /** @returns the number of documents */
  async import(scope: Scope, name: string, body: AsyncIterable<Buffer>, options: ImportOptions): Promise<number> {
    const { collections, barrier, now } = this.#deps;
    requireName(scope, name);
    requireNoFilter(scope, "import collections");
    const lines = splitLines(body);
    try {
      const { value: first } = await lines.next();
      if (first === undefined) throw invalidLine(1, "must be the header of an export, but the body is empty");
      const identity = { name, uid: randomBytes(8).toString("hex"), createdAt: new Date(now()).toISOString() };
      const definition = { ...identity, ...parseHeader(first), isImporting: true } as const;
      let collection: StoredCollection | undefined;
      let count: number;
      try {
        collection = await collections.insert(definition);
        if (collection === undefined) throw collectionExists(name);
        count = await this.#load(collection, first.number, lines, options);
      } catch (error) {
        await this.#discard(definition);
        throw error;
      }
      await barrier.acknowledge(await collections.completeImport(collection));
      return count;
    } finally {
      await lines.return();
    }
  }

  /** @param last the number of the previous line */
  async #load(
    collection: StoredCollection,
    last: number,
    lines: AsyncIterable<Line>,
    options: ImportOptions,
  ): Promise<number> {
    let batch: Line[] = [];
    let bytes = 0;
    let count = 0;
    let end: { line: number; documents: number } | undefined;
    for await (const line of lines) {
      if (end !== undefined) throw invalidLine(line.number, `follows the trailer in line ${end.line}`);
      last = line.number;
      const documents = parseTrailer(line);
      if (documents !== undefined) {
        end = { line: line.number, documents };
      } else if (line.isTerminated) {
        batch.push(line);
        count += 1;
        if ((bytes += line.bytes.length) < batchLimits.bytes && batch.length < batchLimits.documents) continue;
        await this.#write(collection, batch, options);
        batch = [];
        bytes = 0;
      }
    }
    await this.#write(collection, batch, options);
    if (end === undefined) throw invalidLine(last, 'the file is truncated: it ends without the trailer {"end":…}');
    if (end.documents === count) return count;
    throw invalidLine(end.line, `the trailer counts ${end.documents} documents, but the file has ${count}`);
  }

  async #write(collection: StoredCollection, lines: readonly Line[], options: ImportOptions): Promise<void> {
    const { parser, writer, settings } = this.#deps;
    try {
      const parseOptions = {
        kind: "batch",
        maxBatchSize: lines.length,
        compression: settings().compression,
        allowsEmpty: true,
      } as const;
      const items = await parser.parsePart(
        lines.map(({ bytes }) => bytes),
        0,
        parseOptions,
      );
      await writer.write(
        null,
        collection,
        { kind: "batch", collection: undefined, ...items },
        { ...options, partial: false },
      );
    } catch (error) {
      throw locate(toProblem(error), lines);
    }
  }

  /** If this fails too, the collection keeps the status `importing`. */
  async #discard(collection: Collection): Promise<void> {
    await this.#deps.collections.drop(collection).catch((error: unknown) => {
      this.#deps.log.warn(
        { err: error, collection: collection.name },
        "cannot delete the collection of a failed import",
      );
    });
  }
}

/** Converts the problem of a batch to one that names the line. */
function locate(problem: ApiProblem, lines: readonly Line[]): ApiProblem {
  // The documents that were written are deleted again.
  if ("written" in problem.members) return locate(toProblem(problem.cause), lines);
  const { code, title, statusCode: status, headers } = problem;
  const { errors, ...members } = problem.members;
  const [first] = (errors ?? []) as { field: string; message: string; id?: string | null }[];
  const [, index = 0, field] = /^documents\[(\d+)\]\.?(.*)$/s.exec(first?.field ?? "") ?? [];
  const line = lines[Number(index)]?.number;
  const id = typeof first?.id === "string" ? ` (ID ${JSON.stringify(first.id)})` : "";
  const detail = [`line ${line}${first === undefined ? " or later" : id}`, field, first?.message ?? problem.message];
  return new ApiProblem({ code, title, status }, detail.filter(Boolean).join(": "), {
    headers,
    members: { ...members, line },
    cause: problem.cause,
  });
}
