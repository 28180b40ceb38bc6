/** Parses the valid part of an invalid value, so that checks that do not depend on its errors can still run. */
import type { z } from "zod";
import { isMap, layer, without } from "./maps.ts";
import { guessIntendedKey, valueAt } from "./problems.ts";

type Path = readonly PropertyKey[];

/** A complete value, and the paths in it that do not reflect the input. */
export interface PartialParse<Value> {
  value: Value;
  /** Dotted camelCase paths. */
  unreliable: readonly string[];
}

/**
 * Removes the invalid fields and whatever requires them, and merges the rest over the smallest valid value. Returns
 * undefined if nothing remains.
 */
export function parsePartially<Value>(
  { schema, smallest }: { schema: z.ZodType<Value>; smallest: Record<string, unknown> },
  input: unknown,
): PartialParse<Value> | undefined {
  const unreliable: string[] = [];
  let rest = input;
  const seenErrors = new Set<string>();
  while (isMap(rest)) {
    const { data: value, error } = schema.safeParse(layer(smallest, rest));
    if (error === undefined) return { value, unreliable: [...unreliable, ...missingPaths(smallest, input)] };
    // The error persists if the invalid value is inherited and so cannot be removed.
    if (seenErrors.has(error.message)) return undefined;
    seenErrors.add(error.message);
    const before = rest;
    for (const issue of error.issues) {
      const unknown = issue.code === "unrecognized_keys" ? issue.keys.map((key) => [...issue.path, key]) : undefined;
      for (const badPath of unknown ?? [removablePath(before, issue.path)]) {
        if (badPath.length === 0) return undefined;
        rest = without(rest, badPath);
        const intended = unknown === undefined ? undefined : guessIntendedKey(schema, badPath, before);
        unreliable.push(dotted(intended === undefined ? badPath : [...issue.path, intended]));
      }
    }
  }
  return undefined;
}

/** Returns the result of `read`, or undefined if it accessed a `unreliable` path. */
export function readIfReliable<Value, Result>(
  { value, unreliable }: PartialParse<Value>,
  read: (value: Value) => Result,
): Result | undefined {
  const accessed = new Set<string>();
  const track = (part: unknown, path: Path): unknown => {
    const nested = unreliable.filter((badPath) => path.length === 0 || badPath.startsWith(`${dotted(path)}.`));
    if (typeof part !== "object" || part === null || nested.length === 0) return part;
    return new Proxy(part, {
      get(target, key) {
        accessed.add(dotted([...path, key]));
        return track(Reflect.get(target, key), [...path, key]);
      },
      // Enumerating the keys would miss one that was removed.
      ownKeys(target) {
        for (const badPath of nested) accessed.add(badPath);
        return Reflect.ownKeys(target);
      },
    });
  };
  const result = read(track(value, []) as Value);
  return unreliable.some((badPath) => accessed.has(badPath)) ? undefined : result;
}

const dotted = (path: Path) => path.map(String).join(".");

/** A missing field removes its section. A list item removes its list, because a gap would shift the other items. */
function removablePath(value: unknown, path: Path): Path {
  const removeParent = path.length > 0 && (typeof path.at(-1) === "number" || valueAt(value, path) === undefined);
  return removeParent ? removablePath(value, path.slice(0, -1)) : path;
}

/** Returns the paths at which the smallest value fills in for missing input. */
function missingPaths(smallest: unknown, input: unknown, path: Path = []): string[] {
  if (!isMap(smallest)) return valueAt(input, path) === undefined ? [dotted(path)] : [];
  return Object.entries(smallest).flatMap(([key, item]) => missingPaths(item, input, [...path, key]));
}
