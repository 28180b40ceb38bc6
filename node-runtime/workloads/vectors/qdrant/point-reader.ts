/** The reads of one request from one collection. */
import { allOf } from "@quorumkit/schema/internal/workloads/vectors/filter.ts";
import { toChunks } from "../chunks.ts";
import { collectionNotFound } from "../problems.ts";
import type { ConsistencyLevel } from "../read-barrier.ts";
import type { Reader } from "../reader.ts";
import type { Scope } from "../scope.ts";
import type { Collection, Filter } from "../types.ts";
import { pointNotFound } from "./errors.ts";
import { type Point, readPoints, toDocumentView } from "./points.ts";

export interface ReadRequest {
  readonly scope: Scope;
  /** Of a collection or an alias. */
  readonly name: string;
  readonly level: ConsistencyLevel | undefined;
  readonly signal?: AbortSignal;
}

export class PointReader {
  readonly collection: Collection;
  readonly #reader: Reader;
  readonly #request: ReadRequest;

  private constructor(reader: Reader, request: ReadRequest, collection: Collection) {
    this.#reader = reader;
    this.#request = request;
    this.collection = collection;
  }

  /**
   * Follows an alias once, so that a response never mixes two collections.
   * @throws ApiProblem if the collection does not exist
   */
  static async open(reader: Reader, request: ReadRequest): Promise<PointReader> {
    const collection = await reader.findCollection(request.scope, request.name, request.level);
    if (collection === undefined) throw collectionNotFound(request.name);
    return new PointReader(reader, request, collection);
  }

  listIds(filter: Filter | null, after: string, limit: number): Promise<string[]> {
    const { scope, level, signal } = this.#request;
    signal?.throwIfAborted();
    return this.#reader.listIds(scope, this.collection.name, { filter, after, limit }, level);
  }

  /** Returns those of the IDs that exist and match the filter. */
  async selectIds(ids: readonly string[], filter: Filter | null = null): Promise<string[]> {
    const found: string[] = [];
    for (const chunk of toChunks(ids, 1_000))
      found.push(...(await this.listIds(allOf([{ operator: "ids", ids: chunk }, filter]), "", chunk.length)));
    return found;
  }

  /**
   * @param ids those that can stand for one point
   * @throws ApiProblem if none exists
   */
  async get(ids: readonly string[]): Promise<Point> {
    const { done, value } = await this.read(ids, true).next();
    if (done === true) throw pointNotFound(ids);
    return value;
  }

  /** Yields the points in the given order, except those that do not exist or do not match the filter. */
  async *read(
    ids: readonly string[],
    includeVector: boolean,
    filter: Filter | null = null,
  ): AsyncGenerator<Point, void> {
    const { scope, level, signal } = this.#request;
    for (const chunk of toChunks(ids)) {
      signal?.throwIfAborted();
      const query = { filter: allOf([{ operator: "ids", ids: chunk }, filter]), after: "", limit: chunk.length };
      const { documents } = await this.#reader.list(
        scope,
        this.collection.name,
        query,
        toDocumentView(includeVector),
        level,
      );
      const found = new Map((await readPoints(documents)).map((point) => [point.id, point]));
      yield* chunk.flatMap((id) => found.get(id) ?? []);
    }
  }
}
