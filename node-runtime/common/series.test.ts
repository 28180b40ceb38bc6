import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { LatencyHistogram, RingBuffer } from "./series.ts";

test("a ring buffer holds the latest items, oldest first", () => {
  fc.assert(
    fc.property(fc.integer({ min: 1, max: 20 }), fc.array(fc.integer(), { maxLength: 100 }), (capacity, items) => {
      const ring = new RingBuffer<number>(capacity);
      for (const item of items) ring.push(item);
      assert.deepEqual(ring.items(), items.slice(-capacity));
      assert.equal(ring.nextEvicted, items[items.length - capacity]);
    }),
  );
});

test("a ring buffer rejects an invalid capacity", () => {
  for (const capacity of [0, -1, 1.5, Number.NaN]) {
    assert.throws(() => new RingBuffer(capacity), {
      message: `capacity must be a positive integer, got ${capacity}`,
    });
  }
});

test("a percentile is within 2.2 % of the exact one", () => {
  const durations = fc.array(fc.double({ min: 0.001, max: 600_000, noNaN: true }), { minLength: 1, maxLength: 300 });
  fc.assert(
    fc.property(durations, fc.constantFrom(0.01, 0.5, 0.95, 1), (milliseconds, share) => {
      const histogram = new LatencyHistogram();
      for (const value of milliseconds) histogram.record(value);
      const sorted = milliseconds.toSorted((a, b) => a - b);
      const exact = sorted[Math.ceil(sorted.length * share) - 1] ?? Number.NaN;
      const found = histogram.percentile(share) ?? Number.NaN;
      assert.ok(Math.abs(found / exact - 1) < 0.0221, `${found} for ${exact}`);
    }),
  );
});

test("an empty or cleared histogram has no percentiles", () => {
  const histogram = new LatencyHistogram();
  assert.equal(histogram.percentile(0.5), null);
  histogram.record(3);
  assert.equal(histogram.count, 1);
  histogram.clear();
  assert.equal(histogram.count, 0);
  assert.equal(histogram.percentile(0.5), null);
});

test("clamps out-of-range durations to the first or last bin", () => {
  const histogram = new LatencyHistogram();
  histogram.record(0);
  assert.ok((histogram.percentile(1) ?? 1) < 0.002);
  histogram.record(1e12);
  assert.ok((histogram.percentile(1) ?? 0) > 1e6);
});
