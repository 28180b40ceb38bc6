/** Prometheus rules for quorumkit clusters as typed code, and their building blocks. */
export { type AlertGroup, type AlertName, alertRules, recordingRules, runbookBase } from "./alert-rules.ts";
export {
  absentTarget,
  type BurnKey,
  burnRateAlerts,
  burnThreshold,
  type BurnWindow,
  burnWindows,
  type Slo,
  /** @deprecated Use `Slo`. */
  type Slo as Objective,
  watchdog,
} from "./blocks.ts";
export {
  type AlertInput,
  alertInputOf,
  type AlertSpec,
  type BackupTargets,
  /** @deprecated Use `BackupTargets`. */
  type BackupTargets as BackupPromises,
  type FaultToleranceTargets,
  /** @deprecated Use `FaultToleranceTargets`. */
  type FaultToleranceTargets as FaultTolerancePromises,
} from "./input.ts";
export { type Inhibition, inhibitions } from "./inhibitions.ts";
export { type Matcher, type Matchers, promDuration, select } from "./promql.ts";
export { records } from "./recordings.ts";
export {
  type AlertDefinition,
  type AlertDefinitions,
  type AlertKey,
  type AlertRule,
  type RecordingRule,
  type RuleGroup,
  rulesYaml,
  severities,
  type Severity,
  type AlertMetadata,
  /** @deprecated Use `AlertMetadata`. */
  type AlertMetadata as Surroundings,
  wireGroups,
  writeAlerts,
} from "./rule.ts";
