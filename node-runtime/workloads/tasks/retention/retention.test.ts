import assert from "node:assert/strict";
import { it, type TestContext } from "node:test";
import { assertRejected, call, finishAll, openApp, readCounts, submitMany } from "../testing/app.ts";
import { indexKeys } from "../testing/nodes.ts";

async function setUp(test: TestContext, options: Record<string, unknown>) {
  const opened = await openApp(test, options);
  const { app, clock, tasks } = opened;
  const finish = async (type: string, count: number, outcome?: "fail", payload: unknown = null) => {
    clock.time += 1;
    await submitMany(app, count, { type, payload });
    while ((await finishAll(app, type, outcome)).length > 0);
  };
  const sweep = async (status: string, ...types: string[]) => {
    await tasks.sweeper.sweep();
    return Promise.all(types.map(async (type) => (await readCounts(app, type))[status]));
  };
  return { ...opened, finish, sweep };
}

it("the types with the most finished tasks lose their oldest, and one with a declared limit is last", async (test) => {
  const types = [{ name: "audit", retention: { max_finished_tasks: 30 } }];
  const { finish, sweep } = await setUp(test, { retention: { max_finished_tasks: 55 }, types });
  for (const [type, count] of [
    ["quiet", 5],
    ["audit", 40],
    ["busy", 600],
    ["noisy", 30],
  ] as const)
    await finish(type, count);
  assert.deepEqual(await sweep("completed", "quiet", "audit", "busy", "noisy"), [5, 30, 10, 10]);
});

it("each type has its own period, also behind many tasks that are kept longer", async (test) => {
  const { app, clock, finish, sweep } = await setUp(test, { retention: { finished_tasks: "1h" } });
  await call(app, "PATCH", "/api/task-types/long", { finished_retention_seconds: 7_200 });
  await call(app, "PATCH", "/api/task-types/short", { finished_retention_seconds: 60 });
  for (const [type, count] of [
    ["long", 600],
    ["default", 2],
    ["short", 2],
  ] as const)
    await finish(type, count);
  for (const [minutes, expected] of [
    [1, [600, 2, 0]],
    [60, [600, 0, 0]],
    [60, [0, 0, 0]],
  ] as const) {
    clock.time += minutes * 60_000;
    assert.deepEqual(await sweep("completed", "long", "default", "short"), expected);
  }
});

it("a task that finishes after the clock was set back is found too", async (test) => {
  const { clock, finish, sweep } = await setUp(test, { retention: { finished_tasks: "1h" } });
  await finish("a", 1);
  await sweep("completed", "a");
  clock.time -= 7_200_000;
  await finish("a", 1);
  clock.time += 7_200_000;
  assert.deepEqual(await sweep("completed", "a"), [1]);
});

it("a size limit takes completed tasks before failed ones, from the largest type", async (test) => {
  const { finish, sweep } = await setUp(test, { retention: { max_size: "1Mi" } });
  const payload = "x".repeat(100_000);
  await finish("quiet", 3);
  await finish("large", 7, "fail", payload);
  await finish("large", 7, undefined, payload);
  assert.deepEqual([await sweep("completed", "quiet", "large"), await sweep("failed", "large")], [[3, 3], [7]]);
  await finish("large", 7, "fail", payload);
  assert.deepEqual([await sweep("completed", "quiet", "large"), await sweep("failed", "large")], [[3, 0], [10]]);
});

it("a type can delete its tasks on completion", async (test) => {
  const { app, store } = await setUp(test, {});
  await call(app, "PATCH", "/api/task-types/a", { delete_on_completion: true });
  await submitMany(app, 1, { type: "a", idempotency_key: "i", unique_key: "u", order_key: "o" });
  const [id] = await finishAll(app, "a");
  assertRejected(await call(app, "GET", `/api/tasks/${id}`), 404, "not-found");
  assert.deepEqual(await indexKeys(store), ["tasks/policy/a"]);
});
