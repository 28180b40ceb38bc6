// `npm run images`: builds the container images of the node and of the load balancer.
import { join } from "node:path";
import process from "node:process";
import { pinnedNode, pinnedPath, root } from "../installer/environment.mjs";
import { runCommand } from "./options.mjs";
import { ensurePackages } from "./packages.mjs";
import { Problem } from "../installer/problem.mjs";
import { runInForeground } from "../installer/process.mjs";

const help = `npm run images [-- options]: builds the container images of this project by docker, with etcd of the
toolchain inside, and writes what they are made of to dist/*.cdx.json (CycloneDX).

  --target NAME  builds one of them: node or load-balancer
  --no-cache     builds every step again; without it unchanged steps are taken over
  --help         print this

BASE and SNAPSHOT of node-runtime/Dockerfile pin what Debian has; SOURCE_DATE_EPOCH sets the time of files.`;

const targets = ["node", "load-balancer"];

const options = /** @type {const} */ ({ target: { type: "string" }, "no-cache": { type: "boolean" } });

await runCommand({ name: "npm run images", help, options }, async ({ target, "no-cache": fresh }) => {
  if (target !== undefined && !targets.includes(target)) {
    throw new Problem("Reading the options of npm run images", `--target: there is no image ${target}`, [
      `choose from: ${targets.join(", ")}`,
    ]);
  }
  await ensurePackages();
  const args = [...(target ? ["--target", target] : []), ...(fresh ? ["--no-cache"] : [])];
  return runInForeground(pinnedNode(), [join(root, "toolchain", "release", "build-images.ts"), ...args], {
    cwd: root,
    env: { ...process.env, PATH: pinnedPath(process.env) },
  });
});
