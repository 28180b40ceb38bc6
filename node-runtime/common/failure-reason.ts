/** Explains why a `quorumkit-node` child process ended. */
import type { ChildProcess } from "node:child_process";

const commandPrefix = "quorumkit-node: ";

/** The first line of an uncaught exception, or of a fatal error of V8. Node.js prints stack traces and its version after it. */
const crashLine = /^(?:\[?(?:\w*Error|\w+Exception)\b[^:]*: |FATAL ERROR: )/;

/** Picks the error out of the standard error of a process that has ended; falls back to its signal or exit code. */
export function failureReason(stderr: string, ended: Pick<ChildProcess, "exitCode" | "signalCode">): string {
  const lines = stderr.trim().split("\n");
  const crash = lines.findLast((line) => crashLine.test(line));
  if (crash !== undefined) return crash;
  if (ended.signalCode !== null) return `the process was killed by ${ended.signalCode}`;
  const reported = lines
    .filter((line) => line.startsWith(commandPrefix))
    .map((line) => line.slice(commandPrefix.length))
    .filter((line) => !line.startsWith("warning: "));
  if (reported.length > 0) return reported.join("; ");
  const last = lines.findLast((line) => !/^(?:\s|$|Node\.js v|\(Use `node )/.test(line));
  return `the process exited with code ${String(ended.exitCode)}${last === undefined ? "" : `: ${last}`}`;
}
