import assert from "node:assert/strict";
import { test } from "node:test";
import { livenessWatchdog } from "./liveness-watchdog.ts";

const healthy = { alive: true, status: "healthy", reasons: [] } as const;
const dead = { alive: false, status: "unhealthy", reasons: ["the store is damaged"] } as const;

test("fires only after a full minute of consecutive liveness failures", async () => {
  const sequence = [dead, dead, dead, dead, dead, healthy, dead, dead, dead, dead, dead, dead, healthy];
  const results = sequence.map((result) => ({ ...result, reasons: [...result.reasons] }));
  const check = () => Promise.resolve(results.shift() ?? assert.fail("asked too often"));
  const reason = await livenessWatchdog(check, new AbortController().signal, () => Promise.resolve());
  assert.equal(reason?.message, "the node cannot recover without a restart: the store is damaged");
  assert.equal(results.length, 1);
});

test("does not check a node that is stopping", async () => {
  assert.equal(await livenessWatchdog(() => assert.fail(), AbortSignal.abort()), undefined);
});
