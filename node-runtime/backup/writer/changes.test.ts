import assert from "node:assert/strict";
import { test } from "node:test";
import type { Entry, WatchBatch, WatchEvent } from "../../store/store.ts";
import type { ChangeLines } from "../repository/lines.ts";
import { decodeBatch } from "../repository/testing/fixtures.ts";
import { addEvent, isExcluded, stateChanges } from "./changes.ts";

function entry(key: string, value: string, more: Partial<Entry> = {}): Entry {
  return { key, value, createRevision: 1, modRevision: 1, version: 1, lease: null, ...more };
}

function put(key: string, value: string, more: Partial<Entry> = {}, previous: Entry | null = null): WatchEvent {
  return { type: "put", entry: entry(key, value, more), previous };
}

/** Returns the revision, the time and the backup lines of each batch. */
async function collectBatches(batches: WatchBatch[], now = () => 0) {
  const all = [];
  const add = (events: readonly WatchEvent[], lines: ChangeLines) => {
    for (const event of events) addEvent(event, lines);
  };
  for await (const seen of stateChanges(ReadableStream.from(batches), add, now)) {
    all.push({ revision: seen.revision, at: seen.at, lines: decodeBatch(seen) });
  }
  return all;
}

/** Returns the changes that these events of revision 1 produce. */
async function collectChanges(events: WatchEvent[]) {
  const found = (await collectBatches([{ revision: 1, events }])).flatMap(({ lines }) => lines);
  assert.equal(found.length, 1);
  return found[0]?.changes;
}

test("excludes leased keys, and records a deletion if the key was in the state before", async () => {
  const deleteEvent = (key: string, previous: Entry | null): WatchEvent => ({
    type: "delete",
    key,
    modRevision: 1,
    previous,
  });
  assert.deepEqual(
    await collectChanges([
      put("node/first", "1"),
      put("kv/new", "1"),
      put("kv/leased", "1", { lease: "7" }),
      put("kv/leased-again", "2", { lease: "7", version: 2 }, entry("kv/leased-again", "1", { lease: "7" })),
      put("kv/becomes-leased", "2", { lease: "7", version: 2 }, entry("kv/becomes-leased", "1")),
      put("kv/not-known", "2", { lease: "7", version: 2 }),
      put("kv/freed", "2", { version: 2 }, entry("kv/freed", "1", { lease: "7" })),
      deleteEvent("kv/deleted", entry("kv/deleted", "1")),
      deleteEvent("kv/expired", entry("kv/expired", "1", { lease: "7" })),
      deleteEvent("kv/unknown", null),
      put("node/id", "1"),
      deleteEvent("backups/latest", entry("backups/latest", "1")),
    ]),
    [
      { key: "kv/new", value: "1" },
      { key: "kv/becomes-leased", value: null },
      { key: "kv/not-known", value: null },
      { key: "kv/freed", value: "2" },
      { key: "kv/deleted", value: null },
      { key: "kv/unknown", value: null },
    ],
  );
});

test("times follow a clock that is set back", async () => {
  const batches: WatchBatch[] = [
    { revision: 9, events: [] },
    { revision: 11, events: [put("kv/a", "1", { modRevision: 11 })] },
    { revision: 12, events: [put("node/x", "1", { modRevision: 12 })] },
    { revision: 20, events: [] },
  ];
  const clock = [5_000, 6_000, 4_000, 7_000];
  assert.deepEqual(await collectBatches(batches, () => clock.shift() ?? 0), [
    { revision: 9, at: 5_000, lines: [] },
    {
      revision: 11,
      at: 6_000,
      lines: [{ revision: 11, at: 6_000, earliest: null, changes: [{ key: "kv/a", value: "1" }] }],
    },
    { revision: 12, at: 4_000, lines: [] },
    { revision: 20, at: 7_000, lines: [] },
  ]);
});

test("splits a batch of several revisions", async () => {
  const first = put("kv/a", "1", { modRevision: 11 });
  const events = [first, put("kv/b", "2", { modRevision: 11 }), put("kv/a", "3", { modRevision: 13 })];
  const batches = [
    { revision: 13, events },
    { revision: 15, events: [put("node/x", "1", { modRevision: 14 })] },
  ];
  const [a, b, c] = ["1", "2", "3"].map((value, index) => ({ key: index === 1 ? "kv/b" : "kv/a", value }));
  const lines = [
    { revision: 11, at: 5_000, earliest: null, changes: [a, b] },
    { revision: 13, at: 5_000, earliest: null, changes: [c] },
  ];
  assert.deepEqual(await collectBatches(batches, () => 5_000), [
    { revision: 13, at: 5_000, lines },
    { revision: 15, at: 5_000, lines: [] },
  ]);
});

test("excludes host-specific keys from backups", () => {
  const excluded = [
    "node/owner",
    "cluster/nodes/n1",
    "cluster/admitted/n1",
    "cluster/rejoins/n1",
    "cluster/roster",
    "cluster/intent/leadership",
    "cluster/identity",
    "backups/latest",
    "fault-tolerance/disruption",
  ];
  const kept = [
    "cluster/events/0000000000000001",
    "cluster/event-ids/x",
    "kv/node/owner",
    "nodes",
    "tasks/1",
    "cluster/identity2",
  ];
  assert.deepEqual(excluded.filter(isExcluded), excluded);
  assert.deepEqual(kept.filter(isExcluded), []);
});
