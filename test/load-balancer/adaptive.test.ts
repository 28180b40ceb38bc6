import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { until } from "../support/until.ts";
import { type BalancerOptions, startBalancer, waitForLog } from "./running-balancer.ts";
import { sendJson, StubNode } from "./stub-node.ts";

/** The threshold is far above the latency of a stub on a busy host, and the delay of a slow node is two steps above it. */
const adaptive = { fallback: "round_robin", switch_threshold: "400ms", interval: "1s" };
const delay = 900;

async function start(t: TestContext) {
  const nodes = (await StubNode.startAll(t, 3)) as [StubNode, StubNode, StubNode];
  const configure = (settings: Record<string, string>): BalancerOptions => ({
    backends: nodes.map(({ backend }) => backend),
    loadBalancer: {
      strategy: "adaptive",
      adaptive: settings,
      health_check: { interval: "10m", timeout: "10s" },
      rate_limits: { enabled: false },
    },
  });
  const balancer = await startBalancer(t, configure(adaptive));

  /** Sends requests from concurrent clients, and returns how many each node received. */
  const send = async (clients: number, each: number, path = "/api/v1/kv/a", method = "GET"): Promise<number[]> => {
    for (const node of nodes) node.received.length = 0;
    const client = async () => {
      for (let count = 0; count < each; count += 1)
        await (await fetch(`${balancer.url}${path}`, { method })).arrayBuffer();
    };
    await Promise.all(Array.from({ length: clients }, client));
    return nodes.map(({ received }) => received.length);
  };
  const readState = async (): Promise<string> => {
    const text = await (await fetch(balancer.metricsUrl)).text();
    const weights = [...text.matchAll(/^load_balancer_backend_weight\S+ (\S+)$/gm)].map(([, weight]) => weight);
    return [/^load_balancer_strategy\{strategy="(\w+)"\} 1$/m.exec(text)?.[1], ...weights].join(" ");
  };
  /** Sends reads until the metrics show this strategy and these weights, and then once more while nginx reloads. */
  const converge = (expected: string) =>
    until(expected, 270_000, async () => {
      const state = await readState();
      // A reload closes idle connections, which fails a request that is being sent on one.
      await send(100, 1).catch(() => undefined);
      assert.equal(state, expected);
      return true;
    });
  /** Counts sequential reads. Their distribution depends only on the weights. */
  const expectShares = (expected: readonly number[]) =>
    until(`reads are spread ${expected.join(":")}`, 180_000, async () => {
      const counts = await send(
        1,
        expected.reduce((sum, count) => sum + count),
      );
      assert.deepEqual(counts, expected);
      t.diagnostic(`${await readState()}: reads ${counts.join(":")}`);
      return true;
    });
  return { nodes, balancer, configure, send, readState, converge, expectShares };
}

function slowDown(node: StubNode): void {
  node.handler = (_request, response) => {
    setTimeout(() => {
      sendJson(response, 200, {});
    }, delay);
  };
}

test("a slow node gets fewer reads until it recovers, and the fallback applies while all nodes are slow", async (t) => {
  const { nodes, balancer, configure, converge, expectShares } = await start(t);
  await expectShares([17, 17, 17]);

  slowDown(nodes[2]);
  await converge("latency_aware 1 1 0.125");
  await expectShares([24, 24, 3]);
  const weights = { "node-1": 1, "node-2": 1, "node-3": 0.125 };
  const record = await waitForLog(balancer, (one) => JSON.stringify(one["weights"]) === JSON.stringify(weights));
  assert.deepEqual([record["msg"], record["strategy"]], ["latency changed; rebalancing reads", "latency_aware"]);

  nodes[2].handler = undefined;
  await converge("latency_aware 1 1 1");
  await expectShares([17, 17, 17]);

  nodes.forEach(slowDown);
  await converge("round_robin 1 1 1");
  await expectShares([2, 2, 2]);

  await balancer.write(configure({ ...adaptive, primary: "least_connections", switch_threshold: "1m" }));
  balancer.process.kill("SIGHUP");
  await converge("least_connections 1 1 1");
});

test("a node that fails fast does not attract concurrent reads", async (t) => {
  const { nodes, send, converge } = await start(t);
  for (const node of nodes) {
    node.handler = (_request, response) => {
      // nginx neither retries a 500 nor counts it as a failure.
      if (node === nodes[2]) sendJson(response, 500, {});
      else setTimeout(() => response.end(), 20);
    };
  }
  await converge("latency_aware 1 1 0.125");
  await until("the failing node gets 1 of 17 reads", 90_000, async () => {
    assert.deepEqual(await send(17, 10), [80, 80, 10]);
    return true;
  });
});

test("watches, long polls, model requests and slow bodies do not count as latency", async (t) => {
  const { nodes, balancer, send, readState } = await start(t);
  nodes.forEach(slowDown);
  for (const [method, path] of [
    ["GET", "/api/v1/watch"],
    ["POST", "/api/tasks/claim"],
    ["POST", "/api/generate"],
  ]) {
    await send(90, 4, path, method);
  }
  for (const node of nodes) {
    node.handler = (_request, response) => {
      response.write("first");
      setTimeout(() => response.end(), delay);
    };
  }
  await send(90, 4);
  assert.equal(await readState(), "latency_aware 1 1 1");
  assert.deepEqual(
    (await balancer.records()).filter((record) => "weights" in record),
    [],
  );
  assert.equal(await balancer.metric('load_balancer_reloads_total{outcome="done"}'), 0);
});
