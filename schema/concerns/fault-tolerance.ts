/** Options for fault tolerance. All of them can be hot-reloaded. */
import * as z from "zod";
import { duration } from "../kit/duration.ts";
import { option, section } from "../kit/option.ts";
import { weakens, type ImpactDeclaration } from "../kit/impact.ts";
import { disabled, lowered } from "../kit/triggers.ts";

const ratio = () => z.number().min(0).max(1);
const toggle = (description: string, impact: ImpactDeclaration) =>
  option(z.boolean().default(true), { description, apply: "hot", impact });
const enabled = (feature: string, impact: ImpactDeclaration) => toggle(`Enables ${feature}.`, impact);

const predictiveDetection = section(
  {
    title: "Predictive detection",
    description: "Predicts failures from a node's own metrics before they occur.",
  },
  {
    enabled: enabled("predictive detection", "none"),
    confidenceThreshold: option(ratio().default(0.8), {
      description: "Minimum confidence of a prediction. Predictions with a lower confidence are ignored.",
      apply: "hot",
      impact: "none",
    }),
    predictionInterval: option(duration({ min: "1s", max: "5m" }).default("30s"), {
      description: "Time between two prediction rounds.",
      apply: "hot",
      impact: "none",
    }),
    windowSize: option(duration({ min: "1m", max: "1h" }).default("5m"), {
      description: "Length of the metric history that predictions are based on.",
      apply: "hot",
      impact: "none",
    }),
    threshold: option(ratio().default(0.7), {
      description:
        "Anomaly threshold of the statistical detector. The higher it is, the further a value must deviate from the mean.",
      apply: "hot",
      impact: "none",
    }),
    enableMlDetection: toggle("Enables the trend detector, which extrapolates rising metrics.", "none"),
    enableStatistical: toggle("Enables the statistical detector, which finds outliers by their z-score.", "none"),
    enablePatternRecognition: toggle(
      "Enables the pattern detector, which finds flapping, leaks and repeated restarts.",
      "none",
    ),
  },
);

const selfHealing = section(
  { title: "Self-healing", description: "Repairs detected problems automatically, within safety limits." },
  {
    enabled: enabled("self-healing", weakens(disabled, "self-healing")),
    healingThreshold: option(ratio().default(0.7), {
      description: "Health score below which self-healing starts.",
      apply: "hot",
      impact: "none",
    }),
    healingInterval: option(duration({ min: "10s", max: "30m" }).default("1m"), {
      description: "Time between healing attempts. Should be at least 3x monitoring_interval.",
      apply: "hot",
      impact: "none",
    }),
    monitoringInterval: option(duration({ min: "1s", max: "5m" }).default("30s"), {
      description: "Time between the health checks of self-healing.",
      apply: "hot",
      impact: "none",
    }),
    learningInterval: option(duration({ min: "1m", max: "1h" }).default("5m"), {
      description: "How often self-healing reviews the results of its past actions.",
      apply: "hot",
      impact: "none",
    }),
    serviceRestart: toggle(
      "Allows self-healing to restart a failing service, such as etcd or the libp2p host.",
      weakens(disabled, "fault tolerance"),
    ),
    resourceReallocation: toggle(
      "Allows self-healing to free resources: reclaim disk space, compact, defragment and collect garbage.",
      "none",
    ),
    loadRedistribution: toggle(
      "Allows self-healing to move load to other nodes by transferring the leadership.",
      "none",
    ),
    enableLearning: toggle("Lets self-healing take the results of its past actions into account.", "none"),
    enablePredictive: toggle("Lets self-healing act on predicted failures. Requires predictive detection.", "none"),
    enableProactive: toggle("Lets self-healing act before a threshold is reached.", "none"),
    enableFailover: toggle(
      "Allows self-healing to fail over to a different leader.",
      weakens(disabled, "fault tolerance"),
    ),
    enableScaling: toggle(
      "Allows self-healing to recommend more gateways, through the metric fault_tolerance_wanted_gateways.",
      "none",
    ),
  },
);

