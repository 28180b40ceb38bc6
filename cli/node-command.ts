/** `quorumkit node …`: replaces this process with quorumkit-node. */
import process from "node:process";
import type { Command } from "commander";
import { locateRuntime } from "@quorumkit/components/internal/provider/process/programs.ts";
import type { CliContext } from "./options.ts";

/** The Node.js major version that the node runtime requires. */
const minNodeVersion = 24;

export function addNodeCommand(program: Command, context: CliContext): void {
  forwardCommand(program.command("node"), [], context).description(
    "Run or administer a node. Accepts every quorumkit-node command; `node --help` lists them.",
  );
}

/** Adds `regions`. The node runtime implements it, so that it is also available in pods. */
export function addRegionsCommand(program: Command, context: CliContext): void {
  forwardCommand(program.command("regions"), ["regions"], context).description(
    "Inspect a cluster with standby regions, or change its primary: status, switch, fail-over, fail-back, drill.",
  );
}

/** Forwards all arguments, including `--help`, to quorumkit-node. */
function forwardCommand(command: Command, first: readonly string[], context: CliContext): Command {
  return command
    .usage("<command> [options]")
    .argument("[words...]")
    .helpOption(false)
    .allowUnknownOption()
    .passThroughOptions()
    .action(async (words: string[]) => {
      requireNode(process.versions.node);
      await execRuntime([...first, ...words], context);
    });
}

/** Throws if this Node.js version is too old to run a node. */
export function requireNode(version: string): void {
  if (Number(version.split(".")[0]) >= minNodeVersion) return;
  throw new Error(
    `a node requires Node.js ${minNodeVersion} or later, but this is ${version}.\n` +
      `Fix: npm install --save-dev node@${minNodeVersion} (installs it in this project only, where npx finds it), or install Node.js ${minNodeVersion}.`,
  );
}

/** Replaces this process with the node, so the PID, signals and exit code are the node's own. */
async function execRuntime(words: readonly string[], { exitWith }: CliContext): Promise<void> {
  const { node, entry } = locateRuntime(undefined);
  const args = [...process.execArgv, entry, ...words];
  if (process.platform !== "win32") process.execve?.(node, [node, ...args], { ...process.env });
  const { loadScript } = await import("./toolchain.ts");
  const { runInForeground } = await loadScript("process.mjs");
  exitWith(await runInForeground(node, args));
}
