import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { folderFor } from "../../test/support/temporary.ts";
import { findDeletedReferences, openGit, type StackFile, findAffectedStacks } from "./changed.ts";

const layout = { project: "/infra", stackDirectory: "/infra/stacks", extension: ".yaml" };
const stackFile = (stack: string, text = ""): StackFile => {
  return { stack, path: `/infra/stacks/Pulumi.${stack}.yaml`, text };
};
const all = [stackFile("dev"), stackFile("prod", "config:\n  shop:rules: rules/README.md\n")];
const affected = (...paths: string[]) =>
  findAffectedStacks(
    paths.map((path) => `/infra/${path}`),
    all,
    layout,
  );

test("a stack file affects its stack, and the program affects all stacks", () => {
  assert.deepEqual(affected("stacks/Pulumi.dev.yaml").stacks, ["dev"]);
  for (const path of [
    "index.ts",
    "package-lock.json",
    "Pulumi.yaml",
    "scripts/deploy",
    ".npmrc",
    "clusters.txt",
    "docs/keys.md",
    ".github/workflows/ci.yml",
    "README.ts",
  ]) {
    assert.deepEqual(affected(path).stacks, ["dev", "prod"], path);
  }
});

test("documentation affects only a stack that references it", () => {
  for (const path of ["README.md", "LICENSE", "../CHANGELOG.md", "docs/readme.txt"]) {
    assert.deepEqual(affected(path).stacks, [], path);
  }
  assert.deepEqual(affected("rules/README.md").stacks, ["prod"]);
});

test("ignored files affect only a stack that references them", () => {
  const ignoring = (path: string) =>
    findAffectedStacks([`/infra/${path}`], all, layout, ["docs/**", "rules/*", "../site/**"]).stacks;
  assert.deepEqual(["docs/a/b.md", "../site/a.md", "rules/README.md", "index.ts"].map(ignoring), [
    [],
    [],
    ["prod"],
    ["dev", "prod"],
  ]);
});

test("reports a deleted stack file", () => {
  const { stacks, deleted } = affected("stacks/Pulumi.old.yaml");
  assert.deepEqual([stacks, deleted], [[], [{ stack: "old", path: "/infra/stacks/Pulumi.old.yaml" }]]);
});

test("lists files that are new, renamed, deleted or have unusual names", async (t) => {
  const directory = folderFor(t);
  const run = (...args: string[]) =>
    execFileSync("git", ["-c", "user.name=t", "-c", "user.email=t@t", ...args], { cwd: directory, encoding: "utf8" });
  mkdirSync(join(directory, "infra"));
  const pathTo = (name: string) => join(directory, "infra", name);
  for (const name of ["kept.ts", "renamed.ts", "gone.pem"]) writeFileSync(pathTo(name), `${name}\n`.repeat(10));
  run("init", "--quiet");
  run("config", "diff.relative", "true");
  run("add", ".");
  run("commit", "--quiet", "--message", "First");
  renameSync(pathTo("renamed.ts"), pathTo('größe "neu".ts'));
  rmSync(pathTo("gone.pem"));
  writeFileSync(pathTo("new.yaml"), "");

  const git = openGit(join(directory, "infra"));
  const changed = await git.changedSince("HEAD");
  assert.deepEqual(changed.toSorted(), ["renamed.ts", 'größe "neu".ts', "gone.pem", "new.yaml"].map(pathTo).toSorted());
  assert.equal(await git.textAt("HEAD", pathTo("gone.pem")), "gone.pem\n".repeat(10));
  assert.equal(await git.textAt("HEAD", pathTo("new.yaml")), undefined);
  assert.equal(await git.textAt("", pathTo("kept.ts")), undefined);
  assert.equal(await git.prefix(), "infra");
  assert.equal(await git.commit("nowhere"), "");
  assert.equal(await git.commit("HEAD"), run("rev-parse", "HEAD").trim());
  assert.equal(await git.isAncestor("HEAD"), true);

  const naming = {
    stack: "prod",
    path: pathTo("Pulumi.prod.yaml"),
    text: "config: { tls: { cert: gone.pem, key: kept.ts } }",
  };
  assert.deepEqual(findDeletedReferences(changed, naming, join(directory, "infra")), ["gone.pem"]);
});

test("finds no commits outside a repository", async (t) => {
  assert.equal(await openGit(folderFor(t)).commit("HEAD"), "");
});

test("a shared spec affects the stacks that use it, and a file that it references may be read by all stacks", () => {
  const layout = { project: "/shop", stackDirectory: "/shop/stacks", extension: ".yaml" };
  const shared = { path: "stacks/prod.yaml", text: "security: { admin_token_file: token.txt }\n" };
  const files = ["dev", "eu", "us"].map((stack) => ({
    stack,
    path: `/shop/stacks/Pulumi.${stack}.yaml`,
    ...(stack === "dev" ? { text: "config: {}\n" } : { text: "config:\n  quorumkit:spec: prod.yaml\n", shared }),
  }));
  assert.deepEqual(findAffectedStacks(["/shop/stacks/prod.yaml"], files, layout).stacks, ["eu", "us"]);
  assert.deepEqual(findAffectedStacks(["/shop/token.txt"], files, layout).stacks, ["dev", "eu", "us"]);
});
