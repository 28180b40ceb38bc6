/** Resolved fault tolerance settings: durations in milliseconds, and flags combined with the master switch. */
import { parseDuration, type NodeConfig } from "@quorumkit/schema";

export type FaultToleranceSettings = ReturnType<typeof faultToleranceSettings>;

/** A healing strategy. Each has a flag in `fault_tolerance.self_healing`. */
export type Strategy = keyof FaultToleranceSettings["healing"]["strategies"];

export function faultToleranceSettings({ faultTolerance: options }: Pick<NodeConfig, "faultTolerance">) {
  const { enabled, selfHealing: healing, redundancy } = options;
  return {
    /** The master switch. If false, all features are disabled. */
    enabled,
    /** The keys are the labels of the `fault_tolerance_enabled` metric. */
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
