/** Secrets in a stack file, on the real Pulumi engine: they reach the node and are shown nowhere else. */
import assert from "node:assert/strict";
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
let write: (logLevel: string, webhookKey?: number) => Promise<void>;

before(async () => {
  project = await createProject();
  stack = await project.stack(name);
  const encrypted: { secure: string }[] = [];
  for (const secret of secrets) encrypted.push({ secure: await project.encrypt(name, secret) });
  const [port, metrics_port] = await freePorts(2);
  write = (log_level, webhookKey = 1) =>
    project.write(name, {
      cluster: {
        name,
        system: "coordinator",
        api: { port },
        monitoring: { metrics_port, log_level },
        security: { admin_token: encrypted[0] },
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
