/** The options of the load balancer and of monitoring that are ignored, mostly because their service is not deployed. */
import type { ClusterSpec } from "../../cluster-spec.ts";
import { isLoopback } from "../../concerns/loopback.ts";
import { hasGateways, hasServices } from "./conditions.ts";
import { type IgnoringMode, within } from "./mode.ts";

const binaries = "target.hosts.binaries";
const receivers = "observability.alertmanager.receivers.[]";

/** The load balancer then serves the web UIs with its certificate and Grafana's account, even if both are disabled. */
function proxiesWebUis({ target: { kind, compose } }: ClusterSpec): boolean {
  return kind === "compose" && compose.pagesAddress !== undefined && !isLoopback(compose.pagesAddress);
}

function getReceiverType({ observability }: ClusterSpec, index: number): string | undefined {
  return observability.alertmanager.receivers[index]?.type;
}

export const loadBalancerModes: readonly IgnoringMode[] = [
  {
    options: ["loadBalancer.serviceType"],
    when: ({ target }) => target.kind !== "kubernetes",
    because: "only Kubernetes has Services",
    fix: "on Compose, set target.compose.publish_address",
  },
  {
    options: ["target.compose.publishAddress"],
    // A loopback address is also the default for the web UIs.
    when: ({ loadBalancer, target }) => !loadBalancer.enabled && !isLoopback(target.compose.publishAddress),
    because: "the nodes are published only on the loopback address",
    fix: "set load_balancer.enabled to true",
  },
  {
    options: ["loadBalancer.tls"],
    when: ({ loadBalancer }) => !loadBalancer.enabled,
    because: "there is no load balancer",
    fix: "set api.tls",
  },
  {
    options: ["loadBalancer", "target.kubernetes.balancers", `${binaries}.nginx`, "observability.nginxExporter"],
    // Without a load balancer, these configure the Service, the nodes' certificates and DNS.
    except: within("loadBalancer", "serviceType", "httpPort", "httpsPort", "serverName", "geographic"),
    when: ({ loadBalancer }) => !loadBalancer.enabled,
    because: "there is no load balancer",
    fix: "set load_balancer.enabled to true; on hosts, give a host the role load-balancer",
  },
  {
    options: within("loadBalancer", "httpPort", "httpsPort"),
    when: ({ loadBalancer, target }) => !loadBalancer.enabled && target.kind !== "kubernetes",
    because: "there is no load balancer",
    fix: "set target.compose.node_port on Compose, and api.port or api.tls_port on hosts",
  },
  {
    options: within("loadBalancer", "httpsPort", "http2", "redirectHttp", "tls"),
    when: (spec) => spec.loadBalancer.enabled && !spec.loadBalancer.tls.enabled && !proxiesWebUis(spec),
    because: "the load balancer does not use TLS",
    fix: "set load_balancer.tls.enabled to true",
  },
  {
    options: ["loadBalancer.hashKey"],
    when: ({ loadBalancer }) => loadBalancer.strategy !== "consistent_hash",
    because: "the strategy hashes no key",
    fix: "set load_balancer.strategy to consistent_hash",
  },
  {
    options: ["loadBalancer.adaptive"],
    when: ({ loadBalancer }) => loadBalancer.strategy !== "adaptive",
    because: "the strategy is not adaptive",
    fix: "set load_balancer.strategy to adaptive",
  },
  {
    options: within("loadBalancer", "memberWeight", "gatewayWeight"),
    when: (spec) => !hasGateways(spec),
    because: "all nodes are members, and have the same weight",
    fix: "add gateways",
  },
  {
    options: within("loadBalancer.rateLimits", "api", "search", "credential"),
    when: ({ loadBalancer }) => !loadBalancer.rateLimits.enabled,
    because: "the load balancer's rate limits are disabled",
    fix: "set load_balancer.rate_limits.enabled to true",
  },
  {
    options: ["loadBalancer.cache"],
    when: ({ loadBalancer }) => !loadBalancer.cache.enabled,
    because: "the search cache is disabled",
    fix: "set load_balancer.cache.enabled to true",
  },
];

const prometheusOptions = [
  "observability",
  ...within("monitoring", "metricsRetention", "alertingEnabled"),
  "target.kubernetes.monitoring",
  ...within(binaries, "prometheus", "alertmanager", "grafana", "nodeExporter"),
];

