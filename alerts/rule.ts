/** Rules: as this package writes them, as code has them, and as Prometheus reads them. */
import { writeYaml } from "@quorumkit/schema";
import type { AlertName } from "./alert-rules.ts";

/**
 * How urgent an alert is: `critical` wakes somebody, `warning` waits for the day, `info` is for the record, `none` for
 * machines.
 */
export const severities = ["critical", "warning", "info", "none"] as const;
export type Severity = (typeof severities)[number];

/** A rule that keeps the result of an expression as a series. */
export interface RecordingRule {
  record: string;
  expression: string;
}

/** A rule that raises an alert. Durations are Prometheus's: `5m`, `1h30m`. */
export interface AlertRule {
  alert: string;
  expression: string;
  /** How long the expression has to hold before the alert fires. */
  for?: string;
  /** How long the alert goes on when the expression no longer holds, for what comes and goes. */
  keepFiringFor?: string;
  labels: Readonly<Record<string, string>>;
  /** Texts; they may hold templates, for example `{{ $value | humanizePercentage }}`. */
  annotations: Readonly<Record<string, string>>;
}

/** Rules that are evaluated one after another. */
export interface RuleGroup {
  name: string;
  /** How often; that of the Prometheus where none is given. */
  interval?: string;
  rules: readonly (RecordingRule | AlertRule)[];
}

/**
 * The key of an alert in this package: its name, its severity and, where several rules share both, what tells them
 * apart: `QuorumLost/critical`, `DiskSpace/warning`, `AvailabilityBudgetBurn/critical/1h`.
 */
export type AlertKey = `${string}/${Severity}` | `${string}/${Severity}/${string}`;

/** An alert as this package writes it; name and severity are in its key. */
export interface AlertDefinition {
  expression: string;
  for?: string;
  keepFiringFor?: string;
  /** Beside `severity`, `system`, `cluster` and those of the expression. */
  labels?: Readonly<Record<string, string>>;
  /** One line for a list. */
  summary: string;
  /** What is the matter, with the value in its unit. */
  description: string;
  /** False where the cluster has not got what the alert watches. Default: it has. */
  when?: boolean;
}

/** Alerts by their keys. */
export type AlertDefinitions = Readonly<Record<AlertKey, AlertDefinition>>;

/** Name and severity in a key. Throws a RangeError on a text that is no key. */
export function readAlertKey(key: string): { name: string; severity: Severity } {
  const [name = "", second] = key.split("/");
  const severity = severities.find((known) => known === second);
  if (name === "" || severity === undefined) {
    throw new RangeError(`not the key of an alert: ${key}; write it like NodeDown/critical`);
  }
  return { name, severity };
}

/** Returns an Alertmanager matcher for the alerts of these names. */
export function oneOf(...names: readonly AlertName[]): string {
  return `alertname=~"${names.join("|")}"`;
}

/** What every alert gets beside what it says itself. */
export interface Surroundings {
  labels?: Readonly<Record<string, string>>;
  /** Start of the addresses of runbooks, to which `<AlertName>.md` is added. */
  runbooks?: string | undefined;
  /** Address of the dashboard that shows what the alerts are about. */
  dashboard?: string | undefined;
}

/**
 * Makes rules of alerts; those whose `when` is false are left out.
 *
 * @example
 * const rules = writeAlerts(
 *   {
 *     ...burnRateAlerts({ name: "CheckoutBudgetBurn", objective: 0.999, errorRatio, summary, bad }),
 *     "CheckoutAbsent/critical": absentTarget("checkout"),
 *     "Watchdog/none": watchdog(),
 *   },
 *   { labels: { team: "shop" }, runbooks: "https://wiki.example.com/runbooks/" },
 * );
 * writeFileSync("checkout.rules.yaml", rulesYaml([{ name: "checkout", rules }]));
 */
export function writeAlerts(definitions: AlertDefinitions, surroundings: Surroundings = {}): AlertRule[] {
  return Object.entries<AlertDefinition>(definitions)
    .filter(([, { when = true }]) => when)
    .map(([key, definition]) => writeAlert(key as AlertKey, definition, surroundings));
}

function writeAlert(key: AlertKey, definition: AlertDefinition, surroundings: Surroundings): AlertRule {
  const { name, severity } = readAlertKey(key);
  const { expression, labels, summary, description } = definition;
  const { runbooks, dashboard } = surroundings;
  return {
    alert: name,
    expression,
    ...(definition.for === undefined ? {} : { for: definition.for }),
    ...(definition.keepFiringFor === undefined ? {} : { keepFiringFor: definition.keepFiringFor }),
    labels: { severity, ...surroundings.labels, ...labels },
    annotations: {
      summary,
      description,
      ...(runbooks === undefined ? {} : { runbook_url: `${runbooks}${name}.md` }),
      ...(dashboard === undefined ? {} : { dashboard_url: dashboard }),
    },
  };
}

/** Rule groups in the names of files: the `groups` of a rule file, and of a PrometheusRule of Kubernetes. */
export function wireGroups(groups: readonly RuleGroup[]): Record<string, unknown>[] {
  return groups.map(({ name, interval, rules }) => ({
    name,
    ...(interval === undefined ? {} : { interval }),
    rules: rules.map(wireRule),
  }));
}

/** A rule file. */
export function rulesYaml(groups: readonly RuleGroup[]): string {
  // Anchors would be valid YAML, but people and other tools read these files too.
  return writeYaml({ groups: wireGroups(groups) }, { lineWidth: 0 });
}

function wireRule(rule: RecordingRule | AlertRule): Record<string, unknown> {
  if ("record" in rule) return { record: rule.record, expr: rule.expression };
  return {
    alert: rule.alert,
    expr: rule.expression,
    ...(rule.for === undefined ? {} : { for: rule.for }),
    ...(rule.keepFiringFor === undefined ? {} : { keep_firing_for: rule.keepFiringFor }),
    labels: rule.labels,
    annotations: rule.annotations,
  };
}
