import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { InFlightList, type InFlightEntry } from "./in-flight.ts";

test("keeps insertion order under any sequence of additions and removals", () => {
  const steps = fc.array(fc.oneof(fc.constant("add" as const), fc.nat(20)), { maxLength: 60 });
  fc.assert(
    fc.property(steps, (all) => {
      const list = new InFlightList<number>();
      let model: InFlightEntry<number>[] = [];
      let removed: InFlightEntry<number> | undefined;
      for (const [index, step] of all.entries()) {
        if (step === "add") model.push(list.add(index));
        else {
          // An index past the end selects an entry that was already removed.
          const entry = model[step] ?? removed;
          if (entry === undefined) continue;
          list.remove(entry);
          removed = entry;
          model = model.filter((other) => other !== entry);
        }
        assert.deepEqual(
          list.items,
          model.map(({ item }) => item),
        );
        assert.equal(list.oldest, model[0]);
        assert.equal(list.size, model.length);
      }
    }),
  );
});

test("a removed entry keeps no links to other entries", () => {
  const list = new InFlightList<string>();
  const entries = ["a", "b", "c"].map((item) => list.add(item));
  for (const entry of entries) list.remove(entry);
  for (const { item, ...links } of entries) {
    assert.deepEqual(links, { previous: undefined, next: undefined, isIn: false }, item);
  }
});
