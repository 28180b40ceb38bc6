/** With `--look`, a preview predicts why an update would fail, and the update does fail for that reason. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:net";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { findNodes, signalProcess, waitForExit } from "../../components/provider/process/process-table.ts";
import { PreviewedCluster, stack } from "./running-cluster.ts";

let cluster: PreviewedCluster;

before(async () => {
  cluster = await PreviewedCluster.start();
});

after(() => cluster[Symbol.asyncDispose]());

/** Asserts that the preview and the update both report this blocker. */
async function assertBothFail(reason: RegExp): Promise<void> {
  const { stacks } = await cluster.report("--stack", stack, "--look");
  assert.deepEqual([stacks[0]?.verdict, stacks[0]?.basis], ["refused", "nodes"]);
  assert.match(stacks[0]?.reason ?? "", reason);
  const { code, text, restarted, stopped } = await cluster.up();
  assert.notEqual(code, 0);
  assert.match(text, reason);
  assert.deepEqual([restarted, stopped], [[], []]);
}

test("a new node's port is in use", async () => {
  const [first = ""] = cluster.addresses;
  const port = Number(new URL(first).port) + 30;
  const server = createServer().listen(port, "127.0.0.1");
  await once(server, "listening");
  await cluster.write({ members: 5 });
  await assertBothFail(new RegExp(`api\\.port: port ${port} is already in use`));
  server.close();
  await cluster.write({});
  assert.equal((await cluster.up()).code, 0);
});

test("a restart while a member is down", async () => {
  const [third] = await findNodes(join(cluster.project.nodeDirectory(stack), `${stack}-3`, "node.yaml"));
  assert.ok(third);
  await signalProcess(third, "SIGKILL");
  assert.ok(await waitForExit(third, 10_000));
  await cluster.write({ consensus: { snapshot_threshold: 2_000 } });
  await assertBothFail(/1 of 3 members would be ready, but a quorum needs 2; not ready: shop-3/);
});
