/** Secrets in a stack file and generated API keys, on the real Pulumi engine: they reach the node and are shown nowhere else. */
import assert from "node:assert/strict";
import { hash } from "node:crypto";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { after, before, test } from "node:test";
import type { Stack } from "@pulumi/pulumi/automation/index.js";
import { freePorts } from "../support/ports.ts";
import { createProject, type Project } from "../support/pulumi-project.ts";

const name = "secrets";
const secrets = ["of-the-cluster", "of-a-merge", "of-a-patch"].map(
  (text) => `${text}-0123456789abcdef0123456789abcdef`,
);
let project: Project;
let stack: Stack;
let write: (logLevel: string, webhookKey?: number, keyNames?: string[]) => Promise<void>;

before(async () => {
  project = await createProject();
  stack = await project.stack(name);
  const encrypted: { secure: string }[] = [];
  for (const secret of secrets) encrypted.push({ secure: await project.encrypt(name, secret) });
  const [port, metrics_port] = await freePorts(2);
  write = (log_level, webhookKey = 1, keyNames = []) =>
    project.write(name, {
      cluster: {
        name,
        system: "coordinator",
        api: { port },
        monitoring: { metrics_port, log_level },
        security: {
          admin_token: encrypted[0],
          auth: { enabled: true },
          api_keys: keyNames.map((keyName) => ({ name: keyName, permissions: ["admin"] })),
        },
      },
      overrides: {
        process: {
          merge: { files: { "webhook-key": encrypted[webhookKey] } },
          patch: [{ op: "add", path: "/files/other-key", value: encrypted[2] }],
        },
      },
    });
});

after(async () => {
  await stack.destroy();
  await project.remove();
});

function assertHidden(text: string): void {
  for (const secret of secrets) assert.ok(!text.includes(secret), `${secret} is shown`);
}

test("secrets of the cluster and of overrides reach the node, and are encrypted in the state", async () => {
  await write("info");
  const { stdout, stderr } = await stack.up({ color: "never", diff: true });
  const files = ["node.yaml", "webhook-key", "other-key"].map((file) => join(project.nodeDirectory(name), file));
  const texts = await Promise.all(files.map((file) => readFile(file, "utf8")));
  for (const [index, secret] of secrets.entries()) assert.ok(texts[index]?.includes(secret), secret);
  assertHidden(stdout + stderr);
  assertHidden(await project.readBackend());
});

test("a preview shows the changed component args, except secrets", async () => {
  await write("debug", 2);
  const { stdout, stderr } = await stack.preview({ color: "never", diff: true });
  assert.match(stdout, /~ quorumkit:single-node:SingleNode: \(update\)[^]*?\+ logLevel *: "debug"/);
  assert.match(stdout, /~ webhook-key: \[secret\] => \[secret\]/);
  assertHidden(stdout + stderr);
});

test("a generated API key authenticates, stays the same, and is rotated and revoked on its own", async () => {
  let printed = "";
  const deploy = async (keyNames: string[], replace: string[] = []): Promise<Record<string, string>> => {
    await write("info", 1, keyNames);
    const { stdout, stderr, outputs } = await stack.up({ color: "never", diff: true, replace });
    printed += stdout + stderr;
    assert.equal(outputs["apiKeys"]?.secret, true);
    return outputs["apiKeys"].value as Record<string, string>;
  };
  const url = `${(await stack.outputs())["address"]?.value}/api/v1/cluster/status`;
  const getStatuses = (...keys: string[]) =>
    Promise.all(keys.map(async (key) => (await fetch(url, { headers: { "x-api-key": key } })).status));

  const { shop = "" } = await deploy(["shop"]);
  assert.deepEqual(await getStatuses(shop, `${shop}0`), [200, 401]);
  const config = await readFile(join(project.nodeDirectory(name), "node.yaml"), "utf8");
  assert.ok(config.includes(hash("sha256", shop)));
  await stack.preview({ expectNoChanges: true });

  const { "CI job": job = "", ...unchanged } = await deploy(["CI job", "shop"]);
  assert.deepEqual(unchanged, { shop });
  assert.deepEqual(await getStatuses(shop, job), [200, 200]);

  const { "CI job": rotated = "", ...removed } = await deploy(["CI job"], ["**::cluster-CI job-api-key"]);
  assert.deepEqual(removed, {});
  assert.deepEqual(await getStatuses(shop, job, rotated), [401, 401, 200]);

  const visible = printed + config + (await project.readBackend());
  for (const key of [shop, job, rotated]) assert.ok(!visible.includes(key), "a key is shown");
});
