/** What can still be said of a value with mistakes in it: all that doesn't rest on them. */
import type { z } from "zod";
import { isMap, layer, without } from "./maps.ts";
import { meantKey, valueAt } from "./problems.ts";

type Path = readonly PropertyKey[];

/** A whole value, and the places in it that hold something else than what was meant. */
export interface SoundPart<Value> {
  value: Value;
  /** Dotted TypeScript names. */
  doubtful: readonly string[];
}

/**
 * Takes out what the schema refuses, and what can't do without that, and lays the rest over the smallest valid value.
 * Undefined where nothing is left.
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
    // What is inherited can't be taken out.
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

/** What `read` makes of the value; undefined where it has looked at a doubtful place. */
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
      // Who goes through all keys misses one that was taken out.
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

/** What is missing takes its section with it, and an item its list, since a hole would shift the others. */
function removable(value: unknown, path: Path): Path {
  const stays = path.length > 0 && (typeof path.at(-1) === "number" || valueAt(value, path) === undefined);
  return stays ? removable(value, path.slice(0, -1)) : path;
}

/** The places where the smallest value stands in for what wasn't given. */
function missing(smallest: unknown, input: unknown, path: Path = []): string[] {
  if (!isMap(smallest)) return valueAt(input, path) === undefined ? [dotted(path)] : [];
  return Object.entries(smallest).flatMap(([key, item]) => missing(item, input, [...path, key]));
}
