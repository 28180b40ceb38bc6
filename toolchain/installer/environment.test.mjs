import assert from "node:assert/strict";
import { delimiter, join } from "node:path";
import { test } from "node:test";
import { root, toolEnvironment } from "./environment.mjs";

const tools = { cli: "/tools/pulumi", version: "3.259.0", source: "", pluginFolders: ["/tools/docker"] };

test("Pulumi runs with the pinned Node.js first on PATH, then its plugins", () => {
  const env = toolEnvironment(tools, { PATH: "/usr/bin", OTHER: "kept" });
  assert.deepEqual(env, {
    PATH: [join(root, "node_modules", ".bin"), "/tools/docker", "/usr/bin"].join(delimiter),
    OTHER: "kept",
    PULUMI_SKIP_UPDATE_CHECK: "true",
    QUORUMKIT_PULUMI: "/tools/pulumi",
  });
});

test("passes the path of the installed etcd to nodes", () => {
  const programs = [{ name: "etcd", variable: "QUORUMKIT_ETCD", path: "/tools/etcd" }];
  assert.equal(toolEnvironment({ ...tools, programs }, {}).QUORUMKIT_ETCD, "/tools/etcd");
  assert.equal(toolEnvironment(tools, { QUORUMKIT_ETCD: "/other/etcd" }).QUORUMKIT_ETCD, "/other/etcd");
});
