/**
 * Sorts documents by a field. Weaviate cannot sort by metadata, but both engines have an index for ranges. So a binary search
 * finds a range that has the first documents and few others, and only those are read.
 */
import { toDateField } from "@quorumkit/schema/internal/workloads/vectors/dates.ts";
import { allOf } from "@quorumkit/schema/internal/workloads/vectors/filter.ts";
import { compareKeys } from "../../../store/keys.ts";
import { fromSortKey, toSortKey } from "../sort-key.ts";
import type { Bound, Filter } from "../types.ts";
import type { Order, Ranked, StageSource } from "./types.ts";

/** Reading this many further documents is cheaper than more steps of the search. */
const maxSurplus = 200;

/**
 * Equal values are in the order of the IDs.
 * @param isDistinct whether a document appears only for its first value, instead of once for each
 */
export async function rankByField(
  source: StageSource,
  order: Order,
  filter: Filter | null,
  count: number,
  isDistinct: boolean,
): Promise<Ranked[]> {
  const { field, isDescending } = order;
  // Multiplied by the sign, the values are ascending.
  const sign = isDescending ? -1 : 1;
  const start = order.start === undefined ? -Number.MAX_VALUE : sign * order.start;
  const listUpTo = (end: number, limit: number): Promise<string[]> => {
    const bounds: Bound[] = [
      { operator: ">=", value: isDescending ? -end : start },
      { operator: "<=", value: isDescending ? -start : end },
    ];
    const filters = [field, toDateField(field)].map((name): Filter => ({ operator: "range", field: name, bounds }));
    return source.listIds(allOf([filter, { operator: "or", filters }]), limit);
  };
  const hits: (Ranked & { order_value: number })[] = [];
  for await (const { id, values } of source.readField(await findFirst(listUpTo, start, count), field)) {
    const numbers = [...values.scalars.filter((value) => typeof value === "number"), ...values.dates];
    const own = [...new Set(numbers)].filter((value) => sign * value >= start);
    const shown = isDistinct ? own.sort((left, right) => sign * (left - right)).slice(0, 1) : own;
    hits.push(...shown.map((value) => ({ id, score: 1, order_value: value })));
    if (hits.length > 4 * (count + maxSurplus)) keepFirst();
  }
  keepFirst();
  return hits;

  function keepFirst(): void {
    hits.sort((left, right) => sign * (left.order_value - right.order_value) || compareKeys(left.id, right.id));
    hits.splice(count);
  }
}

/** Returns IDs that include those of the first `count` documents. */
async function findFirst(
  listUpTo: (end: number, limit: number) => Promise<string[]>,
  start: number,
  count: number,
): Promise<string[]> {
  const limit = count + maxSurplus;
  // Too few documents have a value up to `low`, and too many up to `high`.
  let low = { key: toSortKey(start) - 1n, ids: [] as string[] };
  let high = { key: toSortKey(Number.MAX_VALUE), ids: await listUpTo(Number.MAX_VALUE, limit) };
  while (high.ids.length === limit && high.key - low.key > 1n) {
    const key = (low.key + high.key) / 2n;
    const ids = await listUpTo(fromSortKey(key), limit);
    if (ids.length < count) low = { key, ids };
    else high = { key, ids };
  }
  return [...new Set([...low.ids, ...high.ids])];
}
