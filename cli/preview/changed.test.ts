import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { folderFor } from "../../test/support/temporary.ts";
import { deletedFrom, openGit, type StackFile, touchedBy } from "./changed.ts";

const places = { project: "/infra", stackDirectory: "/infra/stacks", extension: ".yaml" };
const stackFile = (stack: string, text = ""): StackFile => {
  return { stack, path: `/infra/stacks/Pulumi.${stack}.yaml`, text };
};
const all = [stackFile("dev"), stackFile("prod", "config:\n  shop:rules: rules/README.md\n")];
const touched = (...paths: string[]) =>
  touchedBy(
    paths.map((path) => `/infra/${path}`),
    all,
    places,
  );

test("a stack file affects its stack, and the program affects all stacks", () => {
  assert.deepEqual(touched("stacks/Pulumi.dev.yaml").stacks, ["dev"]);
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
    assert.deepEqual(touched(path).stacks, ["dev", "prod"], path);
  }
});

test("documentation affects only a stack that references it", () => {
  for (const path of ["README.md", "LICENSE", "../CHANGELOG.md", "docs/readme.txt"]) {
    assert.deepEqual(touched(path).stacks, [], path);
  }
  assert.deepEqual(touched("rules/README.md").stacks, ["prod"]);
});

test("ignored files affect only a stack that references them", () => {
  const ignoring = (path: string) =>
    touchedBy([`/infra/${path}`], all, places, ["docs/**", "rules/*", "../site/**"]).stacks;
  assert.deepEqual(["docs/a/b.md", "../site/a.md", "rules/README.md", "index.ts"].map(ignoring), [
    [],
    [],
    ["prod"],
    ["dev", "prod"],
  ]);
});

test("reports a deleted stack file", () => {
  const { stacks, gone } = touched("stacks/Pulumi.old.yaml");
  assert.deepEqual([stacks, gone], [[], [{ stack: "old", path: "/infra/stacks/Pulumi.old.yaml" }]]);
});

test("lists files that are new, renamed, deleted or have unusual names", async (t) => {
  const directory = folderFor(t);
  const run = (...args: string[]) =>
    execFileSync("git", ["-c", "user.name=t", "-c", "user.email=t@t", ...args], { cwd: directory, encoding: "utf8" });
  mkdirSync(join(directory, "infra"));
  const place = (name: string) => join(directory, "infra", name);
  for (const name of ["kept.ts", "renamed.ts", "gone.pem"]) writeFileSync(place(name), `${name}\n`.repeat(10));
  run("init", "--quiet");
  run("config", "diff.relative", "true");
  run("add", ".");
  run("commit", "--quiet", "--message", "First");
  renameSync(place("renamed.ts"), place('größe "neu".ts'));
  rmSync(place("gone.pem"));
  writeFileSync(place("new.yaml"), "");

  const git = openGit(join(directory, "infra"));
  const changed = await git.changedSince("HEAD");
  assert.deepEqual(changed.toSorted(), ["renamed.ts", 'größe "neu".ts', "gone.pem", "new.yaml"].map(place).toSorted());
  assert.equal(await git.textAt("HEAD", place("gone.pem")), "gone.pem\n".repeat(10));
  assert.equal(await git.textAt("HEAD", place("new.yaml")), undefined);
  assert.equal(await git.textAt("", place("kept.ts")), undefined);
  assert.equal(await git.prefix(), "infra");
  assert.equal(await git.commit("nowhere"), "");
  assert.equal(await git.commit("HEAD"), run("rev-parse", "HEAD").trim());
  assert.equal(await git.isBefore("HEAD"), true);

  const naming = {
    stack: "prod",
    path: place("Pulumi.prod.yaml"),
    text: "config: { tls: { cert: gone.pem, key: kept.ts } }",
  };
  assert.deepEqual(deletedFrom(changed, naming, join(directory, "infra")), ["gone.pem"]);
});

test("finds no commits outside a repository", async (t) => {
  assert.equal(await openGit(folderFor(t)).commit("HEAD"), "");
});

test("a shared spec affects the stacks that use it, and a file that it references may be read by all stacks", () => {
  const places = { project: "/shop", stackDirectory: "/shop/stacks", extension: ".yaml" };
  const shared = { path: "stacks/prod.yaml", text: "security: { admin_token_file: token.txt }\n" };
  const files = ["dev", "eu", "us"].map((stack) => ({
    stack,
    path: `/shop/stacks/Pulumi.${stack}.yaml`,
    ...(stack === "dev" ? { text: "config: {}\n" } : { text: "config:\n  quorumkit:spec: prod.yaml\n", shared }),
  }));
  assert.deepEqual(touchedBy(["/shop/stacks/prod.yaml"], files, places).stacks, ["eu", "us"]);
  assert.deepEqual(touchedBy(["/shop/token.txt"], files, places).stacks, ["dev", "eu", "us"]);
});
