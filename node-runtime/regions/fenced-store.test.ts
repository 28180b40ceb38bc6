import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { openTestStore } from "../store/testing/test-store.ts";
import { ApiProblem } from "../http/problem.ts";
import type { Compare } from "../store/store.ts";
import { fencedStore } from "./fenced-store.ts";
import { readState, writeState } from "./state.ts";

const put = { operation: "put", key: "kv/a", value: "1" } as const;
const shift = 1_000;

async function fenced(t: TestContext) {
  const own = await openTestStore(t);
  const { state } = await readState(own);
  const fence = {
    primaryRevision: (): number | undefined => state.revision,
    shift: () => shift,
    rejection: (outcome: string) => new ApiProblem("no-primary", outcome),
  };
  return { own, state, fence, store: fencedStore(own, fence) };
}

test("a node that believes it is the primary writes nothing once the region's role has changed", async (t) => {
  const { own, state, store } = await fenced(t);
  await writeState(own, state, {});
  await assert.rejects(store.txn({ then: [put] }), { message: "not-applied" });
  assert.equal(await own.get("kv/a"), null);
});

test("does not acknowledge a write during which the lease expires, and starts no later write", async (t) => {
  const { own, fence, store } = await fenced(t);
  const writing = store.txn({ then: [put] });
  fence.primaryRevision = () => undefined;
  await assert.rejects(writing, { message: "unknown" });
  await assert.rejects(store.txn({ then: [put] }), { message: "not-applied" });
  assert.equal((await own.get("kv/a"))?.version, 1);
});

test("shifts revisions in both directions, and revisions of an earlier primary match nothing", async (t) => {
  const { own, store } = await fenced(t);
  const { revision } = await store.txn({ then: [put] });
  assert.equal(revision, ((await own.get("kv/a"))?.modRevision ?? 0) + shift);
  assert.equal((await store.range({ prefix: "kv/" })).entries[0]?.createRevision, revision);
  const holds = async (key: string, operator: Compare["operator"], value: number) =>
    (await store.txn({ compare: [{ key, target: "modRevision", operator, value }] })).succeeded;
  assert.deepEqual(
    await Promise.all([
      holds("kv/a", "=", revision),
      holds("kv/a", "=", revision - shift),
      holds("kv/b", "=", shift),
      holds("kv/b", "=", 0),
      holds("kv/a", ">", 999),
    ]),
    [true, false, false, true, true],
  );
  const failed = await store.txn({
    compare: [{ key: "kv/a", target: "modRevision", operator: "=", value: 0 }],
    else: [{ operation: "get", key: "kv/a" }],
  });
  assert.deepEqual(failed.results, [{ operation: "get", entry: await store.get("kv/a") }]);
  for await (const { events } of store.watch({ prefix: "kv/", fromRevision: revision })) {
    if (events.length === 0) continue;
    assert.deepEqual(events, [{ type: "put", entry: await store.get("kv/a"), previous: null }]);
    break;
  }
  const old = store.watch({ prefix: "kv/", fromRevision: shift })[Symbol.asyncIterator]();
  await assert.rejects(old.next(), { code: "revision_compacted" });
});
