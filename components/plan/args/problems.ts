/** What is wrong with args, as the one error that Pulumi has for it; which of them have to be known, and may be shown. */
import * as pulumi from "@pulumi/pulumi";
import { describeProblem, type Problem, snakeCase } from "@quorumkit/schema";

/** Where a problem is, for people: `stacks/Pulumi.dev.yaml:12:7 api.port`. */
type Locate = (problem: Problem) => string;

/** One error with all problems, in their order. It has no stack: the mistake is in the values, not in the program. */
export function problemsError(
  subject: string,
  problems: readonly Problem[],
  locate: Locate,
  pathOf: Locate = locate,
): pulumi.InputPropertiesError {
  const count = problems.length === 1 ? "1 problem" : `${problems.length} problems`;
  const lines = problems.map((problem) => {
    const place = locate(problem);
    return place === "" ? describeProblem(problem) : `${place}: ${describeProblem(problem)}`;
  });
  const error = new pulumi.InputPropertiesError({
    // Pulumi prints the message alone, so it says itself what kind of error it is.
    message: [`pulumi.InputPropertiesError: ${subject} has ${count}:`, ...lines.map((line) => `  ${line}`)].join("\n"),
    errors: problems.map((problem) => ({ propertyPath: pathOf(problem), reason: describeProblem(problem) })),
  });
  // Without a stack Pulumi prints the message alone, and as a RunError (which it knows by this mark) without a preamble.
  error.stack = "";
  return Object.assign(error, { __pulumiRunError: true });
}

/** Whether a value is known only later. */
export function isOutput(value: unknown): boolean {
  return pulumi.Output.isInstance(value) || value instanceof Promise;
}

/** The problem of an Output among args that decide what exists. `path` is in the names of TypeScript. */
export function mustBePlain(path: string): Problem {
  const option = path.split(".").map(snakeCase).join(".");
  return {
    severity: "error",
    path: option,
    message: `${option} decides what exists, so it must be known beforehand, got an Output`,
    want: "a plain value",
    rule: "deciding-args-are-plain",
  };
}

/** An Output among args, with its place. */
interface FoundOutput {
  path: readonly (string | number)[];
  output: pulumi.Output<unknown>;
}

/** Every Output (or promise) in args, from the outside in. */
export function findOutputs(value: unknown, path: readonly (string | number)[] = []): FoundOutput[] {
  if (pulumi.Output.isInstance(value)) return [{ path, output: value }];
  if (value instanceof Promise) return [{ path, output: pulumi.output(value as Promise<unknown>) }];
  if (Array.isArray(value)) return value.flatMap((item, index) => findOutputs(item, [...path, index]));
  if (typeof value !== "object" || value === null) return [];
  return Object.entries(value).flatMap(([key, item]) => findOutputs(item, [...path, key]));
}
