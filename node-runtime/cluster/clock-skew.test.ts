/** Clock skew: the computation, the request to a real node, and the caching of readings. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import fc from "fast-check";
import { PeerCircuitBreakers } from "./circuit-breakers.ts";
import {
  createTestConfig,
  allocateEndpoints,
  startNode,
  createTestDirectory,
  testToken,
} from "./formation/testing/forming-node.ts";
import { PeerClient, PeerUnreachableError } from "./peer-auth/peer-client.ts";
import { PeerSigner } from "./peer-auth/signer.ts";
import { until } from "./testing/etcd-members.ts";
import { type QueryPeerClock, createClockQuery, ClockSkewMonitor } from "./clock-skew.ts";
import { computeClockReading } from "./peer-auth/clock-reading.ts";

test("the error of a reading is at most half the round-trip time, however asymmetric the delays are", () => {
  const time = fc.integer({ min: 0, max: 10_000 });
  fc.assert(
    fc.property(fc.integer({ min: -100_000, max: 100_000 }), time, time, (ahead, there, back) => {
      const sentAt = 1_700_000_000_000;
      const reading = computeClockReading({
        sentAt,
        roundTripMilliseconds: there + back,
        peerTime: sentAt + there + ahead,
      });
      assert.ok(Math.abs(reading.aheadMilliseconds - ahead) <= (there + back) / 2);
    }),
  );
  assert.equal(
    computeClockReading({ sentAt: 1_000, roundTripMilliseconds: 10, peerTime: 1_255 }).aheadMilliseconds,
    250,
    "the same time both ways gives the very difference",
  );
});

/** Starts a node whose clock is ahead by the given time, and returns a query as node-1. Both clocks are frozen. */
async function startNodeAhead(t: TestContext, milliseconds: number): Promise<{ ask: QueryPeerClock; address: string }> {
  const [own, location, third] = await allocateEndpoints("node-1", "node-2", "node-3");
  assert.ok(own !== undefined && location !== undefined && third !== undefined);
  const peer = createTestConfig(location, [own, third], await createTestDirectory(t));
  const time = Date.now();
  const { url } = await startNode(t, peer, { now: () => time + milliseconds });
  const now = () => time;
  const client = new PeerClient(new PeerSigner({ nodeId: "node-1", cluster: "test", token: testToken, now }));
  t.after(() => {
    client.close();
  });
  const config = createTestConfig(own, [location, third], await createTestDirectory(t));
  const breakers = new PeerCircuitBreakers({
    isFailure: (error) => error instanceof PeerUnreachableError,
    createOpenCircuitError: (_nodeId, cause) => cause,
    enabled: () => true,
  });
  return { ask: createClockQuery({ client, config: () => config, breakers }), address: new URL(url).host };
}

const signal = new AbortController().signal;
const unusedAddress = "127.0.0.1:1";

for (const milliseconds of [0, 1_500, -1_500, 60_000, -60_000]) {
  test(`measures a clock that is ${milliseconds} ms ahead`, async (t) => {
    const { ask } = await startNodeAhead(t, milliseconds);
    // The configured address of node-2 overrides the advertised one.
    const reading = await ask({ nodeId: "node-2", address: unusedAddress }, signal);
    const { aheadMilliseconds, roundTripMilliseconds } = reading;
    assert.ok(Math.abs(aheadMilliseconds + roundTripMilliseconds / 2 - milliseconds) < 1, JSON.stringify(reading));
  });
}

test("queries an unconfigured node at its advertised address and rejects a response from a different node", async (t) => {
  const { ask, address } = await startNodeAhead(t, 0);
  await assert.rejects(ask({ nodeId: "node-9", address }, signal), /expected node-9 at .*, but node-2 responded/);
  await assert.rejects(ask({ nodeId: "node-9", address: unusedAddress }, signal), PeerUnreachableError);
});

const reading = (aheadMilliseconds: number) => ({ aheadMilliseconds, roundTripMilliseconds: 0 });

test("keeps readings while nodes are up and retries nodes that did not respond", async (t) => {
  let up = ["node-2", "node-3"];
  const requested: string[] = [];
  let silent = true;
  const watch = new ClockSkewMonitor({
    peers: () => up.map((nodeId) => ({ nodeId, address: unusedAddress })),
    queryClock: ({ nodeId }) => {
      requested.push(nodeId);
      if (nodeId === "node-3" && silent) return Promise.reject(new PeerUnreachableError("silent"));
      return Promise.resolve(reading(nodeId === "node-2" ? 250 : -40));
    },
    intervalMilliseconds: 600_000,
    retryMilliseconds: 20,
  });
  t.after(() => watch.close());
  await until(() => watch.skews.size === 1);
  assert.deepEqual([...watch.skews], [["node-2", 0.25]]);
  silent = false;
  await until(() => watch.skews.size === 2);
  assert.deepEqual(watch.skews.get("node-3"), -0.04);
  up = ["node-3"];
  assert.deepEqual([...watch.skews], [["node-3", -0.04]], "a node that is gone is gone at once");
  up = ["node-3", "node-4"];
  watch.wake();
  await until(() => watch.skews.has("node-4"));
  assert.ok(!watch.skews.has("node-2"));
  assert.ok(requested.filter((nodeId) => nodeId === "node-3").length >= 3);
});

test("does not report stale readings", async (t) => {
  let responses = true;
  const watch = new ClockSkewMonitor({
    peers: () => [{ nodeId: "node-2", address: unusedAddress }],
    queryClock: () => (responses ? Promise.resolve(reading(5)) : Promise.reject(new PeerUnreachableError("silent"))),
    intervalMilliseconds: 50,
    retryMilliseconds: 10,
  });
  t.after(() => watch.close());
  await until(() => watch.skews.size === 1);
  responses = false;
  await until(() => watch.skews.size === 0);
  responses = true;
  await until(() => watch.skews.size === 1);
});

/** Creates a monitor for clocks, including its own, that are ahead of true time by the given seconds. */
async function createSkewMonitor(t: TestContext, own: number, others: readonly number[]) {
  const state = { own, asks: 0 };
  const watch = new ClockSkewMonitor({
    peers: () => others.map((_, index) => ({ nodeId: `node-${index + 2}`, address: unusedAddress })),
    queryClock: ({ nodeId }) => {
      state.asks += 1;
      return Promise.resolve(reading(((others[Number(nodeId.slice(5)) - 2] ?? 0) - state.own) * 1000));
    },
    intervalMilliseconds: 3_600_000,
    now: () => performance.now() + state.own * 1000,
  });
  t.after(() => watch.close());
  await watch.measure(signal);
  return { watch, state };
}

test("uses the median clock, and the slower of two", async (t) => {
  for (const [own, others, lead] of [
    [0, [0, 45], 0],
    [45, [0, 0], 45],
    [-45, [0, 3], -45],
    [4, [0, 0], 0],
    [0, [45], 0],
    [45, [0], 45],
    [45, [], 0],
  ] as const) {
    const { watch } = await createSkewMonitor(t, own, others);
    assert.equal(Math.round(watch.offset() / 1000), lead, JSON.stringify([own, others]));
  }
});

test("detects a clock step immediately and polls the peers again", async (t) => {
  const { watch, state } = await createSkewMonitor(t, 0, [0, 0]);
  const { asks } = state;
  state.own = 45;
  assert.equal(Math.round(watch.offset() / 1000), 45);
  await until(() => state.asks > asks);
  assert.equal(Math.round(watch.offset() / 1000), 45);
  state.own = 0;
  assert.equal(watch.offset(), 0);
});
