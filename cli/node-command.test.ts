import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { requireNode } from "./node-command.ts";

const quorumkit = join(import.meta.dirname, "quorumkit.mjs");

test("passes arguments, output and exit code through to and from quorumkit-node", () => {
  const args = [quorumkit, "node", "validate-config", "--config", "/no/such.yaml"];
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { encoding: "utf8" });
  assert.equal(stderr, "quorumkit-node: error: /no/such.yaml: cannot be read: no such file; want a readable file\n");
  assert.equal(stdout, "");
  assert.equal(status, 78);
});

test("reports an outdated Node.js version, with the fix", () => {
  requireNode("24.0.0");
  requireNode("25.1.0");
  assert.throws(() => {
    requireNode("22.20.0");
  }, /^Error: a node requires Node\.js 24 or later, but this is 22\.20\.0\.\nFix: npm install --save-dev node@24 /);
});
