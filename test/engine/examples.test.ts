/** Runs each example in examples/ in its own folder with the packed package: up, an API request, destroy. */
import assert from "node:assert/strict";
import { before, test } from "node:test";
import { packKit } from "../support/packed-kit.ts";
import { copyExample, freeNodePorts } from "./example-kit.ts";

let tarball: string;

before(async () => {
  tarball = await packKit();
});

const task = {
  method: "POST",
  headers: { "content-type": "application/json" },
  body: JSON.stringify({ type: "invoice" }),
};

test("single-node: accepts a task", async () => {
  await using example = await copyExample("single-node", tarball, await freeNodePorts({ etcd: false }));
  const { address, tryIt } = await example.up();
  assert.equal(tryIt, `curl -sS ${String(address)}/api/health`);
  assert.equal((await fetch(`${String(address)}/api/tasks`, task)).status, 201);
});

test("own-component: each team has a key, and other requests are rejected", async () => {
  await using example = await copyExample("own-component", tarball, await freeNodePorts({ etcd: true }));
  const { address, keys } = (await example.up()) as { address: string; keys: Record<string, string> };
  assert.deepEqual(Object.keys(keys), ["billing", "search"]);
  assert.equal((await fetch(`${address}/api/tasks`, task)).status, 401);
  for (const key of Object.values(keys)) {
    const headers = { ...task.headers, authorization: `Bearer ${key}` };
    assert.equal((await fetch(`${address}/api/tasks`, { ...task, headers })).status, 201);
  }
});

test("automation-api: creates a node, uses it and destroys it", async () => {
  await using example = await copyExample("automation-api", tarball, await freeNodePorts({ etcd: false }));
  assert.match(await example.project.run("npm", "start"), /^task [0-9a-f-]{36} is pending$/m);
  assert.doesNotMatch(await example.project.run("pulumi", "stack", "--show-urns"), /quorumkit:/);
});
