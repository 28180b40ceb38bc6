#!/usr/bin/env node
// The program that Pulumi runs for a policy pack with `runtime: quorumkit` in PulumiPolicy.yaml. In the repository the pack
// is TypeScript, which Node.js 24 runs natively; the published pack is JavaScript.
import { existsSync } from "node:fs";
import process from "node:process";

const pack = new URL("pack.ts", import.meta.url);
const source = existsSync(pack);
const minNodeMajor = source ? 24 : 22;
if (Number(process.versions.node.split(".")[0]) < minNodeMajor) {
  process.stderr.write(
    `quorumkit policy pack: requires Node.js 24 or later, but this is ${process.versions.node}.\n` +
      "Fix: npm install --save-dev node@24 (installs it in this project only), or install Node.js 24.\n",
  );
  process.exit(1);
}
await import(source ? pack.href : new URL("pack.mjs", import.meta.url).href);
