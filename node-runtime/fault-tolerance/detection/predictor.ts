/** Generates predictions from samples and evaluates them later. Pure, so recordings can be replayed through it. */
import { type DetectorName, type Prediction, type SignalName, signalNames } from "../types.ts";
import type { DetectionSettings } from "./detection.ts";
import { detectAnomaly, detectPattern, detectTrend } from "./detectors.ts";
import { getLimit, formatSignalValue, signalLimits } from "./limits.ts";
import type { TimedSample } from "./signals.ts";
import { type DetectorFinding, minPoints, median, type Point, type Series } from "./statistics.ts";

/** The outcome of an alarm (a first prediction and its repeats), or a limit breach that had no alarm. */
export interface PredictionOutcome {
  readonly kind: "confirmed" | "false-alarm" | "missed";
  readonly signal: SignalName;
  /** The detector that raised the alarm; null if there was no alarm. */
  readonly detector: DetectorName | null;
  /** Seconds from the alarm to the breach; null if either is missing. */
  readonly leadSeconds: number | null;
}

interface Alarm {
  readonly detector: DetectorName;
  /** Seconds. */
  readonly raised: number;
}

/** The baseline adapts to normal values over about three windows, and barely to abnormal ones. */
const baselineWeight = 1 / 180;
const unusualWeight = 1 / 1_800;

class SignalTrack {
  readonly signal: SignalName;
  /** Null until it is learned. Restoring it after a restart avoids relearning. */
  baseline: number | null = null;
  /** In seconds. */
  window: number;
  #points: Point[] = [];
  #breach: { latest: number } | undefined;
  #alarm: Alarm | undefined;

  constructor(signal: SignalName, window: number) {
    this.signal = signal;
    this.window = window;
  }

  get isBreached(): boolean {
    return this.#breach !== undefined;
  }

  get limit(): number {
    return getLimit(this.signal, this.baseline);
  }

