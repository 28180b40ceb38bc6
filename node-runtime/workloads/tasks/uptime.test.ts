import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { openTestStore } from "../../store/testing/test-store.ts";
import { NoQuorumError } from "../../store/errors.ts";
import { DeferredStore } from "../../store/deferred-store.ts";
import type { StoreStatus } from "../../store/store.ts";
import type { SubmissionBody } from "./submission.ts";
import { createNode } from "./testing/nodes.ts";

const start = 1_700_000_000_000;
const timeout = 30_000;

/** One node whose probes and sweeps the test runs, with a task that was claimed 5 s ago. */
async function setUp(test: TestContext, submission: Partial<SubmissionBody> = {}) {
  const inner = await openTestStore(test);
  const cluster = {
    time: start,
    term: 1,
    quorum: true,
    standby: false,
    status: {} as Partial<StoreStatus>,
    disk: Promise.resolve(),
  };
  const store = new DeferredStore();
  store.open(inner);
  store.get = (key) => (cluster.quorum ? inner.get(key) : Promise.reject(new NoQuorumError("no quorum")));
  store.status = async () => ({ ...(await inner.status()), ...cluster.status });
  store.txn = (request) => cluster.disk.then(() => inner.txn(request));
  const options = { now: () => cluster.time, term: () => cluster.term, isPassive: () => cluster.standby };
  const { tasks } = createNode(store, options);
  /** Lets time pass with a probe each second, and sweeps at the end if the cluster is up. */
  const run = async (milliseconds: number): Promise<void> => {
    for (const end = cluster.time + milliseconds; cluster.time < end;) {
      cluster.time += 1_000;
      await tasks.uptime.probe();
    }
    if (cluster.quorum && cluster.status.healthy !== false) await tasks.sweeper.sweep();
  };
  await run(2 * timeout);
  await tasks.service.submit({ type: "build", ...submission }, "test");
  const [claimed] = await tasks.dispatcher.claim({ workerId: "worker-1", types: [], limit: 1, wait: 0 });
  assert.ok(claimed?.claim);
  await run(5_000);
  const { id } = claimed.task;
  const { token } = claimed.claim;
  const read = () => tasks.reader.get(id);
  const expiresIn = async (milliseconds: number): Promise<void> => {
    await run(milliseconds - 1_000);
    assert.equal((await read()).task.status, "running");
    await run(1_000);
    assert.equal((await read()).task.error?.reason, "claim-expired");
  };
  /** Applies a change for some time, and then undoes it. */
  const outage = async (change: Partial<typeof cluster>, milliseconds = 2 * timeout): Promise<void> => {
    Object.assign(cluster, change);
    await run(milliseconds);
    Object.assign(cluster, { quorum: true, standby: false, status: {} });
    await tasks.uptime.probe();
  };
  const heartbeat = () => tasks.service.heartbeat(id, token);
  return { cluster, store, options, tasks, run, read, expiresIn, outage, heartbeat };
}

const noSpace = { healthy: false, lastError: { code: "no_space", message: "full", at: new Date(start) } };

