import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { freePorts } from "../../../test/support/ports.ts";
import { WatchReader } from "../testing/contract/harness.ts";
import { NoQuorumError, StoreUnavailableError } from "../errors.ts";
import { EtcdClient } from "./client.ts";
import { TestCluster, type ClusterOptions } from "./testing/etcd-cluster.ts";
import { eventually } from "./testing/eventually.ts";
import { openTestStore, type TestStore } from "./testing/store.ts";
import type { EtcdStoreOptions } from "./etcd-store.ts";

const timeout = 300_000;

async function startCluster(context: TestContext, options: ClusterOptions): Promise<TestCluster> {
  const cluster = await TestCluster.start(options);
  context.after(() => cluster.stop());
  return cluster;
}

async function openAt(
  context: TestContext,
  endpoints: readonly string[],
  options: Partial<EtcdStoreOptions> = {},
): Promise<TestStore> {
  const opened = await openTestStore(endpoints, options);
  context.after(() => opened.close());
  return opened;
}

/** Writes new keys from many concurrent callers until stopped, and records each outcome. */
class Writers {
  readonly acknowledged: string[] = [];
  readonly unknown: string[] = [];
  readonly notApplied: string[] = [];
  readonly #work: Promise<unknown>;
  #stopped = false;

  constructor(opened: TestStore, callers: number) {
    this.#work = Promise.all(Array.from({ length: callers }, (_, caller) => this.#write(opened, caller)));
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#work;
  }

  async #write({ store }: TestStore, caller: number): Promise<void> {
    for (let number = 0; !this.#stopped; number += 1) {
      const key = `w/${caller}/${number}`;
      try {
        await store.txn({ then: [{ operation: "put", key, value: "" }] });
        this.acknowledged.push(key);
      } catch (error) {
        assert.ok(error instanceof StoreUnavailableError || error instanceof NoQuorumError, String(error));
        (error.outcome === "unknown" ? this.unknown : this.notApplied).push(key);
        // A rejection is immediate, so without a pause nothing else would run.
        await new Promise((resolve) => setTimeout(resolve, 5));
      }
    }
  }
}

/** Asserts that the store rejects requests locally, without calling etcd. */
async function assertRejectedImmediately(
  { mock }: TestContext,
  { client }: TestStore,
  requests: readonly (() => Promise<unknown>)[],
): Promise<void> {
  const calls = (["range", "txn", "compact", "leaseGrant", "leaseKeepAlive", "leaseRevoke"] as const).map((name) =>
    mock.method(client, name),
  );
  for (const request of requests) {
    await assert.rejects(request, (error) => error instanceof NoQuorumError || error instanceof StoreUnavailableError);
  }
  assert.equal(calls.flatMap((call) => call.mock.calls).length, 0, "etcd was not asked");
}

async function assertAcknowledgedWritesPersist({ store }: TestStore, writers: Writers): Promise<void> {
  const { entries } = await store.range({ prefix: "w/", keysOnly: true });
  const there = new Map(entries.map(({ key, version }) => [key, version]));
  assert.deepEqual(
    writers.acknowledged.filter((key) => there.get(key) !== 1),
    [],
    "acknowledged writes are there, once",
  );
  assert.deepEqual(
    writers.notApplied.filter((key) => there.has(key)),
    [],
    "refused writes are not",
  );
  const submitted = new Set([...writers.acknowledged, ...writers.unknown]);
  assert.deepEqual(
    [...there.keys()].filter((key) => !submitted.has(key)),
    [],
    "nothing else is",
  );
}

for (const via of ["a follower", "every member"]) {
  test(`loses no acknowledged write if the leader crashes during writes through ${via}`, { timeout }, async (t) => {
    const cluster = await startCluster(t, { members: 3 });
    const { leader, followers } = await cluster.roles();
    const endpoints = via === "a follower" ? followers.slice(0, 1).map((one) => one.clientUrl) : cluster.endpoints;
    const opened = await openAt(t, endpoints);
    const writers = new Writers(opened, 16);
    await eventually("writes go", () => writers.acknowledged.length > 500);
    await leader.kill();
    const killed = performance.now();
    const before = writers.acknowledged.length;
    await eventually("writes go on", () => writers.acknowledged.length > before + 500);
    t.diagnostic(`500 writes later after ${Math.round(performance.now() - killed)} ms`);
    leader.start();
    await leader.ready();
    await writers.stop();
    t.diagnostic(
      `${writers.acknowledged.length} done, ${writers.unknown.length} unknown, ${writers.notApplied.length} refused`,
    );
    await assertAcknowledgedWritesPersist(opened, writers);
  });
}

