import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { failoverDelayMilliseconds } from "@quorumkit/schema";
import { Lease } from "./lease.ts";

const at = (steady: number, wall = steady) => ({ steady, wall });

test("the first read grants no lease, because the record's age is unknown", () => {
  const lease = new Lease();
  assert.equal(lease.recordRead(7, at(0), at(10), 2_000), false);
  assert.equal(lease.isValid(at(10), 15_000), false);
});

test("a renewal by another node counts from the start of the previous read", () => {
  const lease = new Lease();
  lease.recordRead(7, at(1_000), at(1_200), 2_000);
  assert.equal(lease.recordRead(8, at(2_000), at(2_200), 2_000), true);
  assert.deepEqual([lease.isValid(at(15_999), 15_000), lease.isValid(at(16_000), 15_000)], [true, false]);
});

test("the lease expires by either clock", () => {
  const lease = new Lease();
  lease.recordWrite(8, at(0), at(100));
  assert.equal(lease.isValid(at(1_000, 15_000), 15_000), false, "the machine has slept");
  assert.equal(lease.isValid(at(15_000, -60_000), 15_000), false, "the time was set back");
});

test("time without witnesses does not count as waiting", () => {
  const lease = new Lease();
  lease.recordRead(7, at(0), at(0), 2_000);
  lease.recordRead(7, at(600_000), at(600_000), 2_000);
  assert.equal(lease.unchangedFor, 2_000);
});

test("no node holds the lease once a standby has waited for it to expire, regardless of delays", () => {
  const pause = fc.integer({ min: 0, max: 9_000 });
  const step = fc.record({ who: fc.constantFrom(0, 1, 2), renews: fc.boolean(), before: pause, after: pause });
  fc.assert(
    fc.property(fc.array(step, { minLength: 10, maxLength: 60 }), (steps) => {
      const standby = new Lease();
      const holders = [new Lease(), new Lease()] as const;
      let now = 0;
      let revision = 1;
      for (const { who, renews, before, after } of steps) {
        const node = [...holders, standby][who] ?? standby;
        const sentAt = at(now);
        now += before + after;
        if (renews && node !== standby) node.recordWrite((revision += 1), sentAt, at(now));
        else node.recordRead(revision, sentAt, at(now), 20_000);
        if (node !== standby || standby.unchangedFor < failoverDelayMilliseconds(15_000)) continue;
        assert.ok(holders.every((holder) => !holder.isValid(at(now), 15_000)));
      }
    }),
    { numRuns: 500 },
  );
});
