/** Traverses plain data. Pure. */

/** Keys of maps and indexes of lists. */
export type Path = readonly (string | number)[];

/** Copies a value, and replaces everything that is neither a list nor a map for which `descend` returns true. */
export function mapLeaves(
  root: unknown,
  change: (leaf: unknown, path: Path) => unknown,
  descend: (value: unknown) => boolean = isPlainMap,
): unknown {
  const visit = (value: unknown, path: Path): unknown => {
    if (Array.isArray(value)) return value.map((item, index) => visit(item, [...path, index]));
    if (!descend(value)) return change(value, path);
    return Object.fromEntries(Object.entries(value as object).map(([key, item]) => [key, visit(item, [...path, key])]));
  };
  return visit(root, []);
}

/** Outputs and other class instances are values, not maps. */
export function isPlainMap(value: unknown): value is Record<string, unknown> {
  if (typeof value !== "object" || value === null) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === Object.prototype || prototype === null;
}