  /** Adds a point. Ignores points whose time does not increase. */
  push(point: Point): PredictionOutcome | undefined {
    const { time } = point;
    if (!Number.isFinite(point.value) || time <= (this.#points.at(-1)?.time ?? -Infinity)) return undefined;
    this.#points.push(point);
    this.#prune(time);
    const level = median(this.#points.slice(-3).map(({ value }) => value));
    if (level >= this.limit && this.#canEvaluate()) {
      const began = this.#breach === undefined;
      this.#breach = { latest: time };
      return began ? this.#resolveAlarm(time) : undefined;
    }
    // A breach that recurs soon counts as the same breach.
    if (this.#breach !== undefined && time - this.#breach.latest > this.window / 4) this.#breach = undefined;
    if (this.#breach === undefined) this.#learn(level);
    return undefined;
  }

  series(): Series {
    return { signal: this.signal, points: this.#points, limit: this.limit, window: this.window };
  }

  /**
   * Records a prediction.
   * @returns whether it starts a new alarm
   */
  raise(detector: DetectorName, time: number): boolean {
    if (this.#alarm !== undefined) return false;
    this.#alarm = { detector, raised: time };
    return true;
  }

  /** An alarm without a breach within one window is a false alarm. */
  expire(time: number): PredictionOutcome | undefined {
    this.#prune(time);
    const alarm = this.#alarm;
    if (alarm === undefined || time - alarm.raised <= this.window) return undefined;
    this.#alarm = undefined;
    return { kind: "false-alarm", signal: this.signal, detector: alarm.detector, leadSeconds: null };
  }

  /** Drops the alarm after a remediation, because its true outcome is unknown. */
  withdraw(): void {
    this.#alarm = undefined;
  }

  /** A signal with a relative limit cannot be evaluated until its baseline is known. */
  #canEvaluate(): boolean {
    const known = signalLimits[this.signal].factor === undefined || this.baseline !== null;
    return known && this.#points.length >= 3;
  }

  #resolveAlarm(time: number): PredictionOutcome {
    const alarm = this.#alarm;
    this.#alarm = undefined;
    if (alarm === undefined) return { kind: "missed", signal: this.signal, detector: null, leadSeconds: null };
    const leadSeconds = time - alarm.raised;
    return { kind: "confirmed", signal: this.signal, detector: alarm.detector, leadSeconds };
  }

  #prune(time: number): void {
    const oldest = time - this.window;
    const first = this.#points.findIndex((point) => point.time >= oldest);
    if (first === -1) this.#points = [];
    else if (first > 0) this.#points.splice(0, first);
  }

  #learn(level: number): void {
    if (this.baseline === null) {
      if (this.#points.length >= minPoints) this.baseline = median(this.#points.map(({ value }) => value));
      return;
    }
    const weight = level <= 2 * this.baseline ? baselineWeight : unusualWeight;
    this.baseline += weight * (level - this.baseline);
  }
}

export type PredictorSettings = Pick<
  DetectionSettings,
  "confidenceThreshold" | "windowMilliseconds" | "threshold" | "trend" | "statistical" | "patterns"
>;

export interface PredictionRound {
  /** Predictions above the threshold, most confident first. At most one per signal and detector. */
  readonly predictions: readonly Prediction[];
  /** Predictions that started a new alarm. */
  readonly raised: readonly Prediction[];
  /** The highest confidence of any detector per signal, even if it is below the threshold. */
  readonly confidences: ReadonlyMap<SignalName, number>;
  readonly outcomes: readonly PredictionOutcome[];
}

export type Baselines = Partial<Record<SignalName, number>>;

export class Predictor {
  #settings: PredictorSettings;
  readonly #tracks: ReadonlyMap<SignalName, SignalTrack>;

  constructor(settings: PredictorSettings, baselines: Baselines = {}) {
    this.#settings = settings;
    const window = settings.windowMilliseconds / 1000;
    this.#tracks = new Map(signalNames.map((signal) => [signal, new SignalTrack(signal, window)]));
    for (const track of this.#tracks.values()) track.baseline = baselines[track.signal] ?? null;
  }

  update(settings: PredictorSettings): void {
    this.#settings = settings;
    for (const track of this.#tracks.values()) track.window = settings.windowMilliseconds / 1000;
  }

  baselines(): Baselines {
    return Object.fromEntries(
      [...this.#tracks].flatMap(([signal, { baseline }]) => (baseline === null ? [] : [[signal, baseline]])),
    );
  }

  /** Returns a signal's effective limit, which may depend on its baseline. */
  limit(signal: SignalName): number | undefined {
    return this.#tracks.get(signal)?.limit;
  }

  /**
   * Adds a sample.
   * @returns the prediction outcomes that it resolves
   */
  push({ values, elapsed }: TimedSample): readonly PredictionOutcome[] {
    return [...this.#tracks].flatMap(([signal, track]) => {
      const value = values[signal];
      return (value === null ? undefined : track.push({ time: elapsed / 1000, value })) ?? [];
    });
  }

  /**
   * Runs the detectors.
   * @param elapsed milliseconds on the samples' clock
   * @param at milliseconds since the epoch
   */
  round(elapsed: number, at: number): PredictionRound {
    const time = elapsed / 1000;
    const predictions: Prediction[] = [];
    const raised: Prediction[] = [];
    const confidences = new Map<SignalName, number>();
    const outcomes: PredictionOutcome[] = [];
    for (const [signal, track] of this.#tracks) {
      const expired = track.expire(time);
      if (expired !== undefined) outcomes.push(expired);
      for (const [detector, finding] of this.#findings(track)) {
        const { confidence, secondsLeft, reason } = finding;
        confidences.set(signal, Math.max(confidence, confidences.get(signal) ?? 0));
        if (confidence < this.#settings.confidenceThreshold) continue;
        const expectedAt = secondsLeft === null ? null : Math.round(at + secondsLeft * 1000);
        const prediction: Prediction = { signal, detector, confidence, at, expectedAt, reason };
        predictions.push(prediction);
        if (!track.isBreached && track.raise(detector, time)) raised.push(prediction);
      }
    }
    predictions.sort((left, right) => right.confidence - left.confidence);
    return { predictions, raised, confidences, outcomes };
  }

  /** Excludes a signal's alarm from evaluation after a remediation. */
  withdraw(signal: SignalName): void {
    this.#tracks.get(signal)?.withdraw();
  }

  *#findings(track: SignalTrack): Generator<readonly [DetectorName, DetectorFinding]> {
    const { trend, statistical, patterns, threshold } = this.#settings;
    const series = track.series();
    if (track.isBreached) {
      if (statistical) yield ["statistical", describeBreach(series)];
      return;
    }
    const found: readonly (readonly [DetectorName, DetectorFinding | undefined])[] = [
      ["trend", trend && !isCounter(series) ? detectTrend(series) : undefined],
      ["statistical", statistical && !isCounter(series) ? detectAnomaly(series, threshold) : undefined],
      ["pattern", patterns ? detectPattern(series) : undefined],
    ];
    for (const [detector, finding] of found) if (finding !== undefined) yield [detector, finding];
  }
}

/** Restarts are a count, so they have neither a trend nor a spread. */
function isCounter({ signal }: Series): boolean {
  return signal === "restarts";
}

function describeBreach({ signal, points, limit }: Series): DetectorFinding {
  const value = points.at(-1)?.value ?? limit;
  const reason = `${signal} is ${formatSignalValue(signal, value)} and has reached its limit of ${formatSignalValue(signal, limit)}`;
  return { confidence: 1, secondsLeft: null, reason };
}
