import assert from "node:assert/strict";
import { it } from "node:test";
import { openTestStore } from "../../../store/testing/test-store.ts";
import type { TasksWorkload } from "../index.ts";
import { assertRejected, call, openApp, start } from "../testing/app.ts";
import { createNode } from "../testing/nodes.ts";

const url = "/api/schedules/report/hourly";
const hour = 3_600_000;
const list = async ({ reader }: TasksWorkload) =>
  (await reader.list({ limit: 100, order: "ascending" })).tasks.map(({ task }) => task);

it("each slot creates one task, whichever nodes check it, and the same task after a restore", async (test) => {
  const { app, clock, store, tasks } = await openApp(test);
  const now = () => clock.time;
  const body = { cron: "0 * * * *", time_zone: "Asia/Kolkata", payload: { n: 1 }, labels: { team: "a" }, priority: 7 };
  const created = await call(app, "PUT", url, body);
  assert.deepEqual([created.status, created.body["next_slot"]], [201, "2026-01-01T00:30:00.000Z"]);
  const backup = await store.range({ prefix: "tasks/" });
  const nodes = [tasks, ...["node-2", "node-3"].map((nodeId) => createNode(store, { nodeId, now }).tasks)];
  for (const hours of [0.4, 0.5, 0.5, 0.4, 0.6, 1.5]) {
    clock.time = start + hours * hour;
    // A deployment that stores the same schedule must not drop a slot that is due.
    assert.equal((await call(app, "PUT", url, body)).status, 200);
    await Promise.all(nodes.map(({ scheduler }) => scheduler.check()));
  }
  const fired = await list(tasks);
  assert.deepEqual(
    fired.map(({ priority, labels }) => [priority, labels]),
    ["00:30", "01:30"].map((time) => [7, { team: "a", schedule: "hourly", slot: `2026-01-01T${time}:00.000Z` }]),
  );
  const id = fired[1]?.id ?? "";
  assert.deepEqual((await call(app, "GET", `/api/tasks/${id}`)).body["payload"], { n: 1 });
  assert.partialDeepStrictEqual((await call(app, "GET", url)).body, { last_task_id: id, last_missed_at: null });

  const restoredStore = await openTestStore(test);
  await restoredStore.txn({ then: backup.entries.map(({ key, value }) => ({ operation: "put", key, value })) });
  const restored = createNode(restoredStore, { now }).tasks;
  await restored.scheduler.check();
  assert.deepEqual(
    (await list(restored)).map((task) => task.id),
    [id],
  );
});

it("a slot waits for maintenance and for a full queue, and a paused schedule has none", async (test) => {
  const { app, clock, tasks } = await openApp(test, { max_queued: 1 });
  const check = async (hours: number) => {
    clock.time = start + hours * hour;
    await tasks.scheduler.check();
    return (await list(tasks)).map(({ labels }) => labels["slot"]?.slice(11, 13));
  };
  await call(app, "PUT", url, { cron: "@hourly" });
  await tasks.maintenance.enable("test", null);
  assert.deepEqual(await check(1), []);
  await tasks.maintenance.disable("test", null);
  assert.deepEqual(await check(1.5), ["01"]);
  assert.deepEqual(await check(2), ["01"]);
  assert.match((await tasks.health()).at(-1)?.reason ?? "", /schedule report\/hourly is due.*max_queued/);
  await call(app, "POST", "/api/tasks/claim", { worker_id: "w" });
  assert.deepEqual(await check(2.5), ["01", "02"]);
  await call(app, "POST", "/api/tasks/claim", { worker_id: "w" });
  await call(app, "PUT", url, { cron: "@hourly", paused: true });
  assert.deepEqual(await check(4.5), ["01", "02"]);
  await call(app, "PUT", url, { cron: "@hourly" });
  assert.deepEqual(await check(4.6), ["01", "02"]);
  await call(app, "DELETE", url);
  assert.deepEqual(await check(5), ["01", "02"]);
});

it("a schedule is validated, and is invisible to credentials for other types", async (test) => {
  const { app } = await openApp(test);
  for (const bad of [
    { cron: "61 * * * *" },
    { cron: "0 0 30 2 *" },
    { cron: "2030-01-01T00:00:00" },
    { time_zone: "Mars/Olympus" },
    { priority: 99 },
    { labels: { slot: "x" } },
  ])
    assertRejected(await call(app, "PUT", url, { cron: "@daily", ...bad }), 400, "invalid-request");
  assertRejected(await call(app, "GET", url), 404, "not-found");
  await call(app, "PUT", url, { cron: "@daily" });
  assertRejected(await call(app, "DELETE", url, undefined, "email"), 403, "forbidden");
  const count = async (type: string) =>
    ((await call(app, "GET", "/api/schedules", undefined, type)).body["schedules"] as unknown[]).length;
  assert.deepEqual([await count("report"), await count("rep")], [1, 0]);
});
