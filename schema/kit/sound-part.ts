/** Parses the valid part of an invalid value, so that checks that do not depend on its errors can still run. */
import type { z } from "zod";
import { isMap, layer, without } from "./maps.ts";
import { meantKey, valueAt } from "./problems.ts";

type Path = readonly PropertyKey[];

/** A complete value, and the paths in it that do not reflect the input. */
export interface SoundPart<Value> {
  value: Value;
  /** Dotted camelCase paths. */
  doubtful: readonly string[];
}

/**
 * Removes the invalid fields and whatever requires them, and merges the rest over the smallest valid value. Returns
 * undefined if nothing remains.
 */
export function soundPart<Value>(
  { schema, smallest }: { schema: z.ZodType<Value>; smallest: Record<string, unknown> },
  input: unknown,
): SoundPart<Value> | undefined {
  const doubtful: string[] = [];
  let rest = input;
  const told = new Set<string>();
  while (isMap(rest)) {
    const { data: value, error } = schema.safeParse(layer(smallest, rest));
    if (error === undefined) return { value, doubtful: [...doubtful, ...missing(smallest, input)] };
    // The error persists if the invalid value is inherited and so cannot be removed.
    if (told.has(error.message)) return undefined;
    told.add(error.message);
    const before = rest;
    for (const issue of error.issues) {
      const unknown = issue.code === "unrecognized_keys" ? issue.keys.map((key) => [...issue.path, key]) : undefined;
      for (const place of unknown ?? [removable(before, issue.path)]) {
        if (place.length === 0) return undefined;
        rest = without(rest, place);
        const meant = unknown === undefined ? undefined : meantKey(schema, place, before);
        doubtful.push(dotted(meant === undefined ? place : [...issue.path, meant]));
      }
    }
  }
  return undefined;
}

/** Returns the result of `read`, or undefined if it accessed a `doubtful` path. */
export function unlessDoubtful<Value, Result>(
  { value, doubtful }: SoundPart<Value>,
  read: (value: Value) => Result,
): Result | undefined {
  const seen = new Set<string>();
  const watched = (part: unknown, path: Path): unknown => {
    const within = doubtful.filter((place) => path.length === 0 || place.startsWith(`${dotted(path)}.`));
    if (typeof part !== "object" || part === null || within.length === 0) return part;
    return new Proxy(part, {
      get(target, key) {
        seen.add(dotted([...path, key]));
        return watched(Reflect.get(target, key), [...path, key]);
      },
      // Enumerating the keys would miss one that was removed.
      ownKeys(target) {
        for (const place of within) seen.add(place);
        return Reflect.ownKeys(target);
      },
    });
  };
  const result = read(watched(value, []) as Value);
  return doubtful.some((place) => seen.has(place)) ? undefined : result;
}

const dotted = (path: Path) => path.map(String).join(".");

/** A missing field removes its section. A list item removes its list, because a gap would shift the other items. */
function removable(value: unknown, path: Path): Path {
  const stays = path.length > 0 && (typeof path.at(-1) === "number" || valueAt(value, path) === undefined);
  return stays ? removable(value, path.slice(0, -1)) : path;
}

/** Returns the paths at which the smallest value fills in for missing input. */
function missing(smallest: unknown, input: unknown, path: Path = []): string[] {
  if (!isMap(smallest)) return valueAt(input, path) === undefined ? [dotted(path)] : [];
  return Object.entries(smallest).flatMap(([key, item]) => missing(item, input, [...path, key]));
}
