import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, test } from "node:test";
import { systemNames } from "@quorumkit/schema";
import { run } from "../program.ts";
import { readStack } from "../stack.ts";
import { toProjectName, getQuorumkitSpec } from "./init.ts";
import { stackFiles, targets } from "./templates.ts";

let folder: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "quorumkit-init-"));
});

afterEach(() => {
  rmSync(folder, { recursive: true, force: true });
});

async function init(...args: string[]) {
  let out = "";
  let errors = "";
  const code = await run(["init", ...args], {
    directory: folder,
    print: (text) => (out += text),
    printError: (text) => (errors += text),
    now: () => 0,
  });
  return { code, out, errors };
}

const read = (name: string) => readFileSync(join(folder, name), "utf8");

test("creates all files in a new directory and names the project after it", async () => {
  const { code, out } = await init("My Shop", "--target", "local-cluster");
  assert.equal(code, 0);
  assert.deepEqual(readdirSync(join(folder, "My Shop")).sort(), [
    ".gitignore",
    "Pulumi.dev.yaml",
    "Pulumi.yaml",
    "README.md",
    "index.ts",
    "package.json",
    "tsconfig.json",
  ]);
  assert.match(read("My Shop/index.ts"), /^const cluster = new LocalCluster\("my-shop", loadStack\(\)\);$/m);
  for (const output of ["adminToken", "caCertificate", "backupPassword"]) {
    assert.match(read("My Shop/index.ts"), new RegExp(`^export const ${output} = cluster[.]${output}[.]`, "m"));
  }
  assert.match(read("My Shop/Pulumi.yaml"), /^name: my-shop\n/);
  assert.match(out, /\nNext:\n {2}cd 'My Shop'\n {2}npm install\n/);
});

test("generates a valid stack for every target and system", async () => {
  for (const target of targets) {
    for (const system of systemNames) {
      const files = stackFiles({ name: "a".repeat(32), system, target });
      const { problems, plan } = await readStack({ text: files["Pulumi.dev.yaml"] ?? "" });
      // Every cluster with Weaviate gets this warning, and no option resolves it.
      const others = problems.filter(({ rule }) => rule !== "weaviate-traffic-is-unencrypted");
      assert.deepEqual(others, [], `${target} ${system}`);
      assert.equal(plan?.spec.target.kind, target);
    }
  }
});

test("extends package.json and .gitignore and leaves other files unchanged", async () => {
  const dependencies = { quorumkit: "file:../quorumkit.tgz", zod: "^4.0.0" };
  writeFileSync(join(folder, "package.json"), `\u{feff}${JSON.stringify({ name: "mine", dependencies }, null, 4)}\n`);
  writeFileSync(join(folder, ".gitignore"), "dist");
  writeFileSync(join(folder, "README.md"), "mine\n");
  const { code, out } = await init();
  assert.equal(code, 0);
  const manifest = JSON.parse(read("package.json")) as Record<string, unknown>;
  assert.equal(manifest["name"], "mine");
  assert.deepEqual(manifest["dependencies"], {
    "@pulumi/docker": "^4.11.2",
    "@pulumi/pulumi": "^3.200.0",
    ...dependencies,
  });
  assert.match(read("package.json"), /^\{\n {4}"name"/);
  assert.equal(read(".gitignore"), "dist\nnode_modules/\n");
  assert.equal(read("README.md"), "mine\n");
  assert.match(out, /\n {2}package\.json \(already existed, missing entries added\)\n/);
  assert.match(out, /\n {2}README\.md \(already existed, unchanged\)\n/);
});

test("writes nothing if the directory contains a stack or an invalid package.json", async () => {
  writeFileSync(join(folder, "index.ts"), "mine\n");
  const taken = await init();
  assert.equal(taken.code, 1);
  assert.match(taken.errors, /^init: .* already contains index\.ts\. Nothing was written\.\nFix: /);
  assert.deepEqual(readdirSync(folder), ["index.ts"]);

  mkdirSync(join(folder, "other"));
  writeFileSync(join(folder, "other/package.json"), "{");
  const broken = await init("other");
  assert.equal(broken.code, 1);
  assert.match(broken.errors, /other\/package\.json is not a valid package\.json/);
  assert.deepEqual(readdirSync(join(folder, "other")), ["package.json"]);
  assert.match((await init("index.ts")).errors, /index\.ts is a file, not a directory/);
});

test("reuses the quorumkit dependency spec of the current project", () => {
  const from = join(folder, "shop/node_modules/quorumkit/dist/kit");
  const manifest = (spec: string) => {
    writeFileSync(join(folder, "shop/package.json"), JSON.stringify({ dependencies: { quorumkit: spec } }));
  };
  mkdirSync(from, { recursive: true });
  const version = getQuorumkitSpec(folder, folder);
  assert.match(version, /^\d+\.\d+\.\d+/);
  manifest("file:../quorumkit.tgz");
  assert.equal(getQuorumkitSpec(join(folder, "shop/deeper"), from), "file:../../quorumkit.tgz");
  const byPnpm = join(folder, "shop/node_modules/.pnpm/quorumkit@file+quorumkit.tgz/node_modules/quorumkit/dist/kit");
  assert.equal(getQuorumkitSpec(join(folder, "shop/deeper"), byPnpm), "file:../../quorumkit.tgz");
  manifest("^0.0.1");
  assert.equal(getQuorumkitSpec(folder, from), version);
  manifest("github:quorumkit/quorumkit");
  assert.equal(getQuorumkitSpec(folder, from), "github:quorumkit/quorumkit");
});

test("derives a valid package, project and cluster name from any directory name", () => {
  const names: Record<string, string> = {
    orders: "orders",
    "My Orders 2.0": "my-orders-2-0",
    "Köln Straße": "koln-strasse",
    "_.hidden_": "hidden",
    "2026": "cluster-2026",
    注文: "cluster",
    "": "cluster",
    [`${"a".repeat(31)}-b`]: "a".repeat(31),
    ["9".repeat(60)]: `cluster-${"9".repeat(24)}`,
  };
  for (const [directory, name] of Object.entries(names)) assert.equal(toProjectName(directory), name, directory);
});

test("does not name a project after any of its dependencies", () => {
  assert.equal(toProjectName("QuorumKit", ["quorumkit"]), "quorumkit-cluster");
});
