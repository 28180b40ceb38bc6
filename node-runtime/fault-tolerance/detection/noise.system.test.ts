/** Measures the detectors' false positive rate on healthy series. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "../../../test/support/random.ts";
import { type SignalName, signalNames } from "../types.ts";
import { signalLimits } from "./limits.ts";
import { Predictor, type PredictorSettings, type PredictionRound } from "./predictor.ts";

/** The documented sensitivities, each with 60 samples per window. */
const sensitivities = [
  { confidenceThreshold: 0.6, threshold: 0.5 },
  { confidenceThreshold: 0.75, threshold: 0.7 },
  { confidenceThreshold: 0.9, threshold: 0.8 },
];
const windowMilliseconds = 60_000;
const roundsEvery = 6;

/**
 * Runs a series through the predictor.
 * @returns the predictions and the number of rounds
 */
function predict(
  settings: Pick<PredictorSettings, "confidenceThreshold" | "threshold">,
  signal: SignalName,
  values: readonly (number | null)[],
  millisecondsApart = 1_000,
): { predictions: PredictionRound["predictions"]; rounds: number } {
  const predictor = new Predictor({ ...settings, windowMilliseconds, trend: true, statistical: true, patterns: true });
  const nothing = Object.fromEntries(signalNames.map((name) => [name, null])) as Record<SignalName, null>;
  const predictions: PredictionRound["predictions"][number][] = [];
  let rounds = 0;
  values.forEach((value, index) => {
    const elapsed = index * millisecondsApart;
    predictor.push({ at: elapsed, elapsed, values: { ...nothing, [signal]: value } });
    if (index % roundsEvery !== 0) return;
    rounds += 1;
    predictions.push(...predictor.round(elapsed, elapsed).predictions);
  });
  return { predictions, rounds };
}

/** Returns a normally distributed random number. */
function normal(random: Random): number {
  return Math.sqrt(-2 * Math.log(1 - random.number())) * Math.cos(2 * Math.PI * random.number());
}

const measured = signalNames.filter((signal) => signal !== "restarts");

test("a constant series below its limit causes no prediction", () => {
  for (const settings of sensitivities) {
    for (const signal of signalNames) {
      for (const share of [0, 0.3, 0.9, 0.99]) {
        const value = share * signalLimits[signal].limit;
        // A latency that is high from the start becomes its own baseline.
        const { predictions } = predict(settings, signal, Array<number>(300).fill(value));
        assert.deepEqual(predictions, [], `${signal} at ${value}`);
      }
    }
  }
});

test("noise raises an alarm in at most 1 of 1000 rounds", () => {
  for (const settings of sensitivities) {
    let alarms = 0;
    let total = 0;
    for (const signal of measured) {
      for (let seed = 0; seed < 20; seed += 1) {
        const random = new Random(seed);
        const { limit } = signalLimits[signal];
        const level = limit * (0.1 + 0.4 * random.number());
        const spread = limit * 0.08 * random.number();
        const values = Array.from({ length: 600 }, () => Math.max(0, level + spread * normal(random)));
        const { predictions, rounds } = predict(settings, signal, values);
        alarms += predictions.length;
        total += rounds;
      }
    }
    assert.ok(alarms <= total / 1_000, `${alarms} of ${total} at ${JSON.stringify(settings)}`);
  }
});

test("skewed, latency-like noise raises an alarm in at most 1 of 200 rounds", () => {
  for (const settings of sensitivities) {
    let alarms = 0;
    let total = 0;
    for (let seed = 0; seed < 100; seed += 1) {
      const random = new Random(seed);
      const values = Array.from({ length: 600 }, () => 12 * Math.exp(0.6 * normal(random)));
      const { predictions, rounds } = predict(settings, "latency_p95_ms", values);
      alarms += predictions.length;
      total += rounds;
    }
    assert.ok(alarms <= total / 200, `${alarms} of ${total} at ${JSON.stringify(settings)}`);
  }
});

test("daily cycles raise no alarm, even near the limit", () => {
  for (const settings of sensitivities) {
    for (const signal of measured) {
      const { limit } = signalLimits[signal];
      // A period of 20 windows, between 20% and 80% of the limit, with a little noise.
      const random = new Random(7);
      const values = Array.from(
        { length: 2_400 },
        (_, index) => limit * (0.5 - 0.3 * Math.cos((index / 1_200) * 2 * Math.PI) + 0.01 * normal(random)),
      );
      const { predictions } = predict(settings, signal, values);
      assert.deepEqual(predictions, [], signal);
    }
  }
});

test("a step to half of the limit raises no alarm at the typical sensitivities", () => {
  for (const settings of sensitivities.slice(1)) {
    for (const signal of measured) {
      const random = new Random(3);
      const { limit } = signalLimits[signal];
      const values = Array.from(
        { length: 240 },
        (_, index) => limit * ((index < 120 ? 0.1 : 0.5) + 0.01 * normal(random)),
      );
      assert.deepEqual(predict(settings, signal, values).predictions, [], signal);
    }
  }
});

test("a restart raises no alarm, although values go missing and then ramp up again", () => {
  for (const settings of sensitivities) {
    const warm = (index: number): number => 0.1 + 0.15 * (1 - Math.exp(-index / 10));
    const values = [
      ...Array<number>(100).fill(0.25),
      ...Array<null>(20).fill(null),
      ...Array.from({ length: 100 }, (_, index) => warm(index)),
    ];
    assert.deepEqual(predict(settings, "memory_used_share", values).predictions, []);
  }
});

test("missing values raise no alarm", () => {
  for (const settings of sensitivities) {
    const random = new Random(11);
    const values = Array.from({ length: 600 }, () => (random.number() < 0.7 ? null : 20 + normal(random)));
    assert.deepEqual(predict(settings, "latency_p95_ms", values).predictions, []);
  }
});
