import assert from "node:assert/strict";
import { it, type TestContext } from "node:test";
import { until } from "../../../../test/support/until.ts";
import { getDefaultPauseEnd, writePauseEnd } from "../../../cluster/deletion-pause.ts";
import { assertRejected, call, finishAll, openApp, readCounts, submitMany } from "../testing/app.ts";
import { createNode, indexKeys } from "../testing/nodes.ts";

const path = "/api/bulk-operations";

async function setUp(test: TestContext, options: Record<string, unknown> = {}) {
  const opened = await openApp(test, options);
  await opened.tasks.counts.current();
  const start = async (body: object, types?: string): Promise<string> => {
    const response = await call(opened.app, "POST", path, body, types);
    assert.equal(response.status, 202, JSON.stringify(response.body));
    return String(response.body["id"]);
  };
  const finish = (id: string) => opened.tasks.bulk.wait(id, test.signal);
  const stopRunner = (): Promise<void> => {
    opened.tasks.bulkRunner.start();
    return opened.tasks.bulkRunner.stop();
  };
  return { ...opened, start, finish, stopRunner };
}

it("cancel and delete change only what matches, and leave no keys behind", async (test) => {
  const { app, store, start, finish } = await setUp(test);
  await submitMany(app, 150, { type: "a", labels: { team: "x" }, order_key: "one" });
  await submitMany(app, 3, { type: "a", labels: { team: "x" }, delay_seconds: 60 });
  await submitMany(app, 2, { type: "a", labels: { team: "y" }, order_key: "one" });
  await call(app, "POST", "/api/tasks/claim", { worker_id: "w" });
  const id = await start({ action: "cancel", type: "a", labels: { team: "x" } });
  await finish(id);
  const progress = { state: "completed", candidates: 155, changed: 153, skipped: 0 };
  assert.partialDeepStrictEqual((await call(app, "GET", `${path}/${id}`)).body, progress);
  assert.equal((await finishAll(app, "a")).length, 1);
  await finish(await start({ action: "delete", type: "a", statuses: ["completed", "pending", "cancelled"] }));
  assert.deepEqual(await indexKeys(store), []);
});

it("a new owner finishes an operation, and meanwhile no worker gets its tasks", async (test) => {
  const { app, store, start, finish, stopRunner } = await setUp(test);
  await submitMany(app, 5, { type: "a", priority: 9 });
  await submitMany(app, 100, { type: "a", priority: 1 });
  await stopRunner();
  const id = await start({ action: "delete", type: "a", statuses: ["pending"] });
  const [later] = await submitMany(app, 1, { type: "a" });
  const { body } = await call(app, "POST", "/api/tasks/claim", { worker_id: "w" });
  assert.partialDeepStrictEqual(body, { tasks: [{ id: later }] });
  const successor = createNode(store, { nodeId: "node-2" }).tasks;
  successor.bulkRunner.start();
  assert.partialDeepStrictEqual(await finish(id), { state: "completed", changed: 105 });
  await successor.stop();
});

it("a retry skips what it cannot change, and waits for room in the queue", async (test) => {
  const { app, tasks, start, finish } = await setUp(test, { sweep_interval: "100ms" });
  await submitMany(app, 1, { type: "a", unique_key: "u" });
  await submitMany(app, 3, { type: "a" });
  await finishAll(app, "a", "fail");
  await submitMany(app, 1, { type: "a", unique_key: "u", delay_seconds: 60 });
  await call(app, "PATCH", "/api/task-types/a", { max_queued: 3 });
  const id = await start({ action: "retry", type: "a" });
  await until(
    "the retry waits",
    10_000,
    async () => /its limit of waiting tasks is 3/.exec((await tasks.bulk.get(id)).reason ?? "") ?? undefined,
  );
  assert.equal((await finishAll(app, "a")).length, 2);
  assert.partialDeepStrictEqual(await finish(id), { state: "completed", changed: 3, skipped: 1 });
});

