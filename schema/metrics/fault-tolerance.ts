/** Fault tolerance metrics, common to all workloads. A node's `/metrics/fault-tolerance` serves only these. */
import { counter, gauge, histogram } from "./definition.ts";

/** Buckets for the duration of detection and decision rounds. */
const roundSeconds = [0.0001, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.5, 1] as const;

const healingSeconds = [0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300] as const;

/** Part of the node metrics. */
export const faultToleranceMetrics = {
  faultToleranceEnabled: gauge(
    "fault_tolerance_enabled",
    "1 where this part of fault tolerance is on, by feature (circuit_breaker, predictive_detection, self_healing, redundancy, performance_tracking, config_adaptation), else 0.",
    ["feature"],
  ),
  healingAttempts: counter(
    "fault_tolerance_healing_attempts_total",
    "Times that the node began to heal a part of itself or of the cluster, by part.",
    ["target"],
  ),
  healingSuccesses: counter(
    "fault_tolerance_healing_successes_total",
    "Attempts after which the part was well again.",
    ["target"],
  ),
  healingSuccessRate: gauge(
    "fault_tolerance_healing_success_rate",
    "Successes among the attempts of the performance tracking window, 0 to 1; absent without an attempt.",
  ),
  healingLatency: histogram(
    "fault_tolerance_healing_latency_seconds",
    "Time that an attempt to heal took, by part.",
    ["target"],
    healingSeconds,
  ),
  healingRefused: counter(
    "fault_tolerance_healing_refused_total",
    "Attempts that were due and not made, by reason (budget, cooldown, quorum, attempts, switched-off).",
    ["reason"],
  ),
  recoveryTime: histogram(
    "fault_tolerance_recovery_time_seconds",
    "Time from a failure of a part until it was well again.",
    ["target"],
    healingSeconds,
  ),
  nodeFailures: counter(
    "fault_tolerance_node_failures_total",
    "Times that another node was gone or started anew without having left, as this node saw it.",
  ),
  healthScore: gauge(
    "fault_tolerance_health_score",
    "How well this node is, 0 to 1: below self_healing.healing_threshold it is healed.",
  ),
  suspicion: gauge(
    "fault_tolerance_suspicion",
    "Suspicion (phi) that another node is gone, by node id: 1 means wrong once in ten times, 8 once in a hundred million.",
    ["peer"],
  ),
  predictions: counter(
    "fault_tolerance_predictions_total",
    "Predictions of trouble that were confident enough, by signal and detector (statistical, trend, pattern).",
    ["signal", "detector"],
  ),
  predictionConfidence: gauge(
    "fault_tolerance_prediction_confidence",
    "Confidence of the latest round that a signal is in trouble or will be, 0 to 1, the highest of the detectors; absent while not known.",
    ["signal"],
  ),
  predictionOutcomes: counter(
    "fault_tolerance_prediction_outcomes_total",
    "What became of predictions, by outcome (confirmed, false-alarm) and of trouble that nobody had predicted (missed).",
    ["outcome"],
  ),
  predictionAccuracy: gauge(
    "fault_tolerance_prediction_accuracy",
    "Predictions that came true among those judged in the performance tracking window, 0 to 1; absent before the first.",
  ),
  predictionLatency: histogram(
    "fault_tolerance_prediction_latency_seconds",
    "Time that a round of predictions took.",
    [],
    roundSeconds,
  ),
  faultToleranceCpu: gauge(
    "fault_tolerance_cpu_usage_percent",
    "Processor time of the node and its engine in the latest interval, 100 is one core used in full.",
  ),
  faultToleranceMemory: gauge("fault_tolerance_memory_usage_bytes", "Memory in use by the node and its engine."),
  retries: counter(
    "fault_tolerance_retries_total",
    "Retries of calls to other nodes and storages, by operation and outcome (succeeded, failed, over-budget).",
    ["operation", "outcome"],
  ),
  redundancyCopies: gauge(
    "fault_tolerance_redundancy_copies",
    "Copies of a critical component that are there, by component (state).",
    ["component"],
  ),
  redundancyWanted: gauge(
    "fault_tolerance_redundancy_wanted",
    "Copies of a critical component that are wanted, by component.",
    ["component"],
  ),
  wantedGateways: gauge(
    "fault_tolerance_wanted_gateways",
    "Gateways that the load asks for, for whatever scales them; 0 where self_healing.enable_scaling is off.",
  ),
  adaptations: counter(
    "fault_tolerance_adaptations_total",
    "Times that config adaptation changed an option, by option.",
    ["option"],
  ),
  adaptedValue: gauge(
    "fault_tolerance_adapted_value_seconds",
    "Value in effect of an option that config adaptation may change, by option.",
    ["option"],
  ),
  recoveryConditions: gauge(
    "recovery_conditions",
    "1 while this condition is found on the cluster, as this node sees it, else 0.",
    ["condition"],
  ),
} as const;
