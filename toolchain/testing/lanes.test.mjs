import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { runInLanes } from "./lanes.mjs";

/**
 * @param {Record<string, { minutes: number, ownNetwork?: boolean, runsAlone?: boolean }>} settings
 * @returns {Promise<string[]>} for each start of a part, all parts that then run
 */
async function simulate(settings) {
  const entries = Object.entries(settings);
  const parts = entries.map(([name, part]) => ({ ...part, name, files: [name] }));
  const durations = Object.fromEntries(
    entries.map(([name, { minutes }]) => [name, { milliseconds: minutes * 60_000, passed: true }]),
  );
  const running = new Set();
  /** @type {string[]} */
  const starts = [];
  await runInLanes(parts, durations, async ({ name }) => {
    starts.push([...running.add(name)].join(" "));
    for (let minute = 0; minute < (settings[name]?.minutes ?? 0); minute++) await nextTurn();
    running.delete(name);
  });
  return starts;
}

test("parts in the host's network never overlap, and the longest starts first", async () => {
  assert.deepEqual(await simulate({ a: { minutes: 2 }, b: { minutes: 9 }, c: { minutes: 4 } }), ["b", "c", "a"]);
});

test("parts with their own network run beside any other, two at a time", async () => {
  const starts = await simulate({
    host: { minutes: 3 },
    short: { minutes: 1, ownNetwork: true },
    medium: { minutes: 2, ownNetwork: true },
    long: { minutes: 9, ownNetwork: true },
  });
  assert.deepEqual(starts, ["host", "host long", "long medium", "long short"]);
});

test("a part that must run alone waits for both lanes", async () => {
  const starts = await simulate({
    alone: { minutes: 5, runsAlone: true },
    isolated: { minutes: 5, runsAlone: true, ownNetwork: true },
    host: { minutes: 1 },
    long: { minutes: 9, ownNetwork: true },
  });
  assert.deepEqual(starts, ["host", "host long", "alone", "isolated"]);
});
