// `npm run images`: builds the container images of the node and of the load balancer.
import { join } from "node:path";
import process from "node:process";
import { pinnedNode, pinnedPath, root } from "../installer/environment.mjs";
import { runCommand } from "./options.mjs";
import { ensurePackages } from "./packages.mjs";
import { Problem } from "../installer/problem.mjs";
import { runInForeground } from "../installer/process.mjs";

const help = `npm run images [-- options]: builds this project's container images with Docker, including the toolchain's
etcd, and writes their SBOMs to dist/*.cdx.json (CycloneDX).

  --target NAME  build only this image: node or load-balancer
  --no-cache     do not use the Docker build cache
  --help         print this help

BASE and SNAPSHOT in node-runtime/Dockerfile pin the Debian packages. SOURCE_DATE_EPOCH sets the file timestamps.`;

const targets = ["node", "load-balancer"];

const options = /** @type {const} */ ({ target: { type: "string" }, "no-cache": { type: "boolean" } });

await runCommand({ name: "npm run images", help, options }, async ({ target, "no-cache": fresh }) => {
  if (target !== undefined && !targets.includes(target)) {
    throw new Problem("Parsing the options of npm run images", `--target: unknown image ${target}`, [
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
