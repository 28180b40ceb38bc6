import assert from "node:assert/strict";
import { readdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { EtcdError } from "../../etcd/errors.ts";
import { confirmMember } from "./form-cluster.ts";
import {
  createTestConfig,
  allocateEndpoints,
  createFakeWal,
  startNode,
  createTestDirectory,
  type FormingNode,
} from "./testing/forming-node.ts";

/** The steps of a bootstrap, in order. The node stops after one of them. */
const steps = ["nothing", "noted", "decided", "data", "marker"] as const;
type Step = (typeof steps)[number];

/** Starts three nodes. The first two proceed as far as they can, and the third stops after `step`. */
async function stopAfter(t: TestContext, step: Step) {
  const all = await allocateEndpoints("node-1", "node-2", "node-3");
  const directories = await Promise.all(all.map(() => createTestDirectory(t)));
  const start = (index: number) => {
    const own = all[index];
    assert.ok(own !== undefined);
    const others = all.filter((endpoint) => endpoint !== own);
    return startNode(t, createTestConfig(own, others, directories[index] ?? ""));
  };
  const first = await start(0);
  const second = await start(1);
  const third = await start(2);
  // The second node responds but has not agreed yet.
  second.formation.setFromDisk({ kind: "fresh" });
  const forming = [first, second].map((node) => ({ node, done: undefined as Promise<unknown> | undefined }));
  const go = (node: FormingNode) => {
    const entry = forming.find((each) => each.node === node);
    if (entry !== undefined) entry.done = node.form();
  };
  if (step === "nothing") second.formation.setFromDisk({ kind: "lost", member: lostMember });
  go(first);
  const formed = third.form();
  if (step === "nothing" || step === "noted") {
    const words = step === "nothing" ? /node-2: it has just started/ : /node-2: it has not agreed/;
    await third.waitForReason(words);
    const ended = assert.rejects(formed, { name: "AbortError" });
    await third.stop();
    await ended;
    go(second);
    return { start, first, second, forming, directory: directories[2] ?? "" };
  }
  go(second);
  await Promise.all([formed, ...forming.map(({ done }) => done)]);
  if (step === "data" || step === "marker") await createFakeWal(third.config.storage.dataDir);
  if (step === "marker") await confirmMember(third.config, third.formation, { clusterId: "7", memberId: "3" });
  await third.stop();
  for (const node of [first, second]) {
    await createFakeWal(node.config.storage.dataDir);
    await confirmMember(node.config, node.formation, { clusterId: "7", memberId: "1" });
  }
  return { start, first, second, forming, directory: directories[2] ?? "" };
}

const lostMember = {
  cluster: "test",
  nodeId: "node-2",
  system: "coordinator",
  clusterId: "7",
  memberId: "2",
  origin: "founded" as const,
  at: "",
  removedAt: null,
};

for (const step of steps) {
  test(`a node that stops after "${step}" completes the same bootstrap as the others`, async (t) => {
    const { start, forming } = await stopAfter(t, step);
    const again = await start(2);
    const started = await again.form();
    assert.equal(started.state, "new");
    assert.deepEqual(
      started.initialCluster.map(({ name }) => name),
      ["node-1", "node-2", "node-3"],
    );
    for (const { done } of forming) assert.deepEqual(await done, started);
  });

  test(`a node that stops after "${step}" and loses its disk bootstraps only if no other node has data`, async (t) => {
    const { start, directory, first, forming: others } = await stopAfter(t, step);
    await rm(directory, { recursive: true });
    const again = await start(2);
    const forming = again.form();
    if (first.formation.status.clusterId === null) {
      const started = await forming;
      assert.equal(started.state, "new");
      for (const { done } of others) assert.deepEqual(await done, started);
      return;
    }
    await again.waitForReason(/cannot join through .*not-ready/);
    assert.deepEqual(await readdir(directory).catch(() => []), []);
    const ended = assert.rejects(forming, { name: "AbortError" });
    await again.stop();
    await ended;
  });
}

test("startup fails without agreeing to a bootstrap if the record cannot be written", async (t) => {
  const [endpoint] = await allocateEndpoints("node-1");
  assert.ok(endpoint !== undefined);
  // Put a file at the directory's path.
  const dataDirectory = join(await createTestDirectory(t), "data");
  await writeFile(dataDirectory, "");
  const node = await startNode(t, createTestConfig(endpoint, [], dataDirectory));
  await assert.rejects(node.form(), (error) => {
    assert.ok(error instanceof EtcdError);
    assert.equal(error.code, "etcd-permission");
    return true;
  });
  assert.equal(node.formation.status.state, "unknown");
  await rm(dataDirectory);
  assert.equal((await node.form()).state, "new");
});