describe("a claim gets one full heartbeat timeout", () => {
  for (const [what, change] of [
    ["a loss of quorum in the same term", { quorum: false }],
    ["a period as a standby", { standby: true }],
    ["a disk failure", { status: { healthy: false } }],
    ["etcd's NOSPACE alarm", { status: { ...noSpace, engine: "etcd" } }],
  ] as const) {
    it(`after ${what}`, async (test) => {
      const { outage, expiresIn } = await setUp(test);
      await outage(change);
      await expiresIn(timeout);
    });
  }

  it("after an election between two probes", async (test) => {
    const { outage, expiresIn } = await setUp(test);
    await outage({ term: 2 }, 0);
    await expiresIn(timeout);
  });

  it("after a pause, even if the sweep runs before the next probe", async (test) => {
    const { cluster, tasks, read, expiresIn } = await setUp(test);
    cluster.time += 2 * timeout;
    await tasks.sweeper.sweep();
    assert.equal((await read()).claim?.expiresAt, cluster.time + timeout);
    await tasks.uptime.probe();
    await expiresIn(timeout);
  });

  it("after a restart, even if the sweep runs before the first probe", async (test) => {
    const { cluster, store, options, read } = await setUp(test);
    cluster.time += 2 * timeout;
    const { tasks } = createNode(store, options);
    cluster.quorum = false;
    tasks.uptime.start();
    await tasks.uptime.stop();
    cluster.quorum = true;
    await tasks.sweeper.sweep();
    assert.equal((await read()).claim?.expiresAt, cluster.time + timeout);
  });

  it("after a restore, where its token stays valid and later tokens are higher", async (test) => {
    const { cluster, store, options, heartbeat } = await setUp(test);
    const { task, claim } = await heartbeat();
    assert.ok(claim);
    const { entries } = await store.range({ prefix: "tasks/" });
    await store.txn({ then: [{ operation: "deleteRange", prefix: "tasks/" }] });
    await store.txn({ then: entries.map(({ key, value }) => ({ operation: "put", key, value })) });
    cluster.time += 2 * timeout;
    const { tasks } = createNode(store, options);
    await tasks.uptime.probe();
    await tasks.sweeper.sweep();
    assert.equal((await tasks.reader.get(task.id)).claim?.expiresAt, cluster.time + timeout);
    await tasks.service.release(task.id, claim.token);
    const [next] = await tasks.dispatcher.claim({ workerId: "worker-2", types: [], limit: 1, wait: 0 });
    assert.ok(next?.claim && next.claim.token > claim.token);
    await assert.rejects(tasks.service.heartbeat(task.id, claim.token), { code: "fencing-token-stale" });
  });

  it("after a stalled write, during which reads succeed", async (test) => {
    const { cluster, tasks, heartbeat, expiresIn } = await setUp(test);
    let resume = (): void => undefined;
    cluster.disk = new Promise((resolve) => (resume = resolve));
    const stalled = heartbeat();
    await nextTurn();
    await nextTurn();
    const probe = tasks.uptime.probe();
    await tasks.reader.oldestPending();
    cluster.time += 2 * timeout;
    resume();
    await Promise.all([stalled, probe]);
    await expiresIn(timeout);
  });
});

describe("a claim still expires", () => {
  it("on time if there was no outage", async (test) => {
    await (await setUp(test)).expiresIn(timeout - 5_000);
  });

  it("on time if the embedded store is full, because that accepts heartbeats", async (test) => {
    const { outage, expiresIn } = await setUp(test);
    await outage({ status: noSpace }, 10_000);
    await expiresIn(timeout - 15_000);
  });

  it("one timeout after a heartbeat that follows the outage", async (test) => {
    const { outage, run, heartbeat, expiresIn } = await setUp(test);
    await outage({ quorum: false });
    await run(20_000);
    await heartbeat();
    await expiresIn(timeout);
  });

  it("if outages repeat: the later ones only pause the grace period", async (test) => {
    const { outage, run, expiresIn } = await setUp(test);
    await outage({ quorum: false });
    for (let round = 0; round < 2; round += 1) {
      await run(10_000);
      await outage({ quorum: false });
    }
    await expiresIn(timeout - 20_000);
  });

  it("if there is an election before every probe", async (test) => {
    const { cluster, run, read } = await setUp(test);
    const statuses: string[] = [];
    for (let second = 0; second <= 30; second += 1) {
      cluster.term += 1;
      await run(1_000);
      statuses.push((await read()).task.status);
    }
    assert.equal(statuses.indexOf("pending"), 30);
  });

  it("on a node that saw no outage, while a restarted one would wait", async (test) => {
    const { store, options, run, expiresIn } = await setUp(test);
    await run(20_000);
    const restarted = createNode(store, { ...options, nodeId: "node-2" }).tasks;
    await restarted.uptime.probe();
    await restarted.sweeper.sweep();
    await expiresIn(5_000);
  });

  it("at the attempt's time limit", async (test) => {
    const { outage, expiresIn } = await setUp(test, { timeout_seconds: 75 });
    await outage({ quorum: false });
    await expiresIn(10_000);
  });

  it("at the task's deadline", async (test) => {
    const deadline = new Date(start + 2 * timeout + 75_000).toISOString();
    const { outage, run, read } = await setUp(test, { deadline });
    await outage({ quorum: false });
    await run(9_000);
    assert.equal((await read()).task.status, "running");
    await run(1_000);
    assert.equal((await read()).task.error?.reason, "deadline-exceeded");
  });
});
