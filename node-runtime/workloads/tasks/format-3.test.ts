/** The fixture has the keys that 9fee0341 wrote, without its operations log. */
import assert from "node:assert/strict";
import { it, type TestContext } from "node:test";
import { call, callSqs, finishAll, openApp, queueArn } from "./testing/app.ts";
import stored from "./testing/format-3.json" with { type: "json" };
import { createNode, indexKeys } from "./testing/nodes.ts";

async function setUp(test: TestContext) {
  const opened = await openApp(test);
  await opened.store.txn({ then: Object.entries(stored).map(([key, value]) => ({ operation: "put", key, value })) });
  return opened;
}

it("tasks, dead letters and schedules of format 3 are served, counted and removed", async (test) => {
  const { app, clock, store, tasks } = await setUp(test);
  await tasks.sweeper.sweep();
  const repeated = await call(app, "POST", "/api/tasks", { type: "a", payload: 1, idempotency_key: "once" });
  assert.partialDeepStrictEqual(repeated, { status: 200, body: { result: "done" } });
  assert.partialDeepStrictEqual((await call(app, "GET", "/api/schedules/a/daily")).body, { paused: true });
  assert.partialDeepStrictEqual((await call(app, "GET", "/api/task-types/dead")).body, { is_dead_letter_queue: true });
  await callSqs(app, "StartMessageMoveTask", { SourceArn: queueArn("dead") });
  const { Messages: [message] = [] } = await callSqs(app, "ReceiveMessage", { QueueUrl: "q" });
  assert.equal(message?.["Body"], "poison");
  await callSqs(app, "DeleteMessage", { QueueUrl: "q", ReceiptHandle: message["ReceiptHandle"] });
  clock.time += 30_000;
  await tasks.sweeper.sweep();
  assert.equal((await finishAll(app, "a")).length, 2);
  assert.deepEqual(await tasks.engine.run((queue) => queue.usage.byType), await tasks.counts.current());
  clock.time += 7 * 86_400_000;
  await tasks.sweeper.sweep();
  assert.deepEqual(await indexKeys(store), ["tasks/policy/dead", "tasks/policy/q", "tasks/schedule/a/daily"]);
});

it("format 4 waits for a node that can read format 3, but not for one that cannot", async (test) => {
  const { store } = await setUp(test);
  const submit = (formatVersion: number) => {
    const other = {
      nodeId: "old",
      isMember: true,
      isReachable: true,
      apiUrl: undefined,
      region: undefined,
      formatVersion,
    };
    return createNode(store, { otherNodes: () => [other] }).tasks.service.submit({ type: "a" }, "test");
  };
  await assert.rejects(submit(3), { code: "upgrade-in-progress" });
  await submit(2);
  await submit(3);
});
