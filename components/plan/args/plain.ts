/** Lists the args that must be plain values, and rejects Outputs and promises in them. */
import {
  camelCase,
  clusterSpecSchema,
  layer,
  listOptions,
  listSections,
  mapAt,
  type OptionDetails,
} from "@quorumkit/schema";
import { findOutputs, mustBePlain, problemsError } from "./problems.ts";
import { argsPath, optionAt } from "./wire.ts";

/** Wildcard for any key or index in a path. */
export const anyArg = "*";

const declared = [...listSections(clusterSpecSchema), ...listOptions(clusterSpecSchema)];

function listStructuralArgs(target: NonNullable<OptionDetails["decides"]>[number]): string[] {
  return declared
    .filter(({ details }) => details.decides?.includes(target))
    .map(({ path }) => path.map((key) => (key === "[]" ? anyArg : key)).join("."));
}

/** Options and sections (camelCase) that determine which resources exist, per target and for the global multi-region stack. */
export const structuralArgs = {
  "single-node": listStructuralArgs("single-node"),
  "local-cluster": listStructuralArgs("local-cluster"),
  compose: listStructuralArgs("compose"),
  kubernetes: listStructuralArgs("kubernetes"),
  hosts: listStructuralArgs("hosts"),
  global: listStructuralArgs("global"),
};

/** Returns the args at these paths, without the others. */
export function pickArgs(args: object, paths: readonly string[]): Record<string, unknown> {
  const nested = paths.flatMap((path) => {
    const found = optionAt(args, path);
    return found === undefined ? [] : [mapAt(path.split(".").reduceRight((value, key) => ({ [key]: value }), found))];
  });
  return layer({}, ...nested);
}

/** In a patch, only `value` may be an Output. */
const plainOverridePaths = ["op", "path", "from"].map((part) => `overrides.${anyArg}.patch.${anyArg}.${part}`);

/**
 * Throws one `pulumi.InputPropertiesError` that lists every Output and promise at, below or above one of the paths. Call it
 * before reading the args, because any property of an Output is another Output.
 */
export function requirePlain(subject: string, args: unknown, paths: readonly string[] = []): void {
  const problems = findOutputs(args)
    .filter(({ path }) => overlapsAny(path, [...paths, ...plainOverridePaths]))
    .map(({ path }) => mustBePlain(path.length === 0 ? "args" : path.join(".")));
  if (problems.length > 0) throw problemsError(subject, problems, argsPath);
}

/** Whether a camelCase or snake_case key path is at, below or above one of the paths. */
export function overlapsAny(keys: readonly (string | number)[], paths: readonly string[]): boolean {
  return paths.some((path) =>
    path
      .split(".")
      .slice(0, keys.length)
      .every((key, index) => key === anyArg || key === camelCase(String(keys[index]))),
  );
}
