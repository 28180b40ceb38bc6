import assert from "node:assert/strict";
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { temporaryDirectory, testConfig } from "../../../node/testing/in-process-node.ts";
import { chooseLogFile, inheritedEnvironment } from "./local-node.ts";

test("the log goes to the recovery directory if it cannot be written next to the config", async (t) => {
  const directory = await temporaryDirectory(t);
  const config = testConfig(join(directory, "data"));
  assert.equal(await chooseLogFile(config, [join(directory, "node.yaml")]), join(directory, "node.log"));
  // Permissions do not stop root, but a directory in place of the file does.
  await mkdir(join(directory, "read-only", "node.log"), { recursive: true });
  const fallback = await chooseLogFile(config, [join(directory, "read-only", "node.yaml")]);
  assert.equal(fallback, join(directory, "data", "recovery", "node.log"));
});

test("a started node inherits an exported token only if it has no file for it", () => {
  const config = testConfig("/data");
  const env = { PATH: "/bin", QUORUMKIT_ADMIN_TOKEN: "admin", QUORUMKIT_JOIN_TOKEN: "join" };
  assert.deepEqual(inheritedEnvironment(config, env), env);
  const withFile = { ...config, security: { ...config.security, adminTokenFile: "/etc/admin-token" } };
  assert.deepEqual(inheritedEnvironment(withFile, env), { ...env, QUORUMKIT_ADMIN_TOKEN: undefined });
});
