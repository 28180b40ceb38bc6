/** Lists the args that must be plain values, and rejects Outputs and promises in them. */
import { camelCase, clusterSpecSchema, listOptions, listSections, type OptionDetails } from "@quorumkit/schema";
import { findOutputs, mustBePlain, problemsError } from "./problems.ts";
import { argsPath } from "./wire.ts";

const declared = [...listSections(clusterSpecSchema), ...listOptions(clusterSpecSchema)];

function deciding(place: NonNullable<OptionDetails["decides"]>[number]): string[] {
  return declared.filter(({ details }) => details.decides?.includes(place)).map(({ path }) => path.join("."));
}

/** Options and sections (camelCase) that determine which resources exist, per target and for the global multi-region stack. */
export const decidingArgs = {
  "single-node": deciding("single-node"),
  "local-cluster": deciding("local-cluster"),
  compose: deciding("compose"),
  kubernetes: deciding("kubernetes"),
  global: deciding("global"),
};

/** Wildcard for any key or index in a path. */
export const anyArg = "*";

/** In a patch, only `value` may be an Output. */
const ofOverrides = ["op", "path", "from"].map((part) => `overrides.${anyArg}.patch.${anyArg}.${part}`);

/**
 * Throws one `pulumi.InputPropertiesError` that lists every Output and promise at, below or above one of the paths. Call it
 * before reading the args, because any property of an Output is another Output.
 */
export function requirePlain(subject: string, args: unknown, paths: readonly string[] = []): void {
  const problems = findOutputs(args)
    .filter(({ path }) => meetsAny(path, [...paths, ...ofOverrides]))
    .map(({ path }) => mustBePlain(path.length === 0 ? "args" : path.join(".")));
  if (problems.length > 0) throw problemsError(subject, problems, argsPath);
}

/** Whether a camelCase or snake_case key path is at, below or above one of the paths. */
export function meetsAny(place: readonly (string | number)[], paths: readonly string[]): boolean {
  return paths.some((path) =>
    path
      .split(".")
      .slice(0, place.length)
      .every((key, index) => key === anyArg || key === camelCase(String(place[index]))),
  );
}
