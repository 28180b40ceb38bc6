import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import type { LoadSample } from "../../load/sampler.ts";
import { testConfig } from "../../node/testing/in-process-node.ts";
import { quietLoad } from "../testing/load.ts";
import { Detection, detectionSettings, type DetectionSettings } from "./detection.ts";
import type { PredictionOutcome, PredictionRound } from "./predictor.ts";

const defaults: DetectionSettings = {
  enabled: true,
  confidenceThreshold: 0.8,
  predictionMilliseconds: 10_000,
  windowMilliseconds: 60_000,
  threshold: 0.7,
  trend: true,
  statistical: true,
  patterns: true,
  trackingMilliseconds: 600_000,
};

/** Simulates a node on which only the error ratio changes, once per second. */
function fixture(t: TestContext) {
  const state = { elapsed: 0, wall: 1_700_000_000_000, samples: [] as LoadSample[] };
  const outcomes: PredictionOutcome[] = [];
  const rounds: PredictionRound[] = [];
  const detection = new Detection({
    signals: {
      nodeId: "a",
      load: { samples: () => [...state.samples] },
      loop: { delay: { meanMilliseconds: 0, maximumMilliseconds: 0 } },
      store: () => undefined,
      latestPoll: () => undefined,
      enginePid: () => undefined,
      plannedRestarts: () => 0,
      dataDirectory: "/nowhere",
      quotaBytes: () => null,
      memoryLimitBytes: () => Promise.resolve(2 ** 50),
      now: () => state.wall + state.elapsed,
      elapsed: () => state.elapsed,
    },
    suspicion: { peers: () => [], heartbeats: () => [], elapsed: () => state.elapsed },
    reporter: {
      predictionRound: (round) => rounds.push(round),
      predictionOutcome: (outcome) => outcomes.push(outcome),
    },
  });
  t.after(() => {
    detection.close();
  });
  /** Feeds each ratio for one second and runs a round every six seconds. */
  const run = async (shares: readonly number[]): Promise<void> => {
    for (const errorShare of shares) {
      state.elapsed += 1_000;
      state.samples = [{ ...quietLoad, errorShare }];
      await detection.collector.sample();
      if (state.elapsed % 6_000 === 0) detection.round();
    }
  };
  return { state, detection, outcomes, rounds, run };
}

const ramp = Array.from({ length: 70 }, (_, index) => index * 0.0008);
const calm = Array<number>(30).fill(0.0005);

test("predicts a rise, reports it with numbers, and confirms it at the limit", async (t) => {
  const { state, detection, outcomes, run } = fixture(t);
  detection.update(defaults);
  await run([...calm, ...ramp.slice(0, 50)]);
  const [prediction] = detection.view().predictions;
  assert.equal(prediction?.signal, "error_share");
  assert.equal(prediction.detector, "trend");
  const ahead = ((prediction.expectedAt ?? 0) - state.wall - state.elapsed) / 1000;
  assert.ok(ahead > 5 && ahead < 30, `${ahead} s ahead`);
  assert.match(prediction.reason, /^error_share rose from .* % to .* % in .* s and will reach 5 % in about .* s$/);
  await run(ramp.slice(50));
  assert.deepEqual(
    outcomes.map(({ kind }) => kind),
    ["confirmed"],
  );
  const { accuracy, confirmed, missed, predictions, sample, lastRound } = detection.view();
  assert.deepEqual([accuracy, confirmed, missed], [1, 1, 0]);
  assert.equal(predictions[0]?.expectedAt, null, "now it is there");
  assert.ok(sample !== null && lastRound !== null);
});

test("counts a rise that stops as a false alarm after one window, unless it was averted", async (t) => {
  for (const averted of [false, true]) {
    const { detection, outcomes, rounds, run } = fixture(t);
    detection.update(defaults);
    await run([...calm, ...ramp.slice(0, 45)]);
    assert.ok(rounds.some(({ raised }) => raised.length > 0));
    await run(calm);
    if (averted) detection.averted("error_share");
    await run([...calm, ...calm, ...calm]);
    assert.deepEqual(
      outcomes.map(({ kind }) => kind),
      averted ? [] : ["false-alarm"],
    );
    assert.equal(detection.view().accuracy, averted ? null : 0);
  }
});

