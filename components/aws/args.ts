/** Validates the args of the AWS components. */
import * as pulumi from "@pulumi/pulumi";
import { describeProblem, type Problem, validate, type ClusterSpec, type Region } from "@quorumkit/schema";
import * as z from "zod";
import { anyArg, requirePlain } from "../plan/args/plain.ts";
import { isOutput, mustBePlain, problemsError } from "../plan/args/problems.ts";
import { mapLeaves } from "../plan/args/leaves.ts";
import { argsPath } from "../plan/args/wire.ts";
import { requireOverrides } from "../resources/planning.ts";

/** Only the `aws` partition is supported: the others have different ARNs and service names. */
export const awsRegion = z
  .string()
  .regex(/^(?!cn-)[a-z]{2}-[a-z]+-\d+$/, "a commercial AWS region, for example us-west-2");

/** Creates a cross-field validation error. `path` uses config-file names; `want` is the fix. */
export function createProblem(path: string, message: string, want: string): Problem {
  return { severity: "error", path, message, want, rule: "aws" };
}

export function createWarning(path: string, message: string, want: string): Problem {
  return { ...createProblem(path, message, want), severity: "warning" };
}

/** Logs the warnings, and throws a single `pulumi.InputPropertiesError` that lists the errors. */
export function reportProblems(subject: string, problems: readonly Problem[]): void {
  for (const warning of problems.filter(({ severity }) => severity === "warning"))
    void pulumi.log.warn(`${warning.path}: ${describeProblem(warning)}`);
  const errors = problems.filter(({ severity }) => severity === "error");
  if (errors.length > 0) throw problemsError(subject, errors, ({ path }) => path);
}

export interface ArgsModel<Args> {
  schema: z.ZodType<Args>;
  /** The args that may be Outputs, by path (`*` for an index), each with a placeholder to validate instead. */
  late: Readonly<Record<string, unknown>>;
  /** Called only if every value is valid individually. */
  crossValidate: (args: Args) => Problem[];
}

/** Throws a single `pulumi.InputPropertiesError` that lists every problem. */
function requireArgs<Args>(subject: string, { schema, late, crossValidate }: ArgsModel<Args>, args: object): void {
  const unresolvedProblems: Problem[] = [];
  const plain = mapLeaves(args, (leaf, path) => {
    if (!isOutput(leaf)) return leaf;
    const placeholder = late[path.map((key) => (/^\d+$/.test(String(key)) ? anyArg : key)).join(".")];
    if (placeholder === undefined) unresolvedProblems.push(mustBePlain(path.join(".")));
    return placeholder;
  });
  const { value, errors } = validate({ schema, rules: [], smallest: {} }, plain);
  const problems =
    unresolvedProblems.length > 0 ? unresolvedProblems : value === undefined ? errors : crossValidate(value);
  if (problems.length > 0) throw problemsError(subject, problems, argsPath);
}

/** Validates the args of a component, and separates its overrides from the rest. */
export function requireComponentArgs<Args extends { overrides?: object | undefined }, Plain>(
  subject: string,
  args: Args,
  model: ArgsModel<Plain>,
  childNames: readonly string[],
): { overrides: NonNullable<Args["overrides"]>; given: Omit<Args, "overrides"> } {
  requirePlain(subject, args);
  const { overrides = {}, ...given } = args;
  requireOverrides(subject, overrides, childNames);
  requireArgs(subject, model, given);
  return { overrides, given };
}

export function getRegionPath({ regions }: ClusterSpec, region: Region, option: string): string {
  return `regions.list[${regions.list.indexOf(region)}].${option}`;
}
