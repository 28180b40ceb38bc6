import assert from "node:assert/strict";
import { test } from "node:test";
import { readClusterSpec } from "../cluster-spec.ts";
import { readNodeConfig } from "../node-config.ts";

const node = { system: "coordinator", node: { id: "node-1" } };
const messagePart = "contains ${…}, but variables are not expanded, got";

test("variable-in-file: rejects a variable in a secret or path and suggests an alternative", () => {
  const { errors } = readNodeConfig({
    ...node,
    cluster: { join_token: "${JOIN}" },
    storage: { data_dir: "/srv/${STAGE:-dev}/data", wal_dir: "${WAL}" },
    security: {
      admin_token: "hunter2-${COORDINATOR_ADMIN_TOKEN}",
      api_keys: [{ name: "billing", key: "${KEY_OF_THE_BILLING}", permissions: ["read"] }],
      auth: { providers: [{ type: "jwt", secret: "${JWT}" }] },
    },
  });
  assert.deepEqual(errors.map(({ message }) => message).sort(), [
    `admin_token ${messagePart} (hidden); use the environment variable QUORUMKIT_ADMIN_TOKEN, or a file set in security.admin_token_file`,
    `data_dir ${messagePart} "/srv/\${STAGE:-dev}/data"; use the literal path, or the environment variable DATA_DIR`,
    `join_token ${messagePart} (hidden); use the environment variable QUORUMKIT_JOIN_TOKEN, or a file set in cluster.join_token_file`,
    `key ${messagePart} (hidden); use a file set in security.api_keys_file`,
    `secret ${messagePart} (hidden); use the literal secret, in a second config file that only the node can read`,
    `wal_dir ${messagePart} "\${WAL}"; use the literal path`,
  ]);
  assert.doesNotMatch(JSON.stringify(errors), /hunter2|COORDINATOR|BILLING/);
});

test("variable-in-file: suggests the Pulumi command for a spec", () => {
  const receivers = [{ name: "on-call", url: "https://example.com/hook?token=${TOKEN}" }];
  const { errors } = readClusterSpec({
    name: "a",
    system: "coordinator",
    observability: { alertmanager: { receivers } },
  });
  assert.deepEqual(
    errors.map(({ want }) => want),
    ["pulumi config set --secret --path 'quorumkit:cluster.observability.alertmanager.receivers[0].url'"],
  );
});

test("accepts other dollar signs and braces, and variables outside of secrets and paths", () => {
  const config = {
    system: "coordinator",
    node: { id: "node-1", name: "${NAME}" },
    storage: { data_dir: "/srv/$data" },
    security: { admin_token: "x7$Qk{2}${9}${!a}zz" },
  };
  assert.deepEqual(readNodeConfig(config).errors, []);
});
