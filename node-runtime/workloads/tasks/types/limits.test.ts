import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { openTestStore } from "../../../store/testing/test-store.ts";
import { jsonNull } from "../../../common/json-text.ts";
import { ApiProblem } from "../../../http/problem.ts";
import type { TasksWorkload } from "../index.ts";
import type { TaskState } from "../task.ts";
import { assertRejected, call, openApp } from "../testing/app.ts";
import { createNode, recount } from "../testing/nodes.ts";
import type { TypePolicy } from "./type-policy.ts";

async function setUp(test: TestContext, policy: TypePolicy, tasks: number) {
  const clock = { time: Date.now() };
  const nodes: TasksWorkload[] = [];
  test.after(() => Promise.all(nodes.map((node) => node.stop())));
  const store = await openTestStore(test);
  const [one, two] = ["node-1", "node-2"].map((nodeId) => createNode(store, { nodeId, now: () => clock.time }).tasks);
  assert.ok(one && two);
  nodes.push(one, two);
  for (const node of nodes) node.counts.start();
  await one.policies.update("a", "test", () => policy);
  await Promise.all(Array.from({ length: tasks }, () => one.service.submit({ type: "a" }, "test")));
  return { clock, store, one, two };
}

const claim = (node: TasksWorkload, types: string[], limit = 1, wait = 0) =>
  node.dispatcher.claim({ workerId: "w", types, limit, wait }).catch((error: unknown) => {
    if (error instanceof ApiProblem && error.code === "overloaded") return [];
    throw error;
  });

const complete = (node: TasksWorkload, { task, claim }: TaskState) =>
  node.service.complete(task.id, claim?.token ?? 0, jsonNull);

describe("the limits of a type", { timeout: 60_000 }, () => {
  it("never allow more running tasks than its concurrency, across nodes", async (test) => {
    const { store, one, two } = await setUp(test, { concurrency: 3 }, 60);
    const finished = new AbortController();
    let completed = 0;
    const work = async (node: TasksWorkload, types: string[]) => {
      while (!finished.signal.aborted) {
        const request = { workerId: "w", types, limit: 2, wait: 20, signal: finished.signal };
        for (const state of await node.dispatcher.claim(request).catch(() => [])) {
          await complete(node, state);
          if ((completed += 1) === 60) finished.abort();
        }
      }
    };
    const { revision } = await store.range({ prefix: "tasks/claim/" });
    await Promise.all([one, two].flatMap((node) => [work(node, []), work(node, ["a"]), work(node, ["a", "b"])]));
    let running = 0;
    let peak = 0;
    let claims = 0;
    for await (const { events } of store.watch({ prefix: "tasks/claim/", fromRevision: revision + 1 })) {
      for (const { type } of events)
        [running, claims] = type === "put" ? [running + 1, claims + 1] : [running - 1, claims];
      peak = Math.max(peak, running);
      if (claims === 60) break;
    }
    assert.equal(peak, 3);
  });

  it("allow exactly its rate in each window, across nodes", async (test) => {
    const { clock, store, one, two } = await setUp(test, { rateLimit: { limit: 25, period: 60_000 } }, 60);
    for (const [elapsed, running] of [
      [0, 25],
      [59_999, 25],
      [1, 50],
    ] as const) {
      clock.time += elapsed;
      await Promise.all([claim(one, ["a"], 30), claim(two, [], 30)]);
      await claim(one, [], 30);
      assert.equal((await recount(store)).running, running);
    }
  });

  it("wake a waiting worker when the window ends", async (test) => {
    const { clock, one } = await setUp(test, { rateLimit: { limit: 1, period: 100 } }, 2);
    await claim(one, ["a"]);
    const waiting = claim(one, ["a"], 1, 600_000);
    assert.deepEqual(await claim(one, ["a"]), []);
    clock.time += 100;
    assert.equal((await waiting).length, 1);
  });

  it("hold back a paused type without hiding the tasks behind it, until it is resumed", async (test) => {
    const { clock, one, two } = await setUp(test, { paused: true }, 100);
    await one.service.submit({ type: "b", priority: 0 }, "test");
    assert.deepEqual(
      (await claim(two, [], 10)).map(({ task }) => task.type),
      ["b"],
    );
    clock.time += 7_200_000;
    assert.equal((await one.health()).find(({ name }) => name === "task_age")?.status, "healthy");
    const waiting = Promise.all([claim(two, [], 1, 600_000), claim(two, ["a"], 1, 600_000)]);
    assert.deepEqual(await claim(two, ["a"]), []);
    await two.policies.update("a", "test", () => ({}));
    assert.equal((await waiting).flat().length, 2);
  });

  it("keep the order of many types behind a paused one", async (test) => {
    const { one } = await setUp(test, { paused: true }, 70);
    const submissions = Array.from({ length: 30 }, (_, n) => ({ type: n < 10 ? "b" : `c${n}`, priority: 0 }));
    const submitted = await Promise.all(submissions.map((each) => one.service.submit(each, "test")));
    const getId = ({ task }: TaskState) => task.id;
    assert.deepEqual(
      (await claim(one, [], 30)).map(getId),
      submitted.map(({ state }) => getId(state)),
    );
  });
});