const redundancy = section(
  {
    title: "Redundancy",
    description: "The number of replicas of critical components, such as the state and models.",
  },
  {
    enabled: enabled("redundancy management", weakens(disabled, "redundancy")),
    defaultFactor: option(z.int().min(1).max(10).default(2), {
      description: "Default number of replicas of a critical component.",
      unit: "copies",
      apply: "hot",
      impact: weakens(lowered, "redundancy"),
    }),
    maxFactor: option(z.int().min(1).max(20).default(5), {
      description: "Maximum number of replicas of a critical component.",
      unit: "copies",
      apply: "hot",
      impact: weakens(lowered, "redundancy"),
    }),
    updateInterval: option(duration({ min: "1m", max: "1h" }).default("5m"), {
      description: "How often replicas are counted and repaired.",
      apply: "hot",
      impact: "none",
    }),
  },
);

const performanceTracking = section(
  {
    title: "Performance tracking",
    description: "Records recent results, such as the healing success rate, as a basis for automatic decisions.",
  },
  {
    enabled: enabled("performance tracking", "none"),
    windowSize: option(duration({ min: "1m", max: "1h" }).default("10m"), {
      description: "How long performance data is kept. Must be at least 3x self_healing.healing_interval.",
      apply: "hot",
      impact: "none",
    }),
  },
);

const configAdaptation = section(
  {
    title: "Config adaptation",
    description:
      "Tunes options automatically, within their allowed ranges. Only a change in response to a problem writes a cluster event.",
  },
  {
    enabled: enabled("config adaptation", "none"),
    interval: option(duration({ min: "1m", max: "24h" }).default("15m"), {
      description: "How often options are tuned. Should be at least 10x self_healing.healing_interval.",
      apply: "hot",
      impact: "none",
    }),
  },
);

export const faultTolerance = section(
  {
    title: "Fault tolerance",
    description: "Retries, circuit breakers, predictive detection, self-healing and redundancy.",
  },
  {
    enabled: toggle(
      "Enables predictive detection, self-healing, performance tracking and config adaptation.",
      weakens(disabled, "fault tolerance"),
    ),
    retryAttempts: option(z.int().min(1).max(10).default(3), {
      description:
        "Maximum number of retries of a failed foreground operation, such as a client request. It also limits consecutive healing attempts.",
      unit: "attempts",
      apply: "hot",
      impact: "none",
    }),
    retryDelay: option(duration({ min: "100ms", max: "30s" }).default("1s"), {
      description: "Delay before the first retry of a foreground operation.",
      apply: "hot",
      impact: "none",
    }),
    healthCheckInterval: option(duration({ min: "5s", max: "10m" }).default("30s"), {
      description: "Time between health checks, for example of model servers.",
      apply: "hot",
      impact: "none",
    }),
    recoveryTimeout: option(duration({ min: "30s", max: "30m" }).default("5m"), {
      description:
        "Timeout of a recovery action. Self-healing also waits this long before it repeats an action that did not help for long.",
      apply: "hot",
      impact: "none",
    }),
    circuitBreakerEnabled: toggle(
      "Enables circuit breakers, which stop requests to a node or backend that keeps failing.",
      "none",
    ),
    checkpointInterval: option(duration({ min: "10s", max: "1h" }).default("1m"), {
      description:
        "How often the node saves its learned state, such as baselines and healing results. This is unrelated to recovery.checkpoint_interval.",
      apply: "hot",
      impact: "none",
    }),
    maxRetries: option(z.int().min(1).max(20).default(5), {
      description: "Maximum number of retries of a failed background operation, such as a backup upload.",
      unit: "retries",
      apply: "hot",
      impact: "none",
    }),
    retryBackoff: option(duration({ min: "100ms", max: "60s" }).default("2s"), {
      description: "Base delay of the exponential backoff between retries of a background operation.",
      apply: "hot",
      impact: "none",
    }),
    replicationFactor: option(z.int().min(1).max(5).default(2), {
      description: "Desired number of replicas of critical data.",
      unit: "copies",
      apply: "hot",
      impact: weakens(lowered, "redundancy"),
    }),
    predictiveDetection: predictiveDetection.prefault({}),
    selfHealing: selfHealing.prefault({}),
    redundancy: redundancy.prefault({}),
    performanceTracking: performanceTracking.prefault({}),
    configAdaptation: configAdaptation.prefault({}),
  },
);
