/** Checks the args of the components on AWS. */
import { type Problem, validate } from "@quorumkit/schema";
import { z } from "zod";
import { anyArg, requirePlain } from "../plan/args/plain.ts";
import { isOutput, mustBePlain, problemsError } from "../plan/args/problems.ts";
import { mapLeaves } from "../plan/args/leaves.ts";
import { argsPath } from "../plan/args/wire.ts";
import { requireOverrides } from "../resources/planning.ts";

/** Of the partition aws alone: the others have other ARNs, and other names for services. */
export const awsRegion = z
  .string()
  .regex(/^(?!cn-)[a-z]{2}-[a-z]+-\d+$/, "a commercial region of AWS, for example us-west-2");

/** A problem that no single value shows. `path` has the names of files; `want` is the fix. */
export function problem(path: string, message: string, want: string): Problem {
  return { severity: "error", path, message, want, rule: "aws" };
}

/** What the args of a component have to be. */
export interface ArgsModel<Args> {
  schema: z.ZodType<Args>;
  /** What may be an Output, by its path with `*` for positions, with a value that is checked in its place. */
  late: Readonly<Record<string, unknown>>;
  /** Asked when each value is right by itself. */
  between: (args: Args) => Problem[];
}

/** Throws one `pulumi.InputPropertiesError` with every problem. */
function requireArgs<Args>(subject: string, { schema, late, between }: ArgsModel<Args>, args: object): void {
  const early: Problem[] = [];
  const plain = mapLeaves(args, (leaf, path) => {
    if (!isOutput(leaf)) return leaf;
    const standIn = late[path.map((key) => (/^\d+$/.test(String(key)) ? anyArg : key)).join(".")];
    if (standIn === undefined) early.push(mustBePlain(path.join(".")));
    return standIn;
  });
  const { value, errors } = validate({ schema, rules: [], smallest: {} }, plain);
  const problems = early.length > 0 ? early : value === undefined ? errors : between(value);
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
