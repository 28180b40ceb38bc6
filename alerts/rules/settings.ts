/** Alerts for rejected config reloads and expiring certificates. */
import { parseDuration } from "@quorumkit/schema";
import { decimal } from "../promql.ts";
import type { RuleContext } from "../input.ts";
import type { AlertDefinition, AlertDefinitions } from "../rule.ts";

export function settingAlerts({ node, metrics, input }: RuleContext) {
  const certificate = expiryAlerts({
    expiresAt: `min by (cluster, instance, use) (${node(metrics.node.certificateExpiry)})`,
    warning: input.thresholds.certificateExpiry,
    summary: "A certificate of {{ $labels.instance }} expires soon",
    description:
      "The {{ $labels.use }} certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}.",
  });
  return {
    "ConfigReloadRefused/warning": {
      expression: `${node(metrics.node.configReloadFailed)} == 1`,
      for: "2m",
      summary: "Node {{ $labels.instance }} failed to reload its config",
      description:
        "Node {{ $labels.instance }} rejected the latest config reload and is still using its previous config.",
    },
    "CertificateExpiry/warning": certificate.warning,
    "CertificateExpiry/critical": certificate.critical,
  } satisfies AlertDefinitions;
}

interface ExpiryAlertOptions {
  /** Expression for the expiry time, in seconds since the epoch. */
  expiresAt: string;
  /** Time before expiry at which to warn. The alert becomes critical at a third of it. */
  warning: string;
  summary: string;
  description: string;
  when?: boolean;
}

export function expiryAlerts(expiry: ExpiryAlertOptions): Record<"warning" | "critical", AlertDefinition> {
  const { expiresAt, warning, summary, description, when = true } = expiry;
  const secondsLeft = (fraction: number) => decimal((parseDuration(warning) * fraction) / 1_000);
  const alert = (fraction: number) => ({
    expression: `${expiresAt} - time() < ${secondsLeft(fraction)}`,
    for: "5m",
    summary,
    description,
    when,
  });
  return { warning: alert(1), critical: alert(1 / 3) };
}
