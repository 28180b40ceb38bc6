import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import type { MemberReport, MemberStatusPoll } from "../../cluster/membership/member-status-poll.ts";
import type { LoadSample } from "../../load/sampler.ts";
import type { StoreStatus } from "../../store/store.ts";
import { quietLoad } from "../testing/load.ts";
import { signalNames } from "../types.ts";
import { followerLag, samplingInterval, SignalCollector, SignalReader, type SignalSources } from "./signals.ts";
import { parseCpuTime, readDiskUsage } from "./usage.ts";

const load: LoadSample = { ...quietLoad, errorShare: 0.1, latencyP95Milliseconds: 20 };

function status(count: number, p99Milliseconds: number, sizeBytes: number | null): StoreStatus {
  const commitLatency = { count, meanMilliseconds: 1, p50Milliseconds: 1, p99Milliseconds, maximumMilliseconds: 9 };
  const rest = { revision: 1, compactRevision: 0, keys: 1, walBytes: null, healthy: true, lastError: null } as const;
  return { ...rest, engine: "embedded", sizeBytes, commitLatency };
}

function report(nodeId: string, raftIndex: number | null, appliedIndex = raftIndex): MemberReport {
  const member = { id: nodeId, nodeId, started: true, learner: false, peerUrls: [], clientUrls: [] };
  const responded = raftIndex !== null;
  const output = { member, raftIndex, appliedIndex, reachable: responded, healthy: responded, errors: [] };
  return {
    ...output,
    leaderId: "a",
    term: 1,
    revision: 1,
    sizeBytes: 1,
    version: "",
    roundTripMilliseconds: 1,
    error: null,
  };
}

/** Creates a node whose measurements the test controls. */
function fixture() {
  const state = {
    elapsed: 0,
    samples: [] as LoadSample[],
    delay: { meanMilliseconds: 0, maximumMilliseconds: 0 },
    status: undefined as StoreStatus | undefined,
    call: undefined as Pick<MemberStatusPoll, "reports" | "at"> | undefined,
    pid: undefined as number | undefined,
    plannedRestarts: 0,
  };
  const sources: SignalSources = {
    nodeId: "a",
    load: { samples: () => [...state.samples] },
    loop: {
      get delay() {
        return state.delay;
      },
    },
    store: () => {
      const response = state.status;
      return response === undefined ? undefined : { status: () => Promise.resolve(response) };
    },
    latestPoll: () => state.call,
    enginePid: () => state.pid,
    plannedRestarts: () => state.plannedRestarts,
    dataDirectory: "/nowhere",
    quotaBytes: () => 1_000,
    memoryLimitBytes: () => Promise.resolve(2 ** 40),
    now: () => 1_000_000 + state.elapsed,
    elapsed: () => state.elapsed,
  };
  const reader = new SignalReader(sources);
  const read = async () => {
    state.elapsed += 1_000;
    return (await reader.read(60_000)).values;
  };
  return { state, sources, read };
}

test("takes 60 samples per window, up to 240 if rounds are frequent, at least a second apart", () => {
  const of = (windowSeconds: number, predictionSeconds: number): number =>
    samplingInterval({ windowMilliseconds: windowSeconds * 1000, predictionMilliseconds: predictionSeconds * 1000 });
  assert.deepEqual(
    [of(60, 30), of(120, 10), of(300, 30), of(600, 60), of(3600, 30)],
    [1000, 2000, 5000, 10_000, 30_000],
  );
  assert.equal(of(3600, 1), 15_000);
});

test("reports only memory before any other data exists", async () => {
  const { read } = fixture();
  const values = await read();
  const known = signalNames.filter((name) => values[name] !== null);
  assert.deepEqual(known, ["memory_used_share"]);
});

test("reports the load since the previous sample with weighted errors, and null without new data", async () => {
  const { state, read } = fixture();
  state.samples = [load];
  assert.equal((await read()).latency_p95_ms, 20);
  const silent = await read();
  assert.deepEqual([silent.latency_p95_ms, silent.error_share], [null, null]);
  state.samples = [
    load,
    { ...load, latencyP95Milliseconds: 30, errorShare: 1 },
    { ...load, latencyP95Milliseconds: 50, errorShare: 0, requestsPerSecond: 30 },
  ];
  const values = await read();
  assert.deepEqual([values.latency_p95_ms, values.error_share], [40, 0.25]);
  // The clock was set back, but load samples still count.
  state.samples = [...state.samples, { ...load, at: -3_600_000, latencyP95Milliseconds: 8 }];
  assert.equal((await read()).latency_p95_ms, 8);
});

