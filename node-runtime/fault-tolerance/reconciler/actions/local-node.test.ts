import assert from "node:assert/strict";
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { temporaryDirectory, testConfig } from "../../../node/testing/in-process-node.ts";
import { chooseLogFile, inheritedEnvironment, waitForStart } from "./local-node.ts";

test("the log goes to the recovery directory if it cannot be written next to the config", async (t) => {
  const directory = await temporaryDirectory(t);
  const config = testConfig(join(directory, "data"));
  assert.equal(await chooseLogFile(config, [join(directory, "node.yaml")]), join(directory, "node.log"));
  // Permissions do not stop root, but a directory in place of the file does.
  await mkdir(join(directory, "read-only", "node.log"), { recursive: true });
  const fallback = await chooseLogFile(config, [join(directory, "read-only", "node.yaml")]);
  assert.equal(fallback, join(directory, "data", "recovery", "node.log"));
});

test("a new phase of the start counts as progress, and a repeated one does not", async (t) => {
  let now = 0;
  t.mock.method(performance, "now", () => now);
  const wait = (phases: string[]) => {
    const request = () => {
      now += 40_000;
      const phase = phases.shift();
      return { kind: "response", body: { ready: phase === undefined, reasons: [phase] } };
    };
    const config = testConfig("/data", { fault_tolerance: { recovery_timeout: "60s" } });
    return waitForStart({ config, client: { request, targets: [] } } as never, "ready", undefined);
  };
  assert.equal(await wait(["etcd", "engine", "import"]), "ready");
  await assert.rejects(wait(["attempt 1", "attempt 2", "attempt 3"]), /within 60 s of its last progress: attempt 3/);
});

test("a started node inherits an exported token only if it has no file for it", () => {
  const config = testConfig("/data");
  const env = { PATH: "/bin", QUORUMKIT_ADMIN_TOKEN: "admin", QUORUMKIT_JOIN_TOKEN: "join" };
  assert.deepEqual(inheritedEnvironment(config, env), env);
  const withFile = { ...config, security: { ...config.security, adminTokenFile: "/etc/admin-token" } };
  assert.deepEqual(inheritedEnvironment(withFile, env), { ...env, QUORUMKIT_ADMIN_TOKEN: undefined });
});
