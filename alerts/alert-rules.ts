/**
 * Assembles a cluster's rules. A new alert needs a definition in rules/ or workloads/, test cases with the same key, and a
 * runbook with the same name in docs/runbooks/. The compiler and `node --test alerts` report what is missing.
 */
import type { Problem } from "@quorumkit/schema";
import { convertCustomRule, customGroupName, validateCustomRule } from "./custom/custom-rules.ts";
import { type AlertInput, createRuleContext } from "./input.ts";
import { recordingRules as recordingGroups } from "./recordings.ts";
import {
  type AlertDefinition,
  type AlertDefinitions,
  parseAlertKey,
  type RuleGroup,
  type AlertMetadata,
  writeAlerts,
} from "./rule.ts";
import { backupAlerts, drillAlerts } from "./rules/backups.ts";
import { faultAlerts, faultToleranceAlerts } from "./rules/fault-tolerance.ts";
import { loadBalancerAlerts } from "./rules/load-balancer.ts";
import { nodeAlerts } from "./rules/nodes.ts";
import { quorumAlerts } from "./rules/quorum.ts";
import { recoveryAlerts } from "./rules/recovery.ts";
import { regionAlerts } from "./rules/regions.ts";
import { requestAlerts } from "./rules/requests.ts";
import { resourceAlerts } from "./rules/resources.ts";
import { settingAlerts } from "./rules/settings.ts";
import { storeAlerts } from "./rules/store.ts";
import { monitoringAlerts } from "./rules/monitoring.ts";
import { mergeWorkloads, workloadAlerts } from "./workloads/index.ts";

/** Base URL of the runbooks; `<AlertName>.md` is appended. */
export const runbookBase = "https://github.com/quorumkit/quorumkit/blob/main/docs/runbooks/";

const workloadGroups = mergeWorkloads("groups");

export const alertGroups = {
  nodes: nodeAlerts,
  quorum: quorumAlerts,
  store: storeAlerts,
  resources: resourceAlerts,
  requests: requestAlerts,
  faults: faultAlerts,
  faultTolerance: faultToleranceAlerts,
  recovery: recoveryAlerts,
  settings: settingAlerts,
  backups: backupAlerts,
  drills: drillAlerts,
  regions: regionAlerts,
  ...workloadGroups,
  loadBalancer: loadBalancerAlerts,
  watching: monitoringAlerts,
} as const;

/** The name of a group of alerts. */
export type AlertGroup = keyof typeof alertGroups;

export type KeysOf<Group extends AlertGroup> = keyof ReturnType<(typeof alertGroups)[Group]>;

export type KnownAlertKey = { [Group in AlertGroup]: KeysOf<Group> }[AlertGroup];

/** The name of an alert, which is also the name of its runbook. */
export type AlertName = KnownAlertKey extends infer Key
  ? Key extends `${infer Name}/${string}`
    ? Name
    : never
  : never;

/** Returns only the recording rules. Dashboards need them even if alerting is disabled. */
export function recordingRules(input: AlertInput): RuleGroup[] {
  return recordingGroups(createRuleContext(input));
}

/**
 * Returns a cluster's recording rules and the alerts that apply to it. Alert names are the same on every system; the
 * `system` label distinguishes them. Custom rules are in a group of their own.
 *
 * @throws RangeError if a custom rule is invalid
 * @example
 * import { readClusterSpec } from "@quorumkit/schema";
 * import { alertInputOf, alertRules, rulesYaml } from "@quorumkit/alerts";
 *
 * const { value: spec } = readClusterSpec({ name: "orders", system: "coordinator", members: 3 });
 * if (spec) console.log(rulesYaml(alertRules(alertInputOf(spec))));
 */
export function alertRules(input: AlertInput): RuleGroup[] {
  const groups = Object.entries(getAlertDefinitions(input)).map(([group, definitions]): RuleGroup => {
    return { name: `quorumkit-alerts-${group}`, rules: writeAlerts(definitions, getAlertMetadata(input, group)) };
  });
  return [...recordingRules(input), ...[...groups, customGroup(input)].filter(({ rules }) => rules.length > 0)];
}

function customGroup(input: AlertInput): RuleGroup {
  const problems = customRuleProblems(input);
  if (problems.length > 0) throw new RangeError(problems.map(({ message }) => message).join("\n"));
  const { labels } = getAlertMetadata(input, customGroupName);
  return { name: customGroupName, rules: (input.customRules ?? []).map((rule) => convertCustomRule(rule, labels)) };
}

/** The names of all built-in alerts are reserved, also of those that do not apply to the cluster. */
export function customRuleProblems(input: AlertInput): Problem[] {
  const { customRules = [] } = input;
  if (customRules.length === 0) return [];
  const context = createRuleContext(input);
  const keys = Object.values(alertGroups).flatMap((define) => Object.keys(define(context)));
  const builtInNames = new Set(keys.map((key) => parseAlertKey(key).name));
  return customRules.flatMap((rule, index) => validateCustomRule(rule, index, builtInNames));
}

/** Returns the alerts that apply to a cluster, by group. */
export function getAlertDefinitions(input: AlertInput): Record<AlertGroup, AlertDefinitions> {
  const context = createRuleContext(input);
  const ownGroups = workloadAlerts[context.workload]?.groups ?? {};
  const groups = Object.entries(alertGroups).map(([group, define]) => {
    if (group in workloadGroups && !(group in ownGroups)) return [group, {}];
    const definitions = Object.entries<AlertDefinition>(define(context));
    return [group, Object.fromEntries(definitions.filter(([, { when = true }]) => when))];
  });
  return Object.fromEntries(groups) as Record<AlertGroup, AlertDefinitions>;
}

export function getAlertMetadata(input: AlertInput, group: string): AlertMetadata {
  const { system, cluster, regions, runbooks = runbookBase, dashboards = {} } = input;
  return {
    labels: {
      system,
      ...(cluster === undefined ? {} : { cluster }),
      ...(regions?.here === undefined ? {} : { region: regions.here }),
    },
    runbooks,
    dashboard: dashboards[group],
  };
}
