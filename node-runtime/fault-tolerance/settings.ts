/** Resolved fault tolerance settings: durations in milliseconds, and flags combined with the master switch. */
import { parseDuration, type NodeConfig } from "@quorumkit/schema";

/** Healing strategies. Each has a flag in `fault_tolerance.self_healing`. */
export const strategies = [
  "service_restart",
  "resource_reallocation",
  "load_redistribution",
  "failover",
  "scaling",
] as const;
export type Strategy = (typeof strategies)[number];

/** Features that can be toggled, as labelled in the `fault_tolerance_enabled` metric. */
export const features = [
  "circuit_breaker",
  "predictive_detection",
  "self_healing",
  "redundancy",
  "performance_tracking",
  "config_adaptation",
] as const;
export type Feature = (typeof features)[number];

/** Durations are in milliseconds. */
export interface FaultToleranceSettings {
  /** The master switch. If false, all features are disabled. */
  readonly enabled: boolean;
  readonly features: Readonly<Record<Feature, boolean>>;
  readonly retries: {
    readonly foreground: { readonly retries: number; readonly delay: number };
    readonly background: { readonly retries: number; readonly delay: number };
  };
  readonly recoveryTimeout: number;
  readonly checkpointInterval: number;
  readonly replicationFactor: number;
  readonly healing: {
    readonly threshold: number;
    readonly interval: number;
    readonly monitoringInterval: number;
    readonly learningInterval: number;
    readonly strategies: Readonly<Record<Strategy, boolean>>;
    readonly learning: boolean;
    readonly predictive: boolean;
    readonly proactive: boolean;
  };
  readonly redundancy: { readonly defaultFactor: number; readonly maxFactor: number; readonly updateInterval: number };
  readonly trackingWindow: number;
  readonly adaptationInterval: number;
}

export function faultToleranceSettings({
  faultTolerance: options,
}: Pick<NodeConfig, "faultTolerance">): FaultToleranceSettings {
  const { enabled, selfHealing: healing, redundancy } = options;
  return {
    enabled,
    features: {
      circuit_breaker: enabled && options.circuitBreakerEnabled,
      predictive_detection: enabled && options.predictiveDetection.enabled,
      self_healing: enabled && healing.enabled,
      redundancy: enabled && redundancy.enabled,
      performance_tracking: enabled && options.performanceTracking.enabled,
      config_adaptation: enabled && options.configAdaptation.enabled,
    },
    retries: {
      foreground: { retries: enabled ? options.retryAttempts : 0, delay: parseDuration(options.retryDelay) },
      background: { retries: enabled ? options.maxRetries : 0, delay: parseDuration(options.retryBackoff) },
    },
    recoveryTimeout: parseDuration(options.recoveryTimeout),
    checkpointInterval: parseDuration(options.checkpointInterval),
    replicationFactor: options.replicationFactor,
    healing: {
      threshold: healing.healingThreshold,
      interval: parseDuration(healing.healingInterval),
      monitoringInterval: parseDuration(healing.monitoringInterval),
      learningInterval: parseDuration(healing.learningInterval),
      strategies: {
        service_restart: healing.serviceRestart,
        resource_reallocation: healing.resourceReallocation,
        load_redistribution: healing.loadRedistribution,
        failover: healing.enableFailover,
        scaling: healing.enableScaling,
      },
      learning: healing.enableLearning,
      predictive: healing.enablePredictive,
      proactive: healing.enableProactive,
    },
    redundancy: {
      defaultFactor: redundancy.defaultFactor,
      maxFactor: redundancy.maxFactor,
      updateInterval: parseDuration(redundancy.updateInterval),
    },
    trackingWindow: parseDuration(options.performanceTracking.windowSize),
    adaptationInterval: parseDuration(options.configAdaptation.interval),
  };
}
