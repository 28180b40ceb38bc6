/** Alerts for the load balancer. */
import { jobs } from "@quorumkit/schema";
import { increaseFromZero, percent } from "../promql.ts";
import { records } from "../recordings.ts";
import type { RuleContext } from "../input.ts";
import type { AlertDefinitions } from "../rule.ts";
import { expiryAlerts } from "./settings.ts";

const maxRetryRatio = 0.05;

export function loadBalancerAlerts(context: RuleContext) {
  const { node, service, recorded, metrics, input, window, cluster } = context;
  const { backendReady, backendLeads, reloads, certificateExpiry } = metrics.loadBalancer;
  const { nginxUp, nginxAccepted, nginxHandled, up } = metrics.exporter;
  const when = input.parts.loadBalancer;
  const withExporter = input.parts.nginxExporter;
  const ready = service("loadBalancer", backendReady);
  const connections = (metric: string) => `increase(${service("nginx", metric, {}, window("5m"))})`;
  const rejectedReloads = increaseFromZero(
    reloads,
    { ...cluster, job: jobs.loadBalancer, outcome: "refused" },
    window("15m"),
  );
  const certificate = expiryAlerts({
    expiresAt: `min by (cluster, instance) (${service("loadBalancer", certificateExpiry)})`,
    warning: input.thresholds.certificateExpiry,
    summary: "The load balancer certificate of {{ $labels.cluster }} expires soon",
    description:
      "The certificate that the load balancer presents to clients expires in {{ $value | humanizeDuration }}.",
    when,
  });
  return {
    "LoadBalancerDown/critical": {
      expression: `${service("loadBalancer", up)} == 0`,
      for: "1m",
      summary: "The load balancer of {{ $labels.cluster }} is down",
      description: "Prometheus has been unable to scrape {{ $labels.instance }} for more than a minute.",
      when,
    },
    "NginxDown/critical": {
      expression: `${service("nginx", nginxUp)} == 0`,
      for: "1m",
      summary: "nginx in the load balancer of {{ $labels.cluster }} is not responding",
      description: "The nginx exporter has been unable to reach nginx for more than a minute.",
      when: withExporter,
    },
    "LoadBalancerNoBackend/critical": {
      expression: `max by (cluster) (${ready}) == 0`,
      for: "30s",
      summary: "The load balancer of {{ $labels.cluster }} has no ready backends",
      description:
        "No node of {{ $labels.cluster }} passes the load balancer's health check. Requests are slow or failing.",
      when,
    },
    "LoadBalancerNoLeader/warning": {
      expression: `max by (cluster) (${service("loadBalancer", backendLeads)}) == 0`,
      for: "2m",
      summary: "The load balancer of {{ $labels.cluster }} cannot find the leader",
      description:
        "The load balancer has not found a ready leader of {{ $labels.cluster }} for more than two minutes. Writes take an extra hop.",
      // In a stretched cluster the leader may be in another region.
      when: when && input.regions?.mode !== "stretched",
    },
    "LoadBalancerBackendOut/warning": {
      expression: `max by (cluster, node_id) (${ready}) == 0 and on (cluster, node_id) ${node(metrics.node.nodeStatus)} == 1`,
      for: "5m",
      summary: "Node {{ $labels.node_id }} is ready but receives no traffic",
      description:
        "Node {{ $labels.node_id }} of {{ $labels.cluster }} reports that it is ready, but has failed the load balancer's health check for more than five minutes.",
      when,
    },
    "LoadBalancerRetries/warning": {
      expression: `${recorded(records.balancerRetries)} > ${maxRetryRatio}`,
      for: "10m",
      keepFiringFor: "5m",
      summary: "The load balancer of {{ $labels.cluster }} is retrying many requests",
      description: `Retries on another node amount to {{ $value | humanizePercentage }} of the requests through the load balancer (threshold ${percent(maxRetryRatio)}).`,
      when,
    },
    "LoadBalancerReloadRefused/warning": {
      expression: `sum by (cluster, instance) (${rejectedReloads}) > 0`,
      summary: "The load balancer of {{ $labels.cluster }} failed to reload its config",
      description: `nginx is still using its previous config. Rejected reloads in the last 15 minutes: {{ $value | printf "%.0f" }}.`,
      when,
    },
    "LoadBalancerConnectionsDropped/warning": {
      expression: `${connections(nginxAccepted)} - ${connections(nginxHandled)} >= 1`,
      for: "2m",
      keepFiringFor: "5m",
      summary: "The load balancer of {{ $labels.cluster }} is dropping connections",
      description: `nginx reached a limit and dropped {{ $value | printf "%.0f" }} connections in the last 5 minutes.`,
      when: withExporter,
    },
    "LoadBalancerCertificateExpiry/warning": certificate.warning,
    "LoadBalancerCertificateExpiry/critical": certificate.critical,
  } satisfies AlertDefinitions;
}
