/** The prediction scores in docs/benchmarks.md must match the recordings and must not regress. */
import assert from "node:assert/strict";
import { stat } from "node:fs/promises";
import { test } from "node:test";
import { signalNames } from "../../node-runtime/fault-tolerance/types.ts";
import { readRecordings, findBreachTime } from "./recording.ts";
import { runs } from "./runs.ts";
import { readDocument, replay, scoreBySignal, sensitivities, formatSummary, extractSummary } from "./score.ts";

const recordings = await readRecordings();
const scored = recordings.filter(({ head }) => head.half === "score");

test("the benchmarks page's summary matches the recordings", async () => {
  const message = "node test/prediction/score.ts --write";
  assert.equal(extractSummary(await readDocument()), formatSummary(recordings), message);
});

test("every run has a recording that matches its definition", async () => {
  assert.deepEqual(recordings.map(({ head }) => head.run).sort(), runs.map(({ name }) => name).sort());
  let bytes = 0;
  for (const { head, moments } of recordings) {
    const run = runs.find(({ name }) => name === head.run);
    assert.deepEqual([head.made, head.half], [run?.made, run?.half], head.run);
    assert.deepEqual(
      head.faults.map(({ signal }) => signal),
      run?.signals,
      head.run,
    );
    assert.deepEqual(head.signals, signalNames);
    assert.ok(moments.length >= 60 && moments.length <= 130, `${head.run} has ${moments.length} s`);
    bytes += (await stat(new URL(`recordings/${head.run}.jsonl`, import.meta.url))).size;
  }
  assert.ok(bytes < 400_000, `${bytes} bytes`);
});

test("every fault breaches its limit at the recorded time", () => {
  for (const { head, moments } of recordings) {
    for (const { signal, start, end, trouble } of head.faults) {
      assert.equal(trouble, findBreachTime(moments, signal, start), `${head.run}: ${signal}`);
      assert.ok(trouble !== null && trouble > start && trouble <= end + 6, `${head.run}: ${signal} at ${trouble}`);
    }
  }
});

/** Minimum overall scores on the half that was not used for tuning. */
const minimums = {
  high: { precision: 0.65, recall: 0.8, medianLead: 18 },
  default: { precision: 0.72, recall: 0.8, medianLead: 18 },
  balanced: { precision: 0.72, recall: 0.8, medianLead: 18 },
  conservative: { precision: 0.85, recall: 0.6, medianLead: 15 },
} as const;

for (const sensitivity of sensitivities) {
  test(`${sensitivity.name}: precision, recall and lead time do not regress`, () => {
    const [, all] = scoreBySignal(scored, sensitivity)[0] ?? [];
    const { precision, recall, medianLead } = minimums[sensitivity.name];
    assert.ok((all?.precision ?? 0) >= precision, `precision ${all?.precision}`);
    assert.ok((all?.recall ?? 0) >= recall, `recall ${all?.recall}`);
    assert.ok((all?.medianLead ?? 0) >= medianLead, `median lead ${all?.medianLead}`);
  });
}

/** The signals with a fault that is not predicted. An overall score would hide a loss on one signal behind a gain on another. */
const knownMisses = {
  score: {
    high: ["event_loop_delay_ms", "latency_p95_ms"],
    default: ["event_loop_delay_ms", "latency_p95_ms"],
    balanced: ["event_loop_delay_ms", "latency_p95_ms"],
    conservative: ["error_share", "event_loop_delay_ms", "latency_p95_ms", "restarts"],
  },
  tune: {
    high: ["error_share", "event_loop_delay_ms"],
    default: ["error_share", "event_loop_delay_ms"],
    balanced: ["error_share", "event_loop_delay_ms"],
    conservative: ["error_share", "event_loop_delay_ms", "restarts"],
  },
} as const;

for (const half of ["score", "tune"] as const) {
  test(`the ${half} half: only the known faults are missed`, () => {
    const own = recordings.filter(({ head }) => head.half === half);
    for (const sensitivity of sensitivities) {
      const missed = scoreBySignal(own, sensitivity).flatMap(([signal, { faults, predicted }]) =>
        signal === "all" ? [] : Array.from({ length: faults - predicted }, () => signal),
      );
      assert.deepEqual(missed, knownMisses[half][sensitivity.name], sensitivity.name);
    }
  });
}

test("steps, waves and steady load never raise a false alarm; a disk that fills only halfway does at most sensitivities", () => {
  const faultFree = scored.filter(({ head }) => head.faults.length === 0);
  for (const sensitivity of sensitivities) {
    const events = faultFree.flatMap((recording) => replay(recording, sensitivity));
    const wrong = events.filter(({ raised, trouble }) => raised !== null && trouble === null).map(({ run }) => run);
    assert.deepEqual(wrong, sensitivity.name === "conservative" ? [] : ["half-disk-2"], sensitivity.name);
  }
});
