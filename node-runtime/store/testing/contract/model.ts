import assert from "node:assert/strict";
import { describe } from "node:test";
import fc from "fast-check";
import type { Compare, KeySelection, Operation, Store } from "../../store.ts";
import { KeySpace } from "../key-space.ts";
import { currentRevision, startWatch, withStore, type OpenStore } from "./harness.ts";

const keyNames = ["a", "a/", "a/1", "a\0", "é", "\u{ffff}", "\u{10000}", "\u{10ffff}", "b"];
const key = fc.constantFrom(...keyNames);
const selection: fc.Arbitrary<KeySelection> = fc.oneof(
  fc.constantFrom("", "a", "a/", "\u{10000}").map((prefix) => ({ prefix })),
  fc.record({ start: fc.oneof(key, fc.constant("")), end: key }),
  key.map((start) => ({ start })),
);
const read: fc.Arbitrary<Operation> = fc.oneof(
  key.map((name) => ({ operation: "get" as const, key: name })),
  fc
    .tuple(selection, fc.constantFrom("ascending" as const, "descending" as const), fc.integer({ min: 1, max: 10 }))
    .map(([selected, order, limit]) => ({ operation: "range" as const, ...selected, order, limit })),
);
const puts: fc.Arbitrary<Operation[]> = fc
  .uniqueArray(fc.tuple(key, fc.string({ maxLength: 3 })), { maxLength: 4, selector: ([name]) => name })
  .map((pairs) => pairs.map(([name, value]) => ({ operation: "put", key: name, value, previous: true })));
const deletion: fc.Arbitrary<Operation> = fc.oneof(
  key.map((name) => ({ operation: "delete" as const, key: name, previous: true })),
  selection.map((selected) => ({ operation: "deleteRange" as const, ...selected, previous: true })),
);
/** A valid operation list: puts and reads, or deletions and reads. */
const operations = fc
  .tuple(
    fc.oneof({ weight: 3, arbitrary: puts }, { weight: 1, arbitrary: fc.array(deletion, { maxLength: 2 }) }),
    fc.array(read, { maxLength: 2 }),
  )
  .map(([writes, reads]) => [...reads.slice(0, 1), ...writes, ...reads.slice(1)]);
const operator = fc.constantFrom("=" as const, "!=" as const, "<" as const, ">" as const);
const counter = fc.constantFrom("version" as const, "createRevision" as const, "modRevision" as const);
const compare: fc.Arbitrary<Compare[]> = fc.array(
  fc.oneof(
    fc.record({ key, operator, target: counter, value: fc.nat({ max: 2 }) }),
    fc.record({ key, operator, target: fc.constant("value" as const), value: fc.string({ maxLength: 1 }) }),
  ),
  { maxLength: 2 },
);
const step = fc.oneof(
  {
    weight: 8,
    arbitrary: fc.record({ kind: fc.constant("txn" as const), compare, then: operations, else: operations }),
  },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant("compact" as const), back: fc.integer({ min: 0, max: 5 }) }) },
);
type Step = typeof step extends fc.Arbitrary<infer Value> ? Value : never;
const script = fc.array(step, { maxLength: 25 });

async function runScript(store: Store, steps: readonly Step[]): Promise<void> {
  await store.txn({ then: [{ operation: "deleteRange", prefix: "" }] });
  const base = await currentRevision(store);
  const model = new KeySpace(base);
  const watch = await startWatch(store, { prefix: "", previousValue: true });
  const joined = await startWatch(store, { prefix: "", previousValue: true, joined: true });
  let compacted = 0;
  try {
    for (const current of steps) {
      if (current.kind === "txn") {
        const request = { compare: current.compare, then: current.then, else: current.else };
        assert.deepEqual(await store.txn(request), model.txn(request));
      } else if (model.revision - current.back > Math.max(base, compacted)) {
        compacted = model.revision - current.back;
        await store.compact(compacted);
      }
      assert.deepEqual(await store.range({ prefix: "" }), model.range({ prefix: "" }));
    }
    assert.equal((await store.status()).keys, model.range({ prefix: "" }).entries.length);
    if (model.revision > base) {
      assert.deepEqual(await watch.readThrough(model.revision), model.batches, "the live watch");
      const events = (await joined.readThrough(model.revision)).flatMap((batch) => batch.events);
      assert.deepEqual(
        events,
        model.batches.flatMap((batch) => batch.events),
        "the joined watch",
      );
      const from = Math.max(base + 1, compacted);
      const replay = await startWatch(store, { prefix: "", previousValue: true, fromRevision: from });
      const kept = model.batches.filter(({ revision }) => revision >= from);
      assert.deepEqual(await replay.readThrough(model.revision), kept, "the watch of the history");
      await replay.close();
    }
  } finally {
    await watch.close();
    await joined.close();
  }
}

export function describeModel(open: OpenStore): void {
  describe("model", () => {
    withStore(open, "random operations, watches and compactions match an in-memory model", async (store) => {
      // A failure prints its seed and path. Pass them to fc.assert to reproduce it.
      await fc.assert(
        fc.asyncProperty(script, (steps) => runScript(store, steps)),
        { numRuns: 100 },
      );
    });
  });
}
