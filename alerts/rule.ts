/** Types for alert definitions and rules, and their conversion to the Prometheus format. */
import { writeYaml } from "@quorumkit/schema";
import type { AlertName } from "./alert-rules.ts";
import type { Inhibition } from "./inhibitions.ts";

/**
 * `critical` pages the on-call engineer, `warning` can wait for working hours, `info` is for the record, and `none` is for
 * automation.
 */
export const severities = ["critical", "warning", "info", "none"] as const;
export type Severity = (typeof severities)[number];

/** A rule that stores the result of an expression as a series. */
export interface RecordingRule {
  record: string;
  expression: string;
  /** Added to the recorded series. */
  labels?: Readonly<Record<string, string>>;
}

/** An alerting rule. Durations use Prometheus syntax: `5m`, `1h30m`. */
export interface AlertRule {
  alert: string;
  expression: string;
  /** How long the expression must be true before the alert fires. */
  for?: string;
  /** How long the alert keeps firing after the expression becomes false. Prevents flapping. */
  keepFiringFor?: string;
  labels: Readonly<Record<string, string>>;
  /** May contain templates, for example `{{ $value | humanizePercentage }}`. */
  annotations: Readonly<Record<string, string>>;
}

/** Rules that are evaluated sequentially. */
export interface RuleGroup {
  name: string;
  /** Evaluation interval. Defaults to the global interval of Prometheus. */
  interval?: string;
  rules: readonly (RecordingRule | AlertRule)[];
}

/**
 * Identifies an alert by name, severity and, if several rules share both, a suffix: `QuorumLost/critical`,
 * `DiskSpace/warning`, `AvailabilityBudgetBurn/critical/1h`.
 */
export type AlertKey = `${string}/${Severity}` | `${string}/${Severity}/${string}`;

/** The definition of an alert. Its name and severity are in its key. */
export interface AlertDefinition {
  expression: string;
  for?: string;
  keepFiringFor?: string;
  /** In addition to `severity`, `system`, `cluster` and the labels of the expression. */
  labels?: Readonly<Record<string, string>>;
  /** A one-line summary. */
  summary: string;
  /** Describes the problem, including the value and its unit. */
  description: string;
  /** False if the cluster lacks the monitored component. Defaults to true. */
  when?: boolean;
}

/** Alert definitions by key. */
export type AlertDefinitions = Readonly<Record<AlertKey, AlertDefinition>>;

/** Returns the name and severity in a key. Throws a RangeError if the key is invalid. */
export function parseAlertKey(key: string): { name: string; severity: Severity } {
  const [name = "", second] = key.split("/");
  const severity = severities.find((known) => known === second);
  if (name === "" || severity === undefined) {
    throw new RangeError(`invalid alert key: ${key}; expected a name and a severity, such as NodeDown/critical`);
  }
  return { name, severity };
}

/** Returns an Alertmanager matcher for the alerts of these names. */
export function matchAlerts(...names: readonly AlertName[]): string {
  return `alertname=~"${names.join("|")}"`;
}

/** Mutes the target alerts while a source alert with the same values for the `equal` labels is firing. */
export function inhibit(sources: readonly AlertName[], targets: readonly AlertName[], equal = ["cluster"]): Inhibition {
  return { sources: [matchAlerts(...sources)], targets: [matchAlerts(...targets)], equal };
}

/** Mutes only those `target` alerts that also satisfy a matcher, such as `operation="full"`. */
export function inhibitIf(
  sources: readonly AlertName[],
  target: AlertName,
  matcher: string,
  equal = ["cluster"],
): Inhibition {
  return { sources: [matchAlerts(...sources)], targets: [matchAlerts(target), matcher], equal };
}

/** Labels and links that are added to every alert. */
export interface AlertMetadata {
  labels?: Readonly<Record<string, string>>;
  /** Base URL of the runbooks; `<AlertName>.md` is appended. */
  runbooks?: string | undefined;
  /** URL of the related dashboard. */
  dashboard?: string | undefined;
}

/**
 * Converts alert definitions to rules, omitting those whose `when` is false.
 *
 * @example
 * const burn = burnRateAlerts({ name: "CheckoutBudgetBurn", objective: 0.999, errorRatio, summary, bad });
 * const alerts = { ...burn, "CheckoutAbsent/critical": absentTarget("checkout"), "Watchdog/none": watchdog() };
 * const rules = writeAlerts(alerts, { labels: { team: "shop" }, runbooks: "https://wiki.example.com/runbooks/" });
 * writeFileSync("checkout.rules.yaml", rulesYaml([{ name: "checkout", rules }]));
 */
export function writeAlerts(definitions: AlertDefinitions, metadata: AlertMetadata = {}): AlertRule[] {
  return Object.entries<AlertDefinition>(definitions)
    .filter(([, { when = true }]) => when)
    .map(([key, definition]) => toAlertRule(key as AlertKey, definition, metadata));
}

function toAlertRule(key: AlertKey, definition: AlertDefinition, metadata: AlertMetadata): AlertRule {
  const { name, severity } = parseAlertKey(key);
  const { expression, labels, summary, description } = definition;
  const { runbooks, dashboard } = metadata;
  return {
    alert: name,
    expression,
    ...(definition.for === undefined ? {} : { for: definition.for }),
    ...(definition.keepFiringFor === undefined ? {} : { keepFiringFor: definition.keepFiringFor }),
    labels: { severity, ...metadata.labels, ...labels },
    annotations: {
      summary,
      description,
      ...(runbooks === undefined ? {} : { runbook_url: `${runbooks}${name}.md` }),
      ...(dashboard === undefined ? {} : { dashboard_url: dashboard }),
    },
  };
}

/** Converts rule groups to the `groups` of a rule file or of a Kubernetes PrometheusRule. */
export function wireGroups(groups: readonly RuleGroup[]): Record<string, unknown>[] {
  return groups.map(({ name, interval, rules }) => ({
    name,
    ...(interval === undefined ? {} : { interval }),
    rules: rules.map(toWireRule),
  }));
}

/** Serializes rule groups as a Prometheus rule file. */
export function rulesYaml(groups: readonly RuleGroup[]): string {
  // Anchors would be valid YAML, but people and other tools read these files too.
  return writeYaml({ groups: wireGroups(groups) }, { lineWidth: 0 });
}

function toWireRule(rule: RecordingRule | AlertRule): Record<string, unknown> {
  if ("record" in rule)
    return { record: rule.record, expr: rule.expression, ...(rule.labels && { labels: rule.labels }) };
  return {
    alert: rule.alert,
    expr: rule.expression,
    ...(rule.for === undefined ? {} : { for: rule.for }),
    ...(rule.keepFiringFor === undefined ? {} : { keep_firing_for: rule.keepFiringFor }),
    labels: rule.labels,
    annotations: rule.annotations,
  };
}
