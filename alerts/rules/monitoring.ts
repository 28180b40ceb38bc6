/** Alerts for the monitoring stack: Prometheus, Alertmanager and the exporters. */
import { jobs, nodeJobs } from "@quorumkit/schema";
import { absentTarget, watchdog } from "../blocks.ts";
import { select } from "../promql.ts";
import type { RuleContext } from "../input.ts";
import type { AlertDefinitions } from "../rule.ts";

export function monitoringAlerts({ service, metrics, input, window, cluster }: RuleContext) {
  const { parts } = input;
  const { exporter } = metrics;
  const supporting = [jobs.nginx, jobs.nodeExporter, jobs.prometheus, jobs.alertmanager].join("|");
  const increase = (job: "prometheus" | "alertmanager", metric: string) =>
    `increase(${service(job, metric, {}, window("10m"))})`;
  return {
    "Watchdog/none": watchdog(),
    "TargetAbsent/critical/nodes": absentTarget(nodeJobs[input.system], cluster),
    "TargetAbsent/critical/load-balancer": absentTarget(jobs.loadBalancer, cluster, parts.loadBalancer),
    "TargetAbsent/warning/nginx": absentTarget(jobs.nginx, cluster, parts.nginxExporter),
    "TargetAbsent/warning/node-exporter": absentTarget(jobs.nodeExporter, cluster, parts.nodeExporter),
    "TargetAbsent/warning/alertmanager": absentTarget(jobs.alertmanager, cluster, parts.alertmanager),
    "TargetDown/warning": {
      expression: `${select(exporter.up, { ...cluster, job: { matches: supporting } })} == 0`,
      for: "5m",
      summary: "Scrape target {{ $labels.instance }} is down",
      description:
        "Prometheus has been unable to scrape {{ $labels.instance }} (job {{ $labels.job }}) for more than five minutes.",
    },
    "PrometheusRuleFailures/warning": {
      expression: `sum by (cluster, instance) (${increase("prometheus", exporter.prometheusRuleFailures)}) > 0`,
      for: "5m",
      summary: "Prometheus is failing to evaluate rules",
      description: `{{ $value | printf "%.0f" }} rule evaluations failed in the last 10 minutes. Alerts may be missing.`,
    },
    "PrometheusConfigReloadRefused/warning": {
      expression: `${service("prometheus", exporter.prometheusConfigReload)} == 0`,
      for: "5m",
      summary: "Prometheus failed to reload its config",
      description: "{{ $labels.instance }} is still using its previous config and rules.",
    },
    "PrometheusNotificationsDropped/warning": {
      expression: `${increase("prometheus", exporter.prometheusNotificationsDropped)} > 0`,
      for: "5m",
      summary: "Prometheus cannot deliver alerts to Alertmanager",
      description: `Prometheus dropped {{ $value | printf "%.0f" }} alerts in the last 10 minutes.`,
      when: parts.alertmanager,
    },
    "AlertmanagerConfigReloadRefused/warning": {
      expression: `${service("alertmanager", exporter.alertmanagerConfigReload)} == 0`,
      for: "5m",
      summary: "Alertmanager failed to reload its config",
      description: "{{ $labels.instance }} is still using its previous config. Alerts may go to the wrong receivers.",
      when: parts.alertmanager,
    },
    "AlertmanagerNotificationsFailing/critical": {
      expression: `sum by (cluster, instance, integration) (${increase("alertmanager", exporter.alertmanagerNotificationsFailed)}) > 0`,
      for: "5m",
      summary: "Alertmanager is failing to send notifications",
      description: `{{ $value | printf "%.0f" }} {{ $labels.integration }} notifications failed in the last 10 minutes.`,
      when: parts.alertmanager,
    },
  } satisfies AlertDefinitions;
}
