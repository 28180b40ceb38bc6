import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { root } from "../installer/environment.mjs";
import { Problem } from "../installer/problem.mjs";
import { findAffectedParts, listChangedFiles } from "./changes.mjs";
import { otherFiles, productFiles } from "./coverage.mjs";
import { parts } from "./parts.mjs";
import { temporaryFolder, writeFile } from "./temporary.mjs";

/**
 * @param {string} folder
 * @param {string[]} args
 */
function git(folder, ...args) {
  const identity = ["-c", "user.name=test", "-c", "user.email=test@localhost"];
  return execFileSync("git", [...identity, ...args], { cwd: folder, encoding: "utf8" });
}

test("every tracked file belongs to a part, or is declared to need none", () => {
  const tracked = git(root, "ls-files", "-z").split("\0").filter(Boolean);
  assert.deepEqual(findAffectedParts(root, tracked), Object.keys(parts));
});

test("the coverage names existing paths and parts, and a part for each product path", () => {
  for (const [path, names] of [...Object.entries(productFiles), ...Object.entries(otherFiles)]) {
    assert.ok(existsSync(join(root, path.replace(/\/\*$/, ""))), `${path} does not exist`);
    for (const name of names) assert.ok(name in parts, `${path} names the unknown part ${name}`);
  }
  for (const [path, names] of Object.entries(productFiles)) assert.ok(names.length > 0, `${path} has no part`);
});

test("a change selects the parts that run it", () => {
  const rollouts = ["engine", "hosts", "docker", "kubernetes", "procedures", "gate"];
  for (const [file, expected] of Object.entries({
    "schema/stop-rule.ts": rollouts,
    "components/provider/cluster/rollout.ts": rollouts,
    "cli/recover/procedures.ts": ["hosts", "docker", "kubernetes", "gate"],
    "cli/doctor/checks.ts": ["engine", "regions", "docker", "kubernetes", "gate"],
    "test/support/versitygw.ts": ["backups", "artifacts", "kubernetes"],
    "test/support/mock-ollama/main.ts": ["inference"],
    "docs/key-rotation.md": ["procedures"],
  })) {
    const selected = findAffectedParts(root, [file]);
    for (const name of expected) assert.ok(selected.includes(name), `${file} does not select ${name}`);
  }
});

test("a helper selects the parts that use it, also through other helpers and after its deletion", (context) => {
  const folder = temporaryFolder(context, {
    "test/store/a.test.ts": 'import "../support/outer.ts"; import "../support/deleted.ts";',
    "test/tasks/a.test.ts": 'import "@quorumkit/schema/internal/testing/spec.ts"; findCommands("page", "text");',
    "test/sqs/a.test.ts": 'import "../tasks/client.ts";',
    "test/support/outer.ts": 'import "./inner.ts";',
    "test/support/inner.ts": 'import "./outer.ts"; spawn(join(import.meta.dirname, "python", "program.py"));',
  });
  for (const [file, expected] of Object.entries({
    "test/support/python/program.py": ["store"],
    "test/support/deleted.ts": ["store"],
    "test/tasks/client.ts": ["tasks", "sqs"],
    "test/tasks/a.test.ts": ["tasks"],
    "schema/testing/spec.ts": ["tasks"],
    "docs/page.md": ["tasks"],
  })) {
    assert.deepEqual(findAffectedParts(folder, [file]), expected, file);
  }
});

test("only the product selects the gate, and some files select nothing", (context) => {
  const folder = temporaryFolder(context);
  const unchecked = ["LICENSE", "docs/glossary.md", "schema/stop-rule.test.ts", "alerts/testing/cases/a.ts"];
  assert.deepEqual(findAffectedParts(folder, unchecked), []);
  assert.deepEqual(findAffectedParts(folder, [".github/workflows/a.yml"]), ["release"]);
  assert.deepEqual(findAffectedParts(folder, ['node-runtime/status-page/.a "b"\nü.js']), ["browser", "gate"]);
});

test("a file that no part covers is an error that names it and the fix, unless it was deleted", (context) => {
  const files = [
    "node-runtime/new/a.ts",
    "node-runtime/storefront/a.ts",
    "a b.ts",
    "test/support/unused.ts",
    "test/new/a.test.ts",
  ];
  const folder = temporaryFolder(context, Object.fromEntries(files.map((file) => [file, ""])));
  for (const file of files) {
    assert.throws(
      () => findAffectedParts(folder, ["cli/main.ts", file]),
      (error) => error instanceof Problem && error.reason.includes(file) && error.describe().includes("coverage.mjs"),
    );
  }
  assert.deepEqual(findAffectedParts(folder, ["node-runtime/removed/a.ts"]), ["gate"]);
});

test("lists committed, uncommitted, deleted, renamed and oddly named files", async (context) => {
  const folder = temporaryFolder(context, { "kept.ts": "1", "old.ts": "2", "deleted.ts": "3", "édité.ts": "4" });
  git(folder, "init", "--quiet", "--initial-branch", "topic");
  git(folder, "add", "--all");
  git(folder, "commit", "--quiet", "--message", "Base");
  await assert.rejects(listChangedFiles(folder), /refs\/heads\/main/);
  git(folder, "branch", "main");
  git(folder, "mv", "old.ts", "new.ts");
  git(folder, "commit", "--quiet", "--message", "Rename");
  rmSync(join(folder, "deleted.ts"));
  writeFile(join(folder, "édité.ts"), "5");
  writeFile(join(folder, '-a "b"\n.ts'), "6");
  assert.deepEqual(await listChangedFiles(folder), ["deleted.ts", "new.ts", "old.ts", "édité.ts", '-a "b"\n.ts']);
});
