/** Runs predictive detection: sampling, prediction rounds, peer suspicion, and accuracy tracking. */
import { type NodeConfig, parseDuration, quotaOf } from "@quorumkit/schema";
import { Loop } from "../../common/loop.ts";
import { type DetectionView, type SignalName, signalNames, type FaultToleranceContext } from "../types.ts";
import type { Reporter } from "../reports.ts";
import { type Baselines, type PredictionOutcome, Predictor, type PredictionRound } from "./predictor.ts";
import { SignalCollector, type SignalSources } from "./signals.ts";
import { PeerFailureDetector, type SuspicionSources, getHeartbeats } from "./suspicions.ts";

/** Hot-reloadable. Durations are in milliseconds. */
export type DetectionSettings = ReturnType<typeof detectionSettings>;

export function detectionSettings({ faultTolerance }: Pick<NodeConfig, "faultTolerance">) {
  const { enabled, predictiveDetection: detection, performanceTracking } = faultTolerance;
  return {
    enabled: enabled && detection.enabled,
    confidenceThreshold: detection.confidenceThreshold,
    predictionMilliseconds: parseDuration(detection.predictionInterval),
    windowMilliseconds: parseDuration(detection.windowSize),
    /** How anomalous a value must be, from 0 to 1. */
    threshold: detection.threshold,
    trend: detection.enableMlDetection,
    statistical: detection.enableStatistical,
    patterns: detection.enablePatternRecognition,
    /** How long evaluated predictions count. */
    trackingMilliseconds: parseDuration(performanceTracking.windowSize),
  };
}

interface DetectionSources {
  signals: SignalSources;
  suspicion: SuspicionSources;
}

export function getDetectionSources(context: FaultToleranceContext): DetectionSources {
  const { nodeId, engine, config, p2p, elapsed } = context;
  const latestPoll = () => engine()?.cluster?.latestPoll;
  return {
    signals: {
      ...context,
      latestPoll,
      enginePid: () => engine()?.pid(),
      plannedRestarts: () => engine()?.maintenance?.plannedRestarts ?? 0,
      quotaBytes: () => (engine()?.maintenance === undefined ? null : quotaOf(config.current)),
    },
    suspicion: {
      peers: () =>
        (engine()?.cluster?.nodes() ?? []).flatMap(({ nodeId: id, member, presence }) =>
          // Do not suspect nodes that are stopping or have not started yet.
          id === nodeId || presence?.stopping === true || (member?.started !== true && presence === null) ? [] : [id],
        ),
      heartbeats: () => getHeartbeats(latestPoll(), p2p.peersLoad()),
      elapsed,
    },
  };
}

interface DetectionOptions extends DetectionSources {
  reporter: Pick<Reporter, "predictionRound" | "predictionOutcome">;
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
  #loop: Loop | undefined;
  #round: PredictionRound | undefined;
  #lastRound: number | null = null;
  #outcomes: { outcome: PredictionOutcome; elapsed: number }[] = [];

  /** Inactive until {@link update} enables it. */
  constructor(options: DetectionOptions) {
    this.#options = options;
    this.collector = new SignalCollector(options.signals, (sample) => {
      for (const outcome of this.#predictor?.push(sample) ?? []) this.#recordOutcome(outcome);
    });
    this.#suspicions = new PeerFailureDetector(options.suspicion);
  }

  /** Applies the settings immediately. Disabling stops the loops and discards all state except the baselines. */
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
    if (this.#loop !== undefined && before?.predictionMilliseconds === settings.predictionMilliseconds) return;
    void this.#loop?.close();
    this.#loop = Loop.every(settings.predictionMilliseconds, () => {
      this.round();
    });
  }

  /** Runs a prediction round. Called by the loop and by tests. Returns undefined while disabled. */
  round(): PredictionRound | undefined {
    const { now, elapsed } = this.#options.signals;
    const begin = performance.now();
    const round = this.#predictor?.round(elapsed(), now());
    if (round === undefined) return undefined;
    this.#round = round;
    this.#lastRound = now();
    for (const outcome of round.outcomes) this.#recordOutcome(outcome);
    this.#options.reporter.predictionRound(round, (performance.now() - begin) / 1000);
    return round;
  }

  view(): DetectionView {
    this.#pruneOutcomes();
    const count = (kind: PredictionOutcome["kind"]): number =>
      this.#outcomes.filter(({ outcome }) => outcome.kind === kind).length;
    const confirmed = count("confirmed");
    const falseAlarms = count("false-alarm");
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
    void this.#loop?.close();
    this.#loop = undefined;
    this.#predictor = undefined;
    this.#round = undefined;
    this.#lastRound = null;
    this.#outcomes = [];
  }

  #recordOutcome(outcome: PredictionOutcome): void {
    this.#outcomes.push({ outcome, elapsed: this.#options.signals.elapsed() });
    if (this.#outcomes.length > maxOutcomes) this.#outcomes.shift();
    this.#options.reporter.predictionOutcome(outcome);
  }

  #pruneOutcomes(): void {
    const oldest = this.#options.signals.elapsed() - (this.#settings?.trackingMilliseconds ?? 0);
    this.#outcomes = this.#outcomes.filter(({ elapsed }) => elapsed >= oldest);
  }
}
