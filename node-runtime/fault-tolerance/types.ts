/**
 * Types shared within fault tolerance. Data flow: signals -> detection -> predictions and suspicions -> healing within the
 * budget -> outcomes, which feed learning and adaptation.
 */
import type { Logger } from "pino";
import type { Cluster } from "../cluster/cluster.ts";
import type { EtcdMaintenance } from "../cluster/etcd-maintenance.ts";
import type { EtcdCluster } from "../cluster/etcd-cluster.ts";
import type { EventLoopMonitor } from "../common/event-loop.ts";
import type { LiveConfig } from "../config/live-config.ts";
import type { LoadSampler } from "../load/sampler.ts";
import type { HealingMeter } from "../metrics/healing-meter.ts";
import type { Metrics } from "../metrics/metrics.ts";
import type { P2pView } from "../p2p/view.ts";
import type { Store } from "../store/store.ts";
import type { SupervisedEngine } from "../workloads/workload.ts";
import type { FaultToleranceSettings } from "./settings.ts";

/** The signals measured on a node. Higher is always worse. */
export const signalNames = [
  "latency_p95_ms",
  "error_share",
  "event_loop_delay_ms",
  "commit_p99_ms",
  "cpu_share",
  "memory_used_share",
  "disk_used_share",
  "quota_used_share",
  "follower_lag",
  "restarts",
] as const;
export type SignalName = (typeof signalNames)[number];

/** A value is null if the signal has no new measurement: a repeated value would make it look steadier than it is. */
export interface SignalSample {
  /** Milliseconds since the epoch. */
  readonly at: number;
  readonly values: Readonly<Record<SignalName, number | null>>;
}

/** `statistical`: enable_statistical; `trend`: enable_ml_detection; `pattern`: enable_pattern_recognition. */
export const detectorNames = ["statistical", "trend", "pattern"] as const;
export type DetectorName = (typeof detectorNames)[number];

/** A current or expected problem. */
export interface Prediction {
  readonly signal: SignalName;
  readonly detector: DetectorName;
  /** 0 to 1; at least predictive_detection.confidence_threshold. */
  readonly confidence: number;
  /** Milliseconds since the epoch: when it was predicted, and when the problem is expected (null if already present). */
  readonly at: number;
  readonly expectedAt: number | null;
  /** One sentence with numbers. */
  readonly reason: string;
}

/** This node's confidence that a peer has failed. */
export interface Suspicion {
  readonly nodeId: string;
  /** Phi: -log10 of the probability that the suspicion is wrong. */
  readonly phi: number;
  readonly suspected: boolean;
}

/** The current in-memory state of detection. */
export interface DetectionView {
  /** Predictions of the latest round, most confident first. */
  readonly predictions: readonly Prediction[];
  readonly suspicions: readonly Suspicion[];
  /** Accuracy of the predictions evaluated in the performance tracking window; null before the first. */
  readonly accuracy: number | null;
  readonly confirmed: number;
  readonly falseAlarms: number;
  readonly missed: number;
  /** The latest sample; null before the first. */
  readonly sample: SignalSample | null;
  /** Time of the latest round in milliseconds since the epoch; null before the first and while detection is disabled. */
  readonly lastRound: number | null;
}

interface Engine {
  readonly cluster?: EtcdCluster;
  readonly maintenance?: EtcdMaintenance | undefined;
  readonly pid: () => number | undefined;
}

export interface FaultToleranceSources {
  readonly nodeId: string;
  readonly dataDirectory: string;
  readonly config: LiveConfig;
  readonly metrics: Metrics;
  readonly meter: HealingMeter;
  readonly log: Logger;
  readonly loop: Pick<EventLoopMonitor, "delay">;
  readonly load: Pick<LoadSampler, "samples">;
  readonly p2p: P2pView;
  readonly restartP2p: (signal: AbortSignal) => Promise<void>;
  /** Undefined until the store is open. */
  readonly store: () => Store | undefined;
  readonly engine: () => Engine | undefined;
  /** Also set on a single node. Undefined until the node has joined. */
  readonly cluster: () => Cluster | undefined;
  readonly engines: readonly SupervisedEngine[];
  /** Milliseconds since the epoch. */
  readonly now: () => number;
}

/** What the parts of fault tolerance share. */
export interface FaultToleranceContext extends FaultToleranceSources {
  /** Follows reloads and config adaptation. */
  readonly settings: () => FaultToleranceSettings;
  /** Milliseconds of a monotonic clock. */
  readonly elapsed: () => number;
}
