import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { DeletionPause } from "../../../cluster/deletion-pause.ts";
import { toJsonText } from "../../../common/json-text.ts";
import { temporaryDirectory } from "../../../node/testing/in-process-node.ts";
import { openEmbeddedStore } from "../../../store/embedded/embedded-store.ts";
import { keptRecords } from "../ledger.ts";
import { createNode, recount, sumLedgers } from "../testing/nodes.ts";

const hour = 3_600_000;

async function setUpPaused(t: TestContext, retention: Record<string, unknown>) {
  const store = await openEmbeddedStore({ directory: await temporaryDirectory(t), maximumBytes: 8 * 1024 ** 2 });
  t.after(() => store.close());
  const clock = { now: Date.parse("2026-03-01T00:00:00Z") };
  const now = (): number => clock.now;
  const { tasks } = createNode(store, { tasks: { retention }, now });
  const pause = new DeletionPause({ store, primaryStore: store, now });
  await pause.extend(72 * hour);
  const addCancelled = async (): Promise<void> => {
    const { state } = await tasks.service.submit({ type: "build" }, "test");
    await tasks.service.cancel(state.task.id, undefined, "test");
  };
  return { store, clock, tasks, pause, addCancelled };
}

test("a task fails at its deadline during the pause, and is deleted only afterwards", async (t) => {
  const { store, clock, tasks } = await setUpPaused(t, { failed_tasks: "1h" });
  await tasks.service.submit({ type: "build", deadline: "2026-03-01T01:00:00Z" }, "test");
  for (const hours of [1, 70]) {
    clock.now += hours * hour;
    await tasks.sweeper.sweep();
    assert.equal((await recount(store)).failed, 1);
  }
  clock.now += hour;
  await tasks.sweeper.sweep();
  assert.equal((await recount(store)).failed, 0);
});

test("the limits on finished tasks and on the operations log apply only after the pause", async (t) => {
  const { store, tasks, pause, addCancelled } = await setUpPaused(t, { max_finished_tasks: 500, max_operations: 1000 });
  const countRecords = async (): Promise<number> => keptRecords((await sumLedgers(tasks)).log);
  await Promise.all(Array.from({ length: 510 }, addCancelled));
  await tasks.sweeper.sweep();
  assert.equal((await recount(store)).cancelled, 510);
  assert.equal(await countRecords(), 1020);
  assert.deepEqual(tasks.retention.health(), []);

  await pause.resume();
  await tasks.sweeper.sweep();
  assert.equal((await recount(store)).cancelled, 500);
  assert.ok((await countRecords()) <= 1000);
});

test("only as much history goes as new work needs, and health says so until the pause ends", async (t) => {
  const { store, tasks, pause, addCancelled } = await setUpPaused(t, { max_finished_tasks: 0 });
  const getStatus = async (): Promise<string | undefined> =>
    (await tasks.health()).find(({ name }) => name === "task_retention")?.status;
  await addCancelled();
  for (let index = 0; index < 60; index += 1) {
    const payload = toJsonText("v".repeat(200_000));
    const { state } = await tasks.service.submit({ type: "large", payload }, "test");
    if (index >= 10) await tasks.service.cancel(state.task.id, undefined, "test");
    await tasks.sweeper.sweep();
  }
  const counts = await tasks.counts.current();
  assert.equal(counts.get("build")?.cancelled, 1);
  assert.ok((await recount(store)).cancelled > 10);
  assert.equal(await getStatus(), "degraded");

  await pause.resume();
  await tasks.sweeper.sweep();
  assert.equal(await getStatus(), undefined);
});
