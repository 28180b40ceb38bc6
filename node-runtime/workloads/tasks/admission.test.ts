import assert from "node:assert/strict";
import { it } from "node:test";
import { openTestStore } from "../../store/testing/test-store.ts";
import { createNode } from "./testing/nodes.ts";
import { assertRejected, call, claimOne, finishAll, openApp, readCounts, submitMany } from "./testing/app.ts";

it("a flooding type and its dead letters leave room for the others", async (test) => {
  const { app } = await openApp(test, { max_queued: 100 });
  await call(app, "PATCH", "/api/task-types/orders", { dead_letter_queue: "dead", max_queued: 100 });
  await submitMany(app, 90, { type: "orders" });
  await finishAll(app, "orders", "fail");
  const rejected = await call(app, "POST", "/api/tasks", { type: "orders" });
  assertRejected(rejected, 429, "queue-full");
  assert.partialDeepStrictEqual(rejected.body, { task_type: "orders", limit: 90, option: "tasks.max_queued" });
  assert.match(String(rejected.body["detail"]), /type orders .* 90 dead letters/);
  for (const [index, share] of [5, 3, 1].entries()) {
    await submitMany(app, share, { type: `flood-${index}` });
    assertRejected(await call(app, "POST", "/api/tasks", { type: `flood-${index}` }), 429, "queue-full");
  }
  await submitMany(app, 1, { type: "reports" });
});

it("a declared limit replaces the type's share, within the total", async (test) => {
  const types = [
    { name: "a", max_queued: 95 },
    { name: "b", max_queued: 50 },
  ];
  const { app, tasks } = await openApp(test, { max_queued: 100, types });
  await tasks.sweeper.sweep();
  await submitMany(app, 95, { type: "a" });
  await submitMany(app, 4, { type: "b" });
  const reject = async (...names: string[]) =>
    (await call(app, "POST", "/api/tasks/batch", { tasks: names.map((type) => ({ type })) })).body;
  assert.partialDeepStrictEqual(await reject("a"), { task_type: "a", limit: 95, option: "max_queued of the type" });
  assert.partialDeepStrictEqual(await reject("b", "b"), { task_type: "b", limit: 100, option: "tasks.max_queued" });
});

it("a type's own size limit counts its unfinished tasks", async (test) => {
  const { app } = await openApp(test);
  await call(app, "PATCH", "/api/task-types/a", { max_queued_bytes: 25_000 });
  const task = { type: "a", payload: "x".repeat(10_000) };
  await submitMany(app, 2, task);
  assert.partialDeepStrictEqual((await call(app, "POST", "/api/tasks", task)).body, {
    code: "queue-full",
    limit: 25_000,
  });
  await finishAll(app, "a");
  await submitMany(app, 2, task);
});

it("large tasks take their type's history first, and then leave the rest of the store to the others", async (test) => {
  const { app, tasks } = await openApp(test, {}, { maximumBytes: 16 * 1024 ** 2 });
  await submitMany(app, 5, { type: "quiet", payload: "x".repeat(200_000) });
  await finishAll(app, "quiet");
  const task = { type: "large", payload: "x".repeat(200_000) };
  for (let round = 0; round < 40; round += 1) {
    await submitMany(app, 4, task);
    await finishAll(app, "large");
    await tasks.sweeper.sweep();
  }
  assert.ok(((await readCounts(app, "large"))["completed"] ?? 0) > 30);
  for (const type of ["large", "second", "third", "fourth"]) {
    let response;
    do {
      await tasks.sweeper.sweep();
      response = await call(app, "POST", "/api/tasks", { ...task, type });
    } while (response.status === 201);
    assertRejected(response, 429, "queue-full");
    assert.match(String(response.body["detail"]), /its share of the store/);
  }
  await tasks.sweeper.sweep();
  assert.equal((await readCounts(app, "large"))["completed"], 0);
  assert.equal((await readCounts(app, "quiet"))["completed"], 5);
  for (let round = 0; round < 40; round += 1) {
    await submitMany(app, 1, { ...task, type: "quiet" });
    await finishAll(app, "quiet");
    await tasks.sweeper.sweep();
  }
});

it("a type has its own retry policy, and a dead-letter queue for its last attempt", async (test) => {
  const { app, clock, tasks } = await openApp(test);
  await call(app, "PATCH", "/api/task-types/a", {
    max_attempts: 10,
    retry_delay_seconds: 600,
    dead_letter_queue: "dead",
  });
  assertRejected(await call(app, "POST", "/api/tasks", { type: "b", max_attempts: 10 }), 400, "invalid-request");
  const { body } = await call(app, "POST", "/api/tasks", { type: "a" });
  assert.equal(body["max_attempts"], 10);
  await tasks.service.cancel(String(body["id"]), undefined, "test");
  await submitMany(app, 1, { type: "a", max_attempts: 2 });
  const { id, token } = await claimOne(app);
  const failed = await call(app, "POST", `/api/tasks/${id}/fail`, { fencing_token: token, error: "down" });
  assert.equal(Date.parse(String(failed.body["not_before"])), clock.time + 600_000);
  clock.time += 600_000;
  await tasks.sweeper.sweep();
  await claimOne(app);
  clock.time += 30_000;
  await tasks.sweeper.sweep();
  const dead = { type: "dead", status: "pending", dead_letter_source: "a", error: { reason: "claim-expired" } };
  assert.partialDeepStrictEqual((await call(app, "GET", `/api/tasks/${id}`)).body, dead);
  assert.deepEqual((await call(app, "POST", "/api/tasks/claim", { worker_id: "w" })).body, { tasks: [] });
  assertRejected(await call(app, "PATCH", "/api/task-types/a", { dead_letter_queue: "other" }, "a"), 403, "forbidden");
});

it("the types of one API key divide one share, however many of them flood", async (test) => {
  const task_types = Array.from({ length: 30 }, (_, index) => `a${index}`);
  const api_keys = [{ name: "team-a", key: "sk-0123456789abcdef-team-a", permissions: ["tasks:*"], task_types }];
  const sections = { security: { auth: { enabled: true }, api_keys } };
  const { tasks } = createNode(await openTestStore(test), { tasks: { max_queued: 100 }, sections });
  test.after(() => tasks.stop());
  const flood = async (type: string, actor: string) => {
    const results = await Promise.allSettled(Array.from({ length: 100 }, () => tasks.service.submit({ type }, actor)));
    const rejected = results.filter((result) => result.status === "rejected");
    return { accepted: 100 - rejected.length, reason: String(rejected[0]?.reason) };
  };
  const accepted = [];
  for (const type of task_types) accepted.push((await flood(type, "team-a")).accepted);
  assert.deepEqual(accepted.filter(Boolean), [81, 5, 2, 1, 1]);
  assert.match((await flood("a0", "team-a")).reason, /type a0 .* API key team-a, is 72 \(tasks.max_queued\)/);
  assert.equal((await flood("b", "team-b")).accepted, 5);
});