describe("the counts of a type", { timeout: 60_000 }, () => {
  it("are awaited for as long as a request may take", async (test) => {
    const { store } = await setUp(test, {}, 1);
    const late = createNode(store, { nodeId: "node-3" }).tasks;
    test.after(() => late.stop());
    // The scan outlasts every shorter timeout.
    const scanMilliseconds = 20_000;
    test.mock.method(AbortSignal, "timeout", (milliseconds: number) =>
      milliseconds < scanMilliseconds ? AbortSignal.abort() : new AbortController().signal,
    );
    assert.equal((await late.counts.current()).get("a")?.pending, 1);
  });

  it("are exact on a node that starts while tasks change", async (test) => {
    const { store, one } = await setUp(test, {}, 2_100);
    const late = createNode(store, { nodeId: "node-3" }).tasks;
    const changing = (async () => {
      for (let round = 0; round < 6; round += 1) {
        const claimed = await claim(one, [], 10);
        await Promise.all([
          one.service.submit({ type: "a", priority: round + 3 }, "test"),
          ...claimed.slice(2).map((each) => complete(one, each)),
        ]);
        late.counts.start();
      }
    })();
    await changing;
    const usage = (await late.counts.current()).get("a");
    assert.partialDeepStrictEqual(usage, await recount(store));
    assert.deepEqual(await one.engine.run((queue) => queue.usage.get("a")), usage);
    await late.stop();
  });

  it("are served with its limits, only to credentials for it, and with bounded labels", async (test) => {
    const { app, clock, metrics } = await openApp(test);
    const tasks = Array.from({ length: 105 }, (_, n) => ({ type: `t${n}` }));
    await call(app, "POST", "/api/tasks/batch", { tasks: [...tasks, { type: "t9", delay_seconds: 60 }] });
    clock.time += 4_000;
    const limits = { concurrency: 2, rate_limit: { limit: 5, period_seconds: 60 } };
    await call(app, "PATCH", "/api/task-types/t9", limits, "t9");
    await call(app, "POST", "/api/task-types/t9/pause");
    const { body } = await call(app, "GET", "/api/task-types/t9");
    const counts = { pending: 1, running: 0, scheduled: 1, completed: 0, failed: 0, cancelled: 0 };
    assert.partialDeepStrictEqual(body, { type: "t9", counts, oldest_pending_seconds: 4, paused: true, ...limits });
    assert.deepEqual((await call(app, "GET", "/api/task-types", undefined, "t9")).body, {
      types: [body],
      next_cursor: null,
    });
    assert.deepEqual((await call(app, "GET", "/api/tasks/stats?type=t9")).body["counts"], counts);
    assert.deepEqual((await call(app, "GET", "/api/tasks/stats", undefined, "t9")).body["counts"], counts);
    assertRejected(await call(app, "POST", "/api/task-types/t9/resume", undefined, "t1"), 403, "forbidden");
    assertRejected(await call(app, "GET", "/api/tasks/stats?type=t9", undefined, "t1"), 403, "forbidden");
    assertRejected(await call(app, "PATCH", "/api/task-types/t9", { concurrency: 0 }), 400, "invalid-request");
    const { next_cursor: cursor } = (await call(app, "GET", "/api/task-types")).body;
    assert.equal(
      ((await call(app, "GET", `/api/task-types?cursor=${String(cursor)}`)).body["types"] as unknown[]).length,
      5,
    );

    const text = await metrics.text();
    for (const name of ["tasks_by_type", "task_transitions_total"])
      assert.equal(new Set(text.match(new RegExp(`${name}\\{type="[^"]+"`, "g"))).size, 101, name);
    for (const line of [
      'tasks_by_type{type="(other)",status="pending"} 5',
      'tasks_oldest_pending_seconds{type="t9"} 4',
      "tasks_held 1",
    ])
      assert.ok(text.includes(line), line);
  });
});
