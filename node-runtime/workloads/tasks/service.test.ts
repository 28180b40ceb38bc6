import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { openTestStore } from "../../store/testing/test-store.ts";
import { toJsonText } from "../../common/json-text.ts";
import { createNode, recount, sumLedgers } from "./testing/nodes.ts";

describe("submitting", () => {
  it("returns the same task for the same idempotency key, even to concurrent callers", async (test) => {
    const store = await openTestStore(test);
    const nodes = ["node-1", "node-2"].map((nodeId) => createNode(store, { nodeId }).tasks);
    const body = { type: "build", payload: toJsonText({ a: 1, b: 2 }), idempotency_key: "once" };
    const results = await Promise.all(
      nodes.flatMap(({ service }) => Array.from({ length: 5 }, () => service.submit(body, "client"))),
    );
    assert.equal(new Set(results.map((response) => response.state.task.id)).size, 1);
    assert.equal(results.filter((response) => response.created).length, 1);
    assert.equal((await recount(store)).pending, 1);
    await assert.rejects(nodes[0]?.service.submit({ ...body, payload: toJsonText(2) }, "client") ?? Promise.resolve(), {
      code: "conflict",
    });
  });

  it("rejects tasks beyond the queue limit, even from many concurrent callers", async (test) => {
    const store = await openTestStore(test);
    const { tasks, metrics } = createNode(store, {
      tasks: { max_queued: 10, types: [{ name: "build", max_queued: 20 }] },
    });
    await tasks.sweeper.sweep();
    await tasks.start();
    test.after(() => tasks.stop());
    const results = await Promise.allSettled(
      Array.from({ length: 25 }, () => tasks.service.submit({ type: "build" }, "client")),
    );
    const assertRejected = results.flatMap((response) =>
      response.status === "rejected" ? [response.reason as { code: string }] : [],
    );
    assert.deepEqual([...new Set(assertRejected.map(({ code }) => code))], ["queue-full"]);
    assert.equal(assertRejected.length, 15);
    const [queue] = await tasks.health();
    assert.equal(queue?.status, "degraded");
    assert.match(await metrics.text(), /coordinator_tasks_rejected_total\{reason="queue-full"\} 15/);
    await tasks.dispatcher.claim({ workerId: "w", types: [], limit: 1, wait: 0 });
    await tasks.service.submit({ type: "build" }, "client");
  });

  it("reports why a submission is invalid", async (test) => {
    const { tasks } = createNode(await openTestStore(test), { tasks: { max_payload_size: "1Ki" } });
    const assertRejected = (body: object, code: string, message: RegExp) =>
      assert.rejects(tasks.service.submit({ type: "build", ...body }, "client"), { code, message });
    await assertRejected({ priority: 10 }, "invalid-request", /priority must be between 0 and 9, got 10/);
    await assertRejected({ max_attempts: 4 }, "invalid-request", /at most 3 \(tasks.retry.max_attempts\), got 4/);
    await assertRejected({ deadline: "2001-01-01T00:00:00Z" }, "invalid-request", /deadline must be later than/);
    await assertRejected(
      { payload: toJsonText("é".repeat(600)) },
      "body-too-large",
      /payload must have at most 1024 bytes as JSON, got 1202/,
    );
    assert.equal((await sumLedgers(tasks)).counts.pending, 0);
  });

  it("applies the configured default and range of priorities", async (test) => {
    const priorities = { lowest: -5, highest: 20, default: 12 };
    const { service } = createNode(await openTestStore(test), { tasks: { priorities } }).tasks;
    const submit = async (body: object) => (await service.submit({ type: "build", ...body }, "client")).state.task;
    assert.equal((await submit({})).priority, 12);
    for (const priority of [-5, 20]) assert.equal((await submit({ priority })).priority, priority);
    for (const priority of [-6, 21]) await assert.rejects(submit({ priority }), /priority must be between -5 and 20/);
  });
});

describe("completing", () => {
  it("rejects a result above max_result_size, and the worker can send a smaller one", async (test) => {
    const { tasks } = createNode(await openTestStore(test), { tasks: { max_result_size: "2Ki" } });
    await tasks.service.submit({ type: "build" }, "client");
    const [running] = await tasks.dispatcher.claim({ workerId: "w", types: [], limit: 1, wait: 0 });
    assert.ok(running?.claim);
    const { task, claim } = running;
    const complete = async (bytes: number) =>
      tasks.service.complete(task.id, claim.token, toJsonText("x".repeat(bytes - 2)));
    await assert.rejects(complete(2_049), { code: "body-too-large", message: /result must have at most 2048 bytes/ });
    assert.equal((await complete(2_048)).task.status, "completed");
  });
});

