/** The index of all alerts and their runbooks. */
import { type AlertDefinition, alertInputOf } from "@quorumkit/alerts";
import { alertGroups } from "@quorumkit/alerts/internal/alert-rules.ts";
import { createRuleContext } from "@quorumkit/alerts/internal/input.ts";
import { parseAlertKey } from "@quorumkit/alerts/internal/rule.ts";
import { readClusterSpec } from "@quorumkit/schema";
import { formatPage, formatTable } from "./markdown.ts";

/** `faultTolerance` becomes `Fault tolerance`. */
function formatGroup(group: string): string {
  // The name of this rule group is public, so it cannot change.
  if (group === "watching") return "Monitoring";
  return group
    .replaceAll(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`)
    .replace(/^./, (letter) => letter.toUpperCase());
}

/** Replaces each Prometheus template with the name of its label. */
function formatSummary(summary: string): string {
  return summary.replaceAll(
    /\{\{(.*?)\}\}/g,
    (_, template: string) => `\`<${/\$labels\.(\w+)/.exec(template)?.[1] ?? "value"}>\``,
  );
}

export function generateAlertsPage(): string {
  const { value: spec } = readClusterSpec({ name: "example", system: "coordinator", members: 3 });
  if (spec === undefined) throw new Error("the example spec is not valid");
  const context = createRuleContext(alertInputOf(spec));
  const sections = Object.entries(alertGroups).flatMap(([group, define]) => {
    const rows = Object.entries<AlertDefinition>(define(context)).map(([key, definition]) => {
      const { name, severity } = parseAlertKey(key);
      return [`[${name}](../runbooks/${name}.md)`, severity, definition.for ?? "", formatSummary(definition.summary)];
    });
    return [`## ${formatGroup(group)}`, formatTable(["Alert", "Severity", "Fires after", "Summary"], rows)];
  });
  return formatPage("alerts/", [
    "# Alerts",
    "Each alert links to its runbook. A cluster gets only the alerts that apply to its system and features. The table shows the defaults; " +
      "[`observability.alerts`](options/observability.md) sets the thresholds and SLOs. If several alerts fire at once, follow the " +
      "[triage order](../runbooks/README.md).",
    ...sections,
  ]);
}
