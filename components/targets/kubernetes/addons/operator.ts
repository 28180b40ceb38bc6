/** Monitors and rules for the Prometheus operator. Pure. */
import { alertInputOf, alertRules, recordingRules, wireGroups } from "@quorumkit/alerts";
import { customGroupName } from "@quorumkit/alerts/internal/custom/custom-rules.ts";
import { jobs, nodeJobs, type Problem } from "@quorumkit/schema";
import { getEnabledServices } from "../../../services/monitoring.ts";
import { prometheusDuration } from "../../../services/prometheus/config.ts";
import type { Layout, PlannedObject } from "../object.ts";
import { getNamespace, selectorLabels } from "../../../plan/kubernetes-names.ts";
import { nodeFqdn } from "../placement.ts";
import { planSignalRules } from "../signals.ts";
import { getMetricsCa } from "../../../services/prometheus/service.ts";
import { planObject, nodeComponents } from "../common.ts";
import { getMonitoredSpec } from "./bundled.ts";
import { findMount } from "./files.ts";

/** Returns nothing if the nodes have no metrics or observability.prometheus.enabled is false. */
export function planMonitors(layout: Layout): PlannedObject[] {
  const spec = getMonitoredSpec(layout);
  if (layout.monitoring !== "operator" || getEnabledServices(spec).prometheus !== true) return [];
  const { labels } = spec.target.kubernetes.monitoring;
  const interval = prometheusDuration(spec.monitoring.scrapeInterval);
  const namespaceSelector = { matchNames: [getNamespace(spec)] };
  const input = alertInputOf(spec);
  const groups = spec.monitoring.alertingEnabled ? alertRules(input) : recordingRules(input);
  const planRules = (key: string, own: typeof groups) =>
    planObject(layout, { key, kind: "PrometheusRule", labels }, { spec: { groups: wireGroups(own) } });
  // The operator skips an entire PrometheusRule if it rejects one rule in it.
  const custom = groups.filter(({ name }) => name === customGroupName);
  const builtIn = groups.filter(({ name }) => name !== customGroupName);
  const nodes = {
    namespaceSelector,
    selector: {
      matchLabels: selectorLabels(spec),
      matchExpressions: [{ key: "app.kubernetes.io/component", operator: "In", values: nodeComponents(layout) }],
    },
    podMetricsEndpoints: [
      {
        port: "metrics",
        path: "/metrics",
        interval,
        ...scrapeTls(layout),
        relabelings: relabel(layout, nodeJobs[spec.system]),
      },
    ],
  };
  const exported = getEnabledServices(spec).nginxExporter === true;
  const balancers = {
    namespaceSelector,
    // The public Service has the same pods, and no port of that name.
    selector: { matchLabels: selectorLabels(spec, "load-balancer") },
    endpoints: [
      { port: "metrics", interval, relabelings: relabel(layout, jobs.loadBalancer) },
      ...(exported ? [{ port: "nginx", interval, relabelings: relabel(layout, jobs.nginx) }] : []),
    ],
  };
  return [
    planObject(layout, { key: "monitor-nodes", kind: "PodMonitor", labels }, { spec: nodes }),
    planRules("rules", [...builtIn, ...planSignalRules(layout)]),
    ...(custom.length > 0 ? [planRules("custom-rules", custom)] : []),
    ...(spec.loadBalancer.enabled
      ? [planObject(layout, { key: "monitor-load-balancer", kind: "ServiceMonitor", labels }, { spec: balancers })]
      : []),
  ];
}

/** With the operator, quorumkit runs no Alertmanager, so these destinations would silently get nothing. */
export function ignoredReceiverWarnings({ spec, monitoring }: Layout): Problem[] {
  if (monitoring !== "operator") return [];
  const { receivers, watchdogUrl } = spec.observability.alertmanager;
  const ignored = [
    ...(receivers.length > 0 ? ["receivers"] : []),
    ...(watchdogUrl === undefined ? [] : ["watchdog_url"]),
  ];
  return ignored.map((option) => {
    const path = `observability.alertmanager.${option}`;
    const want = "the same setting in your own Alertmanager, or target.kubernetes.monitoring.by: bundled";
    const message = `${option} has no effect with the Prometheus Operator, because quorumkit then runs no Alertmanager`;
    return { severity: "warning", path, message, want, rule: "receivers-need-the-bundled-alertmanager" };
  });
}

/** Adds the labels that rules and dashboards rely on. */
function relabel({ spec }: Layout, job: string): Record<string, unknown>[] {
  return [
    { targetLabel: "cluster", replacement: spec.name },
    { targetLabel: "job", replacement: job },
    { sourceLabels: ["__meta_kubernetes_pod_name"], targetLabel: "instance" },
  ];
}

/**
 * The operator's Prometheus scrapes pod IPs, which no certificate covers. All nodes present the same certificate, so it is
 * verified against the first node's name.
 */
function scrapeTls({ spec, plan }: Layout): Record<string, unknown> {
  if (!spec.monitoring.tls) return {};
  const ca = getMetricsCa(spec);
  const file = ca === undefined ? undefined : findMount(spec, ca.path);
  const source = (mount: NonNullable<typeof file>["mount"], key: string) =>
    mount.secret === undefined
      ? { configMap: { name: mount.configMap, key } }
      : { secret: { name: mount.secret, key } };
  const [first] = plan.nodes;
  return {
    scheme: "https",
    tlsConfig: {
      ...(file === undefined ? {} : { ca: source(file.mount, file.key) }),
      ...(first === undefined ? {} : { serverName: nodeFqdn(spec, first.id) }),
    },
  };
}
