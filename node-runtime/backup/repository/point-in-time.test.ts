import assert from "node:assert/strict";
import { test } from "node:test";
import type { BackupRecord } from "../types.ts";
import { revisionAt } from "./point-in-time.ts";
import { deltaRecord, fullRecord } from "./testing/fixtures.ts";

const full = fullRecord(new Date(0), 10);

/** From revision 11 on: the earliest time of each write, when it was recorded, and its key. Times in milliseconds. */
type Write = [earliest: number | null, at: number, key?: string];

function cut(target: number, writes: Write[], changes: Partial<BackupRecord> = {}, roundDown = false) {
  const delta = deltaRecord([new Date(0), new Date(60_000)], [11, 10 + writes.length], changes);
  const lines = writes.map(([earliest, at, key = "kv/a"], index) => ({
    revision: 11 + index,
    at,
    earliest,
    changes: [{ key, value: "1" }],
  }));
  const sources = { now: new Date(60_000), coverage: undefined, readChanges: () => ReadableStream.from(lines) };
  return revisionAt(
    { full, deltas: [delta] },
    { backups: [full, delta], problems: [] },
    new Date(target),
    sources,
    roundDown,
  );
}

test("a time between two writes is exact", async () => {
  const { revision, warnings } = await cut(5_000, [
    [990, 1_000],
    [5_000, 5_020],
  ]);
  assert.deepEqual([revision, warnings], [11, []]);
});

test("writes that were replayed after a crash are uncertain, and the error names the interval", async () => {
  await assert.rejects(
    cut(5_000, [
      [null, 9_000],
      [null, 9_000],
      [9_500, 9_510],
    ]),
    {
      code: "backup-uncertain-time",
      message: /revisions 11 to 12 .* between 1970-01-01T00:00:00.000Z and 1970-01-01T00:00:09.000Z/,
    },
  );
});

test("a replayed entry of the event log does not cause a rejection", async () => {
  assert.equal(
    (
      await cut(5_000, [
        [990, 1_000],
        [null, 9_000, "cluster/events/1"],
      ])
    ).revision,
    11,
  );
});

test("under load the writes in flight are included, with a warning", async () => {
  const { revision, warnings } = await cut(5_000, [
    [4_970, 4_990],
    [4_990, 5_010],
    [5_010, 5_030],
  ]);
  assert.equal(revision, 12);
  assert.match(warnings.join(), /up to 10 ms later; revision 11 is the state without them/);
});

test("a single write just after the time, such as the mistake to undo, is not included silently", async () => {
  await assert.rejects(
    cut(5_000, [
      [990, 1_000],
      [4_900, 5_010],
    ]),
    { code: "backup-uncertain-time" },
  );
});

test("rounding down omits every uncertain write, and the refusal names the option", async () => {
  const slow: Write[] = [
    [990, 1_000],
    [4_000, 6_000],
  ];
  await assert.rejects(cut(5_000, slow), /\(1970-01-01T00:00:01.000Z\), set restore\.round_down or pass --round-down/);
  const { revision, at, warnings } = await cut(5_000, slow, {}, true);
  assert.deepEqual([revision, Number(at)], [11, 1_000]);
  assert.match(warnings.join(), /revisions up to 12 may have been acknowledged/);
  const busy: Write[] = [
    [4_970, 4_990],
    [4_990, 5_010],
  ];
  assert.equal((await cut(5_000, busy, {}, true)).revision, 11);
  assert.deepEqual((await cut(2_000, slow, {}, true)).warnings, []);
});

test("format 1: the times in a delta with an election are not trusted", async () => {
  const writes: Write[] = [
    [9_000, 9_000],
    [9_000, 9_000, "cluster/event-ids/election/2"],
  ];
  await assert.rejects(cut(5_000, writes, { format: 1 }), { code: "backup-uncertain-time" });
});