describe("maintenance mode", () => {
  it("rejects submissions and claims on every node and after a restart, and lets running tasks finish", async (test) => {
    const store = await openTestStore(test);
    const [here, there] = ["node-1", "node-2"].map((nodeId) => createNode(store, { nodeId }).tasks);
    assert.ok(here && there);
    await there.service.submit({ type: "build" }, "client");
    await there.service.submit({ type: "build" }, "client");
    const [running] = await there.dispatcher.claim({ workerId: "w", types: [], limit: 1, wait: 0 });
    assert.ok(running?.claim);
    const enabled = await here.maintenance.enable("admin", "new disks");
    assert.deepEqual(await there.maintenance.enable("someone", "other"), enabled, "it stays as it was turned on");

    const restarted = createNode(store, { nodeId: "node-2", tasks: { maintenance_retry_after: "2m" } }).tasks;
    const maintenance = { code: "maintenance", message: /new disks/, headers: { "retry-after": "120" } };
    await assert.rejects(restarted.service.submit({ type: "build" }, "client"), maintenance);
    await assert.rejects(restarted.dispatcher.claim({ workerId: "w", types: [], limit: 1, wait: 1_000 }), maintenance);
    await restarted.service.heartbeat(running.task.id, running.claim.token);
    await restarted.service.complete(running.task.id, running.claim.token, toJsonText("done"));

    await restarted.maintenance.disable("admin", null);
    assert.equal((await here.service.submit({ type: "build" }, "client")).created, true);
    const actions = (await here.operations.read({ limit: 100, order: "ascending" })).operations.map(
      ({ action }) => action,
    );
    assert.deepEqual(actions, [
      "submit",
      "submit",
      "claim",
      "maintenance-enable",
      "complete",
      "maintenance-disable",
      "submit",
    ]);
  });

  it("commits no submission after it was enabled", async (test) => {
    const { tasks } = createNode(await openTestStore(test));
    const before = Array.from({ length: 50 }, () => tasks.service.submit({ type: "build" }, "client"));
    const enabled = tasks.maintenance.enable("admin", null);
    await Promise.allSettled([...before, enabled]);
    const { totals } = await sumLedgers(tasks);
    const after = await Promise.allSettled(
      Array.from({ length: 50 }, () => tasks.service.submit({ type: "build" }, "client")),
    );
    assert.ok(after.every(({ status }) => status === "rejected"));
    assert.equal((await sumLedgers(tasks)).totals.submit, totals.submit);
  });
});

describe("lists", () => {
  it("page through every status without loss, in both orders, with or without a type filter", async (test) => {
    const { tasks } = createNode(await openTestStore(test));
    const ids: string[] = [];
    for (let n = 0; n < 30; n += 1) {
      const body = { type: n % 3 === 0 ? "rare" : "common", priority: 5 };
      ids.push((await tasks.service.submit(body, "client")).state.task.id);
    }
    await tasks.dispatcher.claim({ workerId: "w", types: [], limit: 12, wait: 0 });
    const read = async (query: object, order: "ascending" | "descending") => {
      const found: string[] = [];
      let cursor: string | null | undefined;
      do {
        const page = await tasks.reader.list({ ...query, limit: 5, order, ...(cursor ? { cursor } : {}) });
        found.push(...page.tasks.map(({ task }) => task.id));
        cursor = page.nextCursor;
      } while (cursor !== null);
      return order === "ascending" ? found : found.reverse();
    };
    const rare = ids.filter((_, n) => n % 3 === 0);
    for (const order of ["ascending", "descending"] as const) {
      assert.deepEqual(await read({}, order), ids);
      assert.deepEqual(await read({ types: ["rare"] }, order), rare);
      assert.deepEqual(await read({ status: "running" }, order), ids.slice(0, 12));
      assert.deepEqual(await read({ status: "pending" }, order), ids.slice(12));
      assert.deepEqual(await read({ status: "pending", types: ["rare"] }, order), rare.slice(4));
      assert.deepEqual(await read({ status: "running", types: ["rare"] }, order), rare.slice(0, 4));
      assert.deepEqual(await read({ status: "pending", types: ["rare", "none"] }, order), rare.slice(4));
      assert.deepEqual(await read({ status: "failed" }, order), []);
    }
    await assert.rejects(tasks.reader.list({ limit: 5, order: "ascending", cursor: "!!" }), {
      code: "invalid-request",
    });
  });
});
