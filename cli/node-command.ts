/** `quorumkit node …`: replaces this process with quorumkit-node. */
import process from "node:process";
import type { Command } from "commander";
import { locateRuntime } from "@quorumkit/components/internal/provider/process/programs.ts";
import type { Surroundings } from "./options.ts";

/** The Node.js major version that the node runtime requires. */
const neededNode = 24;

export function addNodeCommand(program: Command, surroundings: Surroundings): void {
  passOn(program.command("node"), [], surroundings).description(
    "Run a node, or look after one that runs: all commands of quorumkit-node. `node --help` lists them.",
  );
}

/** Adds `regions`. The node runtime implements it, so that it is also available in pods. */
export function addRegionsCommand(program: Command, surroundings: Surroundings): void {
  passOn(program.command("regions"), ["regions"], surroundings).description(
    "Look at the regions of a cluster with standbys, and move its primary: status, switch, fail-over, fail-back, drill.",
  );
}

/** Forwards all arguments, including `--help`, to quorumkit-node. */
function passOn(command: Command, first: readonly string[], surroundings: Surroundings): Command {
  return command
    .usage("<command> [options]")
    .argument("[words...]")
    .helpOption(false)
    .allowUnknownOption()
    .passThroughOptions()
    .action(async (words: string[]) => {
      requireNode(process.versions.node);
      await become([...first, ...words], surroundings);
    });
}

/** Throws if this Node.js version is too old to run a node. */
export function requireNode(version: string): void {
  if (Number(version.split(".")[0]) >= neededNode) return;
  throw new Error(
    `a node needs Node.js ${neededNode} or newer, this is ${version}.\n` +
      `Fix: npm install --save-dev node@${neededNode} (it goes into the project only, and npx uses it), or install Node.js ${neededNode}.`,
  );
}

/** Replaces this process with the node, so the PID, signals and exit code are the node's own. */
async function become(words: readonly string[], { exitWith }: Surroundings): Promise<void> {
  const { node, entry } = locateRuntime(undefined);
  const args = [...process.execArgv, entry, ...words];
  if (process.platform !== "win32") process.execve?.(node, [node, ...args], definedOf(process.env));
  const { loadScript } = await import("./toolchain.ts");
  const { runInForeground } = await loadScript("process.mjs");
  exitWith(await runInForeground(node, args));
}

function definedOf(environment: NodeJS.ProcessEnv): Record<string, string> {
  return Object.fromEntries(
    Object.entries(environment).flatMap(([name, value]) => (value === undefined ? [] : [[name, value]])),
  );
}
