/** Tasks that an earlier release has stored. `test/tasks/upgrade.test.ts` runs the releases themselves. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { jsonNull } from "../../common/json-text.ts";
import { openTestStore } from "../../store/testing/test-store.ts";
import { dueKey, idempotencyKey } from "./layout.ts";
import { emptyLedger } from "./ledger.ts";
import { createNode, indexKeys, recount, sumLedgers } from "./testing/nodes.ts";

const start = 1_700_000_000_000;
const getId = (n: number) => `0197a000-0000-7000-8000-${String(n).padStart(12, "0")}`;
const ids = { pending: getId(1), running: getId(2), scheduled: getId(3), completed: getId(4) };

function encode(status: keyof typeof ids, more: object = {}): [string, string] {
  const times = {
    submittedAt: start,
    queuedAt: start,
    deadline: null,
    notBefore: null,
    startedAt: null,
    finishedAt: null,
  };
  const fields = {
    type: "a",
    priority: 5,
    labels: {},
    idempotency: null,
    timeout: null,
    maxAttempts: 3,
    attempts: 0,
    endedClaim: null,
  };
  const task = {
    id: ids[status],
    status,
    ...times,
    ...fields,
    payload: { status },
    result: null,
    error: null,
    ...more,
  };
  return [`tasks/task/${ids[status]}`, JSON.stringify(task)];
}

async function setUp(test: TestContext, options: Parameters<typeof createNode>[1] = {}) {
  test.after(() => tasks.stop());
  const store = await openTestStore(test);
  const claim = {
    workerId: "w",
    claimedAt: start,
    heartbeatAt: start,
    expiresAt: start + 50_000,
    checkAt: start + 30_000,
  };
  const counts = { ...emptyLedger.counts, pending: 1, running: 1, scheduled: 1, completed: 1 };
  const entries: [string, string][] = [
    encode("pending"),
    [`tasks/queue/all/0995/${ids.pending}`, "a"],
    [`tasks/queue/type/a/0995/${ids.pending}`, "a"],
    encode("running", { attempts: 1, startedAt: start }),
    [`tasks/claim/${ids.running}`, JSON.stringify(claim)],
    [dueKey("expiry", claim.checkAt, ids.running), "a"],
    encode("scheduled", { notBefore: start + 1_000 }),
    [dueKey("retry", start + 1_000, ids.scheduled), "a"],
    encode("completed", { finishedAt: start, result: 7, idempotency: { key: "once", digest: "d" } }),
    [dueKey("completed", start, ids.completed), "a"],
    [idempotencyKey("once"), ids.completed],
    ["tasks/ledger/old", JSON.stringify({ ...emptyLedger, counts })],
  ];
  const { revision: token } = await store.txn({
    then: entries.map(([key, value]) => ({ operation: "put", key, value })),
  });
  const clock = { time: start };
  const { tasks } = createNode(store, { ...options, now: () => clock.time });
  const claimAll = () => tasks.dispatcher.claim({ workerId: "new", types: [], limit: 10, wait: 0 });
  return { store, tasks, clock, token, claimAll };
}

describe("tasks in format 2", () => {
  it("are read, counted, finished and removed like new ones", async (test) => {
    const { store, tasks, clock, token, claimAll } = await setUp(test);
    const assertCounts = async () => {
      const usage = (await tasks.counts.current()).get("a");
      assert.partialDeepStrictEqual(usage, await recount(store));
      assert.deepEqual(await tasks.engine.run((queue) => queue.usage.get("a")), usage);
      assert.deepEqual((await sumLedgers(tasks)).counts, await recount(store));
    };
    for (const [status, id] of Object.entries(ids) as [keyof typeof ids, string][]) {
      const { tasks: listed } = await tasks.reader.list({ status, limit: 10, order: "ascending" });
      assert.deepEqual(
        listed.map(({ task }) => task.id),
        [id],
      );
    }
    await tasks.policies.update("a", "test", () => ({ concurrency: 1 }));
    assert.deepEqual(await claimAll(), []);
    await assertCounts();

    await store.txn({ then: [{ operation: "put", key: dueKey("expiry", start, getId(9)), value: "orphan" }] });
    clock.time += 30_000;
    await tasks.sweeper.sweep();
    await assertCounts();
    await tasks.service.heartbeat(ids.running, token);
    assert.partialDeepStrictEqual(await tasks.reader.get(ids.running), { task: { attempts: 1 }, claim: { token } });
    await tasks.service.complete(ids.running, token, jsonNull);
    await tasks.policies.update("a", "test", () => ({}));
    for (const { task, claim } of await claimAll()) await tasks.service.complete(task.id, claim?.token ?? 0, jsonNull);
    for (const [status, id] of Object.entries(ids))
      assert.partialDeepStrictEqual((await tasks.reader.get(id)).task, {
        status: "completed",
        payload: JSON.stringify({ status }),
      });
    await assertCounts();

    clock.time += 365 * 86_400_000;
    await tasks.sweeper.sweep();
    assert.deepEqual(await indexKeys(store), []);
  });

  it("are not claimed twice if a node of an earlier release has claimed one", async (test) => {
    const { store, tasks, claimAll } = await setUp(test);
    await tasks.service.change(ids.pending, () => [null, ""]);
    const [key, value] = encode("pending", { status: "cancelled" });
    await store.txn({ then: [{ operation: "put", key, value }] });
    assert.deepEqual(await claimAll(), []);
  });

  it("stay unchanged while a node of an earlier release is up", async (test) => {
    const old = {
      nodeId: "old",
      isMember: true,
      isReachable: true,
      apiUrl: undefined,
      region: undefined,
      formatVersion: 2,
    };
    const { store, tasks, claimAll } = await setUp(test, { otherNodes: () => [old] });
    const { revision } = await store.status();
    await tasks.start();
    await assert.rejects(claimAll(), { code: "upgrade-in-progress", headers: { "retry-after": "1" } });
    assert.deepEqual([(await store.status()).revision, tasks.ownership.remote], [revision, old]);
  });
});
