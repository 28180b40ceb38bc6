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

/** The index rounds integers beyond 2^53, so their order needs all documents with the same rounded value. This is twice as many as 64 bits can have. */
const maxRoundedAlike = 4_096;

type Value = NonNullable<Ranked["order_value"]>;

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
  const start = order.start === undefined ? -Number.MAX_VALUE : sign * Number(order.start);
  const listUpTo = (end: number, limit: number): Promise<string[]> => {
    const bounds: Bound[] = [
      { operator: ">=", value: isDescending ? -end : start },
      { operator: "<=", value: isDescending ? -start : end },
    ];
    const filters = [field, toDateField(field)].map((name): Filter => ({ operator: "range", field: name, bounds }));
    return source.listIds(allOf([filter, { operator: "or", filters }]), limit);
  };
  const compare = (left: Value, right: Value): number => sign * (Number(left > right) - Number(left < right));
  const hits: (Ranked & { order_value: Value })[] = [];
  const keepFirst = (): void => {
    hits.sort((left, right) => compare(left.order_value, right.order_value) || compareKeys(left.id, right.id));
    hits.splice(count);
  };
  // The documents just before such a start are in the range too.
  const wanted = Math.abs(Number(order.start ?? 0)) > Number.MAX_SAFE_INTEGER ? count + maxRoundedAlike : count;
  for await (const { id, values } of source.readField(await findFirst(listUpTo, start, wanted), field)) {
    const numbers = values.scalars.filter((value) => typeof value === "number" || typeof value === "bigint");
    const own = [...new Set([...numbers, ...values.dates])].filter(
      (value) => compare(value, order.start ?? value) >= 0,
    );
    const shown = isDistinct ? own.sort(compare).slice(0, 1) : own;
    hits.push(...shown.map((value) => ({ id, score: 1, order_value: value })));
    if (hits.length > 4 * (count + maxSurplus)) keepFirst();
  }
  keepFirst();
  return hits;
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
  const end = fromSortKey(high.key);
  if (high.ids.length === limit && Math.abs(end) > Number.MAX_SAFE_INTEGER)
    high.ids = await listUpTo(end, limit + maxRoundedAlike);
  return [...new Set([...low.ids, ...high.ids])];
}
