import process from "node:process";
import { style } from "./terminal.mjs";

/** A failure that the user can fix. */
export class Problem extends Error {
  /**
   * @param {string} step the failed step, e.g. "building the Pulumi CLI"
   * @param {string} reason
   * @param {string[]} remedies alternative fixes, each sufficient alone
   */
  constructor(step, reason, remedies) {
    super(`${step} failed: ${reason}`);
    this.name = "Problem";
    this.step = step;
    this.reason = reason;
    this.remedies = remedies;
  }

  /** Formats the error for the user. */
  describe() {
    const indent = (/** @type {string} */ text) => text.trimEnd().split("\n").join("\n  ");
    const remedies = this.remedies.map((remedy) => `  - ${indent(remedy).replaceAll("\n", "\n  ")}`);
    const lines = [style("red", `${this.step} failed`), `  ${indent(this.reason)}`];
    if (remedies.length > 0) lines.push(remedies.length > 1 ? "Do one of the following:" : "What to do:", ...remedies);
    return lines.join("\n");
  }
}

/**
 * Runs a script's main function. Prints a failure without its stack trace, unless QUORUMKIT_DEBUG=1.
 * @param {() => Promise<number>} main returns the exit code
 */
export async function runMain(main) {
  try {
    process.exitCode = await main();
  } catch (error) {
    if (error instanceof Problem) console.error(`\n${error.describe()}`);
    else console.error(`\n${style("red", "unexpected error:")} ${error instanceof Error ? error.message : error}`);
    if (process.env.QUORUMKIT_DEBUG && error instanceof Error) console.error(error.stack);
    process.exitCode = 1;
  }
}
