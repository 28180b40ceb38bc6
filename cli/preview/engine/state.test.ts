import assert from "node:assert/strict";
import { chmodSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { folderFor } from "../../../test/support/temporary.ts";
import { findLocks, readState } from "./state.ts";
import { secret, buildUrn } from "./testing/events.ts";

/** A fake Pulumi that prints a state and the decrypted config. */
function fakePulumi(folder: string, deployment: object, config: object) {
  const responses = { stack: { version: 3, deployment }, config };
  for (const [name, response] of Object.entries(responses)) writeFileSync(join(folder, name), JSON.stringify(response));
  const cli = join(folder, "pulumi");
  writeFileSync(cli, `#!/bin/sh\nexec cat "${folder}/$1"\n`);
  chmodSync(cli, 0o755);
  return { cli, env: process.env, project: folder };
}

const processes = (configFile: string) => [{ type: "quorumkit:host:NodeProcess", inputs: { configFile } }];

test("collects the secrets of the state and the stack file for masking", async (t) => {
  const config = {
    "shop:size": { value: "12345678" },
    "shop:db": { objectValue: { url: "postgres://", key: "in-the-file" } },
  };
  const pulumi = fakePulumi(
    folderFor(t),
    { resources: [{ outputs: { made: secret({ token: "in-the-state" }) } }] },
    config,
  );
  const file = "config:\n  shop:size: 12345678\n  shop:db: { url: postgres://, key: { secure: v1:abc } }\n";
  assert.deepEqual((await readState(pulumi, "prod", file)).secrets, ["in-the-state", "in-the-file"]);
});

test("names and labels in a secret object are not secrets if the state also has them in plain text", async (t) => {
  const spec = secret({ labels: { "managed-by": "quorumkit" }, password: "in-the-spec" });
  const resources = [{ type: "quorumkit:kubernetes:MembersBefore", inputs: { spec, token: secret("kubernetes") } }];
  const { secrets } = await readState(fakePulumi(folderFor(t), { resources }, {}), "prod", "");
  assert.deepEqual(secrets, ["kubernetes", "in-the-spec"]);
});

test("treats nodes without local files as remote", async (t) => {
  const folder = folderFor(t);
  const isRemote = async (file: string) =>
    (await readState(fakePulumi(folder, { resources: processes(file) }, {}), "prod", "")).isRemote;
  assert.equal(await isRemote(join(folder, "node.yaml")), false);
  assert.equal(await isRemote("/nowhere/at/all/node.yaml"), true);
});

test("reports an interrupted update", async (t) => {
  const resource = { urn: buildUrn("quorumkit:local-cluster:LocalCluster$quorumkit:host:NodeProcess", "a") };
  const pulumi = fakePulumi(folderFor(t), { pending_operations: [{ type: "creating", resource }] }, {});
  const { problems } = await readState(pulumi, "prod", "");
  assert.deepEqual(problems, [
    "An update was interrupted while creating quorumkit:NodeProcess a. Check that resource, then run `pulumi up`.",
  ]);
});

test("reports a lock with its holder, its start time and the fix", (t) => {
  const folder = folderFor(t);
  const locks = join(folder, ".pulumi", "locks", "organization", "infra", "prod");
  assert.deepEqual(findLocks(`file://${folder}`, "infra", "prod"), []);
  mkdirSync(locks, { recursive: true });
  const lock = { pid: 7, username: "ada", hostname: "build", timestamp: "2026-12-21T10:00:00.123456789Z" };
  writeFileSync(join(locks, "one.json"), JSON.stringify(lock));
  const [text = ""] = findLocks(`file://${folder}`, "infra", "prod");
  assert.match(text, /locked by ada@build \(process 7\), since Mon, 21 Dec 2026 10:00:00 GMT/);
  assert.match(text, /`pulumi cancel --stack prod`/);
  writeFileSync(join(locks, "one.json"), "{");
  assert.match(findLocks(`file://${folder}`, "infra", "prod")[0] ?? "", /locked by an unknown user/);
  assert.deepEqual(findLocks("s3://bucket", "infra", "prod"), []);
});
