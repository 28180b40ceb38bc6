/** What the contracts compare an engine's results with. */
import assert from "node:assert/strict";
import type { Distance } from "../types.ts";
import type { VectorClient } from "./client.ts";

const dot = (left: number[], right: number[]): number =>
  left.reduce((sum, value, at) => sum + value * (right[at] ?? 0), 0);

/** In the API's units. */
export const measures: Record<Distance, (left: number[], right: number[]) => number> = {
  cosine: (left, right) => 1 - dot(left, right) / Math.sqrt(dot(left, left) * dot(right, right)),
  l2: (left, right) => Math.hypot(...left.map((value, at) => value - (right[at] ?? 0))),
  dot: (left, right) => -dot(left, right),
};

/**
 * Checks that the first page equals the unpaged search, and that the pages are full and do not overlap.
 * @returns the IDs of all pages
 */
export async function expectPages(
  client: VectorClient,
  search: object,
  size: number,
  count: number,
): Promise<string[]> {
  const pages = [];
  for (let at = 0; at < count; at += 1) pages.push(await client.search({ ...search, top_k: size, offset: at * size }));
  assert.deepEqual(pages[0], await client.search({ ...search, top_k: size }));
  const ids = pages.flat().map(({ id }) => id);
  assert.equal(new Set(ids).size, size * count, JSON.stringify(search));
  return ids;
}
