import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { test } from "node:test";
import { folderFor } from "../../../test/support/temporary.ts";
import { CollapsedChanges } from "./collapsed-changes.ts";
import { toPages } from "./lines.ts";
import { allEntries, sortedEntries } from "./testing/fixtures.ts";

test("changes that do not fit into memory are merged from disk, and the newest one wins", async (t) => {
  const directory = folderFor(t);
  const state = new Map(Array.from({ length: 30 }, (_, index) => [`kv/${index * 3}`, "base"]));
  const base = sortedEntries(state);
  const changes = new CollapsedChanges(directory, 2_000);
  for (let step = 0; step < 150; step += 1) {
    const key = `${["kv/", "kv/", "\uffff", "😀"][step % 4] ?? ""}${(step * step) % 23}`;
    const value = step % 5 === 0 ? null : "line\n".repeat(step % 7);
    if (value === null) state.delete(key);
    else state.set(key, value);
    await changes.apply([{ key, value }]);
  }
  assert.ok(readdirSync(directory).length > 4);
  assert.deepEqual(await allEntries(toPages(changes.merge(base))), sortedEntries(state));
  assert.deepEqual(readdirSync(directory), []);
});
