import assert from "node:assert/strict";
import { test } from "node:test";
import { StoredRevisions } from "./history.ts";
import type { Reader } from "./reader.ts";
import { WatchHub } from "./watch.ts";

const put = (key: string) => JSON.stringify([["put", key, "", 1, 1, null, null]]);

test("reads the history only for commits that may match a watch and arrive without their events", async (t) => {
  const read: number[] = [];
  const reader: Pick<Reader, "state" | "history"> = {
    state: () => ({ revision: 1, compactRevision: 0, keys: 0 }),
    history: (revision) => {
      read.push(revision);
      return {
        compactRevision: 0,
        revisions: [new StoredRevisions(revision, [put("tasks/queue/a")])],
      };
    },
  };
  const hub = new WatchHub(reader as Reader, 1, 60_000);
  t.after(() => {
    hub.close();
  });
  const watch = hub.watch({ prefix: "tasks/queue/" })[Symbol.asyncIterator]();
  await watch.next();
  hub.advance(2, { roots: ["kv/"], events: "not decoded" });
  hub.advance(3, { roots: ["kv/", "tasks/"], events: null });
  hub.advance(4, { roots: ["cluster/"], events: null });
  hub.advance(5);
  hub.advance(8, {
    roots: ["tasks/"],
    events: ["queue/b", "done/a", "queue/c"].map((key) => put(`tasks/${key}`)).join("\n"),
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

test("does not decode rows for a revision watch or for other watches that they cannot match", async (t) => {
  const reader: Pick<Reader, "state"> = { state: () => ({ revision: 1, compactRevision: 0, keys: 0 }) };
  const hub = new WatchHub(reader as Reader, 1, 60_000);
  t.after(() => {
    hub.close();
  });
  const decoded = t.mock.method(StoredRevisions.prototype, "getEvents");
  const tasks = hub.watch({ prefix: "tasks/" })[Symbol.asyncIterator]();
  const all = hub.revisions(2, t.signal)[Symbol.asyncIterator]();
  await Promise.all([tasks.next(), all.next()]);
  hub.advance(3, { roots: ["kv/"], events: `${put("kv/a")}\n${put("kv/b")}` });
  assert.equal(decoded.mock.callCount(), 0);
  hub.advance(4, { roots: ["tasks/"], events: put("tasks/a") });
  assert.partialDeepStrictEqual((await tasks.next()).value, { revision: 4, events: [{ entry: { key: "tasks/a" } }] });
  const events = [
    { first: 2, last: 3 },
    { first: 4, last: 4 },
  ];
  assert.partialDeepStrictEqual((await all.next()).value, { revision: 4, events });
});

test("a revision watch that starts within a commit receives the rest of it", async (t) => {
  const reader: Pick<Reader, "state"> = { state: () => ({ revision: 1, compactRevision: 0, keys: 0 }) };
  const hub = new WatchHub(reader as Reader, 1, 60_000);
  t.after(() => {
    hub.close();
  });
  const all = hub.revisions(5, t.signal, () => 1_000)[Symbol.asyncIterator]();
  await all.next();
  hub.advance(3, { roots: ["kv/"], events: `${put("kv/a")}\n${put("kv/b")}` });
  hub.advance(6, { roots: ["kv/"], events: ["kv/c", "kv/d", "kv/e"].map(put).join("\n") });
  const events = [Object.assign(new StoredRevisions(6, [put("kv/d"), put("kv/e")]), { publishedAt: 1_000 })];
  assert.deepEqual((await all.next()).value, { revision: 6, events });
});
