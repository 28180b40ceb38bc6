import assert from "node:assert/strict";
import { test } from "node:test";
import { HealingMeter } from "./healing-meter.ts";
import { Metrics } from "./metrics.ts";

test("counts attempts and successes, and measures the time from the first failure to recovery", async () => {
  let now = 0;
  const metrics = new Metrics("test_");
  const healing = new HealingMeter(metrics, () => now);
  const etcd = healing.track("etcd");
  healing.track("p2p");
  const readStats = async () => {
    const text = await metrics.text();
    const valueOf = (name: string, target: string) =>
      Number(new RegExp(`^test_fault_tolerance_${name}\\{target="${target}"\\} (\\S+)$`, "m").exec(text)?.[1]);
    const names = [
      "healing_attempts_total",
      "healing_successes_total",
      "recovery_time_seconds_count",
      "recovery_time_seconds_sum",
    ];
    return {
      etcd: names.map((name) => valueOf(name, "etcd")),
      p2p: names.map((name) => valueOf(name, "p2p")),
    };
  };
  assert.deepEqual(await readStats(), { etcd: [0, 0, 0, 0], p2p: [0, 0, 0, 0] }, "the series are there from the start");
  etcd.recordStart();
  etcd.recordServing();
  assert.deepEqual((await readStats()).etcd, [0, 0, 0, 0], "a first start heals nothing");
  now = 10_000;
  etcd.recordFailure();
  now = 11_000;
  etcd.recordStart();
  now = 12_000;
  etcd.recordFailure();
  now = 13_000;
  etcd.recordStart();
  assert.deepEqual((await readStats()).etcd, [2, 0, 0, 0], "nothing is well before it serves");
  now = 14_500;
  etcd.recordServing();
  etcd.recordServing();
  assert.deepEqual(await readStats(), { etcd: [2, 1, 1, 4.5], p2p: [0, 0, 0, 0] });
});
