/** Fault tolerance metrics, common to all workloads. A node's `/metrics/fault-tolerance` serves only these. */
import { counter, gauge, histogram } from "./definition.ts";

/** Buckets for the duration of detection and decision rounds. */
const roundSeconds = [0.0001, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.5, 1] as const;

const healingSeconds = [0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300] as const;

/** Part of the node metrics. */
export const faultToleranceMetrics = {
  faultToleranceEnabled: gauge(
    "fault_tolerance_enabled",
    "1 if the feature is enabled, otherwise 0, by feature (circuit_breaker, predictive_detection, self_healing, redundancy, performance_tracking, config_adaptation).",
    ["feature"],
  ),
  healingAttempts: counter(
    "fault_tolerance_healing_attempts_total",
    "Self-healing attempts that this node started, by target.",
    ["target"],
  ),
  healingSuccesses: counter(
    "fault_tolerance_healing_successes_total",
    "Self-healing attempts after which the target was healthy again.",
    ["target"],
  ),
  healingSuccessRate: gauge(
    "fault_tolerance_healing_success_rate",
    "Fraction of self-healing attempts in the performance tracking window that succeeded; absent if there were none.",
  ),
  healingLatency: histogram(
    "fault_tolerance_healing_latency_seconds",
    "Duration of self-healing attempts, by target.",
    ["target"],
    healingSeconds,
  ),
  healingRefused: counter(
    "fault_tolerance_healing_refused_total",
    "Self-healing attempts that were due but skipped, by reason (budget, cooldown, quorum, attempts, switched-off).",
    ["reason"],
  ),
  recoveryTime: histogram(
    "fault_tolerance_recovery_time_seconds",
    "Time from the failure of a target until it was healthy again.",
    ["target"],
    healingSeconds,
  ),
  nodeFailures: counter(
    "fault_tolerance_node_failures_total",
    "Times that this node saw another node disappear or restart without a graceful shutdown.",
  ),
  healthScore: gauge(
    "fault_tolerance_health_score",
    "Health score of this node, from 0 to 1. Self-healing starts below self_healing.healing_threshold.",
  ),
  suspicion: gauge(
    "fault_tolerance_suspicion",
    "Phi accrual suspicion that a peer has failed, by node ID. The chance of a false positive is 10% at 1, and one in 100 million at 8.",
    ["peer"],
  ),
  predictions: counter(
    "fault_tolerance_predictions_total",
    "Failure predictions that reached the confidence threshold, by signal and detector (statistical, trend, pattern).",
    ["signal", "detector"],
  ),
  predictionConfidence: gauge(
    "fault_tolerance_prediction_confidence",
    "Highest confidence of any detector in the latest round that a signal is or will be at its limit, from 0 to 1; absent if unknown.",
    ["signal"],
  ),
  predictionOutcomes: counter(
    "fault_tolerance_prediction_outcomes_total",
    "Prediction results, by outcome (confirmed, false-alarm, and missed for failures that were not predicted).",
    ["outcome"],
  ),
  predictionAccuracy: gauge(
    "fault_tolerance_prediction_accuracy",
    "Fraction of the predictions evaluated in the performance tracking window that came true; absent before the first.",
  ),
  predictionLatency: histogram(
    "fault_tolerance_prediction_latency_seconds",
    "Duration of a prediction round.",
    [],
    roundSeconds,
  ),
  faultToleranceCpu: gauge(
    "fault_tolerance_cpu_usage_percent",
    "CPU usage of the node and its engine in the latest interval; 100 is one full core.",
  ),
  faultToleranceMemory: gauge("fault_tolerance_memory_usage_bytes", "Memory used by the node and its engine."),
  retries: counter(
    "fault_tolerance_retries_total",
    "Retries of requests to other nodes and to storage, by operation and outcome (succeeded, failed, over-budget).",
    ["operation", "outcome"],
  ),
  redundancyCopies: gauge(
    "fault_tolerance_redundancy_copies",
    "Available replicas of a critical component, by component (state).",
    ["component"],
  ),
  redundancyWanted: gauge(
    "fault_tolerance_redundancy_wanted",
    "Desired replicas of a critical component, by component.",
    ["component"],
  ),
  wantedGateways: gauge(
    "fault_tolerance_wanted_gateways",
    "Number of gateways recommended for the current load, as input for an autoscaler; 0 if self_healing.enable_scaling is false.",
  ),
  adaptations: counter(
    "fault_tolerance_adaptations_total",
    "Times that config adaptation changed an option, by option.",
    ["option"],
  ),
  adaptedValue: gauge(
    "fault_tolerance_adapted_value_seconds",
    "Effective value of an option that config adaptation can change, by option.",
    ["option"],
  ),
  recoveryConditions: gauge(
    "recovery_conditions",
    "1 if this node currently detects the condition in the cluster, otherwise 0.",
    ["condition"],
  ),
} as const;
