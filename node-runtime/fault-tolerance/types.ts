/**
 * What the parts of fault tolerance say to each other. The flow: signals -> detection -> predictions and
 * suspicions -> healing within the budget -> outcomes, which learning and adaptation take into account.
 */
import type { Logger } from "pino";
import type { Cluster } from "../cluster/cluster.ts";
import type { EngineCare } from "../cluster/engine-care.ts";
import type { EtcdCluster } from "../cluster/etcd-cluster.ts";
import type { ClusterEvent } from "../cluster/events/event.ts";
import type { EventLoopMonitor } from "../common/event-loop.ts";
import type { LiveConfig } from "../config/live-config.ts";
import type { LoadSampler } from "../load/sampler.ts";
import type { HealingMeter } from "../metrics/healing-meter.ts";
import type { Metrics } from "../metrics/metrics.ts";
import type { P2pView } from "../p2p/view.ts";
import type { Store } from "../store/store.ts";
import type { SupervisedEngine } from "../workloads/workload.ts";

/** What is measured of a node. Higher is worse for each of them. */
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

/**
 * The signals at one moment; null where one has no value then, or none since the sample before: a value that is told
 * twice would look steadier than it is.
 */
export interface SignalSample {
  /** Milliseconds since the epoch. */
  readonly at: number;
  readonly values: Readonly<Record<SignalName, number | null>>;
}

/** `statistical`: enable_statistical; `trend`: enable_ml_detection; `pattern`: enable_pattern_recognition. */
export type DetectorName = "statistical" | "trend" | "pattern";

/** Trouble that is there or comes. */
export interface Prediction {
  readonly signal: SignalName;
  readonly detector: DetectorName;
  /** 0 to 1; at least predictive_detection.confidence_threshold. */
  readonly confidence: number;
  /** Milliseconds since the epoch: when it was made, and when the trouble is expected (null: it is there). */
  readonly at: number;
  readonly expectedAt: number | null;
  /** One sentence with figures. */
  readonly reason: string;
}

/** How sure this node is that another is gone. */
export interface Suspicion {
  readonly nodeId: string;
  /** Phi: -log10 of the chance that it is wrong. */
  readonly phi: number;
  readonly suspected: boolean;
}

/** What detection knows now. From memory. */
export interface DetectionView {
  /** Predictions of the latest round, the most confident first. */
  readonly predictions: readonly Prediction[];
  readonly suspicions: readonly Suspicion[];
  /** Of the predictions judged in the performance tracking window; null before the first. */
  readonly accuracy: number | null;
  readonly confirmed: number;
  readonly falseAlarms: number;
  readonly missed: number;
  /** The latest sample; null before the first. */
  readonly sample: SignalSample | null;
  /** The latest round, milliseconds since the epoch; null before the first and while detection is off. */
  readonly lastRound: number | null;
}

/** Writes events of the cluster down; never fails. */
export type NoteEvent = (event: ClusterEvent) => void;

/** What holds the node's state. */
interface Engine {
  readonly cluster?: EtcdCluster;
  readonly care?: EngineCare | undefined;
  readonly pid: () => number | undefined;
}

/** What fault tolerance needs of the node. */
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
  /** Undefined until it is open. */
  readonly store: () => Store | undefined;
  readonly engine: () => Engine | undefined;
  /** Of a lone node too; undefined until the node has joined. */
  readonly cluster: () => Cluster | undefined;
  readonly engines: readonly SupervisedEngine[];
  /** Milliseconds since the epoch. */
  readonly now: () => number;
}
