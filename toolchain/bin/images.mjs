// `npm run images`: builds the container images of the node and of the load balancer.
import { join } from "node:path";
import process from "node:process";
import { pinnedNode, pinnedPath, root } from "../installer/environment.mjs";
import { runCommand } from "./options.mjs";
import { ensurePackages } from "./packages.mjs";
import { Problem } from "../installer/problem.mjs";
import { runInForeground } from "../installer/process.mjs";

const help = `npm run images [-- options]: builds this project's container images with Docker, including the toolchain's
etcd, and writes their SBOMs to dist/*.cdx.json (CycloneDX). It requires Linux, and builds for this host's CPU architecture.

  --target NAME        build only this image: node or load-balancer
  --no-cache           do not use the Docker build cache
  --push REGISTRY      push to REGISTRY/node and REGISTRY/load-balancer with Docker's credentials, and write the
                       references by digest to dist/images.txt
  --stack NAME         with --push: set the images in this stack's file; can be repeated
  --architecture NAME  of the hosts that will run the images: amd64 (the default with --push) or arm64
  --help               print this help

BASE and SNAPSHOT in node-runtime/Dockerfile pin the Debian packages. SOURCE_DATE_EPOCH sets the file timestamps.`;

const choices = { target: ["node", "load-balancer"], architecture: ["amd64", "arm64"] };

const options = /** @type {const} */ ({
  target: { type: "string" },
  "no-cache": { type: "boolean" },
  push: { type: "string" },
  stack: { type: "string", multiple: true },
  architecture: { type: "string" },
});

await runCommand({ name: "npm run images", help, options }, async ({ "no-cache": fresh, ...values }) => {
  for (const [name, valid] of Object.entries(choices)) {
    if (values[name] === undefined || valid.includes(values[name])) continue;
    const reason = `--${name}: unknown ${name === "target" ? "image" : name} ${values[name]}`;
    throw new Problem("Parsing the options of npm run images", reason, [`choose from: ${valid.join(", ")}`]);
  }
  await ensurePackages();
  const script = join(root, "toolchain", "release", "build-images.ts");
  return runInForeground(pinnedNode(), [script, JSON.stringify({ ...values, cache: !fresh })], {
    cwd: root,
    env: { ...process.env, PATH: pinnedPath(process.env) },
  });
});
