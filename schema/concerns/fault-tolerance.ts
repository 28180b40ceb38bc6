/** Options for fault tolerance. All of them can be hot-reloaded. */
import { z } from "zod";
import { duration } from "../kit/duration.ts";
import { option, section } from "../kit/option.ts";

const ratio = () => z.number().min(0).max(1);
const toggle = (description: string) => option(z.boolean().default(true), { description, apply: "hot" });
const enabled = (feature: string) => toggle(`Turns ${feature} on.`);

const predictiveDetection = section(
  {
    title: "Predictive detection",
    description: "Notices trouble before it is a failure.",
  },
  {
    enabled: enabled("predictive detection"),
    confidenceThreshold: option(ratio().default(0.8), {
      description: "A prediction below this confidence is not acted on.",
      apply: "hot",
    }),
    predictionInterval: option(duration({ min: "1s", max: "5m" }).default("30s"), {
      description: "How often predictions are made.",
      apply: "hot",
    }),
    windowSize: option(duration({ min: "1m", max: "1h" }).default("5m"), {
      description: "How far back a prediction looks.",
      apply: "hot",
    }),
    threshold: option(ratio().default(0.7), {
      description: "How unusual a value must be to count as an anomaly.",
      apply: "hot",
    }),
    enableMlDetection: toggle("Uses the learned detectors."),
    enableStatistical: toggle("Uses the statistical detectors."),
    enablePatternRecognition: toggle("Uses the pattern detectors."),
  },
);

const selfHealing = section(
  { title: "Self-healing", description: "Mends what is found, within limits." },
  {
    enabled: enabled("self-healing"),
    healingThreshold: option(ratio().default(0.7), {
      description: "Health below which healing starts.",
      apply: "hot",
    }),
    healingInterval: option(duration({ min: "10s", max: "30m" }).default("1m"), {
      description: "Time between healing attempts. Should be at least 3x monitoring_interval.",
      apply: "hot",
    }),
    monitoringInterval: option(duration({ min: "1s", max: "5m" }).default("30s"), {
      description: "How often the system is looked at.",
      apply: "hot",
    }),
    learningInterval: option(duration({ min: "1m", max: "1h" }).default("5m"), {
      description: "How often the results of past healing are taken into account.",
      apply: "hot",
    }),
    serviceRestart: toggle("May restart a failing service."),
    resourceReallocation: toggle("May move resources between services."),
    loadRedistribution: toggle("May move load to other nodes."),
    enableLearning: toggle("Learns from past healing."),
    enablePredictive: toggle("Heals on predictions; needs predictive detection."),
    enableProactive: toggle("Heals before a threshold is reached."),
    enableFailover: toggle("May fail over by itself."),
    enableScaling: toggle("May ask for more gateways."),
  },
);

const redundancy = section(
  {
    title: "Redundancy",
    description: "How many copies of critical components are kept.",
  },
  {
    enabled: enabled("redundancy management"),
    defaultFactor: option(z.int().min(1).max(10).default(2), {
      description: "Copies by default.",
      unit: "copies",
      apply: "hot",
    }),
    maxFactor: option(z.int().min(1).max(20).default(5), {
      description: "Copies at most.",
      unit: "copies",
      apply: "hot",
    }),
    updateInterval: option(duration({ min: "1m", max: "1h" }).default("5m"), {
      description: "How often copies are counted and mended.",
      apply: "hot",
    }),
  },
);

const performanceTracking = section(
  { title: "Performance tracking", description: "Keeps figures to decide by." },
  {
    enabled: enabled("performance tracking"),
    windowSize: option(duration({ min: "1m", max: "1h" }).default("10m"), {
      description: "How far back figures are kept. At least 3x healing_interval.",
      apply: "hot",
    }),
  },
);

const configAdaptation = section(
  {
    title: "Config adaptation",
    description: "Tunes options inside their ranges.",
  },
  {
    enabled: enabled("config adaptation"),
    interval: option(duration({ min: "1m", max: "24h" }).default("15m"), {
      description: "How often options are tuned. Should be at least 10x healing_interval.",
      apply: "hot",
    }),
  },
);

export const faultTolerance = section(
  { title: "Fault tolerance", description: "Retries, breaker, detection, healing and redundancy." },
  {
    enabled: toggle("Master switch of fault tolerance."),
    retryAttempts: option(z.int().min(1).max(10).default(3), {
      description: "Attempts for one failed operation.",
      unit: "attempts",
      apply: "hot",
    }),
    retryDelay: option(duration({ min: "100ms", max: "30s" }).default("1s"), {
      description: "Wait before the first retry.",
      apply: "hot",
    }),
    healthCheckInterval: option(duration({ min: "5s", max: "10m" }).default("30s"), {
      description: "How often nodes are checked.",
      apply: "hot",
    }),
    recoveryTimeout: option(duration({ min: "30s", max: "30m" }).default("5m"), {
      description: "Time limit of a recovery.",
      apply: "hot",
    }),
    circuitBreakerEnabled: toggle("Stops calling what keeps failing."),
    checkpointInterval: option(duration({ min: "10s", max: "1h" }).default("1m"), {
      description: "How often the state is checkpointed.",
      apply: "hot",
    }),
    maxRetries: option(z.int().min(1).max(20).default(5), {
      description: "Retries after which an operation is given up.",
      unit: "retries",
      apply: "hot",
    }),
    retryBackoff: option(duration({ min: "100ms", max: "60s" }).default("2s"), {
      description: "Base of the exponential backoff.",
      apply: "hot",
    }),
    replicationFactor: option(z.int().min(1).max(5).default(2), {
      description: "Copies of critical data.",
      unit: "copies",
      apply: "hot",
    }),
    predictiveDetection: predictiveDetection.prefault({}),
    selfHealing: selfHealing.prefault({}),
    redundancy: redundancy.prefault({}),
    performanceTracking: performanceTracking.prefault({}),
    configAdaptation: configAdaptation.prefault({}),
  },
);
