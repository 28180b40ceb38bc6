/** Entry point of the `quorumkit` CLI. */
import process from "node:process";
import { Command } from "commander";
import { run } from "./program.ts";

// EPIPE means that the reader has closed the pipe, as in `quorumkit … | head`, so exit silently.
for (const stream of [process.stdout, process.stderr]) {
  stream.on("error", (error: NodeJS.ErrnoException) => {
    if (error.code !== "EPIPE") throw error;
    process.exit();
  });
}

// Commander detects colour support from the terminal, NO_COLOR and FORCE_COLOR.
const output = new Command().configureOutput();
const code = await run(process.argv.slice(2), {
  directory: process.cwd(),
  print: (text) => process.stdout.write(text),
  printError: (text) => process.stderr.write(text),
  colours: { output: () => output.getOutHasColors?.() === true, error: () => output.getErrHasColors?.() === true },
  now: Date.now,
});
if (code !== 0) process.exitCode = code;
