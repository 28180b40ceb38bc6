/** Runs predictive detection: sampling, prediction rounds, peer suspicion, and accuracy tracking. */
import { type NodeConfig, parseDuration } from "@quorumkit/schema";
import { type DetectionView, type SignalName, signalNames } from "../types.ts";
import { type Baselines, type PredictionOutcome, Predictor, type PredictionRound } from "./predictor.ts";
import { SignalCollector, type SignalSources, type TimedSample } from "./signals.ts";
import { PeerFailureDetector, type SuspicionSources } from "./suspicions.ts";

/** Hot-reloadable. Durations are in milliseconds. */
export interface DetectionSettings {
  /** fault_tolerance.enabled and predictive_detection.enabled. */
  readonly enabled: boolean;
  readonly confidenceThreshold: number;
  readonly predictionMilliseconds: number;
  readonly windowMilliseconds: number;
  /** How anomalous a value must be, from 0 to 1. */
  readonly threshold: number;
  /** enable_ml_detection. */
  readonly trend: boolean;
  /** enable_statistical. */
  readonly statistical: boolean;
  /** enable_pattern_recognition. */
  readonly patterns: boolean;
  /** How long evaluated predictions count: performance_tracking.window_size. */
  readonly trackingMilliseconds: number;
}

export function detectionSettings({ faultTolerance }: Pick<NodeConfig, "faultTolerance">): DetectionSettings {
  const { enabled, predictiveDetection: detection, performanceTracking } = faultTolerance;
  return {
    enabled: enabled && detection.enabled,
    confidenceThreshold: detection.confidenceThreshold,
    predictionMilliseconds: parseDuration(detection.predictionInterval),
    windowMilliseconds: parseDuration(detection.windowSize),
    threshold: detection.threshold,
    trend: detection.enableMlDetection,
    statistical: detection.enableStatistical,
    patterns: detection.enablePatternRecognition,
    trackingMilliseconds: parseDuration(performanceTracking.windowSize),
  };
}

interface DetectionOptions {
  signals: SignalSources;
  suspicion: SuspicionSources;
  /**
   * Called after every round.
   * @param seconds duration of the round
   */
  onRound?: (round: PredictionRound, seconds: number) => void;
  /** Called with the outcome of an alarm, or for a problem that was missed. */
  onOutcome?: (outcome: PredictionOutcome) => void;
}

/** Enough outcomes per tracking window to compute the accuracy. */
const maxOutcomes = 1_000;

export class Detection {
  readonly collector: SignalCollector;
  readonly #options: DetectionOptions;
  readonly #suspicions: PeerFailureDetector;
  #settings: DetectionSettings | undefined;
  #predictor: Predictor | undefined;
  #baselines: Baselines = {};
  #timer: NodeJS.Timeout | undefined;
  #round: PredictionRound | undefined;
  #lastRound: number | null = null;
  #outcomes: { outcome: PredictionOutcome; elapsed: number }[] = [];

  /** Inactive until {@link update} enables it. */
  constructor(options: DetectionOptions) {
    this.#options = options;
    this.collector = new SignalCollector(options.signals);
    this.collector.onSample((sample) => {
      this.#addSample(sample);
    });
    this.#suspicions = new PeerFailureDetector(options.suspicion);
  }

  /** Applies the settings immediately. Disabling stops the timers and discards all state except the baselines. */
  update(settings: DetectionSettings): void {
    const before = this.#settings;
    this.#settings = settings;
    this.collector.update(settings);
    this.#suspicions.update(settings);
    if (!settings.enabled) {
      this.#disable();
      return;
    }
    if (this.#predictor === undefined) this.#predictor = new Predictor(settings, this.#baselines);
    else this.#predictor.update(settings);
    if (this.#timer !== undefined && before?.predictionMilliseconds === settings.predictionMilliseconds) return;
    clearInterval(this.#timer);
    this.#timer = setInterval(() => {
      this.round();
    }, settings.predictionMilliseconds).unref();
  }

  /** Runs a prediction round. Called by the timer and by tests. Returns undefined while disabled. */
  round(): PredictionRound | undefined {
    const { now, elapsed } = this.#options.signals;
    const begin = performance.now();
    const round = this.#predictor?.round(elapsed(), now());
    if (round === undefined) return undefined;
    this.#round = round;
    this.#lastRound = now();
    for (const outcome of round.outcomes) this.#recordOutcome(outcome);
    this.#options.onRound?.(round, (performance.now() - begin) / 1000);
    return round;
  }

  view(): DetectionView {
    this.#pruneOutcomes();
    const count = (kind: PredictionOutcome["kind"]): number =>
      this.#outcomes.filter(({ outcome }) => outcome.kind === kind).length;
    const [confirmed, falseAlarms] = [count("confirmed"), count("false-alarm")];
    return {
      predictions: this.#round?.predictions ?? [],
      suspicions: this.#suspicions.current(),
      accuracy: confirmed + falseAlarms === 0 ? null : confirmed / (confirmed + falseAlarms),
      confirmed,
      falseAlarms,
      missed: count("missed"),
      sample: this.collector.latest,
      lastRound: this.#lastRound,
    };
  }

  /** Returns a signal's effective limit, or undefined while detection is disabled. */
  limit(signal: SignalName): number | undefined {
    return this.#predictor?.limit(signal);
  }

  /** Returns the signal baselines to persist across restarts. */
  baselines(): Baselines {
    return this.#predictor?.baselines() ?? this.#baselines;
  }

  /** Call it before {@link update}. Ignores the signals that this release does not know. */
  restoreBaselines(saved: Baselines): void {
    for (const name of signalNames) if (saved[name] !== undefined) this.#baselines[name] = saved[name];
  }

  /** Excludes a signal's alarms from evaluation after a remediation, because their true outcome is unknown. */
  averted(signal: SignalName): void {
    this.#predictor?.withdraw(signal);
  }

  close(): void {
    this.#disable();
    this.#suspicions.close();
    this.collector.close();
  }

  #disable(): void {
    this.#baselines = this.baselines();
    clearInterval(this.#timer);
    this.#timer = undefined;
    this.#predictor = undefined;
    this.#round = undefined;
    this.#lastRound = null;
    this.#outcomes = [];
  }

  #addSample(sample: TimedSample): void {
    for (const outcome of this.#predictor?.push(sample) ?? []) this.#recordOutcome(outcome);
  }

  #recordOutcome(outcome: PredictionOutcome): void {
    this.#outcomes.push({ outcome, elapsed: this.#options.signals.elapsed() });
    if (this.#outcomes.length > maxOutcomes) this.#outcomes.shift();
    this.#options.onOutcome?.(outcome);
  }

  #pruneOutcomes(): void {
    const oldest = this.#options.signals.elapsed() - (this.#settings?.trackingMilliseconds ?? 0);
    this.#outcomes = this.#outcomes.filter(({ elapsed }) => elapsed >= oldest);
  }
}
