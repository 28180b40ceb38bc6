/** Helpers for the nested maps of files and specs. */

/** Whether a value is an object but not an array. */
export function isMap(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** Returns the map at a path, or an empty map if the value there is missing or not a map. */
export function mapAt(value: unknown, ...path: readonly string[]): Record<string, unknown> {
  const found = path.reduce((map: unknown, key) => (isMap(map) ? map[key] : undefined), value);
  return isMap(found) ? found : {};
}

/** Returns the items of a list that are maps, or none if the value is not a list. */
export function listMaps(value: unknown): Record<string, unknown>[] {
  return Array.isArray(value) ? value.filter(isMap) : [];
}

/** Returns a copy without the value at a path. */
export function without(value: unknown, [first, ...rest]: readonly PropertyKey[]): unknown {
  if (Array.isArray(value)) return value.map((item: unknown, at) => (at === first ? without(item, rest) : item));
  if (!isMap(value)) return value;
  return Object.fromEntries(
    Object.entries(value).flatMap(([key, item]) => {
      if (key !== first) return [[key, item]];
      return rest.length === 0 ? [] : [[key, without(item, rest)]];
    }),
  );
}

/** Deep-merges maps; later ones take precedence. Values that are not maps are replaced. */
export function layer(...layers: readonly Readonly<Record<string, unknown>>[]): Record<string, unknown> {
  const result: Record<string, unknown> = {};
  for (const values of layers) {
    for (const [key, value] of Object.entries(values)) {
      const existing = result[key];
      result[key] = isMap(existing) && isMap(value) ? layer(existing, value) : value;
    }
  }
  return result;
}

/** Like `Map.groupBy`, which the Node.js 18 or 20 that runs a user's Pulumi program does not have. */
export function groupBy<Item, Key>(items: Iterable<Item>, getKey: (item: Item) => Key): Map<Key, Item[]> {
  const groups = new Map<Key, Item[]>();
  for (const item of items) {
    const key = getKey(item);
    const group = groups.get(key);
    if (group) group.push(item);
    else groups.set(key, [item]);
  }
  return groups;
}
