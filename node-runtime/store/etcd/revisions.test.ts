import assert from "node:assert/strict";
import { test } from "node:test";
import { RecentRevisions, type RevisionEvents } from "./revisions.ts";

function createRevisionEvents(revision: number, value: string): RevisionEvents {
  const entry = { key: "a", value, createRevision: 1, modRevision: revision, version: revision, lease: null };
  return { revision, events: [{ type: "put", entry, previous: null }] };
}

test("keeps the latest revisions within the count and size limits", () => {
  for (const [value, last, first] of [
    ["small", 2_000, 977],
    ["x".repeat(1_000_000), 20, 17],
  ] as const) {
    const recent = new RecentRevisions(0);
    for (let revision = 1; revision <= last; revision += 1)
      recent.push(createRevisionEvents(revision, value), 4 * 1024 * 1024);
    const since = (revision: number) => recent.since(revision)?.map((item) => item.revision);
    assert.equal(since(first - 1), undefined);
    assert.equal(since(first)?.length, last - first + 1);
    assert.deepEqual(since(last - 1), [last - 1, last]);
    assert.deepEqual(since(last + 1), []);
  }
});
