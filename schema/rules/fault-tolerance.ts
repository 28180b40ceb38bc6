/** Validation rules between fault tolerance options. Rules that common presets violate are only warnings. */
import { environmentPresets } from "../presets/environments.ts";
import { parseDuration } from "../kit/duration.ts";
import { wirePath } from "../kit/naming.ts";
import { mapAt } from "../kit/maps.ts";
import { valueAt } from "../kit/problems.ts";
import type { SharedConfig } from "../sections.ts";
import { type Rule, type Violation, violationIf } from "./rule.ts";

const base = "faultTolerance";

type DurationPath = [
  section: "performanceTracking" | "predictiveDetection" | "selfHealing" | "configAdaptation",
  option: string,
];

interface MinimumRatio {
  longer: DurationPath;
  factor: number;
  shorter: DurationPath;
  message: string;
}

/** Returns a check of `longer >= factor x shorter` for two durations. It applies if the sections of both are enabled. */
function atLeast({ longer, factor, shorter, message }: MinimumRatio) {
  return ({ faultTolerance }: SharedConfig): Violation[] => {
    const enabled = faultTolerance.enabled && faultTolerance[longer[0]].enabled && faultTolerance[shorter[0]].enabled;
    const read = (path: DurationPath) => valueAt(faultTolerance, path) as string;
    return violationIf(enabled && parseDuration(read(longer)) < factor * parseDuration(read(shorter)), {
      path: [base, ...longer].join("."),
      message,
      want: `at least ${factor}x ${wirePath(shorter)} (${read(shorter)})`,
    });
  };
}

/** A node's config does not say which values came from a preset, and several presets have a ratio of 2. */
function hasPresetIntervals({ faultTolerance: { selfHealing } }: SharedConfig): boolean {
  return Object.values(environmentPresets).some((preset) => {
    const { healing_interval: healing, monitoring_interval: monitoring } = mapAt(
      preset,
      "fault_tolerance",
      "self_healing",
    );
    return healing === selfHealing.healingInterval && monitoring === selfHealing.monitoringInterval;
  });
}

export const faultToleranceRules: readonly Rule<SharedConfig>[] = [
  {
    id: "predictive-healing-needs-detection",
    severity: "error",
    description: "If self-healing is enabled, enable_predictive requires predictive detection.",
    reads: [`${base}.enabled`, `${base}.selfHealing`, `${base}.predictiveDetection.enabled`],
    check: ({ faultTolerance: tolerance }) =>
      violationIf(
        tolerance.enabled &&
          tolerance.selfHealing.enabled &&
          tolerance.selfHealing.enablePredictive &&
          !tolerance.predictiveDetection.enabled,
        {
          path: `${base}.predictiveDetection.enabled`,
          message: "predictive self-healing requires predictive detection to be enabled",
          want: "true, or self_healing.enable_predictive: false",
        },
      ),
    counterexample: { fault_tolerance: { predictive_detection: { enabled: false } } },
  },
  {
    id: "tracking-window-at-least-three-healing-intervals",
    severity: "error",
    description: "The performance tracking window must be at least 3x healing_interval.",
    reads: [`${base}.enabled`, `${base}.performanceTracking`, `${base}.selfHealing`],
    check: atLeast({
      longer: ["performanceTracking", "windowSize"],
      factor: 3,
      shorter: ["selfHealing", "healingInterval"],
      message: "performance tracking window size must be at least 3x healing interval",
    }),
    counterexample: { fault_tolerance: { performance_tracking: { window_size: "2m" } } },
  },
  {
    id: "healing-at-least-three-monitoring-intervals",
    severity: "warning",
    description: "healing_interval should be at least 3x monitoring_interval, unless both have the values of a preset.",
    reads: [`${base}.enabled`, `${base}.selfHealing`],
    check: (config) =>
      hasPresetIntervals(config)
        ? []
        : atLeast({
            longer: ["selfHealing", "healingInterval"],
            factor: 3,
            shorter: ["selfHealing", "monitoringInterval"],
            message: "healing_interval should be at least 3x monitoring_interval",
          })(config),
    counterexample: { fault_tolerance: { self_healing: { healing_interval: "50s", monitoring_interval: "25s" } } },
  },
  {
    id: "detection-window-at-least-three-healing-intervals",
    severity: "warning",
    description: "The window of predictive detection should be at least 3x healing_interval.",
    reads: [`${base}.enabled`, `${base}.selfHealing`, `${base}.predictiveDetection`],
    check: atLeast({
      longer: ["predictiveDetection", "windowSize"],
      factor: 3,
      shorter: ["selfHealing", "healingInterval"],
      message: "window_size should be at least 3x healing_interval for predictive detection",
    }),
    counterexample: { fault_tolerance: { predictive_detection: { window_size: "2m" } } },
  },
  {
    id: "prediction-at-most-healing-interval",
    severity: "warning",
    description: "prediction_interval should be at most healing_interval.",
    reads: [`${base}.enabled`, `${base}.selfHealing`, `${base}.predictiveDetection`],
    check: atLeast({
      longer: ["selfHealing", "healingInterval"],
      factor: 1,
      shorter: ["predictiveDetection", "predictionInterval"],
      message: "prediction_interval should be at most healing_interval for effective prediction",
    }),
    counterexample: { fault_tolerance: { predictive_detection: { prediction_interval: "90s" } } },
  },
  {
    id: "adaptation-at-least-ten-healing-intervals",
    severity: "warning",
    description: "config_adaptation.interval should be at least 10x healing_interval.",
    reads: [`${base}.enabled`, `${base}.selfHealing`, `${base}.configAdaptation`],
    check: atLeast({
      longer: ["configAdaptation", "interval"],
      factor: 10,
      shorter: ["selfHealing", "healingInterval"],
      message: "config_adaptation.interval should be at least 10x healing_interval for stability",
    }),
    counterexample: { fault_tolerance: { config_adaptation: { interval: "5m" } } },
  },
];
