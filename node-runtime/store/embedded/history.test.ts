import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { StoreUnavailableError } from "../errors.ts";
import type { Entry } from "../store.ts";
import { createDeleteEvent, encodeEvents, extractSinglePut, createPutEvent, StoredRevisions } from "./history.ts";

const entry = (key: string, value: string): Entry => ({
  key,
  value,
  createRevision: 1,
  modRevision: 2,
  version: 2,
  lease: null,
});

test("extracts a revision's single put from its row", () => {
  const value = '{"a":["b",1],"c":"\\ é\u{1f600}\n\u0001"}';
  for (const previous of [null, entry("kv/a", '[["x"],["y"]]')]) {
    const expected = { key: "kv/a", pair: JSON.stringify(["kv/a", value]).slice(1, -1) };
    assert.deepEqual(extractSinglePut(encodeEvents([createPutEvent(entry("kv/a", value), previous)])), expected);
  }
});

test("extraction matches full decoding for arbitrary keys and values", () => {
  const pieces = [
    '"',
    "\\",
    ",",
    "[",
    "]",
    "1",
    "null",
    '",1,1,null,',
    '],["put","',
    "\n",
    "\u2028",
    "\ud800",
    "é",
    "a",
  ];
  const text = fc.array(fc.constantFrom(...pieces), { maxLength: 6 }).map((parts) => parts.join(""));
  const anyEntry = fc
    .tuple(fc.oneof(fc.constant("kv/a"), text), text, fc.option(fc.constant("7"), { freq: 2 }))
    .map(([key, value, lease]) => ({ ...entry(key, value), lease }));
  const event = fc.oneof(
    fc.tuple(anyEntry, fc.option(anyEntry)).map(([now, before]) => createPutEvent(now, before)),
    anyEntry.map(createDeleteEvent),
  );
  let cut = 0;
  fc.assert(
    fc.property(fc.array(event, { minLength: 1, maxLength: 2 }), (events) => {
      const put = extractSinglePut(encodeEvents(events));
      if (put === undefined) return;
      cut += 1;
      const [[type, key, value, , , lease] = [], ...others] = events;
      assert.deepEqual([type, lease, others], ["put", null, []]);
      assert.deepEqual(put, { key, pair: JSON.stringify([key, value]).slice(1, -1) });
    }),
    { numRuns: 3_000, seed: 1 },
  );
  assert.ok(cut > 100, `${cut} were cut out`);
});

test("does not pass on a corrupted value", () => {
  for (const value of ["\0", "\\x", "\\u12", '"']) {
    const row = `[["put","kv/a","${value}",1,1,null,null]]`;
    assert.equal(extractSinglePut(row), undefined);
    assert.throws(() => new StoredRevisions(2, [row]).getEvents(2), StoreUnavailableError);
  }
});