test("reports the event loop delay once per monitor window", async () => {
  const { state, read } = fixture();
  state.delay = { meanMilliseconds: 1, maximumMilliseconds: 70 };
  assert.equal((await read()).event_loop_delay_ms, 70);
  assert.equal((await read()).event_loop_delay_ms, null);
});

test("reports commit latency only for new commits, and restarts the count for a reopened store", async () => {
  const { state, read } = fixture();
  state.status = status(10, 5, 500);
  const first = await read();
  assert.deepEqual([first.commit_p99_ms, first.quota_used_share], [null, 0.5]);
  assert.equal((await read()).commit_p99_ms, null);
  state.status = status(11, 6, null);
  const third = await read();
  assert.deepEqual([third.commit_p99_ms, third.quota_used_share], [6, null]);
  state.status = status(2, 900, null);
  assert.equal((await read()).commit_p99_ms, null);
});

test("counts engine restarts within a window, excluding the first start", async () => {
  const { state, read } = fixture();
  const { pid } = process;
  state.pid = pid;
  assert.equal((await read()).restarts, 0);
  state.pid = undefined;
  assert.equal((await read()).restarts, 0);
  state.pid = pid + 1;
  const after = await read();
  assert.deepEqual([after.restarts, after.cpu_share], [1, null]);
  state.elapsed += 60_000;
  assert.equal((await read()).restarts, 0);
  state.pid = pid + 2;
  state.plannedRestarts = 1;
  assert.equal((await read()).restarts, 0, "it was well, and took something over");
});

test("a follower reports its own lag, and the leader reports the worst lag of the responding members", () => {
  const reports = [report("a", 5_000), report("b", 4_000, 3_900), report("c", null)];
  assert.deepEqual(
    ["a", "b", "c", "d"].map((nodeId) => followerLag({ reports }, nodeId)),
    [1_100, 1_100, null, null],
  );
  assert.equal(followerLag(undefined, "a"), null);
});

test("uses each member poll only once", async () => {
  const { state, read } = fixture();
  state.call = { at: new Date(1), reports: [report("a", 5), report("b", 2)] };
  assert.equal((await read()).follower_lag, 3);
  assert.equal((await read()).follower_lag, null);
});

test("reads the CPU time for any process name, and the disk usage for any path", async (t: TestContext) => {
  const fields = Array.from({ length: 20 }, (_, index) => String(index * 10));
  assert.equal(parseCpuTime(`17 (a) b (c) S ${fields.slice(0).join(" ")}`), (100 + 110) * 10);
  assert.equal(parseCpuTime(""), null);
  const directory = await mkdtemp(join(tmpdir(), "quorumkit-signals-"));
  t.after(() => rm(directory, { recursive: true }));
  const share = await readDiskUsage(directory);
  assert.ok(share !== null && share > 0 && share < 1);
  assert.equal(await readDiskUsage(join(directory, "nowhere")), null);
});

test("the collector keeps one window, notifies listeners, and keeps nothing while disabled", async () => {
  const { state, sources } = fixture();
  let notified = 0;
  const collector = new SignalCollector(sources, () => (notified += 1));
  await collector.sample();
  assert.equal(collector.latest, null);
  const settings = { enabled: true, windowMilliseconds: 60_000, predictionMilliseconds: 10_000 };
  collector.update(settings);
  for (let count = 0; count < 100; count += 1) {
    state.elapsed += 1_000;
    await collector.sample();
  }
  assert.equal(notified, 100);
  assert.equal(collector.samples().length, 61);
  collector.update({ ...settings, windowMilliseconds: 300_000 });
  assert.equal(collector.intervalMilliseconds, 5_000);
  assert.equal(collector.samples().length, 61);
  collector.update({ ...settings, enabled: false });
  assert.deepEqual([collector.samples().length, collector.latest, collector.intervalMilliseconds], [0, null, 0]);
  collector.close();
});
