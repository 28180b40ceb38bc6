import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { openTestStore } from "../../store/testing/test-store.ts";
import { jsonNull } from "../../common/json-text.ts";
import type { TasksWorkload } from "./index.ts";
import type { TaskState } from "./task.ts";
import type { Ledger } from "./ledger.ts";
import { indexKeys, createNode, recount, sumLedgers } from "./testing/nodes.ts";

const start = 1_700_000_000_000;

async function setUp(test: TestContext, options: Record<string, unknown> = {}) {
  const clock = { time: start };
  const store = await openTestStore(test);
  const { tasks, metrics } = createNode(store, { tasks: options, now: () => clock.time });
  return { clock, store, tasks, metrics };
}

async function submitAndClaim(tasks: TasksWorkload, body: { timeout_seconds?: number } = {}): Promise<TaskState> {
  await tasks.service.submit({ type: "build", ...body }, "test");
  const [state] = await tasks.dispatcher.claim({ workerId: "worker-1", types: [], limit: 1, wait: 0 });
  assert.ok(state);
  return state;
}

function getToken(state: TaskState): number {
  return state.claim?.token ?? 0;
}

describe("the sweep", () => {
  it("expires a claim without heartbeats and keeps one with heartbeats", async (test) => {
    const { clock, tasks } = await setUp(test);
    const silent = await submitAndClaim(tasks);
    const active = await submitAndClaim(tasks);
    clock.time += 20_000;
    await tasks.service.heartbeat(active.task.id, getToken(active));
    clock.time += 10_000;
    await tasks.sweeper.sweep();
    assert.equal((await tasks.reader.get(silent.task.id)).task.status, "pending");
    const moved = await tasks.reader.get(active.task.id);
    assert.equal(moved.task.status, "running");
    assert.equal(moved.claim?.token, getToken(active));
    assert.equal(moved.claim.expiresAt, start + 50_000);
    clock.time += 20_000;
    await tasks.sweeper.sweep();
    assert.equal((await tasks.reader.get(active.task.id)).task.status, "pending");
  });

  it("expires nothing while the cluster is passive", async (test) => {
    const clock = { time: start, isPassive: true };
    const { tasks } = createNode(await openTestStore(test), {
      now: () => clock.time,
      isPassive: () => clock.isPassive,
    });
    const { task } = await submitAndClaim(tasks);
    clock.time += 45_000;
    await tasks.sweeper.sweep();
    assert.equal((await tasks.reader.get(task.id)).task.status, "running");
    clock.isPassive = false;
    await tasks.sweeper.sweep();
    assert.equal((await tasks.reader.get(task.id)).task.status, "pending");
  });

  it("ends an attempt at its timeout regardless of heartbeats, and fails the task after the last attempt", async (test) => {
    const { clock, tasks } = await setUp(test, { retry: { max_attempts: 1 } });
    const state = await submitAndClaim(tasks, { timeout_seconds: 25 });
    clock.time += 24_000;
    await tasks.service.heartbeat(state.task.id, getToken(state));
    clock.time += 1_000;
    await tasks.sweeper.sweep();
    const { task } = await tasks.reader.get(state.task.id);
    assert.deepEqual([task.status, task.error?.reason], ["failed", "claim-expired"]);
  });

  it("requeues a failed task after its backoff", async (test) => {
    const { clock, tasks } = await setUp(test);
    const state = await submitAndClaim(tasks);
    const failed = await tasks.service.fail(state.task.id, getToken(state), {
      message: "boom",
      details: jsonNull,
      retryable: true,
    });
    assert.deepEqual([failed.task.status, failed.task.notBefore], ["scheduled", start + 1_000]);
    clock.time += 999;
    await tasks.sweeper.sweep();
    assert.equal((await tasks.reader.get(state.task.id)).task.status, "scheduled");
    clock.time += 1;
    await tasks.sweeper.sweep();
    assert.equal((await tasks.reader.get(state.task.id)).task.status, "pending");
  });

  it("fails a task that is still waiting at its deadline, including the default deadline", async (test) => {
    const { clock, tasks, store } = await setUp(test, { default_deadline: "10s" });
    const { state } = await tasks.service.submit({ type: "build" }, "test");
    const withoutDeadline = await tasks.service.submit({ type: "build", deadline: null }, "test");
    clock.time += 10_000;
    await tasks.sweeper.sweep();
    const { task } = await tasks.reader.get(state.task.id);
    assert.deepEqual([task.status, task.error?.reason], ["failed", "deadline-exceeded"]);
    assert.equal((await tasks.reader.get(withoutDeadline.state.task.id)).task.status, "pending");
    assert.equal((await indexKeys(store)).filter((key) => key.includes("/due/deadline/")).length, 0);
  });

  it("deletes finished tasks after their retention and leaves no keys behind", async (test) => {
    const { clock, tasks, store } = await setUp(test, { retention: { finished_tasks: "1h" } });
    const first = await tasks.service.submit({ type: "build", idempotency_key: "once" }, "test");
    await tasks.service.cancel(first.state.task.id, undefined, "test");
    clock.time += 3_600_000 - 1;
    await tasks.sweeper.sweep();
    assert.equal((await recount(store)).cancelled, 1);
    clock.time += 1;
    await tasks.sweeper.sweep();
    assert.deepEqual(await indexKeys(store), []);
    assert.equal((await sumLedgers(tasks)).counts.cancelled, 0);
    const again = await tasks.service.submit({ type: "build", idempotency_key: "once" }, "test");
    assert.equal(again.created, true);
  });

  it("keeps only the latest finished tasks, up to the limit", async (test) => {
    const { clock, tasks, store } = await setUp(test, { retention: { max_finished_tasks: 2 } });
    const ids: string[] = [];
    for (let n = 0; n < 5; n += 1) {
      const { state } = await tasks.service.submit({ type: "build" }, "test");
      clock.time += 1_000;
      await tasks.service.cancel(state.task.id, undefined, "test");
      ids.push(state.task.id);
    }
    await tasks.sweeper.sweep();
    assert.equal((await recount(store)).cancelled, 2);
    assert.equal(await tasks.reader.find(ids[2] ?? ""), null);
    assert.ok(await tasks.reader.find(ids[3] ?? ""));
  });

  it("processes each item once if several nodes sweep concurrently", async (test) => {
    const clock = { time: start };
    const store = await openTestStore(test);
    const now = () => clock.time;
    const nodes = ["node-1", "node-2", "node-3"].map((nodeId) => createNode(store, { nodeId, now }).tasks);
    const [first] = nodes;
    assert.ok(first);
    await Promise.all(Array.from({ length: 100 }, () => first.service.submit({ type: "build" }, "test")));
    const claimed = await first.dispatcher.claim({ workerId: "worker-1", types: [], limit: 100, wait: 0 });
    assert.equal(claimed.length, 100);
    clock.time += 30_000;
    await Promise.all(nodes.map((tasks) => tasks.sweeper.sweep()));
    const { totals, counts } = await sumLedgers(first);
    assert.equal(totals.expire, 100);
    assert.deepEqual(counts, await recount(store));
    assert.equal(counts.pending, 100);
  });

  it("runs automatically when an item becomes due", async (test) => {
    const { tasks } = createNode(await openTestStore(test), {
      tasks: { retry: { delay: "10ms" }, sweep_interval: "1m" },
    });
    await tasks.start();
    test.after(() => tasks.stop());
    const state = await submitAndClaim(tasks);
    const failure = { message: "boom", details: jsonNull, retryable: true };
    await tasks.service.fail(state.task.id, getToken(state), failure);
    const [again] = await tasks.dispatcher.claim({ workerId: "worker-2", types: [], limit: 1, wait: 10_000 });
    assert.equal(again?.task.attempts, 2);
  });

  for (const [what, count, retention, isLeft] of [
    ["finished tasks", 5, { max_finished_tasks: 2 }, ({ counts }: Ledger) => counts.cancelled === 2],
    ["operations", 1_100, { max_operations: 1_000 }, ({ log }: Ledger) => log.firstKept > 0],
  ] as const) {
    it(`removes excess ${what} automatically, even if nothing is due`, async (test) => {
      const { tasks } = await setUp(test, { retention });
      const submitted = await Promise.all(
        Array.from({ length: count }, () => tasks.service.submit({ type: "build" }, "test")),
      );
      await Promise.all(
        submitted.slice(0, 5).map(({ state }) => tasks.service.cancel(state.task.id, undefined, "test")),
      );
      await tasks.start();
      test.after(() => tasks.stop());
      while (tasks.sweeper.status().lastSweep === null) await delay(5);
      assert.ok(isLeft(await sumLedgers(tasks)));
    });
  }
});
