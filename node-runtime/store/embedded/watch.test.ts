import assert from "node:assert/strict";
import { test } from "node:test";
import type { Reader } from "./reader.ts";
import { WatchHub } from "./watch.ts";

test("the history is read only for commits that can concern a watch", async (t) => {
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
  hub.advance(2, ["kv/"]);
  hub.advance(3, ["kv/", "tasks/"]);
  hub.advance(4, ["cluster/"]);
  hub.advance(5);
  assert.deepEqual(read, [3, 5]);
  assert.partialDeepStrictEqual((await watch.next()).value, { revision: 3 });
});
