/** The options that a disabled feature of fault tolerance ignores. */
import { snakeCase } from "../../kit/naming.ts";
import { type IgnoringMode, within } from "./mode.ts";

const base = "faultTolerance";

type Feature = "predictiveDetection" | "selfHealing" | "redundancy" | "configAdaptation";

/** Health reports and `quorumkit recover` read these too. */
const sharedHealingOptions = within(`${base}.selfHealing`, "healingThreshold", "healingInterval");

function whileDisabled(feature: Feature, options: readonly string[]): IgnoringMode {
  const name = snakeCase(feature);
  return {
    options: within(base, ...options),
    except: sharedHealingOptions,
    when: ({ faultTolerance }) => !faultTolerance[feature].enabled,
    because: `${name.replace("_", " ")} is disabled`,
    fix: `set fault_tolerance.${name}.enabled to true`,
  };
}

export const faultToleranceModes: readonly IgnoringMode[] = [
  {
    // Backups and workloads read the other options regardless of the switch.
    options: [
      ...within(base, "retryAttempts", "retryDelay", "checkpointInterval", "replicationFactor"),
      ...within(base, "predictiveDetection", "selfHealing", "performanceTracking", "configAdaptation"),
    ],
    except: sharedHealingOptions,
    when: ({ faultTolerance }) => !faultTolerance.enabled,
    because: "fault tolerance is disabled",
    fix: "set fault_tolerance.enabled to true",
  },
  whileDisabled("predictiveDetection", ["predictiveDetection"]),
  whileDisabled("selfHealing", ["selfHealing"]),
  whileDisabled("redundancy", ["redundancy.defaultFactor", "redundancy.maxFactor", "replicationFactor"]),
  whileDisabled("configAdaptation", ["configAdaptation"]),
  {
    options: [`${base}.selfHealing.learningInterval`],
    when: ({ faultTolerance }) => !faultTolerance.selfHealing.enableLearning,
    because: "self-healing does not learn",
    fix: "set fault_tolerance.self_healing.enable_learning to true",
  },
];
