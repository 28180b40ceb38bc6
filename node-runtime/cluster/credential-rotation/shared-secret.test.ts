import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { createTestDirectory } from "../formation/testing/forming-node.ts";
import { SharedSecret, type SharedSecretOptions } from "./shared-secret.ts";

const options = { name: "join token", secret: "old", authenticatesPeers: true, hasOthers: true };

async function open(changes: Partial<SharedSecretOptions> & { path: string }) {
  const secret = await SharedSecret.open({ ...options, ...changes });
  const reported: (readonly string[])[] = [];
  secret.subscribe((secrets) => reported.push(secrets));
  return { secret, latest: () => reported.at(-1) };
}

test("accepts a new secret immediately, uses it after the show step, and drops the old one last", async (t) => {
  const { secret, latest } = await open({ path: join(await createTestDirectory(t), "secret.json") });
  assert.deepEqual(latest(), ["old"]);
  await secret.markJoined();
  secret.setDesired("new");
  assert.deepEqual(latest(), ["old", "new"]);
  await secret.show();
  assert.deepEqual(latest(), ["new", "old"]);
  await secret.drop();
  assert.deepEqual(latest(), ["new"]);
  assert.ok(!JSON.stringify([secret.inUse, secret.desired]).includes("new"), "names tell nothing");
});

test("a member keeps its active secret across a restart, while a node that never joined uses the new one", async (t) => {
  const path = join(await createTestDirectory(t), "secret.json");
  await open({ path });
  assert.deepEqual((await open({ path, secret: "new" })).latest(), ["new"]);
  await (await open({ path })).secret.markJoined();
  const { secret, latest } = await open({ path, secret: "new" });
  await secret.markJoined();
  assert.deepEqual(latest(), ["old", "new"]);
});

test("a node outside the cluster uses its configured secret, because the others may accept no other", async (t) => {
  const path = join(await createTestDirectory(t), "secret.json");
  const corrected = await open({ path, secret: "mistaken" });
  corrected.secret.setDesired("new");
  assert.deepEqual(corrected.latest(), ["new", "mistaken"]);
  await (await open({ path })).secret.markJoined();
  assert.deepEqual((await open({ path, secret: "new" })).latest(), ["new", "old"]);
});

test("uses a secret that does not authenticate peers immediately, and drops the old one if there are no other nodes", async (t) => {
  const path = join(await createTestDirectory(t), "secret.json");
  const { secret, latest } = await open({ path, authenticatesPeers: false });
  secret.setDesired("new");
  assert.deepEqual(latest(), ["new", "old"]);
  secret.setDesired(undefined);
  assert.deepEqual(latest(), []);
  const alone = await open({ path, hasOthers: false });
  alone.secret.setDesired("new");
  assert.deepEqual(alone.latest(), ["new"]);
});
