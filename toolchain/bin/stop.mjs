// `npm run stop`: destroys the stack that `npm start` deployed.
import { join } from "node:path";
import process from "node:process";
import { root } from "../installer/environment.mjs";
import { runCommand } from "./options.mjs";
import { ensurePackages } from "./packages.mjs";
import { trackSalts } from "./stack-files.mjs";
import { stopStack } from "../installer/stack.mjs";

const help = `npm run stop [-- options]: runs \`pulumi destroy\` for one stack.

The data and the generated keys are kept unless the stack was deployed with keep_data: false. Before it deletes data, or resources
that quorumkit does not own, the command lists them and asks for confirmation. Without a terminal, it lists them and proceeds.

  --stack NAME   the stack to destroy (default: dev)
  --delete-keys  also delete the keys and the record of the data, so that the state is empty
  --yes          do not ask for confirmation
  --help         print this help`;

const options = /** @type {const} */ ({
  stack: { type: "string", default: "dev" },
  "delete-keys": { type: "boolean", default: false },
  yes: { type: "boolean", default: false },
});

await runCommand({ name: "npm run stop", help, options }, async ({ stack, yes, "delete-keys": deleteKeys }) => {
  await ensurePackages();
  process.once("exit", trackSalts(join(root, "stacks")));
  const start = stack === "dev" ? "npm start" : `npm start -- --stack ${stack}`;
  console.log(await stopStack({ project: root, stack, start, yes, deleteKeys }));
  return 0;
});
