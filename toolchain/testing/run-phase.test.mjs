import assert from "node:assert/strict";
import process from "node:process";
import { test } from "node:test";
import { startProgress } from "../installer/terminal.mjs";
import { formatTable, printTotals, runPhase, runWithRetry } from "./run-phase.mjs";

/** @typedef {import("./node-tests.mjs").Failure} Failure */

const passing = { passed: 1, failed: 0, skipped: 0, failures: [] };

/** @param {Failure} failure */
const failing = (failure) => ({ passed: 0, failed: 1, skipped: 0, failures: [failure] });

/** @param {import("./node-tests.mjs").Outcome[]} outcomes */
async function runAttempts(...outcomes) {
  let count = 0;
  const outcome = await runWithRetry(() => Promise.resolve(outcomes[count++] ?? passing));
  return [count, outcome.failed];
}

test("retries a failed run once, and reports it as flaky if it then passes", async (t) => {
  const log = t.mock.method(console, "log", () => undefined);
  assert.deepEqual(await runAttempts(passing), [1, 0]);
  assert.equal(log.mock.callCount(), 0);
  assert.deepEqual(
    await runAttempts(failing({ title: "up founds a cluster", text: "no answer\nat line 7" }), passing),
    [2, 0],
  );
  assert.match(String(log.mock.calls[0]?.arguments[0]), /flaky.*: up founds a cluster\n {2}no answer$/);
  const failure = { title: "up", text: "no answer" };
  assert.deepEqual(await runAttempts(failing(failure), failing(failure), passing), [2, 1]);
});

test("does not retry an invariant violation", async () => {
  assert.deepEqual(
    await runAttempts(failing({ title: "up", text: "a write is lost", isFinal: true }), passing),
    [1, 1],
  );
});

test("a strict phase fails without root before it installs anything, and names the fix", async (t) => {
  t.mock.method(console, "log", () => undefined);
  t.mock.method(/** @type {{ getuid: () => number }} */ (process), "getuid", () => 1000);
  const progress = startProgress("running");
  t.after(() => progress.clear());
  const { failures } = await runPhase(
    { name: "gate", isStrict: true, debian: ["no-such-package"] },
    { progress, env: {} },
  );
  assert.match(failures[0]?.text ?? "", /requires root\n.*\n.*sudo .* npm run test:system -- gate$/);
});

test("the summary has the failures, then a row per part, and the totals last", (t) => {
  const log = t.mock.method(console, "log", () => undefined);
  const results = [
    { phase: { name: "store" }, outcome: { ...passing, passed: 120 }, milliseconds: 754_000 },
    { phase: { name: "load-balancer" }, outcome: failing({ title: "drains", text: "timed out" }), milliseconds: 1500 },
  ];
  assert.equal(printTotals(results, formatTable(results)), 1);
  const output = log.mock.calls.map((call) => call.arguments[0]).join("\n");
  assert.deepEqual(output.split("\n").slice(2), [
    "  timed out",
    "",
    "part           passed  failed         time",
    "store             120       0  12 min 34 s",
    "load-balancer       0       1        1.5 s",
    "",
    "120 passed, 1 failed",
  ]);
});
