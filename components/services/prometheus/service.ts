/** Plans Prometheus as a service, for a cluster or anything else that exports metrics. Pure. */
import { alertInputOf, alertRules, type AlertSpec, recordingRules, rulesYaml } from "@quorumkit/alerts";
import { type ClusterSpec, jobs, nodeJobs, parseDuration } from "@quorumkit/schema";
import { bracketIpv6 } from "../../plan/endpoints.ts";
import type { PlannedNode } from "../../plan/plan.ts";
import type { PlannedService, ServiceFile } from "../../plan/service.ts";
import {
  externalUrlFlags,
  type HostLayout,
  httpHealthCheck,
  listenFlag,
  getEnabledServices,
  type Published,
  publishedUrl,
  monitoringService,
  type WebServiceOptions,
} from "../monitoring.ts";
import { prometheusConfig, type PrometheusConfig, prometheusDuration, type ScrapeJob } from "./config.ts";

/** Metrics ports of the supporting services on the cluster's network. */
export const metricsPorts = {
  loadBalancer: 9101,
  nginx: 9113,
  nodeExporter: 9100,
  prometheus: 9090,
  alertmanager: 9093,
} as const satisfies Record<keyof typeof jobs, number>;

/** Their service names in a plan, which are also their hostnames and `instance` labels. */
const instances = {
  loadBalancer: "load-balancer",
  nginx: "nginx-exporter",
  nodeExporter: "node-exporter",
  prometheus: "prometheus",
  alertmanager: "alertmanager",
} as const satisfies Record<keyof typeof jobs, string>;

/** The address at which Prometheus reaches each target. Disabled services are omitted. */
export interface ClusterTargets {
  nodes: readonly { id: string; address: string }[];
  around: Readonly<Partial<Record<keyof typeof jobs, string>>>;
  /** Services that run on several hosts. The ID is the `instance` label. */
  perHost?: Readonly<Partial<Record<keyof typeof jobs, readonly { id: string; address: string }[]>>>;
}

/** Returns the targets of a cluster whose services reach each other by name on their default ports. */
export function targetsByName(spec: ClusterSpec, nodes: readonly Pick<PlannedNode, "id" | "config">[]): ClusterTargets {
  const enabled = getEnabledServices(spec);
  const runs = {
    loadBalancer: spec.loadBalancer.enabled,
    nginx: enabled.nginxExporter === true,
    nodeExporter: enabled.nodeExporter === true,
    prometheus: enabled.prometheus === true,
    alertmanager: enabled.alertmanager === true,
  };
  return {
    nodes: nodes
      .filter(({ config }) => config.monitoring.enabled)
      .map(({ id, config }) => ({
        id,
        address: `${bracketIpv6(config.node.address ?? id)}:${config.monitoring.metricsPort}`,
      })),
    around: Object.fromEntries(
      supportingServices.filter((name) => runs[name]).map((name) => [name, `${instances[name]}:${metricsPorts[name]}`]),
    ),
  };
}

/**
 * Returns one job for the nodes and one per supporting service. Every series has the labels `cluster`, `job` and `instance`
 * (the node ID or service name). `/metrics/fault-tolerance` is not scraped, because it repeats metrics that would then count
 * twice in every sum.
 * @param caFile CA bundle for the node certificates, as seen by Prometheus; used if monitoring.tls is on
 */
export function clusterJobs(
  { name: cluster, system, monitoring }: Pick<ClusterSpec, "name" | "system" | "monitoring">,
  { nodes, around: services, perHost }: ClusterTargets,
  caFile?: string,
): ScrapeJob[] {
  const toTargets = (list: ClusterTargets["nodes"]) =>
    list.map(({ id, address }) => ({ address, labels: { cluster, instance: id } }));
  const nodeJob: ScrapeJob = {
    name: nodeJobs[system],
    ...(monitoring.tls ? { scheme: "https", tls: caFile === undefined ? {} : { caFile } } : {}),
    targets: toTargets(nodes),
  };
  return [
    nodeJob,
    ...supportingServices.flatMap((name): ScrapeJob[] => {
      const address = services[name];
      const list = address === undefined ? (perHost?.[name] ?? []) : [{ id: instances[name], address }];
      return list.length === 0 ? [] : [{ name: jobs[name], targets: toTargets(list) }];
    }),
  ];
}

const supportingServices = Object.keys(jobs) as (keyof typeof jobs)[];

const imageLayout = { configDirectory: "/etc/prometheus", dataDirectory: "/prometheus", port: metricsPorts.prometheus };

/** The target-specific settings of a service that has a web UI and data. */
export interface MonitoringPlacement {
  /** Host address on which the web UI is published. If omitted, only other services can reach it. */
  publishAddress?: string;
  /** URL of the web UI, for links. Defaults to the published address. */
  externalUrl?: string;
  /** Keeps the data when the cluster is destroyed. */
  keepData: boolean;
  onHost?: HostLayout;
}

/** Options for a Prometheus service: its config, except for the rule file paths. */
export interface PrometheusOptions extends WebServiceOptions, Omit<PrometheusConfig, "ruleFiles"> {
  /** How long series are kept, such as `30d`. */
  retention: string;
  /** Rule files, named `rules/….yaml`. */
  rules?: readonly ServiceFile[];
  /** Host files that jobs refer to, such as CA bundles. They are mounted at the same path. */
  hostFiles?: readonly string[];
}

