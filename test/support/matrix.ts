/** Selects the cases of a test matrix. A run samples it by seed, unless `npm run test:system -- --full` runs all of it. */
import { testSeed } from "./random.ts";

export const isFullMatrix = process.env["TEST_MATRIX"] === "full";

/** Starts the list at the item that the seed selects. Consecutive seeds select each item in turn. */
export function rotate<Item>(items: readonly Item[], offset = 0): Item[] {
  const start = (testSeed + offset) % items.length;
  return [...items.slice(start), ...items.slice(0, start)];
}

/** Returns `count` items in their original order, or all items if the whole matrix runs. */
export function sample<Item>(items: readonly Item[], count: number, offset = 0): Item[] {
  const selected = rotate([...items.keys()], offset).slice(0, count);
  return items.filter((_item, index) => isFullMatrix || selected.includes(index));
}
