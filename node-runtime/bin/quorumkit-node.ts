#!/usr/bin/env node
/** Entry point of `quorumkit-node`. It only prepares the Node.js process; the commands are in cli/. */
const args = process.argv.slice(2);
const major = Number(process.versions.node.split(".")[0]);
if (major < 24) {
  process.stderr.write(`quorumkit-node: requires Node.js 24 or later, found ${process.version}\n`);
  process.exitCode = 1;
} else {
  const { reexecWithTuning, useCompileCache, keepTicksFast } = await import("../cli/tuned-process.ts");
  if (args[0] === "start") {
    reexecWithTuning(args);
    keepTicksFast();
  }
  useCompileCache();
  const { main } = await import("../cli/main.ts");
  process.exitCode = await main(args);
  // A pending connection to an unreachable host would keep the process alive for two minutes.
  setTimeout(() => process.exit(), 1_000).unref();
}
