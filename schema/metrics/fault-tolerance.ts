/** Fault tolerance metrics, common to all workloads. A node's `/metrics/fault-tolerance` serves only these. */
import type { MetricDefinition } from "./definition.ts";

/** Buckets for the duration of detection and decision rounds. */
const roundSeconds = [0.0001, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.5, 1] as const;

const healingSeconds = [0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300] as const;

/** Part of the node metrics. */
export const faultToleranceMetrics = {
  faultToleranceEnabled: {
    name: "fault_tolerance_enabled",
    type: "gauge",
    help: "1 where this part of fault tolerance is on, by feature (circuit_breaker, predictive_detection, self_healing, redundancy, performance_tracking, config_adaptation), else 0.",
    labels: ["feature"],
  },
  healingAttempts: {
    name: "fault_tolerance_healing_attempts_total",
    type: "counter",
    help: "Times that the node began to heal a part of itself or of the cluster, by part.",
    labels: ["target"],
  },
  healingSuccesses: {
    name: "fault_tolerance_healing_successes_total",
    type: "counter",
    help: "Attempts after which the part was well again.",
    labels: ["target"],
  },
  healingSuccessRate: {
    name: "fault_tolerance_healing_success_rate",
    type: "gauge",
    help: "Successes among the attempts of the performance tracking window, 0 to 1; absent without an attempt.",
    labels: [],
  },
  healingLatency: {
    name: "fault_tolerance_healing_latency_seconds",
    type: "histogram",
    help: "Time that an attempt to heal took, by part.",
    labels: ["target"],
    buckets: healingSeconds,
  },
  healingRefused: {
    name: "fault_tolerance_healing_refused_total",
    type: "counter",
    help: "Attempts that were due and not made, by reason (budget, cooldown, quorum, attempts, switched-off).",
    labels: ["reason"],
  },
  recoveryTime: {
    name: "fault_tolerance_recovery_time_seconds",
    type: "histogram",
    help: "Time from a failure of a part until it was well again.",
    labels: ["target"],
    buckets: healingSeconds,
  },
  nodeFailures: {
    name: "fault_tolerance_node_failures_total",
    type: "counter",
    help: "Times that another node was gone or started anew without having left, as this node saw it.",
    labels: [],
  },
  healthScore: {
    name: "fault_tolerance_health_score",
    type: "gauge",
    help: "How well this node is, 0 to 1: below self_healing.healing_threshold it is healed.",
    labels: [],
  },
  suspicion: {
    name: "fault_tolerance_suspicion",
    type: "gauge",
    help: "Suspicion (phi) that another node is gone, by node id: 1 means wrong once in ten times, 8 once in a hundred million.",
    labels: ["peer"],
  },
  predictions: {
    name: "fault_tolerance_predictions_total",
    type: "counter",
    help: "Predictions of trouble that were confident enough, by signal and detector (statistical, trend, pattern).",
    labels: ["signal", "detector"],
  },
  predictionConfidence: {
    name: "fault_tolerance_prediction_confidence",
    type: "gauge",
    help: "Confidence of the latest round that a signal is in trouble or will be, 0 to 1, the highest of the detectors; absent while not known.",
    labels: ["signal"],
  },
  predictionOutcomes: {
    name: "fault_tolerance_prediction_outcomes_total",
    type: "counter",
    help: "What became of predictions, by outcome (confirmed, false-alarm) and of trouble that nobody had predicted (missed).",
    labels: ["outcome"],
  },
  predictionAccuracy: {
    name: "fault_tolerance_prediction_accuracy",
    type: "gauge",
    help: "Predictions that came true among those judged in the performance tracking window, 0 to 1; absent before the first.",
    labels: [],
  },
  predictionLatency: {
    name: "fault_tolerance_prediction_latency_seconds",
    type: "histogram",
    help: "Time that a round of predictions took.",
    labels: [],
    buckets: roundSeconds,
  },
  faultToleranceCpu: {
    name: "fault_tolerance_cpu_usage_percent",
    type: "gauge",
    help: "Processor time of the node and its engine in the latest interval, 100 is one core used in full.",
    labels: [],
  },
  faultToleranceMemory: {
    name: "fault_tolerance_memory_usage_bytes",
    type: "gauge",
    help: "Memory in use by the node and its engine.",
    labels: [],
  },
  retries: {
    name: "fault_tolerance_retries_total",
    type: "counter",
    help: "Retries of calls to other nodes and storages, by operation and outcome (succeeded, failed, over-budget).",
    labels: ["operation", "outcome"],
  },
  redundancyCopies: {
    name: "fault_tolerance_redundancy_copies",
    type: "gauge",
    help: "Copies of a critical component that are there, by component (state).",
    labels: ["component"],
  },
  redundancyWanted: {
    name: "fault_tolerance_redundancy_wanted",
    type: "gauge",
    help: "Copies of a critical component that are wanted, by component.",
    labels: ["component"],
  },
  wantedGateways: {
    name: "fault_tolerance_wanted_gateways",
    type: "gauge",
    help: "Gateways that the load asks for, for whatever scales them; 0 where self_healing.enable_scaling is off.",
    labels: [],
  },
  adaptations: {
    name: "fault_tolerance_adaptations_total",
    type: "counter",
    help: "Times that config adaptation changed an option, by option.",
    labels: ["option"],
  },
  adaptedValue: {
    name: "fault_tolerance_adapted_value_seconds",
    type: "gauge",
    help: "Value in effect of an option that config adaptation may change, by option.",
    labels: ["option"],
  },
  recoveryConditions: {
    name: "recovery_conditions",
    type: "gauge",
    help: "1 while this condition is found on the cluster, as this node sees it, else 0.",
    labels: ["condition"],
  },
} as const satisfies Record<string, MetricDefinition>;