export const monitoringModes: readonly IgnoringMode[] = [
  {
    options: [...within("monitoring", "metricsHost", "metricsPort", "tls", "scrapeInterval"), ...prometheusOptions],
    when: ({ monitoring }) => !monitoring.enabled,
    because: "the nodes serve no metrics",
    fix: "set monitoring.enabled to true",
  },
  {
    options: within("monitoring", "scrapeInterval", "metricsRetention", "alertingEnabled"),
    when: (spec) => !hasServices(spec),
    because: "this target deploys no Prometheus",
    fix: "set target.kind to compose, kubernetes or hosts",
  },
  {
    options: prometheusOptions,
    when: ({ observability }) => !observability.prometheus.enabled,
    because: "Prometheus is not deployed",
    fix: "set observability.prometheus.enabled to true; on hosts, give a host the role monitoring",
  },
  {
    options: ["monitoring.scrapeInterval"],
    // On hosts, it is part of the scrape config for the user's own Prometheus.
    when: ({ observability, target }) => !observability.prometheus.enabled && target.kind !== "hosts",
    because: "Prometheus is not deployed",
    fix: "set observability.prometheus.enabled to true",
  },
  {
    options: ["observability.alerts.rules", "observability.alertmanager", `${binaries}.alertmanager`],
    when: ({ monitoring }) => !monitoring.alertingEnabled,
    because: "alerting is disabled",
    fix: "set monitoring.alerting_enabled to true",
  },
  {
    options: ["observability.alertmanager", `${binaries}.alertmanager`],
    when: ({ observability }) => !observability.alertmanager.enabled,
    because: "Alertmanager is not deployed",
    fix: "set observability.alertmanager.enabled to true",
  },
  {
    options: ["observability.grafana", `${binaries}.grafana`],
    when: (spec) => !spec.observability.grafana.enabled && !proxiesWebUis(spec),
    because: "Grafana is not deployed",
    fix: "set observability.grafana.enabled to true",
  },
  {
    options: ["observability.nodeExporter", "observability.alerts.thresholds.cpuUsage"],
    when: ({ target }) => target.kind === "kubernetes",
    because: "quorumkit deploys no node exporter on Kubernetes",
    fix: "add an alert on your cluster's metrics to observability.alerts.rules",
  },
  {
    options: ["observability.nodeExporter", "observability.alerts.thresholds.cpuUsage", `${binaries}.nodeExporter`],
    when: ({ observability }) => !observability.nodeExporter.enabled,
    because: "the node exporter is not deployed",
    fix: "set observability.node_exporter.enabled to true",
  },
  {
    options: ["observability.nginxExporter"],
    when: ({ observability }) => !observability.nginxExporter.enabled,
    because: "the nginx exporter is not deployed",
    fix: "set observability.nginx_exporter.enabled to true",
  },
  {
    options: ["monitoring.metricsRetention", ...within("observability", "prometheus", "alertmanager", "grafana")],
    // The target reports the receivers itself, because it also knows whether `auto` has found the operator.
    except: within("observability.alertmanager", "receivers", "watchdogUrl"),
    when: ({ target }) => target.kind === "kubernetes" && target.kubernetes.monitoring.by === "operator",
    because: "quorumkit runs no Prometheus, Alertmanager or Grafana with the Prometheus Operator",
    fix: "set target.kubernetes.monitoring.by to bundled",
  },
  {
    options: ["target.kubernetes.monitoring.labels"],
    when: ({ target }) => target.kubernetes.monitoring.by === "bundled",
    because: "the bundled Prometheus needs no monitors",
    fix: "set target.kubernetes.monitoring.by to operator",
  },
  {
    options: [
      "loadBalancer.image",
      ...["prometheus", "alertmanager", "grafana", "nodeExporter", "nginxExporter"].map(
        (service) => `observability.${service}.image`,
      ),
    ],
    when: ({ target }) => target.kind === "hosts",
    because: "hosts run no containers",
    fix: "set target.hosts.binaries",
  },
  {
    options: [`${receivers}.channel`],
    when: (spec, index) => getReceiverType(spec, index) !== "slack",
    because: "only Slack has channels",
    fix: "set the receiver's type to slack",
  },
  {
    options: [`${receivers}.key`],
    when: (spec, index) => getReceiverType(spec, index) !== "pagerduty",
    because: "only PagerDuty has routing keys",
    fix: "set the receiver's type to pagerduty",
  },
  {
    options: [`${receivers}.url`],
    when: (spec, index) => getReceiverType(spec, index) === "pagerduty",
    because: "PagerDuty is notified at its own URL",
    fix: "set the receiver's type to webhook",
  },
  {
    options: ["monitoring.tracing"],
    when: ({ monitoring }) => !monitoring.tracing.enabled,
    because: "tracing is disabled",
    fix: "set monitoring.tracing.enabled to true",
  },
  {
    options: within("monitoring", "logMaxSize", "logBackupCount"),
    when: ({ monitoring }) => monitoring.logFile === undefined,
    because: "the nodes log only to standard output",
    fix: "set monitoring.log_file",
  },
];
