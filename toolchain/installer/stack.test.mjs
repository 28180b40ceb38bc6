import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { findCredentialUrns, getPassphraseExports } from "./stack.mjs";
import { temporaryFolder, writeFile } from "../testing/temporary.mjs";

test("exports the generated passphrase file if Pulumi needs a passphrase and has none", (context) => {
  const folder = temporaryFolder(context);
  const env = { XDG_CONFIG_HOME: folder, PULUMI_HOME: folder, PULUMI_BACKEND_URL: "file://~" };
  assert.deepEqual(getPassphraseExports(env), []);
  const file = join(folder, "quorumkit", "passphrase");
  writeFile(file, "secret\n");
  assert.deepEqual(getPassphraseExports(env), [`PULUMI_CONFIG_PASSPHRASE_FILE="${file}"`]);
  assert.deepEqual(getPassphraseExports({ ...env, PULUMI_CONFIG_PASSPHRASE: "" }), []);
  assert.deepEqual(getPassphraseExports({ ...env, PULUMI_BACKEND_URL: "https://api.pulumi.com" }), []);
});

test("finds the nodes' shared credentials among the resources of a stack", () => {
  const urn = (type, name) => `urn:pulumi:prod::shop::quorumkit:compose:ComposeCluster$${type}::${name}`;
  const tokenUrn = (name) => urn("quorumkit:security:RandomToken", name);
  const keys = [
    urn("quorumkit:security:ClusterCertificates", "orders-certificates"),
    ...["orders-token", "orders-admin-token", "orders-backup-password"].map(tokenUrn),
  ];
  const others = [tokenUrn("orders-password"), urn("quorumkit:host:NodeProcess", "orders-process-1")];
  const resources = [...keys, ...others].map((each) => ({ urn: each }));
  assert.deepEqual(
    findCredentialUrns({ deployment: { resources: [...resources, { urn: tokenUrn("old-token"), delete: true }] } }),
    keys,
  );
  assert.deepEqual(findCredentialUrns({}), []);
});
