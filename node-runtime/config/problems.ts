/** Config problems with their source locations, and the error that carries them. */
import { describeProblem, type NodeConfig, type Problem, readNodeConfig } from "@quorumkit/schema";
import { show } from "@quorumkit/schema/internal/kit/problems.ts";
import type { Output } from "../common/command-output.ts";

/** A problem with its location: `node.yaml:12:3`, `environment variable PORT`, or just the file. */
export interface LocatedProblem extends Problem {
  where: string;
  /** True if the problem may be transient, such as a file that is missing because its volume or writer is late. */
  passing?: boolean;
}

/** The config is invalid. Carries all problems, so that one run reports them all. */
export class ConfigError extends Error {
  override readonly name = "ConfigError";
  readonly problems: readonly LocatedProblem[];

  constructor(problems: readonly LocatedProblem[]) {
    super(problems.map(describeLocated).join("\n"));
    this.problems = problems;
  }
}

/** Formats one line with the location, option, message, and actual and expected values. */
export function describeLocated(problem: LocatedProblem): string {
  const option = problem.path === "" ? "" : `${problem.path}: `;
  return `${problem.where}: ${option}${describeProblem(problem)}`;
}

export function createFileProblem(where: string, message: string, want: string): LocatedProblem {
  return { severity: "error", path: "", message, want, rule: "file", where };
}

/**
 * Validates a value as a node config.
 * @param where returns an option's location
 * @throws ConfigError listing all problems
 */
export function requireConfig(wire: unknown, where: (path: string) => string): NodeConfig {
  const { value, errors } = readNodeConfig(wire);
  if (value !== undefined) return value;
  throw new ConfigError(errors.map((problem) => ({ ...problem, where: where(problem.path) })));
}

export function formatProblems(output: Output, problems: readonly LocatedProblem[]): string {
  return problems
    .map((problem) => {
      const word = problem.severity === "error" ? output.style("red", "error") : output.style("yellow", "warning");
      return `quorumkit-node: ${word}: ${describeLocated(problem)}`;
    })
    .join("\n");
}

export function toProblemDocument(problem: LocatedProblem): Record<string, unknown> {
  const { severity, where, path, message, want, rule, got } = problem;
  return { severity, where, path, message, want, rule, ...(got === undefined ? {} : { got: show(got) }) };
}