for (const via of ["the leader", "a follower"]) {
  test(`rejects no write through ${via} during a leadership transfer`, { timeout }, async (t) => {
    const cluster = await startCluster(t, { members: 3 });
    const { leader, followers } = await cluster.roles();
    const [follower, target] = followers;
    assert.ok(follower !== undefined && target !== undefined);
    const opened = await openAt(t, [via === "the leader" ? leader.clientUrl : follower.clientUrl]);
    const targetId = (await openAt(t, [target.clientUrl])).monitor.current?.memberId ?? "0";
    const atLeader = new EtcdClient({ endpoints: [leader.clientUrl], timeoutMilliseconds: 5000 });
    t.after(() => {
      atLeader.close();
    });
    const writers = new Writers(opened, 16);
    await eventually("writes go", () => writers.acknowledged.length > 200);
    // On a busy CPU, the member may learn of the new leader so late that it is briefly leaderless.
    let leaderless = 0;
    t.after(opened.monitor.subscribe((view) => (leaderless += view?.leaderId == null ? 1 : 0)));
    await atLeader.moveLeader(targetId);
    const before = writers.acknowledged.length;
    await eventually("writes go on", () => writers.acknowledged.length > before + 200);
    await writers.stop();
    t.diagnostic(
      `${writers.unknown.length} unknown, ${writers.notApplied.length} refused, ${leaderless} times without a leader`,
    );
    await assertAcknowledgedWritesPersist(opened, writers);
    if (leaderless === 0) assert.deepEqual(writers.notApplied, []);
  });
}

test(
  "without a quorum, rejects writes and linearizable reads immediately but serves stale reads",
  { timeout },
  async (t) => {
    const cluster = await startCluster(t, { members: 3 });
    const { leader, followers } = await cluster.roles();
    const [left, other] = followers;
    assert.ok(left !== undefined && other !== undefined);
    const health: boolean[] = [];
    const opened = await openAt(t, [left.clientUrl], {
      onHealthChange: (healthy) => health.push(healthy),
    });
    const { store, monitor } = opened;
    const { revision } = await store.txn({ then: [{ operation: "put", key: "a", value: "1" }] });
    await Promise.all([leader.kill(), other.kill()]);
    await eventually("the loss is noticed", () => monitor.current?.leaderId === null);
    const lease = "1";
    await assertRejectedImmediately(t, opened, [
      () => store.txn({ then: [{ operation: "put", key: "a", value: "2" }] }),
      () => store.get("a"),
      () => store.range({ prefix: "" }),
      () => store.grantLease(1000),
      () => store.keepAliveLease(lease),
      () => store.revokeLease(lease),
      () => store.compact(revision),
    ]);
    assert.equal((await store.get("a", { consistency: "stale" }))?.value, "1");
    const watch = new WatchReader(store, { key: "a" });
    assert.deepEqual(await watch.next(), { revision, events: [] });
    await eventually("the status says why", async () => (await store.status()).lastError?.code === "no_quorum");
    const { healthy, keys } = await store.status();
    assert.deepEqual({ healthy, keys }, { healthy: false, keys: 1 });
    assert.ok((await store.checksum()).revision >= revision);

    // Another store can be opened on the minority side and serves the local data.
    const late = await openAt(t, [left.clientUrl]);
    assert.equal((await late.store.get("a", { consistency: "stale" }))?.value, "1");
    await assert.rejects(late.store.get("a"), NoQuorumError);

    leader.start();
    await eventually("there is a leader again", () => monitor.current?.leaderId != null);
    const written = await store.txn({ then: [{ operation: "put", key: "a", value: "3" }] });
    assert.equal((await store.get("a"))?.value, "3");
    assert.equal((await watch.nextEvents()).revision, written.revision);
    await watch.close();
    // On a busy host the member may lose its leader more than once.
    assert.deepEqual([health[0], health.at(-1)], [false, true]);
  },
);

test("times out requests to a hung member", { timeout }, async (t) => {
  const cluster = await startCluster(t, {});
  const member = cluster.member(0);
  const opened = await openAt(t, [member.clientUrl], { requestTimeoutMilliseconds: 500 });
  const { store, monitor } = opened;
  await store.txn({ then: [{ operation: "put", key: "a", value: "1" }] });
  // After this read, the key is cached on the node.
  await store.get("a");
  try {
    await member.freeze();
    // The member no longer responds, so only the timeout can end these calls.
    const [write, read] = await Promise.allSettled([
      store.txn({ then: [{ operation: "put", key: "a", value: "2" }] }),
      store.get("a"),
    ]);
    for (const [result, outcome] of [
      [write, "unknown"],
      [read, "not-applied"],
    ] as const) {
      assert.ok(result.status === "rejected", JSON.stringify(result));
      assert.ok(result.reason instanceof StoreUnavailableError, String(result.reason));
      assert.equal(result.reason.outcome, outcome);
    }
    await eventually("the monitor notices", () => monitor.current === undefined);
    await assertRejectedImmediately(t, opened, [() => store.txn({})]);
    assert.equal((await store.get("a", { consistency: "stale" }))?.value, "1");
  } finally {
    member.thaw();
  }
  await eventually("it responds again", () => monitor.current !== undefined);
  assert.match((await store.get("a"))?.value ?? "", /[12]/);
});

test("fails to open the store if etcd is unreachable", { timeout }, async () => {
  const [port = 0] = await freePorts(1);
  await assert.rejects(openTestStore([`http://127.0.0.1:${port}`]), StoreUnavailableError);
});
