/** The bundled Prometheus, Alertmanager and Grafana. Pure. */
import { rulesYaml } from "@quorumkit/alerts";
import { type ClusterSpec, jobs as jobNames, nodeJobs } from "@quorumkit/schema";
import { objectName, serviceFqdn } from "../../../plan/kubernetes-names.ts";
import type { PlannedService, ServiceFile } from "../../../plan/service.ts";
import { alertmanagerConfig, planAlertmanager } from "../../../services/alertmanager.ts";
import { grafanaPassword, planGrafana } from "../../../services/grafana.ts";
import type { ScrapeDiscovery, ScrapeJob } from "../../../services/prometheus/config.ts";
import {
  clusterJobs,
  type ClusterTargets,
  getMetricsCa,
  metricsPorts,
  planAlertRules,
  prometheusService,
  targetsByName,
  getPrometheusOptions,
} from "../../../services/prometheus/service.ts";
import { getEnabledServices } from "../../../services/monitoring.ts";
import type { Layout, PlannedObject } from "../object.ts";
import { planObject } from "../common.ts";
import { planSignalRules } from "../signals.ts";
import { planWorkload } from "./workload.ts";

/**
 * Returns the spec for rules and dashboards. The kit does not run node exporters on Kubernetes, nor Alertmanager if the
 * Prometheus operator is used. An alert on their absence would fire permanently.
 */
export function getMonitoredSpec({ spec, monitoring }: Layout): ClusterSpec {
  const { observability } = spec;
  return {
    ...spec,
    observability: {
      ...observability,
      nodeExporter: { ...observability.nodeExporter, enabled: false },
      ...(monitoring === "operator" ? { alertmanager: { ...observability.alertmanager, enabled: false } } : {}),
    },
  };
}

/** The label by which the sidecar of Grafana's Helm chart discovers dashboard ConfigMaps. */
const dashboardLabel = { grafana_dashboard: "1" };

function planBundledGrafana(layout: Layout): PlannedService {
  const spec = getMonitoredSpec(layout);
  const { prometheus, alertmanager } = spec.observability;
  const url = (name: string, port: number) => `http://${objectName(spec, name)}:${port}`;
  const sources = {
    prometheusUrl: url("prometheus", prometheus.port),
    ...(getEnabledServices(spec).alertmanager === true
      ? { alertmanagerUrl: url("alertmanager", alertmanager.port) }
      : {}),
  };
  return planGrafana(spec, sources, grafanaPassword(spec), { keepData: spec.target.kubernetes.keepData });
}

/** Plans one ConfigMap per dashboard, because together they would approach the size limit. */
export function planDashboards(layout: Layout): PlannedObject[] {
  if (getEnabledServices(layout.spec).grafana !== true) return [];
  return dashboardFiles(planBundledGrafana(layout)).map((file) =>
    planObject(
      layout,
      { key: dashboardKey(file), labels: dashboardLabel, kind: "ConfigMap" },
      { data: { [file.name]: "text" in file.content ? file.content.text : "" } },
    ),
  );
}

function dashboardFiles({ files }: PlannedService): ServiceFile[] {
  return files.flatMap((directory) => (directory.reload?.kind === "watches" ? directory.files : []));
}

/** For example `dashboard-quorumkit-coordinator-cluster`. Uids allow characters that object names do not. */
function dashboardKey({ name }: ServiceFile): string {
  const uid = name.replace(/\.json$/, "");
  return `dashboard-${uid.toLowerCase().replaceAll("_", "-")}`;
}

/** Prometheus's volume size, and the share for series. The rest is for the WAL and compaction. */
const prometheusVolume = { size: "10Gi", series: "8GB" };

export function planBundled(layout: Layout): PlannedObject[] {
  if (layout.monitoring !== "bundled") return [];
  const spec = getMonitoredSpec(layout);
  const present = getEnabledServices(spec);
  const { alertmanager, prometheus, grafana } = spec.observability;
  const objects: PlannedObject[] = [];
  if (present.alertmanager === true) {
    const config = alertmanagerConfig(spec);
    // Always use a Secret, so that the object's kind does not depend on whether a receiver has a URL.
    const service = planAlertmanager(spec, { ...config, secret: true }, getMonitoringPlacement(spec, "alertmanager"));
    objects.push(...planWorkload(layout, service, { ports: { ui: alertmanager.port } }));
  }
  if (present.prometheus === true) {
    const options = { ports: { ui: prometheus.port }, volumeSize: prometheusVolume.size };
    objects.push(...planWorkload(layout, planBundledPrometheus(layout), options));
  }
  if (present.grafana === true) {
    const service = planBundledGrafana(layout);
    const dashboards = dashboardFiles(service);
    const existingConfigMaps = Object.fromEntries(
      dashboards.map((file) => [file.name, objectName(spec, dashboardKey(file))]),
    );
    const after = dashboards.map(dashboardKey);
    objects.push(...planWorkload(layout, service, { ports: { ui: grafana.port }, existingConfigMaps, after }));
  }
  return objects;
}

