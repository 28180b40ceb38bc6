#!/usr/bin/env node
/** The command `quorumkit-node`. What it does is in cli/; this only sees to the Node.js that runs it. */
const args = process.argv.slice(2);
const major = Number(process.versions.node.split(".")[0]);
if (major < 24) {
  process.stderr.write(`quorumkit-node: needs Node.js 24 or later, this is ${process.version}\n`);
  process.exitCode = 1;
} else {
  const { becomeTunedProcess, keepCompiledCode, keepTicksFast } = await import("../cli/tuned-process.ts");
  if (args[0] === "start") {
    becomeTunedProcess(args);
    keepTicksFast();
  }
  keepCompiledCode();
  const { main } = await import("../cli/main.ts");
  process.exitCode = await main(args);
  // A connection that is being made to a machine which is gone would hold the process for two minutes.
  setTimeout(() => process.exit(), 1_000).unref();
}
