import assert from "node:assert/strict";
import { test } from "node:test";
import { FactsReader } from "./health-facts.ts";

test("ignores commits delayed by a past store outage, but reports persistently slow ones", async () => {
  let count = 0;
  let total = 0;
  const reader = new FactsReader(
    {
      nodeId: "node-1",
      store: () => ({
        status: () =>
          Promise.resolve({ healthy: true, commitLatency: { count, meanMilliseconds: total / count } } as never),
      }),
      engine: () => undefined,
      p2p: { status: () => Promise.reject(new Error("off")) },
      loop: { delay: { meanMilliseconds: 0, maximumMilliseconds: 0 } },
      engines: [],
      now: () => 0,
    },
    { collector: { samples: () => [] }, view: () => ({ predictions: [], suspicions: [] }) as never },
  );
  const check = async (commits: number, milliseconds: number) => {
    count += commits;
    total += commits * milliseconds;
    return (await reader.read()).commitMilliseconds;
  };
  assert.equal(await check(100, 5), 0);
  assert.equal(await check(10, 10_000), 5);
  assert.equal(await check(10, 5), 5);
  assert.equal(await check(0, 0), null);
  await check(10, 800);
  assert.equal(await check(10, 900), 800);
});
