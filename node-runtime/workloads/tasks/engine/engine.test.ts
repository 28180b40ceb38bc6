import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { jsonNull } from "../../../common/json-text.ts";
import { StoreFullError, StoreUnavailableError } from "../../../store/errors.ts";
import { forwardingStore } from "../../../store/forwarding-store.ts";
import type { Store, TxnRequest } from "../../../store/store.ts";
import { openTestStore } from "../../../store/testing/test-store.ts";
import type { TasksWorkload } from "../index.ts";
import { createNode, recount, sumLedgers } from "../testing/nodes.ts";

/** @param intercept replaces the transactions while `faults.isActive` */
async function setUp(test: TestContext, intercept: (request: TxnRequest, store: Store) => ReturnType<Store["txn"]>) {
  const store = await openTestStore(test);
  const faults = { isActive: false };
  const txn: Store["txn"] = (request) => (faults.isActive ? intercept(request, store) : store.txn(request));
  const { tasks } = createNode(forwardingStore(store, { txn }));
  await tasks.service.submit({ type: "build" }, "test");
  const [running] = await claim(tasks);
  assert.ok(running?.claim);
  const { id } = running.task;
  const { token } = running.claim;
  faults.isActive = true;
  return { store, tasks, faults, id, token };
}

const claim = ({ dispatcher }: TasksWorkload, limit = 1) =>
  dispatcher.claim({ workerId: "w", types: [], limit, wait: 0 });

const timeout = () => Promise.reject(new StoreUnavailableError("timed out", "unknown"));

describe("after a failed commit", () => {
  it("no response relies on its changes", async (test) => {
    const { tasks, faults, id, token } = await setUp(test, timeout);
    const [purge, heartbeat] = await Promise.allSettled([
      tasks.service.purge(id, "test").finally(() => (faults.isActive = false)),
      tasks.service.heartbeat(id, token),
    ]);
    assert.equal(purge.status, "rejected");
    assert.equal(heartbeat.status, "fulfilled", "it must not be told that the task does not exist");
  });

  it("the owner notices that it was applied after all, even late", async (test) => {
    let late: TxnRequest = {};
    const { store, tasks, faults } = await setUp(test, (request) => {
      late = request;
      return timeout();
    });
    await assert.rejects(tasks.service.submit({ type: "build" }, "test"));
    faults.isActive = false;
    assert.deepEqual(await claim(tasks), []);
    await store.txn(late);
    assert.equal((await claim(tasks)).length, 1);
  });

  it("a full store has rejected only the new tasks", async (test) => {
    const { store, tasks, id, token } = await setUp(test, (request, real) =>
      request.then?.some((each) => "key" in each && each.key.startsWith("tasks/task/"))
        ? Promise.reject(new StoreFullError(1))
        : real.txn(request),
    );
    const outcomes = await Promise.allSettled([
      tasks.service.submit({ type: "build" }, "test"),
      tasks.service.complete(id, token, jsonNull),
      claim(tasks),
    ]);
    assert.partialDeepStrictEqual(outcomes, [{ status: "rejected" }, { status: "fulfilled" }, { value: [] }]);
    assert.deepEqual((await sumLedgers(tasks)).counts, await recount(store));
  });

  it("a claim returns the tasks of its earlier transactions", async (test) => {
    let transactions = 0;
    const { store, tasks, faults } = await setUp(test, (request, real) =>
      (transactions += 1) === 2 ? timeout() : real.txn(request),
    );
    faults.isActive = false;
    await Promise.all(Array.from({ length: 300 }, () => tasks.service.submit({ type: "build" }, "test")));
    faults.isActive = true;
    const { length } = await claim(tasks, 300);
    assert.ok(length > 0 && length < 300);
    assert.equal((await recount(store)).running, 1 + length);
  });
});

it("a task cycle writes seven keys, and its payload once", async (test) => {
  const writes: string[] = [];
  const { tasks } = await setUp(test, (request, store) => {
    for (const each of request.then ?? [])
      if ("key" in each && !/^tasks\/(?:owner|ledger|log)/.test(each.key)) writes.push(JSON.stringify(each));
    return store.txn(request);
  });
  await tasks.service.submit({ type: "build", payload: '"marker"' as typeof jsonNull }, "test");
  const [running] = await claim(tasks);
  await tasks.service.complete(running?.task.id ?? "", running?.claim?.token ?? 0, jsonNull);
  assert.deepEqual([writes.length, writes.filter((each) => each.includes("marker")).length], [7, 1]);
});

it("a read that outlasts its failed command does not reach a later round", async (test) => {
  const store = await openTestStore(test);
  const { state } = await createNode(store).tasks.service.submit({ type: "build" }, "test");
  const { id } = state.task;
  const released = Promise.withResolvers<undefined>();
  let isSlow = false;
  const get: Store["get"] = (key, options) => {
    const reading = store.get(key, options);
    return isSlow ? released.promise.then(() => reading) : reading;
  };
  const { tasks } = createNode(forwardingStore(store, { get }));
  let loading: Promise<void> | undefined;
  const failing = tasks.engine.runCommand((queue) => {
    isSlow = true;
    loading = queue.reads.loadTask(id);
    isSlow = false;
    return Promise.reject(new Error("another read failed"));
  });
  await assert.rejects(failing, /another read failed/);
  await tasks.service.cancel(id, undefined, "test");
  released.resolve(undefined);
  await loading;
  assert.equal((await tasks.service.retry(id, undefined, "test")).task.status, "pending");
});