function planBundledPrometheus(layout: Layout): PlannedService {
  const spec = getMonitoredSpec(layout);
  const { monitoring, observability } = spec;
  const hasAlertmanager = getEnabledServices(spec).alertmanager === true;
  const service = prometheusService({
    ...getMonitoringPlacement(spec, "prometheus"),
    ...getPrometheusOptions(spec),
    jobs: scrapeJobs(layout, getMetricsCa(spec)?.path),
    rules: [...(monitoring.alertingEnabled ? planAlertRules(spec) : []), ...signalRuleFiles(layout)],
    alertmanagers: hasAlertmanager ? [`${objectName(spec, "alertmanager")}:${observability.alertmanager.port}`] : [],
  });
  return {
    ...service,
    command: [...service.command, `--storage.tsdb.retention.size=${prometheusVolume.series}`],
  };
}

/** Cluster names contain no dot, so the file cannot collide with that of the alerts. */
function signalRuleFiles(layout: Layout): ServiceFile[] {
  const groups = planSignalRules(layout);
  const name = `rules/${layout.spec.name}.autoscaling.yaml`;
  return groups.length === 0 ? [] : [{ name, content: { text: rulesYaml(groups) } }];
}

/** Links in alerts point to the Service, so they work from within the cluster's network. */
function getMonitoringPlacement(spec: ClusterSpec, name: "prometheus" | "alertmanager") {
  const { keepData } = spec.target.kubernetes;
  return { keepData, externalUrl: `http://${serviceFqdn(spec, name)}:${spec.observability[name].port}/` };
}

/**
 * Members are static targets, so a lost one shows as down. Autoscaled gateways and load balancers are discovered through
 * their Service's DNS records.
 */
function scrapeJobs(layout: Layout, caFile: string | undefined): ScrapeJob[] {
  const spec = getMonitoredSpec(layout);
  const { name: cluster, system, autoscaling, observability } = spec;
  const fixed = layout.plan.nodes.filter(({ role }) => role === "member" || !autoscaling.enabled);
  const targets = targetsByName(spec, fixed);
  const addons: ClusterTargets["around"] = {
    // Through its Service, the traffic would not be recognized as its own.
    prometheus: `localhost:${metricsPorts.prometheus}`,
    ...(targets.around.alertmanager === undefined
      ? {}
      : { alertmanager: `${objectName(spec, "alertmanager")}:${observability.alertmanager.port}` }),
  };
  const balancers = (job: "loadBalancer" | "nginx", port: string): ScrapeJob[] => {
    if (targets.around[job] === undefined) return [];
    const name = serviceRecord(layout, "load-balancer", port);
    const discovery = { name, labels: { cluster }, instancePrefix: "load-balancer-" };
    return [{ name: jobNames[job], targets: [], discovery }];
  };
  return [
    ...clusterJobs(spec, { nodes: targets.nodes, around: addons }, caFile).map((job) =>
      autoscaling.enabled && job.name === nodeJobs[system] ? { ...job, discovery: gatewayDiscovery(layout) } : job,
    ),
    ...balancers("loadBalancer", "metrics"),
    ...balancers("nginx", "nginx"),
  ];
}

/** Discovers autoscaled gateways, which share a Service with the members. */
function gatewayDiscovery(layout: Layout): ScrapeDiscovery {
  const { spec, plan } = layout;
  const [first] = plan.nodes.filter(({ role }) => role === "gateway");
  return {
    name: serviceRecord(layout, "nodes", "metrics"),
    hosts: `${first?.id.replace(/\d+$/, "") ?? ""}\\d+`,
    labels: { cluster: spec.name },
  };
}

function serviceRecord({ spec }: Layout, purpose: string, port: string): string {
  return `_${port}._tcp.${serviceFqdn(spec, purpose)}`;
}
