import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { InFlight, type Place } from "./in-flight.ts";

test("keeps insertion order under any sequence of additions and removals", () => {
  const steps = fc.array(fc.oneof(fc.constant("add" as const), fc.nat(20)), { maxLength: 60 });
  fc.assert(
    fc.property(steps, (all) => {
      const list = new InFlight<number>();
      let model: Place<number>[] = [];
      let removed: Place<number> | undefined;
      for (const [index, step] of all.entries()) {
        if (step === "add") model.push(list.add(index));
        else {
          // An index past the end selects an entry that was already removed.
          const place = model[step] ?? removed;
          if (place === undefined) continue;
          list.remove(place);
          removed = place;
          model = model.filter((other) => other !== place);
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
  const list = new InFlight<string>();
  const places = ["a", "b", "c"].map((item) => list.add(item));
  for (const place of places) list.remove(place);
  for (const { item, ...links } of places) {
    assert.deepEqual(links, { previous: undefined, next: undefined, isIn: false }, item);
  }
});
