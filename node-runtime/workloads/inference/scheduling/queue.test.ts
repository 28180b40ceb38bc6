import assert from "node:assert/strict";
import { describe, it } from "node:test";
import fc from "fast-check";
import { SlidingWindowCounter } from "../../../common/sliding-count.ts";
import type { Priority } from "../types.ts";
import { RequestQueue, type QueueItem } from "./queue.ts";

interface Item extends QueueItem {
  readonly number: number;
}

const rank: Readonly<Record<Priority, number>> = { high: 0, normal: 1, low: 2 };

describe("the request queue", () => {
  it("loses nothing and serves by priority, then in order, while each model has free slots", () => {
    const step = fc.oneof(
      fc.record({
        kind: fc.constant("add" as const),
        model: fc.constantFrom("a", "b", "c"),
        priority: fc.constantFrom<Priority>("high", "normal", "low"),
        hasExclusions: fc.boolean(),
      }),
      fc.record({ kind: fc.constant("remove" as const), pick: fc.nat() }),
      fc.record({
        kind: fc.constant("serve" as const),
        room: fc.record({ a: fc.nat(3), b: fc.nat(3), c: fc.nat(3) }),
      }),
    );
    fc.assert(
      fc.property(fc.array(step, { maxLength: 80 }), (steps) => {
        const queue = new RequestQueue<Item>();
        let model: Item[] = [];
        let number = 0;
        for (const each of steps) {
          if (each.kind === "add") {
            const { priority, hasExclusions } = each;
            const item = { model: each.model, priority, hasExclusions, number: (number += 1) };
            queue.add(item);
            model.push(item);
          } else if (each.kind === "remove") {
            const item = model[each.pick % Math.max(1, model.length)];
            if (item !== undefined) {
              assert.equal(queue.remove(item), true);
              assert.equal(queue.remove(item), false);
              model = model.filter((other) => other !== item);
            }
          } else {
            const freeSlots: Record<string, number> = { ...each.room };
            const served: Item[] = [];
            queue.serve((item) => {
              // A picky item never gets a slot here, even if other items do.
              if (item.hasExclusions || (freeSlots[item.model] ?? 0) === 0) return "waiting";
              freeSlots[item.model] = (freeSlots[item.model] ?? 0) - 1;
              queue.remove(item);
              served.push(item);
              return "dequeued";
            });
            const left: Record<string, number> = { ...each.room };
            const wanted = model
              .toSorted((x, y) => rank[x.priority] - rank[y.priority] || x.number - y.number)
              .filter((item) => {
                if (item.hasExclusions || (left[item.model] ?? 0) === 0) return false;
                left[item.model] = (left[item.model] ?? 0) - 1;
                return true;
              });
            assert.deepEqual(served, wanted);
            model = model.filter((item) => !served.includes(item));
          }
          assert.equal(queue.length, model.length);
          assert.deepEqual(queue.items(), model);
          for (const name of ["a", "b", "c"])
            assert.equal(
              queue.hasModel(name),
              model.some((item) => item.model === name),
            );
        }
      }),
    );
  });

  it("tries only once per model without free slots, however many requests are queued", () => {
    const queue = new RequestQueue<QueueItem>();
    for (let each = 0; each < 1_000; each += 1) {
      queue.add({ model: each % 2 === 0 ? "a" : "b", priority: "normal", hasExclusions: false });
    }
    let attempts = 0;
    queue.serve(() => {
      attempts += 1;
      return "waiting";
    });
    assert.equal(attempts, 2);
    queue.serve(
      () => {
        attempts += 1;
        return "waiting";
      },
      (model) => model === "a",
    );
    assert.equal(attempts, 3);
  });
});

describe("sliding counts", () => {
  it("match the counts from a list of all events", () => {
    const events = fc.array(fc.record({ wait: fc.nat(4_000), amount: fc.integer({ min: 1, max: 5 }) }), {
      maxLength: 40,
    });
    fc.assert(
      fc.property(events, (list) => {
        const count = new SlidingWindowCounter(10);
        let now = 1_700_000_000_000;
        const all: { second: number; amount: number }[] = [];
        for (const { wait, amount } of list) {
          now += wait;
          count.add(now, amount);
          const second = Math.floor(now / 1_000);
          all.push({ second, amount });
          const recent = all.filter((event) => event.second > second - 10);
          assert.equal(
            count.sum(now),
            recent.reduce((sum, event) => sum + event.amount, 0),
          );
        }
      }),
    );
  });
});
