import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { keysAmong, variableOfPassphrase } from "./stack.mjs";
import { temporaryFolder, writeFile } from "../testing/temporary.mjs";

test("exports the generated passphrase file if Pulumi needs a passphrase and has none", (context) => {
  const folder = temporaryFolder(context);
  const env = { XDG_CONFIG_HOME: folder, PULUMI_HOME: folder, PULUMI_BACKEND_URL: "file://~" };
  assert.deepEqual(variableOfPassphrase(env), []);
  const file = join(folder, "quorumkit", "passphrase");
  writeFile(file, "secret\n");
  assert.deepEqual(variableOfPassphrase(env), [`PULUMI_CONFIG_PASSPHRASE_FILE="${file}"`]);
  assert.deepEqual(variableOfPassphrase({ ...env, PULUMI_CONFIG_PASSPHRASE: "" }), []);
  assert.deepEqual(variableOfPassphrase({ ...env, PULUMI_BACKEND_URL: "https://api.pulumi.com" }), []);
});

test("finds the nodes' shared credentials among the resources of a stack", () => {
  const urn = (type, name) => `urn:pulumi:prod::shop::quorumkit:compose:ComposeCluster$${type}::${name}`;
  const drawn = (name) => urn("quorumkit:security:RandomToken", name);
  const keys = [
    urn("quorumkit:security:ClusterCertificates", "orders-certificates"),
    ...["orders-token", "orders-admin-token", "orders-backup-password"].map(drawn),
  ];
  const others = [drawn("orders-password"), urn("quorumkit:host:NodeProcess", "orders-process-1")];
  const resources = [...keys, ...others].map((each) => ({ urn: each }));
  assert.deepEqual(
    keysAmong({ deployment: { resources: [...resources, { urn: drawn("old-token"), delete: true }] } }),
    keys,
  );
  assert.deepEqual(keysAmong({}), []);
});