/**
 * Plans a Prometheus service.
 * @throws RangeError if the config is invalid or a rule file is misnamed
 */
export function prometheusService(options: PrometheusOptions): PlannedService {
  const { name = "prometheus", image, rules = [], publish, keepData, hostFiles = [] } = options;
  const { externalUrl = publish === undefined ? undefined : publishedUrl(publish) } = options;
  const misnamed = rules.find((rule) => !/^rules\/[^/*]+\.yaml$/.test(rule.name));
  if (misnamed !== undefined) {
    throw new RangeError(`a rule file must be named rules/….yaml, got ${JSON.stringify(misnamed.name)}`);
  }
  const { configDirectory, dataDirectory, port } = options.onHost ?? imageLayout;
  const text = prometheusConfig({ ...options, ruleFiles: [`${configDirectory}/rules/*.yaml`] });
  return monitoringService({
    name,
    kind: "prometheus",
    image,
    command: [
      `--config.file=${configDirectory}/prometheus.yml`,
      `--storage.tsdb.path=${dataDirectory}`,
      `--storage.tsdb.retention.time=${prometheusDuration(options.retention)}`,
      listenFlag(port, options.onHost),
      ...externalUrlFlags(externalUrl),
      ...lookbackFlags(options.scrapeInterval),
      "--log.format=json",
    ],
    files: [
      {
        directory: configDirectory,
        files: [{ name: "prometheus.yml", content: { text } }, ...rules],
        reload: { kind: "signal", signal: "SIGHUP" },
      },
    ],
    hostPaths: hostFiles.map((path) => ({ host: path, path })),
    volumes: [{ name: `${name}-data`, path: dataDirectory, keep: keepData }],
    ports: [{ name: "ui", port, ...(publish === undefined ? {} : { publish }) }],
    // Prometheus is not ready until it has replayed its WAL.
    healthCheck: httpHealthCheck(port, "/-/ready", "60s"),
    limits: options.limits ?? { cpu: "1", memory: "1Gi" },
    stopTimeout: "60s",
  });
}

/** Plans a cluster's Prometheus. It scrapes the {@link clusterJobs} and sends alerts to the cluster's Alertmanager. */
export function planPrometheus(
  spec: ClusterSpec,
  targets: ClusterTargets,
  rules: readonly ServiceFile[],
  placement: MonitoringPlacement,
): PlannedService {
  const { alertmanager } = targets.around;
  return prometheusService({
    ...placement,
    ...getPrometheusOptions(spec),
    jobs: clusterJobs(spec, targets, getMetricsCa(spec)?.path),
    rules,
    alertmanagers: alertmanager === undefined ? [] : [alertmanager],
    ...publishedAt(placement, spec.observability.prometheus.port, "observability.prometheus.port"),
  });
}

/** Returns the options that are the same on every target. */
export function getPrometheusOptions(spec: ClusterSpec) {
  const caFile = getMetricsCa(spec)?.path;
  return {
    image: { name: spec.observability.prometheus.image, option: "observability.prometheus.image" },
    scrapeInterval: spec.monitoring.scrapeInterval,
    retention: spec.monitoring.metricsRetention,
    // Adds the cluster to alerts that are based on no series, such as the Watchdog and absent targets.
    externalLabels: { cluster: spec.name },
    hostFiles: caFile === undefined ? [] : [caFile],
  } satisfies Partial<PrometheusOptions>;
}

/**
 * Returns the CA file for the nodes' metrics endpoints if they use HTTPS. If no CA is configured, the certificate itself is
 * trusted, as the node's CLI does.
 */
export function getMetricsCa({ monitoring, api }: ClusterSpec): { option: string; path: string } | undefined {
  if (!monitoring.tls) return undefined;
  if (api.tls.caFile !== undefined) return { option: "api.tls.ca_file", path: api.tls.caFile };
  return api.tls.certFile === undefined ? undefined : { option: "api.tls.cert_file", path: api.tls.certFile };
}

export function publishedAt(
  { publishAddress }: MonitoringPlacement,
  port: number,
  option: string,
): { publish?: Published } {
  return publishAddress === undefined ? {} : { publish: { address: publishAddress, port, option } };
}

/** Queries look back 5 minutes for the latest sample. With longer scrape intervals, series would have gaps. */
function lookbackFlags(scrapeInterval: string): string[] {
  const needed = 3 * parseDuration(scrapeInterval);
  return needed <= 300_000 ? [] : [`--query.lookback-delta=${prometheusDuration(`${needed}ms`)}`];
}

/**
 * Plans a cluster's rule file, `rules/<cluster>.yaml`: recording rules, and alerts unless `monitoring.alerting_enabled` is
 * off.
 *
 * @example Without Pulumi, for your own Prometheus:
 * const { value: spec } = readClusterSpec(parse(readFileSync("orders.yaml", "utf8")));
 * const files = spec ? planAlertRules(spec) : [];
 * for (const { name, content } of files) if ("text" in content) writeFileSync(join("/etc/prometheus", name), content.text);
 */
export function planAlertRules(spec: AlertSpec): ServiceFile[] {
  const input = alertInputOf(spec);
  const groups = spec.monitoring.alertingEnabled ? alertRules(input) : recordingRules(input);
  return [{ name: `rules/${spec.name}.yaml`, content: { text: rulesYaml(groups) } }];
}
