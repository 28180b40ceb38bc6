/** Maps as files and specs have them. */

/** Whether a value is a map: an object that is no list. */
export function isMap(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** The map at a path of keys; an empty one where there is none, or something else. */
export function mapAt(value: unknown, ...path: readonly string[]): Record<string, unknown> {
  const found = path.reduce((map: unknown, key) => (isMap(map) ? map[key] : undefined), value);
  return isMap(found) ? found : {};
}

/** A copy without what stands at a path. */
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

/** Lays maps over one another, later ones on top: maps in them are merged key by key, everything else is replaced. */
export function layer(...layers: readonly Readonly<Record<string, unknown>>[]): Record<string, unknown> {
  const result: Record<string, unknown> = {};
  for (const values of layers) {
    for (const [key, value] of Object.entries(values)) {
      const below = result[key];
      result[key] = isMap(below) && isMap(value) ? layer(below, value) : value;
    }
  }
  return result;
}