test("counts an unpredicted breach as missed only once, even if it flaps", async (t) => {
  const { detection, outcomes, run } = fixture(t);
  detection.update(defaults);
  await run([...calm, 0.2, 0.2, 0.2, 0.2, 0, 0, 0, 0.2, 0.2, 0.2, ...calm]);
  assert.deepEqual(outcomes, [{ kind: "missed", signal: "error_share", detector: null, leadSeconds: null }]);
});

test("drops outcomes after the tracking window", async (t) => {
  const { state, detection, run } = fixture(t);
  detection.update(defaults);
  await run([...calm, ...ramp]);
  assert.equal(detection.view().confirmed, 1);
  state.elapsed += 600_001;
  assert.deepEqual([detection.view().confirmed, detection.view().accuracy], [0, null]);
});

function configure(options: object): DetectionSettings {
  const predictive_detection = { prediction_interval: "10s", window_size: "1m", confidence_threshold: 0, ...options };
  return detectionSettings(testConfig("/tmp/nowhere", { fault_tolerance: { predictive_detection } }));
}

test("each detector can be disabled, and parameter changes apply in the next round", async (t) => {
  const { detection, run } = fixture(t);
  detection.update(configure({}));
  await run([...calm, ...ramp.slice(0, 45)]);
  const predict = (options: object) => {
    detection.update(configure(options));
    return detection.round()?.predictions ?? [];
  };
  const detectors = (options: object): string[] =>
    [...new Set(predict(options).map(({ detector }) => detector))].sort();
  assert.deepEqual(detectors({}), ["statistical", "trend"]);
  assert.deepEqual(detectors({ enable_ml_detection: false }), ["statistical"]);
  assert.deepEqual(detectors({ enable_statistical: false }), ["trend"]);
  assert.deepEqual(detectors({ confidence_threshold: 1 }), []);
  const confidenceAt = (threshold: number) => predict({ threshold, enable_ml_detection: false })[0]?.confidence ?? 0;
  assert.ok(confidenceAt(0) > confidenceAt(1));

  await run(Array.from({ length: 60 }, (_, second) => (second % 10 < 2 ? 0.045 : 0.0005)));
  assert.ok(detectors({}).includes("pattern"));
  assert.ok(!detectors({ enable_pattern_recognition: false }).includes("pattern"));
});

test("a clock jump causes no prediction", async (t) => {
  const { state, detection, outcomes, rounds, run } = fixture(t);
  detection.update(defaults);
  for (const step of [0, -86_400_000, 86_400_000, 3_600_000]) {
    state.wall += step;
    await run(calm);
  }
  assert.deepEqual(
    rounds.flatMap(({ predictions }) => predictions),
    [],
  );
  assert.deepEqual(outcomes, []);
});

test("keeps only the baselines while disabled", async (t) => {
  const { detection, run } = fixture(t);
  assert.equal(detection.round(), undefined);
  detection.update(defaults);
  await run([...calm, ...ramp]);
  const before = detection.baselines();
  assert.ok((before.error_share ?? 1) < 0.01);
  detection.update({ ...defaults, enabled: false });
  const { predictions, suspicions, sample, lastRound, confirmed } = detection.view();
  assert.deepEqual([predictions, suspicions, sample, lastRound, confirmed], [[], [], null, null, 0]);
  assert.deepEqual(detection.baselines(), before);
  assert.equal(detection.limit("error_share"), undefined);
  detection.update(defaults);
  assert.equal(detection.limit("error_share"), 0.05);
});

test("reads the settings from the config, with durations in milliseconds", () => {
  const settings = detectionSettings(testConfig("/tmp/nowhere"));
  assert.deepEqual(settings, { ...defaults, predictionMilliseconds: 30_000, windowMilliseconds: 300_000 });
  const off = testConfig("/tmp/nowhere", { fault_tolerance: { enabled: false } });
  assert.equal(detectionSettings(off).enabled, false);
});
