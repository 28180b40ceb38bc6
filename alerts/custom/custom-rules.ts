/**
 * Validates and converts `observability.alerts.rules`. Prometheus does not start if any rule in any file is invalid, so a
 * rule that cannot be shown to be valid is rejected.
 */
import type { ClusterSpec, Problem } from "@quorumkit/schema";
import { toPromDuration } from "../promql.ts";
import type { AlertRule } from "../rule.ts";
import { checkPromql } from "./promql-check.ts";
import { checkTemplate } from "./template-check.ts";

export type CustomRule = ClusterSpec["observability"]["alerts"]["rules"][number];

export const customGroupName = "quorumkit-alerts-custom";

/** Routes, inhibition rules and notifications rely on these. */
const reservedLabels = /^(?:alertname|cluster|severity|system|__.*)$/;

export function validateCustomRule(rule: CustomRule, index: number, builtInNames: ReadonlySet<string>): Problem[] {
  const problem = (field: string, want: string, reason: string): Problem => {
    const path = `observability.alerts.rules[${index}].${field}`;
    const message = `${field} of the alert ${rule.alert} must be ${want}: ${reason}`;
    return { severity: "error", path, message, want, rule: "custom-alert-is-valid" };
  };
  const check = (field: string, want: string, checkSyntax: (text: string) => void, text: string): Problem[] => {
    try {
      checkSyntax(text);
      return [];
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error;
      return [problem(field, want, error.message)];
    }
  };
  return [
    ...(builtInNames.has(rule.alert) ? [problem("alert", "a different name", "a built-in alert has this name")] : []),
    ...check("expr", "a PromQL expression", checkPromql, rule.expr),
    ...Object.keys(rule.labels)
      .filter((name) => reservedLabels.test(name))
      .map((name) =>
        problem(
          `labels.${name}`,
          "omitted",
          name === "severity" ? "use the rule's severity field" : "the label is reserved",
        ),
      ),
    ...(["labels", "annotations"] as const).flatMap((field) =>
      Object.entries(rule[field]).flatMap(([name, text]) =>
        check(`${field}.${name}`, "a Prometheus template", checkTemplate, text),
      ),
    ),
  ];
}

/** @param commonLabels the labels that the built-in alerts have too */
export function convertCustomRule(rule: CustomRule, commonLabels: AlertRule["labels"] = {}): AlertRule {
  const { alert, expr, keepFiringFor, severity, labels, annotations, runbookUrl } = rule;
  return {
    alert,
    expression: expr,
    ...(rule.for === undefined ? {} : { for: toPromDuration(rule.for) }),
    ...(keepFiringFor === undefined ? {} : { keepFiringFor: toPromDuration(keepFiringFor) }),
    labels: { severity, ...commonLabels, ...labels },
    annotations: { ...annotations, ...(runbookUrl === undefined ? {} : { runbook_url: runbookUrl }) },
  };
}
