import assert from "node:assert/strict";
import { test } from "node:test";
import type { Reader } from "./reader.ts";
import { WatchHub } from "./watch.ts";

test("the history is read only for commits that can concern a watch and come without their events", async (t) => {
  const read: number[] = [];
  const reader: Pick<Reader, "state" | "history"> = {
    state: () => ({ revision: 1, compactRevision: 0, keys: 0 }),
    history: (revision) => {
      read.push(revision);
      return {
        compactRevision: 0,
        revisions: [{ revision, events: [["put", "tasks/queue/a", "", 1, 1, null, null]] }],
      };
    },
  };
  const hub = new WatchHub(reader as Reader, 1, 60_000);
  t.after(() => {
    hub.close();
  });
  const watch = hub.watch({ prefix: "tasks/queue/" })[Symbol.asyncIterator]();
  await watch.next();
  const put = (key: string) => [["put", key, "", 1, 1, null, null]];
  hub.advance(2, { roots: ["kv/"], events: "not decoded" });
  hub.advance(3, { roots: ["kv/", "tasks/"], events: null });
  hub.advance(4, { roots: ["cluster/"], events: null });
  hub.advance(5);
  hub.advance(8, {
    roots: ["tasks/"],
    events: JSON.stringify(["queue/b", "done/a", "queue/c"].map((key) => put(`tasks/${key}`))),
  });
  assert.deepEqual(read, [3, 5]);
  for (const [revision, key] of [
    [3, "a"],
    [5, "a"],
    [6, "b"],
    [8, "c"],
  ]) {
    const entry = { key: `tasks/queue/${key}`, modRevision: revision };
    assert.partialDeepStrictEqual((await watch.next()).value, { revision, events: [{ entry }] });
  }
});
