#!/usr/bin/env node
// `npx pulumi …`: runs the installed, downloaded or built Pulumi CLI in the environment that the stacks need.
import { join } from "node:path";
import process from "node:process";
import { prepareBackend } from "../installer/backend.mjs";
import { root, toolEnvironment } from "../installer/environment.mjs";
import { runMain } from "../installer/problem.mjs";
import { capture, runInForeground } from "../installer/process.mjs";
import { findProject, getStackNeeds } from "../installer/project.mjs";
import { ensureTools } from "../installer/provide.mjs";
import { trackSalts } from "./stack-files.mjs";

/** Commands that need no backend, or that select one. */
const backendlessCommands = new Set([
  "login",
  "logout",
  "version",
  "help",
  "about",
  "plugin",
  "gen-completion",
  "completion",
]);
/** Commands that run the program, and therefore the provider plugins. */
const providerCommands = new Set(["up", "update", "preview", "destroy", "refresh", "import", "watch"]);

/**
 * @param {string[]} args
 * @returns {string | undefined}
 */
function parseStackFlag(args) {
  for (const [index, arg] of args.entries()) {
    if (arg === "--stack" || arg === "-s") return args[index + 1];
    if (arg.startsWith("--stack=")) return arg.slice("--stack=".length);
  }
  return undefined;
}

/**
 * @param {string} cli
 * @param {NodeJS.ProcessEnv} env
 */
async function getSelectedStack(cli, env) {
  const result = await capture(cli, ["stack", "--show-name", "--non-interactive"], { env });
  return result.code === 0 ? result.stdout.trim() : undefined;
}

await runMain(async () => {
  const args = process.argv.slice(2);
  if (process.env.QUORUMKIT_PULUMI) return runInForeground(process.env.QUORUMKIT_PULUMI, args);

  const command = args.find((arg) => !arg.startsWith("-"));
  const project = findProject(process.cwd()) ?? root;
  if (project === root) process.once("exit", trackSalts(join(root, "stacks")));
  let tools = await ensureTools();
  let backend = {};
  if (command && !backendlessCommands.has(command) && !args.includes("--help") && !args.includes("-h")) {
    backend = await prepareBackend(tools.cli, (message) => console.error(message));
    if (providerCommands.has(command)) {
      const stack =
        parseStackFlag(args) ??
        (await getSelectedStack(tools.cli, { ...toolEnvironment(tools, process.env, project), ...backend }));
      const needs = getStackNeeds(stack, project);
      if (needs.length > 0) tools = await ensureTools({ needs });
    }
  }
  return runInForeground(tools.cli, args, { env: { ...toolEnvironment(tools, process.env, project), ...backend } });
});
