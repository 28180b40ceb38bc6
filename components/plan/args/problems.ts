/** Reports invalid args as a single Pulumi error, and finds Outputs in args. */
import * as pulumi from "@pulumi/pulumi";
import { describeProblem, type Problem, snakeCase } from "@quorumkit/schema";

/** Formats a problem's location: `stacks/Pulumi.dev.yaml:12:7 api.port`. */
type Locate = (problem: Problem) => string;

/**
 * Creates one error that lists all problems in order. It has no stack trace, because the values are at fault and not the
 * program.
 */
export function problemsError(
  subject: string,
  problems: readonly Problem[],
  locate: Locate,
  getPath: Locate = locate,
): pulumi.InputPropertiesError {
  const count = problems.length === 1 ? "1 problem" : `${problems.length} problems`;
  const lines = problems.map((problem) => {
    const location = locate(problem);
    return location === "" ? describeProblem(problem) : `${location}: ${describeProblem(problem)}`;
  });
  const error = new pulumi.InputPropertiesError({
    // Pulumi prints only the message, so the message includes the error type.
    message: [`pulumi.InputPropertiesError: ${subject} has ${count}:`, ...lines.map((line) => `  ${line}`)].join("\n"),
    errors: problems.map((problem) => ({ propertyPath: getPath(problem), reason: describeProblem(problem) })),
  });
  // With an empty stack, Pulumi prints only the message. The RunError marker suppresses the preamble.
  error.stack = "";
  return Object.assign(error, { __pulumiRunError: true });
}

/** Whether a value is an Output or a promise. */
export function isOutput(value: unknown): boolean {
  return pulumi.Output.isInstance(value) || value instanceof Promise;
}

/** Returns the problem for an Output in a structural arg. `path` is in camelCase. */
export function mustBePlain(path: string): Problem {
  const option = path.split(".").map(snakeCase).join(".");
  return {
    severity: "error",
    path: option,
    message: `${option} must be a plain value because it determines which resources are created, got an Output`,
    want: "a plain value",
    rule: "deciding-args-are-plain",
  };
}

interface FoundOutput {
  path: readonly (string | number)[];
  output: pulumi.Output<unknown>;
}

/** Returns every Output and promise in the args, outermost first. */
export function findOutputs(value: unknown, path: readonly (string | number)[] = []): FoundOutput[] {
  if (pulumi.Output.isInstance(value)) return [{ path, output: value }];
  if (value instanceof Promise) return [{ path, output: pulumi.output(value as Promise<unknown>) }];
  if (Array.isArray(value)) return value.flatMap((item, index) => findOutputs(item, [...path, index]));
  if (typeof value !== "object" || value === null) return [];
  return Object.entries(value).flatMap(([key, item]) => findOutputs(item, [...path, key]));
}
