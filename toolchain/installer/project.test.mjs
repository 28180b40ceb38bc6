import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { root } from "./environment.mjs";
import { checkStackFile, findProject, detectNeeds, stackFile, getStackNeeds } from "./project.mjs";
import { temporaryFolder } from "../testing/temporary.mjs";

test("finds the enclosing project, and honours its stackConfigDir", (context) => {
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

test("a stack needs no file if no stack has one", (context) => {
  const folder = temporaryFolder(context, {
    "a/Pulumi.yaml": "name: a\n",
    "b/Pulumi.yaml": "",
    "b/Pulumi.prod.yaml": "",
  });
  checkStackFile("dev", join(folder, "a"));
  checkStackFile("prod", join(folder, "b"));
  assert.throws(() => checkStackFile("dev", join(folder, "b")), {
    reason: `${join(folder, "b", "Pulumi.dev.yaml")} does not exist`,
  });
});

test("detects needs from the program if it defines its clusters in code", (context) => {
  const folder = temporaryFolder(context, {
    "Pulumi.yaml": "name: shop\n",
    "Pulumi.dev.yaml": "encryptionsalt: v1\n",
    "src/index.ts": "new LocalCluster('orders', { members: 3 });",
    "node_modules/kit/index.js": "class KubernetesCluster {}",
  });
  assert.deepEqual(getStackNeeds("dev", folder), ["etcd"]);
  assert.deepEqual(detectNeeds('new SingleNode("a", { target: { kind: "container" } })'), ["docker"]);
  assert.deepEqual(detectNeeds("new ComposeCluster(name, args); new KubernetesCluster(name, args)"), [
    "docker",
    "kubernetes",
  ]);
});

test("finds a stack's file by its short or fully qualified name", () => {
  assert.equal(stackFile("dev", root), join(root, "stacks", "Pulumi.dev.yaml"));
  assert.equal(stackFile("organization/quorumkit/dev", root), stackFile("dev", root));
});

test("a stack that runs containers needs the docker plugin", () => {
  for (const value of ["container", '"compose"', "container # comment"]) {
    assert.deepEqual(detectNeeds(`config:\n  quorumkit:runner: ${value}\n`), ["docker"]);
  }
  assert.deepEqual(detectNeeds("config:\n  quorumkit:runner: process\n  a: containers\n# container\n"), []);
});

test("a stack on Kubernetes needs the kubernetes plugin", () => {
  assert.deepEqual(detectNeeds("    target:\n      kind: kubernetes\n      kubernetes: { context: x }\n"), [
    "kubernetes",
  ]);
});

test("a name is not a target", () => {
  assert.deepEqual(detectNeeds('api_keys:\n  - { name: kubernetes, permissions: [] }\n  - "name": docker\n'), []);
});

test("a local cluster or a stack that names etcd needs etcd; a single node does not", () => {
  assert.deepEqual(detectNeeds("    target:\n      kind: local-cluster\n"), ["etcd"]);
  assert.deepEqual(detectNeeds("    consensus: { x: 1 }\n    consensus:\n      engine: etcd\n"), ["etcd"]);
  assert.deepEqual(detectNeeds("    target: { kind: local-cluster }\n"), ["etcd"]);
  for (const stack of ["dev", "coordinator-production"]) assert.deepEqual(getStackNeeds(stack, root), [], stack);
});
