#!/usr/bin/env node
// In the repository the CLI is TypeScript, which Node.js 24 runs directly. The published CLI is JavaScript.
import { existsSync } from "node:fs";
import process from "node:process";

const main = new URL("main.ts", import.meta.url);
const source = existsSync(main);
// Nodes and the provider need 24. The bundle also starts on 22, so that `init` can add 24 to a project.
const minVersion = source ? 24 : 22;
if (Number(process.versions.node.split(".")[0]) < minVersion) {
  process.stderr.write(
    `quorumkit: requires Node.js 24 or later, but this is ${process.versions.node}.\n` +
      "Fix: npm install --save-dev node@24 (installs it in this project only), or install Node.js 24.\n",
  );
  process.exit(1);
}
await import(source ? main.href : new URL("main.mjs", import.meta.url).href);