it("a team sees, stops and redrives only its own", async (test) => {
  const { app, start, finish, stopRunner } = await setUp(test);
  for (const type of ["a", "b"]) {
    await call(app, "PATCH", `/api/task-types/${type}`, { dead_letter_queue: "dead" });
    await submitMany(app, 2, { type });
    await finishAll(app, type, "fail");
  }
  assert.partialDeepStrictEqual(await finish(await start({ action: "redrive", type: "dead" }, "a,dead")), {
    changed: 2,
    skipped: 2,
  });
  assert.equal((await readCounts(app, "a"))["pending"], 2);
  await stopRunner();
  const id = await start({ action: "redrive", type: "dead" });
  assertRejected(await call(app, "POST", path, { action: "cancel", type: "a" }, "b"), 403, "forbidden");
  assertRejected(await call(app, "POST", `${path}/${id}/cancel`, undefined, "b"), 404, "not-found");
  assert.deepEqual((await call(app, "GET", path, undefined, "b")).body, { operations: [] });
  assert.equal((await call(app, "POST", `${path}/${id}/cancel`, undefined, "dead")).body["state"], "cancelled");
});

it("an ambiguous request is rejected", async (test) => {
  const { app } = await setUp(test);
  for (const body of [
    { action: "delete", type: "a" },
    { action: "cancel" },
    { action: "cancel", type: "a", label: { team: "x" } },
    { action: "cancel", type: "a", statuses: ["failed"] },
    { action: "cancel", type: "a", destination: "b" },
  ])
    assertRejected(await call(app, "POST", path, body), 400, "invalid-request");
});

it("a retry that waits for its response says that it was stopped", async (test) => {
  const { app, tasks, stopRunner } = await setUp(test);
  await stopRunner();
  const retrying = call(app, "POST", "/api/tasks/retry", {});
  const { id } = await until("the retry is stored", 10_000, async () => (await tasks.bulk.list())[0]);
  await tasks.bulk.cancel(id);
  assertRejected(await retrying, 409, "conflict");
});

it("a retry after a cancellation keeps the order of a key", async (test) => {
  const { app, clock, tasks, start, finish } = await setUp(test);
  const ids = await submitMany(app, 150, { type: "a", order_key: "one" });
  let { time } = clock;
  Object.defineProperty(clock, "time", { get: () => (time += 1) });
  await finish(await start({ action: "cancel", type: "a" }));
  await finish(await start({ action: "retry", type: "a", statuses: ["cancelled"] }));
  const { tasks: pending } = await tasks.reader.list({ status: "pending", limit: 150, order: "ascending" });
  assert.deepEqual(
    pending.map(({ task }) => task.next),
    [...ids.slice(1), undefined],
  );
});

it("a redrive to another type waits for room there", async (test) => {
  const { app, tasks, start } = await setUp(test);
  await call(app, "PATCH", "/api/task-types/b", { max_queued: 1 });
  await submitMany(app, 3, { type: "a" });
  const id = await start({ action: "redrive", type: "a", destination: "b" });
  await until("the redrive waits", 10_000, async () => (await tasks.bulk.get(id)).reason);
  assert.equal((await readCounts(app, "b"))["pending"], 1);
  await tasks.bulk.cancel(id);
});

it("neither a claim nor the runner continues a deletion after a restore, but a new one outlasts its owner", async (test) => {
  const { app, store, clock, start, stopRunner } = await setUp(test);
  await stopRunner();
  await submitMany(app, 3, { type: "a" });
  const request = { action: "delete", actor: "test", types: ["a"], statuses: ["pending"] } as const;
  const id = await start({ action: "delete", type: "a", statuses: ["pending"] });
  await writePauseEnd(store, getDefaultPauseEnd(clock.time));
  const startNode = () => {
    const { tasks } = createNode(store, { now: () => clock.time });
    test.after(() => tasks.stop());
    return tasks;
  };
  const restored = startNode();
  assert.equal((await restored.dispatcher.claim({ workerId: "w", types: [], limit: 1, wait: 0 })).length, 1);
  restored.bulkRunner.start();
  assert.partialDeepStrictEqual(await restored.bulk.wait(id, test.signal), { state: "cancelled", changed: 0 });
  await restored.bulkRunner.stop();
  const again = await restored.bulk.start(request);
  const next = startNode();
  next.bulkRunner.start();
  assert.partialDeepStrictEqual(await next.bulk.wait(again.id, test.signal), { state: "completed", changed: 2 });
});
