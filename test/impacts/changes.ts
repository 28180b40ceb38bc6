/** Generates changes to the hot options of a spec in file format, including the fields of its list entries. */
import fc from "fast-check";
import {
  defaultOf,
  isMap,
  listOptions,
  nodeConfigSchema,
  type OptionNode,
  rangeOf,
  snakeCase,
  typeOf,
  valueAt,
} from "@quorumkit/schema";
import { arbitraryFor } from "../../schema/testing/arbitrary.ts";
import type { Random } from "../support/random.ts";

type Path = readonly (string | number)[];

export interface SpecChange {
  path: Path;
  /** Undefined removes the option or the list entry. */
  value: unknown;
}

/** A node must contact only the test's servers, and write only to its own directory. */
const externalOption =
  /^backup\.(?:storage|copies)|^inference\.backends$|(?:url|endpoint|ecr_region|registry|file|directory)$/;
const externalValue = /:\/\/|"\/|"registry":/;

/** The test waits for each sweep, and its timer does not follow the test's clock. */
const pacingOption = "tasks.sweep_interval";

/** Returns several values for each hot option in `sections`, in random order. */
export function generateChanges(spec: object, sections: readonly string[], random: Random): SpecChange[] {
  const changes = listOptions(nodeConfigSchema).flatMap((option) => {
    const { apply, retired } = option.details;
    const path = option.path.map(snakeCase);
    if (apply !== "hot" || retired !== undefined || !sections.includes(path[0] ?? "")) return [];
    if (externalOption.test(path.join(".")) || path.join(".") === pacingOption) return [];
    return expand(spec, path).flatMap((actual) => listChanges(option, actual, valueAt(spec, actual), random));
  });
  return random.shuffle(changes.filter(({ value = null }) => !externalValue.test(JSON.stringify(value))));
}

/** Replaces `[]` with the index of each entry that the spec has. */
function expand(spec: object, path: Path): Path[] {
  const position = path.indexOf("[]");
  if (position === -1) return [path];
  const list = valueAt(spec, path.slice(0, position));
  return Array.isArray(list) ? list.flatMap((_entry, index) => expand(spec, path.with(position, index))) : [];
}

function listChanges({ schema, details }: OptionNode, path: Path, current: unknown, random: Random): SpecChange[] {
  const { min, max } = rangeOf(schema) ?? {};
  const isNumber = ["integer", "number"].includes(typeOf(schema));
  const bounds = [min, max].flatMap((bound) => (bound === undefined ? [] : [isNumber ? Number(bound) : bound]));
  const generated =
    typeOf(schema) === "boolean"
      ? [true, false]
      : fc.sample(arbitraryFor(schema), { seed: random.below(2 ** 31), numRuns: 2 });
  const values = [...bounds, ...generated, details.example];
  const list: unknown[] = Array.isArray(current) ? current : [];
  const extended = list.length === 0 ? [] : values.filter(Array.isArray).map((more: unknown[]) => [...list, ...more]);
  const shortened = list.map((_entry, index) => list.toSpliced(index, 1));
  const candidates = [...values, ...extended, ...shortened, undefined];
  const distinct = new Map(candidates.map((value) => [JSON.stringify(value), value]));
  distinct.delete(JSON.stringify(current));
  if (current === undefined) distinct.delete(JSON.stringify(defaultOf(schema)));
  return [...distinct.values()].map((value) => ({ path, value }));
}

/** Returns a changed copy. */
export function applyChange(spec: unknown, { path: [key, ...rest], value }: SpecChange): unknown {
  if (key === undefined) return value;
  const inner = applyChange(valueAt(spec, [key]), { path: rest, value });
  return Array.isArray(spec) ? spec.with(Number(key), inner) : { ...(isMap(spec) ? spec : {}), [key]: inner };
}
