/** Runs predictive detection: sampling, prediction rounds, peer suspicion, and accuracy tracking. */
import { type NodeConfig, parseDuration } from "@quorumkit/schema";
import type { DetectionView, SignalName } from "../types.ts";
import { type Baselines, type Outcome, Predictor, type Round } from "./predictor.ts";
import { SignalCollector, type SignalSources, type TimedSample } from "./signals.ts";
import { Suspicions, type SuspicionSources } from "./suspicions.ts";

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
  /** Called after every round. @param seconds duration of the round */
  onRound?: (round: Round, seconds: number) => void;
  /** Called with the outcome of an alarm, or for a problem that was missed. */
  onOutcome?: (outcome: Outcome) => void;
  /** The result of {@link Detection.baselines} from before a restart. */
  baselines?: Baselines;
}

/** Enough outcomes per tracking window to compute the accuracy. */
const rememberedOutcomes = 1_000;

export class Detection {
  readonly collector: SignalCollector;
  readonly #options: DetectionOptions;
  readonly #suspicions: Suspicions;
  #settings: DetectionSettings | undefined;
  #predictor: Predictor | undefined;
  #baselines: Baselines;
  #timer: NodeJS.Timeout | undefined;
  #round: Round | undefined;
  #lastRound: number | null = null;
  #judged: { outcome: Outcome; elapsed: number }[] = [];

  /** Inactive until {@link update} enables it. */
  constructor(options: DetectionOptions) {
    this.#options = options;
    this.#baselines = options.baselines ?? {};
    this.collector = new SignalCollector(options.signals);
    this.collector.onSample((sample) => {
      this.#take(sample);
    });
    this.#suspicions = new Suspicions(options.suspicion);
  }

  /** Applies the settings immediately. Disabling stops the timers and discards all state except the baselines. */
  update(settings: DetectionSettings): void {
    const before = this.#settings;
    this.#settings = settings;
    this.collector.update(settings);
    this.#suspicions.update(settings);
    if (!settings.enabled) {
      this.#switchOff();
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
  round(): Round | undefined {
    const { now, elapsed } = this.#options.signals;
    const begin = performance.now();
    const round = this.#predictor?.round(elapsed(), now());
    if (round === undefined) return undefined;
    this.#round = round;
    this.#lastRound = now();
    for (const outcome of round.outcomes) this.#judge(outcome);
    this.#options.onRound?.(round, (performance.now() - begin) / 1000);
    return round;
  }

  view(): DetectionView {
    this.#forget();
    const count = (kind: Outcome["kind"]): number => this.#judged.filter(({ outcome }) => outcome.kind === kind).length;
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

  /** Excludes a signal's alarms from evaluation after a remediation, because their true outcome is unknown. */
  averted(signal: SignalName): void {
    this.#predictor?.withdraw(signal);
  }

  close(): void {
    this.#switchOff();
    this.#suspicions.close();
    this.collector.close();
  }

  #switchOff(): void {
    this.#baselines = this.baselines();
    clearInterval(this.#timer);
    this.#timer = undefined;
    this.#predictor = undefined;
    this.#round = undefined;
    this.#lastRound = null;
    this.#judged = [];
  }

  #take(sample: TimedSample): void {
    for (const outcome of this.#predictor?.push(sample) ?? []) this.#judge(outcome);
  }

  #judge(outcome: Outcome): void {
    this.#judged.push({ outcome, elapsed: this.#options.signals.elapsed() });
    if (this.#judged.length > rememberedOutcomes) this.#judged.shift();
    this.#options.onOutcome?.(outcome);
  }

  #forget(): void {
    const oldest = this.#options.signals.elapsed() - (this.#settings?.trackingMilliseconds ?? 0);
    this.#judged = this.#judged.filter(({ elapsed }) => elapsed >= oldest);
  }
}
