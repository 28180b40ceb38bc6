import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { root } from "./environment.mjs";
import { checkStackFile, findProject, needsNamedIn, stackFile, stackNeeds } from "./project.mjs";
import { temporaryFolder } from "../testing/temporary.mjs";

test("the project is the one around a directory; its stack files are where it says", (context) => {
  const folder = temporaryFolder(context, {
    "a/Pulumi.yaml": "name: a\nruntime: nodejs\n",
    "b/Pulumi.yaml": "name: b\nstackConfigDir: 'the stacks' # of b\n",
    "a/src/index.ts": "",
    "c/Pulumi.yml": "name: c\n",
    "d/Pulumi.json": '{\n  "stackConfigDir": "stacks",\n  "name": "d"\n}\n',
  });
  const [a, b, c, d] = ["a", "b", "c", "d"].map((name) => join(folder, name));
  assert.equal(findProject(join(a, "src")), a);
  assert.equal(findProject(folder), undefined);
  assert.equal(stackFile("dev", a), join(a, "Pulumi.dev.yaml"));
  assert.equal(stackFile("dev", b), join(b, "the stacks", "Pulumi.dev.yaml"));
  assert.equal(findProject(c), c);
  assert.equal(stackFile("dev", c), join(c, "Pulumi.dev.yml"));
  assert.equal(stackFile("dev", d), join(d, "stacks", "Pulumi.dev.json"));
});

test("a stack needs no file where no stack has one", (context) => {
  const folder = temporaryFolder(context, {
    "a/Pulumi.yaml": "name: a\n",
    "b/Pulumi.yaml": "",
    "b/Pulumi.prod.yaml": "",
  });
  checkStackFile("dev", join(folder, "a"));
  checkStackFile("prod", join(folder, "b"));
  assert.throws(() => checkStackFile("dev", join(folder, "b")), {
    reason: `there is no file ${join(folder, "b", "Pulumi.dev.yaml")}`,
  });
});

test("a program that describes its clusters itself says what it needs", (context) => {
  const folder = temporaryFolder(context, {
    "Pulumi.yaml": "name: shop\n",
    "Pulumi.dev.yaml": "encryptionsalt: v1\n",
    "src/index.ts": "new LocalCluster('orders', { members: 3 });",
    "node_modules/kit/index.js": "class KubernetesCluster {}",
  });
  assert.deepEqual(stackNeeds("dev", folder), ["etcd"]);
  assert.deepEqual(needsNamedIn('new SingleNode("a", { target: { kind: "container" } })'), ["docker"]);
  assert.deepEqual(needsNamedIn("new ComposeCluster(name, args); new KubernetesCluster(name, args)"), [
    "docker",
    "kubernetes",
  ]);
});

test("a stack's file is found by its own name, also in a full stack name", () => {
  assert.equal(stackFile("dev", root), join(root, "stacks", "Pulumi.dev.yaml"));
  assert.equal(stackFile("organization/quorumkit/dev", root), stackFile("dev", root));
});

test("the docker plugin is wanted by a stack that runs containers", () => {
  for (const value of ["container", '"compose"', "container # comment"]) {
    assert.deepEqual(needsNamedIn(`config:\n  quorumkit:runner: ${value}\n`), ["docker"]);
  }
  assert.deepEqual(needsNamedIn("config:\n  quorumkit:runner: process\n  a: containers\n# container\n"), []);
});

test("the kubernetes plugin is wanted by a stack that runs there", () => {
  assert.deepEqual(needsNamedIn("    target:\n      kind: kubernetes\n      kubernetes: { context: x }\n"), [
    "kubernetes",
  ]);
});

test("etcd is wanted by a stack of several nodes on this machine, or that names it, and by no lone node", () => {
  assert.deepEqual(needsNamedIn("    target:\n      kind: local-cluster\n"), ["etcd"]);
  assert.deepEqual(needsNamedIn("    consensus: { x: 1 }\n    consensus:\n      engine: etcd\n"), ["etcd"]);
  assert.deepEqual(needsNamedIn("    target: { kind: local-cluster }\n"), ["etcd"]);
  for (const stack of ["dev", "coordinator-production"]) assert.deepEqual(stackNeeds(stack, root), [], stack);
});
