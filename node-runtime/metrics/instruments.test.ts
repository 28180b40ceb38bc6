import assert from "node:assert/strict";
import { test } from "node:test";
// eslint-disable-next-line no-restricted-imports -- the reference for the expected output
import * as prom from "prom-client";
import { Counter, Histogram } from "./instruments.ts";

const buckets = [0.001, 0.5, 2];
const labelled = (name: string) => ({ name, help: "Help.", labelNames: ["a", "b"] });
const plain = (name: string) => ({ name, help: "Help.", labelNames: [] });

type Instruments = [Counter, Counter, Counter, Histogram, Histogram, Histogram];

function updateAndRender(instruments: object[]): Promise<string> {
  const [counter, plainCounter, , histogram, plainHistogram] = instruments as Instruments;
  const labels = { a: 'x"\n\\', b: "" };
  counter.inc(labels);
  counter.inc({ b: "", a: labels.a }, 2.5);
  counter.labels(labels).inc();
  counter.inc({ a: "", b: labels.a }, 0);
  counter.labels({ a: "never", b: "updated" });
  plainCounter.inc();
  plainCounter.inc(4);
  histogram.zero({ a: "only", b: "zero" });
  histogram.labels({ a: "never", b: "updated" });
  for (const value of [-1, 0, 0.001, 0.25, 0.5, 2, 3]) {
    histogram.observe(labels, value);
    histogram.labels({ a: "1", b: "2" }).observe(value);
    plainHistogram.observe(value);
  }
  const registry = new prom.Registry();
  for (const instrument of instruments) registry.registerMetric(instrument as prom.Metric);
  return registry.metrics();
}

test("renders the same text as prom-client's counters and histograms", async () => {
  const counters = [labelled("c"), plain("plain_c"), plain("unused_c")];
  const histograms = [labelled("h"), plain("plain_h"), plain("unused_h")];
  assert.equal(
    await updateAndRender([
      ...counters.map((family) => new Counter(family)),
      ...histograms.map((family) => new Histogram(family, buckets)),
    ]),
    await updateAndRender([
      ...counters.map((family) => new prom.Counter({ ...family, registers: [] })),
      ...histograms.map((family) => new prom.Histogram({ ...family, buckets, registers: [] })),
    ]),
  );
});

test("rejects values that would corrupt a series", () => {
  for (const value of [-1, Infinity]) {
    assert.throws(() => {
      new Counter(plain("c")).inc(value);
    }, RangeError);
  }
  for (const value of [Number.NaN, Infinity]) {
    assert.throws(() => {
      new Histogram(plain("h"), buckets).observe(value);
    }, RangeError);
  }
});
