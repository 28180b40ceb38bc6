/** The searches, lists and counts of the Weaviate engine. */
import { isDateField } from "@quorumkit/schema/internal/workloads/vectors/dates.ts";
import { listConditions } from "@quorumkit/schema/internal/workloads/vectors/filter.ts";
import type { JsonParts } from "../../../http/send-json.ts";
import { toChunks } from "../chunks.ts";
import { countListed } from "../count.ts";
import type { CountQuery, IndexQuery, ListQuery } from "../local-index/protocol.ts";
import { Pacer } from "../pacer.ts";
import { invalidBody, vectorProblem } from "../problems.ts";
import { DocumentList, renderDocument } from "../render.ts";
import type { DocumentView, Filter } from "../types.ts";
import { listVersions } from "./listing.ts";
import type { Version } from "./objects.ts";
import { ClassReader, type ClassReaderDeps } from "./class-reader.ts";
import { describeRejections } from "./rejections.ts";
import { Search } from "./search.ts";

export class Queries {
  readonly #deps: ClassReaderDeps;

  constructor(deps: ClassReaderDeps) {
    this.#deps = deps;
  }

  /** @returns a JSON array */
  async search(query: IndexQuery): Promise<JsonParts> {
    const { mirror, settings } = this.#deps;
    const collection = mirror.collectionsByUid.get(query.uid);
    if (collection === undefined)
      throw vectorProblem("collection-not-found", "the collection was deleted during the request");
    if (query.sparse !== undefined) {
      const alternative =
        "search by keyword with POST /api/v1/search, or use a cluster with vectors.weaviate.enabled: false";
      throw invalidBody("", `Weaviate stores sparse vectors, but cannot search them; ${alternative}`);
    }
    const reader = this.#open(query, query.text !== null && query.match !== "any");
    const listPage = (after: string, limit: number): Promise<Version[]> =>
      listVersions(this.#deps, reader, { ...query, after, limit });
    return new Search(reader, collection, query, settings().search.ef, listPage).run();
  }

  async list(query: ListQuery, view: DocumentView): Promise<{ documents: JsonParts; last: string | null }> {
    using pacer = new Pacer(query.deadline, false);
    const reader = this.#openComplete(query);
    const versions = await listVersions(this.#deps, reader, { ...query, limit: query.limit + 1 });
    const documents = new DocumentList();
    for (const page of toChunks(versions.slice(0, query.limit))) {
      for (const [at, document] of (await reader.load(page, view.includeVector)).entries()) {
        if (document !== undefined) documents.add(renderDocument(page[at]?.id ?? "", document, view));
        if (pacer.isDue) await pacer.pause();
      }
    }
    return {
      documents: documents.finish(),
      last: versions.length > query.limit ? (versions.at(-2)?.id ?? null) : null,
    };
  }

  async listVersions(query: ListQuery): Promise<Version[]> {
    return listVersions(this.#deps, this.#openComplete(query), query);
  }

  async count(query: CountQuery): Promise<number> {
    const count = await this.#openComplete(query).count();
    return count ?? countListed((after, limit) => this.listVersions({ ...query, after, limit }));
  }

  #openComplete(query: CountQuery): ClassReader {
    const rejections = this.#deps.mirror.rejected.get(query.uid);
    if (rejections === undefined) return this.#open(query, false);
    throw vectorProblem(
      "index-unavailable",
      `the result could be incomplete, because ${describeRejections(rejections, query.hidesIds)}`,
    );
  }

  #open(query: CountQuery, needsAllWords: boolean): ClassReader {
    const reader = new ClassReader(this.#deps, query);
    if (reader.class.generation > 0 || !(needsAllWords || needsFormat3(query.filter))) return reader;
    throw new Error(
      "date ranges, filters on content, and `match` other than any, are available once all nodes are upgraded and the collection has been rebuilt",
    );
  }
}

function needsFormat3(filter: Filter | null): boolean {
  return listConditions(filter).some(
    (condition) => condition.operator === "content" || ("field" in condition && isDateField(condition.field)),
  );
}
