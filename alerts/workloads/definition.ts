/** A workload's contribution to the Prometheus and Alertmanager rules. */
import type { AlertName } from "../alert-rules.ts";
import type { Inhibition } from "../inhibitions.ts";
import type { RuleContext } from "../input.ts";
import type { AlertDefinitions, RecordingRule } from "../rule.ts";

/** Alert groups by name. */
export type AlertGroups = Readonly<Record<string, (context: RuleContext) => AlertDefinitions>>;

/** Annotate with the exact types of `groups` and `records`: the names of all alerts are derived from them. */
export interface WorkloadAlerts<Groups = AlertGroups, Records = Readonly<Record<string, string>>> {
  /** Only clusters that run the workload get these alerts. */
  groups: Groups;
  /** The names of its recorded series. */
  records?: Records;
  recordingRules?: (context: RuleContext) => RecordingRule[];
  inhibitions?: readonly Inhibition[];
  /** Its alerts that a loss of quorum causes, and therefore inhibits. */
  inhibitedByQuorumLoss?: readonly AlertName[];
}
