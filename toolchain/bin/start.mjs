// `npm start`: from a fresh clone to a running node.
import { join } from "node:path";
import process from "node:process";
import { root } from "../installer/environment.mjs";
import { runCommand } from "./options.mjs";
import { ensurePackages } from "./packages.mjs";
import { trackSalts } from "./stack-files.mjs";
import { checkStackFile } from "../installer/project.mjs";
import { startStack } from "../installer/stack.mjs";

const help = `npm start [-- options]: installs missing tools, then runs \`pulumi up\` for one stack.

  --stack NAME   the stack to deploy, stacks/Pulumi.NAME.yaml (default: dev)
  --refresh      read the real resources first, and recreate those that were deleted outside Pulumi
  --json         print the stack outputs as JSON on stdout, and everything else on stderr
  --yes          do not ask before the update deletes data, or resources that quorumkit does not own
  --help         print this help

Safe to run again: it applies only the differences and restarts any node that has died. To stop: npm run stop`;

const options = /** @type {const} */ ({
  stack: { type: "string", default: "dev" },
  refresh: { type: "boolean", default: false },
  json: { type: "boolean", default: false },
  yes: { type: "boolean", default: false },
});

await runCommand({ name: "npm start", help, options }, async ({ stack, refresh, json, yes }) => {
  checkStackFile(stack, root);
  await ensurePackages();
  process.once("exit", trackSalts(join(root, "stacks")));
  const stop = stack === "dev" ? "npm run stop" : `npm run stop -- --stack ${stack}`;
  console.log(await startStack({ project: root, stack, stop, pulumiCommand: "npx pulumi", refresh, json, yes }));
  return 0;
});
