import assert from "node:assert/strict";
import { test } from "node:test";
import { runTwice } from "./run-phase.mjs";

/** @typedef {import("./node-tests.mjs").Failure} Failure */

const well = { passed: 1, failed: 0, skipped: 0, failures: [] };

/** @param {Failure} failure */
const unwell = (failure) => ({ passed: 0, failed: 1, skipped: 0, failures: [failure] });

/** @param {import("./node-tests.mjs").Outcome[]} outcomes */
async function tries(...outcomes) {
  let count = 0;
  const outcome = await runTwice(() => Promise.resolve(outcomes[count++] ?? well));
  return [count, outcome.failed];
}

test("retries a failed run once, and reports it as flaky if it then passes", async (t) => {
  const log = t.mock.method(console, "log", () => undefined);
  assert.deepEqual(await tries(well), [1, 0]);
  assert.equal(log.mock.callCount(), 0);
  assert.deepEqual(await tries(unwell({ title: "up founds a cluster", text: "no answer\nat line 7" }), well), [2, 0]);
  assert.match(String(log.mock.calls[0]?.arguments[0]), /flaky.*: up founds a cluster\n {2}no answer$/);
  const failure = { title: "up", text: "no answer" };
  assert.deepEqual(await tries(unwell(failure), unwell(failure), well), [2, 1]);
});

test("does not retry an invariant violation", async () => {
  assert.deepEqual(await tries(unwell({ title: "up", text: "a write is lost", isFinal: true }), well), [1, 1]);
});
