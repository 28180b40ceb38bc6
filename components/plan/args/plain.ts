/** Which args have to be plain values, and the refusal of Outputs and promises there. */
import { camelCase, clusterSpecSchema, listOptions, listSections, type OptionDetails } from "@quorumkit/schema";
import { findOutputs, mustBePlain, problemsError } from "./problems.ts";
import { argsPath } from "./wire.ts";

const declared = [...listSections(clusterSpecSchema), ...listOptions(clusterSpecSchema)];

function deciding(place: NonNullable<OptionDetails["decides"]>[number]): string[] {
  return declared.filter(({ details }) => details.decides?.includes(place)).map(({ path }) => path.join("."));
}

/**
 * Options and whole sections, in the names of TypeScript, that decide which resources there are: on each target, and in the
 * global stack of regions.
 */
export const decidingArgs = {
  "single-node": deciding("single-node"),
  "local-cluster": deciding("local-cluster"),
  compose: deciding("compose"),
  kubernetes: deciding("kubernetes"),
  global: deciding("global"),
};

/** Stands for any key or position in a path. */
export const anyArg = "*";

/** Of overrides only values may come later. */
const ofOverrides = ["op", "path", "from"].map((part) => `overrides.${anyArg}.patch.${anyArg}.${part}`);

/**
 * Throws one `pulumi.InputPropertiesError` that names every Output and promise at one of the paths, below one, or on the way to
 * one. It comes before anything is read of the args: an Output answers for every key with another Output.
 */
export function requirePlain(subject: string, args: unknown, paths: readonly string[] = []): void {
  const problems = findOutputs(args)
    .filter(({ path }) => meetsAny(path, [...paths, ...ofOverrides]))
    .map(({ path }) => mustBePlain(path.length === 0 ? "args" : path.join(".")));
  if (problems.length > 0) throw problemsError(subject, problems, argsPath);
}

/** Whether a place of args, or of a file, is one of the paths, below one, or on the way to one. */
export function meetsAny(place: readonly (string | number)[], paths: readonly string[]): boolean {
  return paths.some((path) =>
    path
      .split(".")
      .slice(0, place.length)
      .every((key, index) => key === anyArg || key === camelCase(String(place[index]))),
  );
}
