import process from "node:process";
import { createInterface } from "node:readline";

/**
 * Prints the lines and, on a terminal, asks whether to continue. The default is no. Without a terminal the result is
 * yes, because scripts rely on that.
 * @param {readonly string[]} lines
 * @param {boolean} yes skips the question
 * @returns {Promise<boolean>}
 */
export async function confirm(lines, yes) {
  const output = !yes && process.stdin.isTTY && [process.stderr, process.stdout].find(({ isTTY }) => isTTY);
  (output || process.stderr).write(`\n${lines.join("\n")}\n\n`);
  if (!output) return true;
  const prompt = createInterface({ input: process.stdin, output });
  const reply = await new Promise((resolve) => {
    // Ctrl-C and Ctrl-D close the prompt.
    prompt.once("close", () => resolve(""));
    prompt.question("Continue? [y/N] ", resolve);
  });
  prompt.close();
  return /^y(?:es)?$/i.test(reply.trim());
}
