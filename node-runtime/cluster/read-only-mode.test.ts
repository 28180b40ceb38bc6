import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import pino from "pino";
import type { Operation } from "../store/store.ts";
import { openTestStore } from "../store/testing/test-store.ts";
import { ReadOnlyMode, rejectWritesIfReadOnly } from "./read-only-mode.ts";

const put = (key: string): Operation => ({ operation: "put", key, value: "1" });
const get: Operation = { operation: "get", key: "kv/a" };
const rejection = { code: "read-only", members: { outcome: "not-applied" } };

/** The mode's watch is not started, as on a node that lags. */
async function setUp(t: TestContext) {
  const store = await openTestStore(t);
  const mode = new ReadOnlyMode({ store, primaryStore: store, log: pino({ level: "silent" }), now: Date.now });
  return { store, mode, guarded: rejectWritesIfReadOnly(store) };
}

test("writes are rejected until the mode is disabled, and reads continue", async (t) => {
  const { mode, guarded } = await setUp(t);
  await guarded.txn({ then: [put("kv/a")] });
  await mode.enable();
  await assert.rejects(guarded.txn({ then: [put("kv/b")] }), rejection);
  await assert.rejects(guarded.txn({ then: [{ operation: "deleteRange", prefix: "kv/" }] }), rejection);
  assert.equal((await guarded.txn({ then: [get] })).succeeded, true);
  assert.equal((await guarded.range({ prefix: "kv/" })).entries.length, 1);
  await mode.disable();
  assert.equal((await guarded.txn({ then: [put("kv/b")] })).succeeded, true);
});

test("a failed comparison returns only the caller's results", async (t) => {
  const { guarded } = await setUp(t);
  const compare = [{ key: "kv/a", target: "version", operator: ">", value: 0 }] as const;
  const { succeeded, results } = await guarded.txn({ compare, then: [put("kv/a")], else: [get] });
  assert.deepEqual({ succeeded, results }, { succeeded: false, results: [{ operation: "get", entry: null }] });
});

test("of concurrent writes, exactly the acknowledged ones are stored, up to the mode's revision", async (t) => {
  const { store, mode, guarded } = await setUp(t);
  const acknowledged: string[] = [];
  const writeUntilRejected = async (writer: number): Promise<void> => {
    for (let index = 0; ; index += 1) {
      await guarded.txn({ then: [put(`kv/${writer}-${index}`)] });
      acknowledged.push(`kv/${writer}-${index}`);
    }
  };
  const writers = [1, 2, 3].map((writer) => assert.rejects(writeUntilRejected(writer), rejection));
  await Promise.all([mode.enable(), ...writers]);
  const { revision } = (await mode.read()) ?? assert.fail("the mode is disabled");
  const { entries } = await store.range({ prefix: "kv/" });
  assert.deepEqual(
    entries.map(({ key }) => key),
    acknowledged.toSorted(),
  );
  assert.ok(entries.every(({ modRevision }) => modRevision <= revision));
});

test("enabling it again keeps its revision and its copy", async (t) => {
  const { mode } = await setUp(t);
  await mode.enable();
  const first = await mode.read();
  await mode.enable("new");
  await mode.enable();
  assert.deepEqual(await mode.read(), { ...first, moved_to: "new" });
});
