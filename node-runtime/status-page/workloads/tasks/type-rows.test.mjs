import assert from "node:assert/strict";
import { test } from "node:test";
import { countTasks, toTypeRows } from "./type-rows.js";

const noTasks = { pending: 0, running: 0, scheduled: 0, completed: 0, failed: 0, cancelled: 0 };

function createType(type, counts = {}, fields = {}) {
  const defaults = { queued: 0, max_queued: null, dead_letters: 0, dead_letter_queue: null };
  return { type, counts: { ...noTasks, ...counts }, ...defaults, ...fields };
}

test("sorts full and stalled types first, then dead letters, failures and paused types", () => {
  const waiting = { oldest_pending_seconds: 3_600 };
  const rows = toTypeRows([
    createType("a-healthy", { pending: 9 }, { oldest_pending_seconds: 5 }),
    createType("b-paused", { pending: 1 }, { ...waiting, paused: true }),
    createType("c-failed-once", { failed: 1 }),
    createType("d-failed-often", { failed: 7 }),
    createType("e-queue", { pending: 1 }, { ...waiting, is_dead_letter_queue: true }),
    createType("f-source", {}, { dead_letters: 1, dead_letter_queue: "e-queue" }),
    createType("g-full", { pending: 2 }, { queued: 2, max_queued: 2 }),
    createType("h-stalled", { pending: 1 }, waiting),
  ]);
  assert.equal(rows.map(({ type }) => type[0]).join(""), "ghefdcba");
  assert.deepEqual(
    rows.flatMap(({ warning }) => warning ?? []),
    ["full", "stalled"],
  );
});

test("counts each dead letter once and never as pending, whichever types the credential can read", () => {
  const source = createType("mail", { pending: 2 }, { dead_letters: 3, dead_letter_queue: "dead" });
  const queue = createType("dead", { pending: 3 }, { is_dead_letter_queue: true });
  for (const [types, pending] of [
    [[queue, source], 2],
    [[source], 2],
    [[queue], 0],
  ]) {
    const rows = toTypeRows(types);
    assert.deepEqual([countTasks(rows, "pending"), countTasks(rows, "dead letters")], [pending, 3]);
  }
});
