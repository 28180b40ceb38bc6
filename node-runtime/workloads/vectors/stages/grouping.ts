/** Finds the best groups of documents that share a value, and the best documents of each, such as the best chunks of each file. */
import { allOf, hasAnyValue, toValueLists } from "@quorumkit/schema/internal/workloads/vectors/filter.ts";
import type { Filter } from "../types.ts";
import type { Grouping, Ranked, StageSource } from "./types.ts";

type GroupId = NonNullable<Ranked["group"]>;
type Groups = Map<GroupId, Ranked[]>;

export interface GroupSearch extends Grouping {
  readonly source: StageSource;
  /** The number of groups. */
  readonly limit: number;
  /** How many documents `rank` returns, if there are that many. At least `size`. */
  readonly depth: number;
  readonly rank: (filter: Filter | null) => Promise<Ranked[]>;
}

/** Groups one complete ranking. The groups are in the order of their best documents. */
export async function groupRanking(
  search: Omit<GroupSearch, "rank" | "depth">,
  hits: readonly Ranked[],
): Promise<Ranked[]> {
  const groups: Groups = new Map();
  await collect(search, hits, groups);
  return [...groups.values()].flat();
}

/** One large group can fill a ranking. So further searches look for the missing groups, and then fill the incomplete ones. */
export async function searchGroups(search: GroupSearch): Promise<Ranked[]> {
  const { field, size, limit, depth, rank } = search;
  const groups: Groups = new Map();
  const ungrouped: string[] = [];
  let incomplete: GroupId[] = [];
  // The first search needs no filter if most documents have the field.
  for (let filter: Filter | null = null; groups.size < limit;) {
    const hits = await rank(filter);
    const known = groups.size;
    ungrouped.push(...(await collect(search, hits, groups)));
    if (hits.length < depth) break;
    incomplete.push(...[...groups].slice(known).flatMap(([id, members]) => (members.length < size ? id : [])));
    filter = allOf([
      {
        operator: "or",
        filters: toValueLists(field, listIndexed(groups)).map((list) => ({ operator: "except", ...list })),
      },
      { operator: "not", filter: { operator: "ids", ids: [...ungrouped] } },
    ]);
  }
  while (incomplete.length > 0) {
    // With so few groups, each search fills one or finds all their documents.
    const values = incomplete.slice(0, Math.floor(depth / size));
    const hits = await rank(hasAnyValue(field, values));
    const refilled: Groups = new Map();
    await collect({ ...search, limit: values.length }, hits, refilled, new Set(values));
    for (const [id, members] of refilled) groups.set(id, members);
    const retry = hits.length < depth ? [] : values.filter((id) => refilled.get(id)?.length !== size);
    incomplete = [...retry, ...incomplete.slice(values.length)];
  }
  return [...groups.values()].flat();
}

/**
 * Adds the groups that start in this ranking, up to the limit.
 * @returns the IDs of the documents that are in none of them
 */
async function collect(
  { source, field, size, limit }: Omit<GroupSearch, "rank" | "depth">,
  hits: readonly Ranked[],
  groups: Groups,
  wanted?: ReadonlySet<GroupId>,
): Promise<string[]> {
  const known = new Set(groups.keys());
  const byId = new Map(hits.map((hit) => [hit.id, hit]));
  const ungrouped: string[] = [];
  let open = limit - groups.size;
  for await (const { id, values } of source.readField([...byId.keys()], field)) {
    const own = [...new Set(values.scalars)]
      .filter(isGroupId)
      .filter((group) => wanted?.has(group) ?? !known.has(group));
    if (own.length === 0) ungrouped.push(id);
    for (const group of own) {
      if (!groups.has(group) && groups.size < limit) groups.set(group, []);
      const members = groups.get(group);
      if (members === undefined || members.length === size) continue;
      if (members.push({ ...(byId.get(id) as Ranked), group }) === size) open -= 1;
    }
    if (open === 0) break;
  }
  return ungrouped;
}

/** An integer beyond 2^53 is indexed both exactly and rounded. */
function listIndexed(groups: Groups): GroupId[] {
  return [...groups.keys()].flatMap<GroupId>((id) => (typeof id === "bigint" ? [id, Number(id)] : [id]));
}

function isGroupId(value: unknown): value is GroupId {
  return typeof value === "string" || typeof value === "bigint" || Number.isSafeInteger(value);
}
