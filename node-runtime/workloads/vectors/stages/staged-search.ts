/** Runs a search that takes several queries of the engine. The stages rank only IDs, and the final documents are read once. */
import { toDateField } from "@quorumkit/schema/internal/workloads/vectors/dates.ts";
import { allOf } from "@quorumkit/schema/internal/workloads/vectors/filter.ts";
import type { JsonParts } from "../../../http/send-json.ts";
import { toChunks } from "../chunks.ts";
import type { VectorEngine } from "../engine.ts";
import { stringifyExact } from "../exact-json.ts";
import { visitFields } from "../input/metadata.ts";
import type { CountQuery } from "../local-index/protocol.ts";
import { tooManyResults } from "../problems.ts";
import { DocumentList, parseList } from "../render.ts";
import type { Distance, DocumentView, Filter } from "../types.ts";
import { fuseRankings } from "./fusion.ts";
import { groupRanking, searchGroups } from "./grouping.ts";
import { rankByField } from "./ordering.ts";
import type { FieldValues, Grouping, Ranked, Similarity, Stage, StageSource } from "./types.ts";

export interface Page {
  readonly filter: Filter | null;
  readonly offset: number;
  readonly limit: number;
  readonly view: DocumentView;
}

export interface StagedSearchDeps {
  readonly engine: Pick<VectorEngine, "list" | "listRevisions">;
  /** Its filter is that of the API key. */
  readonly query: CountQuery;
  readonly metric: Distance;
  readonly maxResults: number;
  /** Adds the filter of the API key. */
  readonly search: (ranking: Similarity, page: Page) => Promise<JsonParts>;
}

const metadataView: DocumentView = { includeVector: false, metadataField: "metadata" };

/** The documents that a prefetch stage ranks at least, if the results are grouped. */
const groupedPrefetch = 1_000;
const minGroupDepth = 32;

export function meetsThreshold({ score, distance }: Ranked, { ranking, threshold }: Stage, metric: Distance): boolean {
  if (threshold === undefined) return true;
  if (ranking.type === "fusion") return score >= threshold;
  return metric === "l2" && distance !== undefined ? distance < threshold : score > threshold;
}

export class StagedSearch implements StageSource {
  readonly #deps: StagedSearchDeps;
  /** How many documents each search for groups ranks. 0 without groups. */
  #groupDepth = 0;

  constructor(deps: StagedSearchDeps) {
    this.#deps = deps;
  }

  /** @returns a JSON array */
  async run(stage: Stage, offset: number, grouping: Grouping | undefined, view: DocumentView): Promise<JsonParts> {
    const hits = await (grouping === undefined ? this.#rank(stage, null, offset) : this.#group(stage, grouping));
    const results = new DocumentList();
    for (const chunk of toChunks(hits)) {
      const documents = await this.#load(
        chunk.map(({ id }) => id),
        stage.filter,
        view,
      );
      for (const hit of chunk)
        if (documents.has(hit.id)) results.add(stringifyExact({ ...hit, ...documents.get(hit.id) }));
    }
    return results.finish();
  }

  async listIds(filter: Filter | null, limit: number): Promise<string[]> {
    const { engine, query } = this.#deps;
    const found = await engine.listRevisions({ ...query, filter: allOf([query.filter, filter]), after: "", limit });
    return found.map(({ id }) => id);
  }

  async *readField(ids: readonly string[], field: string): AsyncGenerator<{ id: string; values: FieldValues }, void> {
    const dateField = toDateField(field);
    for (const chunk of toChunks(ids)) {
      const documents = await this.#load(chunk, null, metadataView);
      for (const id of chunk.filter((each) => documents.has(each))) {
        const values = { scalars: [] as unknown[], dates: [] as number[] };
        visitFields(documents.get(id)?.metadata ?? {}, (name, value) => {
          if (name === field) values.scalars.push(value);
          else if (name !== dateField) return;
          else if (typeof value === "number") values.dates.push(value);
          // The digits of a large integer follow its rounded value.
          else values.scalars.splice(-1, 1, BigInt(String(value)));
        });
        yield { id, values };
      }
    }
  }

  async #load(
    ids: readonly string[],
    filter: Filter | null,
    view: DocumentView,
  ): Promise<Map<string, { metadata?: object }>> {
    const { engine, query } = this.#deps;
    const selected = allOf([{ operator: "ids", ids }, query.filter, filter]);
    const { documents } = await engine.list({ ...query, filter: selected, after: "", limit: ids.length }, view);
    return new Map(
      (await parseList<{ id: string; metadata?: object }>(documents)).map((document) => [document.id, document]),
    );
  }

  /** @param outer the filter of the later stages */
  async #rank({ ranking, prefetch, filter: own, limit }: Stage, outer: Filter | null, offset = 0): Promise<Ranked[]> {
    let filter = allOf([outer, own]);
    const rankings: Ranked[][] = [];
    for (const stage of prefetch) rankings.push(await this.#prefetch(stage, filter));
    if (ranking.type === "fusion") return fuseRankings(rankings, ranking).slice(offset, offset + limit);
    const isRescoring = prefetch.length > 0;
    if (isRescoring) filter = { operator: "ids", ids: [...new Set(rankings.flat().map(({ id }) => id))] };
    if (ranking.type === "order")
      return (await rankByField(this, ranking, filter, offset + limit, this.#groupDepth > 0)).slice(offset);
    const view = { ...metadataView, omitsBody: true } as const;
    return parseList(
      await this.#deps.search({ ...ranking, ...(isRescoring && { exact: true }) }, { filter, offset, limit, view }),
    );
  }

  async #prefetch(stage: Stage, filter: Filter | null): Promise<Ranked[]> {
    const { maxResults, metric } = this.#deps;
    const least = this.#groupDepth > 0 ? Math.max(this.#groupDepth, groupedPrefetch) : 0;
    const limit = Math.min(Math.max(stage.limit, least), maxResults);
    const hits = (await this.#rank({ ...stage, limit }, filter)).filter((hit) => meetsThreshold(hit, stage, metric));
    if (stage.limit > maxResults && hits.length === maxResults)
      throw tooManyResults("the limit of a prefetch", maxResults);
    return hits;
  }

  async #group(stage: Stage, grouping: Grouping): Promise<Ranked[]> {
    const { maxResults } = this.#deps;
    const search = { ...grouping, source: this, limit: stage.limit, size: Math.min(grouping.size, maxResults) };
    const depth = Math.min(Math.max(search.limit * search.size, minGroupDepth), maxResults);
    this.#groupDepth = depth;
    if (stage.prefetch.length === 0)
      return searchGroups({ ...search, depth, rank: (filter) => this.#rank({ ...stage, limit: depth }, filter) });
    // Further filters would change the fused scores, so there is only one ranking.
    return groupRanking(search, await this.#rank({ ...stage, limit: maxResults }, null));
  }
}
