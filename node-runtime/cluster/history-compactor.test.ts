import assert from "node:assert/strict";
import { test } from "node:test";
import type { MemberView } from "../store/etcd/monitor.ts";
import { HistoryCompactor } from "./history-compactor.ts";

/** A fake etcd in which every revision takes `each` bytes and live data is never freed. */
function createFakeEtcd(
  t: { after: (work: () => Promise<void>) => void },
  { live = 0, each = 0, quotaBytes = 1_000_000 },
) {
  const state = { revision: 0, compacted: 0, leads: true, keys: 100, now: 0 };
  const compactions: number[] = [];
  const view = (): MemberView => ({
    clusterId: "1",
    memberId: "1",
    leaderId: state.leads ? "1" : "2",
    term: 1,
    raftIndex: 1,
    appliedIndex: 1,
    learner: false,
    version: "3.6.17",
    errors: [],
    sizeBytes: quotaBytes,
    quotaBytes,
    revision: state.revision,
    sizeInUseBytes: live + (state.revision - state.compacted) * each,
  });
  const limit = new HistoryCompactor({
    monitor: {
      get current() {
        return view();
      },
      poll: () => Promise.resolve(view()),
    },
    client: {
      compact: (revision) => {
        compactions.push(revision);
        state.compacted = revision;
        return Promise.resolve({ header: { cluster_id: "1", member_id: "1", revision: "1", raft_term: "1" } });
      },
    },
    keptRevisions: 10_000,
    countKeys: () => Promise.resolve(state.keys),
    elapsed: () => state.now,
    log: { info: () => undefined, warn: () => undefined },
    intervalMilliseconds: 3_600_000,
  });
  t.after(() => limit.close());
  return { state, compactions, look: () => limit.check(), inUse: () => view().sizeInUseBytes };
}

test("does not compact if less than half of the quota is in use or another member is the leader", async (t) => {
  const { state, compactions, look } = createFakeEtcd(t, { live: 0, each: 1_000 });
  state.revision = 499;
  await look();
  state.leads = false;
  state.revision = 900;
  await look();
  assert.deepEqual(compactions, []);
});

test("compacts large revisions until enough space is free, and keeps the latest", async (t) => {
  const { state, compactions, look, inUse } = createFakeEtcd(t, { live: 0, each: 10_000 });
  state.revision = 60;
  await look();
  assert.deepEqual(compactions, [45]);
  assert.equal(inUse(), 150_000);
});

test("compacts a large history in small steps, because each step blocks writes", async (t) => {
  const { state, compactions, look, inUse } = createFakeEtcd(t, { each: 250_000, quotaBytes: 2e9 });
  state.revision = 4_200;
  await look();
  assert.deepEqual(compactions, [135, 270]);
  assert.ok(inUse() < 1e9);
});

test("compacts some time after most keys were deleted, and keeps later revisions", async (t) => {
  const { state, look } = createFakeEtcd(t, { each: 100_000, quotaBytes: 2e9 });
  const later = async (seconds: number, changes: Partial<typeof state>): Promise<number> => {
    Object.assign(state, changes, { now: state.now + seconds * 1_000 });
    await look();
    return state.compacted;
  };
  assert.equal(await later(0, { revision: 700 }), 0);
  assert.equal(await later(60, { revision: 740, keys: 60 }), 0);
  assert.equal(await later(60, { revision: 790, keys: 10 }), 0);
  assert.equal(await later(29, { revision: 900 }), 0);
  assert.equal(await later(1, {}), 790);
});

test("does not compact again until history has grown if live data exceeds the threshold", async (t) => {
  const { state, compactions, look } = createFakeEtcd(t, { live: 600_000, each: 1_000 });
  state.revision = 100;
  await look();
  assert.equal(state.compacted, 90);
  const done = compactions.length;
  state.revision += 40;
  await look();
  assert.equal(compactions.length, done);
  state.revision += 20;
  await look();
  assert.equal(state.compacted, state.revision - 10);
});

test("compacts even the latest revision of a full store, after watchers have had time to receive it", async (t) => {
  const { state, compactions, look } = createFakeEtcd(t, { live: 900_000, each: 1 });
  state.revision = 5;
  await look();
  assert.deepEqual(compactions, []);
  for (let round = 0; round < 3; round += 1) {
    state.now += 3_000;
    await look();
  }
  assert.deepEqual(compactions, [5]);
});
