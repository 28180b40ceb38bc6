import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { Random } from "../../../test/support/random.ts";
import { fitLine, median, normalCdf, type Series, withoutSpikes } from "./statistics.ts";
import { detectAnomaly, detectPattern, detectTrend, holt } from "./detectors.ts";

const window = 60;

function series(values: readonly number[], more: Partial<Series> = {}): Series {
  const points = values.map((value, time) => ({ time, value }));
  return { signal: "disk_used_share", points, limit: 0.9, window, ...more };
}

test("Holt converges on a line regardless of the sampling", () => {
  fc.assert(
    fc.property(
      fc.double({ min: -10, max: 10, noNaN: true }),
      fc.double({ min: -1, max: 1, noNaN: true }),
      fc.array(fc.double({ min: 0.5, max: 2, noNaN: true }), { minLength: 250, maxLength: 300 }),
      (begin, slope, steps) => {
        let time = 0;
        const points = steps.map((step) => ({ time: (time += step), value: begin + slope * time }));
        const found = holt(points);
        assert.ok(Math.abs(found.slope - slope) < 0.01 + 0.02 * Math.abs(slope), `${found.slope} for ${slope}`);
        assert.ok(Math.abs(found.level - (begin + slope * time)) < 0.1);
      },
    ),
  );
});

test("predicts a steady rise to within 10% of the remaining time", () => {
  fc.assert(
    fc.property(fc.integer(), fc.double({ min: 0.002, max: 0.01, noNaN: true }), (seed, slope) => {
      const random = new Random(seed);
      const rise = Array.from({ length: 40 }, (_, index) => 0.2 + slope * index + 0.002 * random.number());
      const finding = detectTrend(series([...Array<number>(20).fill(0.2), ...rise], { limit: 0.2 + slope * 80 }));
      const left = finding?.secondsLeft ?? 0;
      assert.ok(Math.abs(left - 41) < 8, `${left} s`);
      assert.ok((finding?.confidence ?? 0) > 0.7, `${finding?.confidence}`);
    }),
  );
});

test("trend confidence grows as the limit gets closer", () => {
  const rise = Array.from({ length: 50 }, (_, index) => 0.2 + 0.01 * index);
  const confidences = [1.6, 1.2, 0.9, 0.8].map((limit) => detectTrend(series(rise, { limit }))?.confidence ?? 0);
  assert.ok(
    confidences.every((value, index) => value >= (confidences[index - 1] ?? 0)),
    confidences.join(),
  );
  assert.ok((confidences.at(-1) ?? 0) > 0.9);
});

test("the reason for a trend includes the numbers", () => {
  const rise = Array.from({ length: 50 }, (_, index) => 0.2 + 0.01 * index);
  assert.equal(
    detectTrend(series(rise))?.reason,
    "disk_used_share rose from 24 % to 68 % in 44 s and will reach 90 % in about 22 s",
  );
});

test("finds no trend in a fall, a value beyond the limit, or a rise that has stopped", () => {
  const fall = Array.from({ length: 50 }, (_, index) => 0.8 - 0.01 * index);
  const ended = [...Array.from({ length: 20 }, (_, index) => 0.2 + 0.02 * index), ...Array<number>(40).fill(0.6)];
  const beyond = Array.from({ length: 50 }, (_, index) => 0.5 + 0.01 * index);
  for (const values of [fall, ended, beyond]) {
    assert.ok((detectTrend(series(values))?.confidence ?? 0) < 0.5);
  }
});

test("reports a value far above the baseline as an anomaly if it approaches the limit", () => {
  const usual = Array.from({ length: 50 }, (_, index) => 0.2 + 0.005 * (index % 3));
  const at = (value: number, threshold = 0.7): number =>
    detectAnomaly(series([...usual, ...Array<number>(8).fill(value)]), threshold)?.confidence ?? 0;
  assert.ok(at(0.8) > 0.9);
  assert.ok(at(0.3) < 0.5);
  assert.ok(at(0.21) < 0.1);
  assert.ok(at(0.26, 0) > at(0.26, 1), "a lower threshold takes less for unusual");
});

test("detects flapping on the second excursion, with growing confidence", () => {
  const period = [0.1, 0.1, 0.1, 0.8, 0.8, 0.1, 0.1, 0.1, 0.1, 0.1];
  const times = (count: number): number =>
    detectPattern(series(Array<number[]>(count).fill(period).flat()))?.confidence ?? 0;
  assert.equal(times(1), 0);
  assert.ok(times(2) > 0.5 && times(3) > times(2) && times(5) > 0.8);
  const found = detectPattern(series(Array<number[]>(4).fill(period).flat()));
  assert.match(found?.reason ?? "", /spiked 4 times in 60 s, up to 80 % of 90 %, every 10 s/);
});

test("describes a leak with restarts as a sawtooth", () => {
  const climb = Array.from({ length: 15 }, (_, index) => 0.2 + 0.045 * index);
  const found = detectPattern(series([...climb, ...climb, ...climb, 0.2, 0.2]));
  assert.match(found?.reason ?? "", /rose and dropped sharply 3 times/);
});

test("expects a third restart at the interval between the first two", () => {
  const counts = [...Array<number>(10).fill(0), ...Array<number>(15).fill(1), ...Array<number>(5).fill(2)];
  const found = detectPattern(series(counts, { signal: "restarts", limit: 3 }));
  assert.equal(found?.secondsLeft, 11);
  assert.ok(found.confidence > 0.8);
  assert.equal(detectPattern(series(Array<number>(30).fill(1), { signal: "restarts", limit: 3 })), undefined);
});

test("medians, spikes and lines", () => {
  assert.equal(median([3, 1, 2]), 2);
  assert.equal(median([4, 1, 2, 3]), 2.5);
  assert.deepEqual(
    withoutSpikes(series([1, 1, 9, 1, 1]).points).map(({ value }) => value),
    [1, 1, 1, 1, 1],
  );
  const { slope, residual, explained } = fitLine(series([0, 1, 2, 3]).points);
  assert.ok(Math.abs(slope - 1) < 1e-9 && residual < 1e-6 && explained > 0.999);
  for (const [deviations, share] of [
    [0, 0.5],
    [1, 0.841],
    [2, 0.977],
    [-1, 0.159],
  ] as const) {
    assert.ok(Math.abs(normalCdf(deviations) - share) < 0.002);
  }
});
