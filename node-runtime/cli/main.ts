/** Runs the command line. */
import { CommanderError } from "commander";
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import { ConfigError, formatProblems, toProblemDocument } from "../config/problems.ts";
import { CommandError, exitCode, type Output, processOutput } from "../common/command-output.ts";
import { buildProgram } from "./program.ts";

/** @returns the exit code */
export async function main(
  args: readonly string[],
  output: Output = processOutput(args.includes("--json")),
): Promise<number> {
  try {
    await buildProgram(output).parseAsync([...args], { from: "user" });
    return exitCode.ok;
  } catch (error) {
    return reportError(error, output, args[0] === "start");
  }
}

/** @param isSupervised whether a supervisor restarts the command after a failure that may be transient */
function reportError(error: unknown, output: Output, isSupervised: boolean): number {
  if (error instanceof CommanderError) return error.exitCode === 0 ? exitCode.ok : exitCode.usage;
  if (error instanceof ConfigError) {
    output.err(formatProblems(output, error.problems));
    if (output.json) output.out(JSON.stringify({ ok: false, problems: error.problems.map(toProblemDocument) }));
    return isSupervised && error.problems.every(({ passing }) => passing) ? exitCode.failure : exitCode.badConfig;
  }
  const message = getErrorMessage(error);
  output.err(
    message
      .split("\n")
      .map((line) => `quorumkit-node: ${line}`)
      .join("\n"),
  );
  if (error instanceof CommandError) {
    if (output.json) output.out(JSON.stringify({ ok: false, error: message, ...error.document }));
    return error.exitCode;
  }
  if (output.json) output.out(JSON.stringify({ ok: false, error: message }));
  return exitCode.failure;
}
