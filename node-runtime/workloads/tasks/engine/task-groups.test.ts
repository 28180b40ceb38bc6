import assert from "node:assert/strict";
import { it } from "node:test";
import { assertRejected, call, claimOne, finishAll, openApp, submitMany } from "../testing/app.ts";
import { createNode } from "../testing/nodes.ts";

it("a unique key returns the unfinished task, and is free once that has finished", async (test) => {
  const { app } = await openApp(test);
  const task = { type: "a", unique_key: "customer-1" };
  const [first, second] = await submitMany(app, 2, task);
  assert.equal(second, first);
  assert.equal((await call(app, "POST", "/api/tasks", { ...task, type: "b" })).status, 201);
  await claimOne(app, undefined, { types: ["a"] });
  assert.partialDeepStrictEqual(await call(app, "POST", "/api/tasks", task), { status: 200, body: { id: first } });
  await call(app, "POST", `/api/tasks/${first}/cancel`);
  assert.equal((await call(app, "POST", "/api/tasks", task)).status, 201);
  assertRejected(await call(app, "POST", `/api/tasks/${first}/retry`), 409, "conflict");
});

it("tasks with an order key run one at a time, whatever their priorities, retries and owner", async (test) => {
  const { app, clock, store, tasks } = await openApp(test);
  const [first, second, third] = await submitMany(app, 3, { type: "a", order_key: "k", priority: 1 });
  const [urgent] = await submitMany(app, 1, { type: "a", order_key: "k", priority: 9 });
  const { token } = await claimOne(app, undefined, { limit: 10 });
  await call(app, "POST", `/api/tasks/${first}/fail`, { fencing_token: token, error: "later" });
  await createNode(store, { nodeId: "node-2" }).tasks.service.cancel(second ?? "", undefined, "test");
  assert.deepEqual(await finishAll(app, "a"), []);
  assert.equal((await call(app, "GET", `/api/tasks/${third}`)).body["waits_for"], first);
  await call(app, "POST", `/api/tasks/${second}/retry`);
  clock.time += 1_000;
  await tasks.sweeper.sweep();
  for (const id of [first, third, urgent, second]) assert.deepEqual(await finishAll(app, "a"), [id]);
});

it("a long group does not hide the tasks behind it from a new owner", async (test) => {
  const { app, store } = await openApp(test);
  const [first] = await submitMany(app, 300, { type: "a", order_key: "k" });
  const [other] = await submitMany(app, 1, { type: "a", priority: 0 });
  const { dispatcher } = createNode(store, { nodeId: "node-2" }).tasks;
  const claimed = await dispatcher.claim({ workerId: "w", types: [], limit: 10, wait: 0 });
  assert.deepEqual(
    claimed.map(({ task }) => task.id),
    [first, other],
  );
});
