/** Plans all services of a cluster on one Docker host: the nodes and the supporting services. Pure. */
import { type ClusterSpec, isLoopback } from "@quorumkit/schema";
import { alertmanagerConfig, planAlertmanager } from "../../services/alertmanager.ts";
import {
  metricsPorts,
  planAlertRules,
  planPrometheus,
  targetsByName,
  type MonitoringPlacement,
} from "../../services/prometheus/service.ts";
import { planNginxExporter, planNodeExporter } from "../../services/exporters.ts";
import { grafanaPassword, grafanaPort, planGrafana } from "../../services/grafana.ts";
import { planLoadBalancer, toBalancedNode } from "../../services/load-balancer/load-balancer.ts";
import type { WebUi } from "../../services/load-balancer/web-uis.ts";
import { clientNames } from "../../plan/credentials.ts";
import { bracketIpv6 } from "../../plan/endpoints.ts";
import { planCluster, type Plan } from "../../plan/plan.ts";
import type { PlannedService, ServicePlan } from "../../plan/service.ts";
import { getEnabledServices } from "../../services/monitoring.ts";
import { composePlacement, planNodeService } from "./node-service.ts";
import { planSidecarService } from "./sidecar.ts";

/** The plan of the nodes, and all services in start order. */
export interface Services {
  plan: Plan;
  services: ServicePlan;
}

/** `ownCertificates` is true if the spec provides node-to-node certificates (`p2p.tls`). */
export function planServices(spec: ClusterSpec, ownCertificates = spec.p2p.tls.enabled): Services {
  const plan = planCluster(spec, composePlacement(spec, ownCertificates));
  const nodes = plan.nodes.map((node, position) => planNodeService(spec, node, position, ownCertificates));
  const { subnet } = spec.target.compose;
  const sidecars = plan.nodes.flatMap((node) => planSidecarService(spec, node) ?? []);
  const supporting = [...sidecars, ...planBalancer(spec, plan), ...planMonitoring(spec, plan)];
  const services = [...nodes, ...supporting];
  return { plan, services: { cluster: spec.name, services, ...(subnet === undefined ? {} : { subnet }) } };
}

function planBalancer(spec: ClusterSpec, { nodes }: Plan): PlannedService[] {
  if (!spec.loadBalancer.enabled) return [];
  const { publishAddress, subnet } = spec.target.compose;
  const balanced = nodes.map((node) => toBalancedNode(spec, node, node.id));
  const status = { address: "0.0.0.0", port: 8088 };
  // With an IPv6 subnet, Docker also assigns IPv4 addresses, and nginx's status is scraped over those.
  const isIpv4 = subnet?.includes(":") === false;
  const networks = isIpv4 ? { status: { ...status, networks: ["127.0.0.0/8", subnet] } } : {};
  return [planLoadBalancer(spec, balanced, { publishAddress, pages: getProxiedWebUis(spec), ...networks })];
}

/** Returns the address on which the monitoring UIs are published. */
export function getWebUiAddress({ target: { compose } }: ClusterSpec): string {
  return compose.pagesAddress ?? (isLoopback(compose.publishAddress) ? compose.publishAddress : "127.0.0.1");
}

/** The load balancer's container ports for the UIs, chosen to be far from the ports that a spec sets. */
const webUiPorts = { prometheus: 9190, alertmanager: 9193, grafana: 9130 } as const;

/** Returns the UIs that the load balancer proxies to other hosts. On loopback they are published directly. */
function getProxiedWebUis(spec: ClusterSpec): WebUi[] {
  const address = getWebUiAddress(spec);
  if (isLoopback(address)) return [];
  const present = getEnabledServices(spec);
  const inside = { prometheus: metricsPorts.prometheus, alertmanager: metricsPorts.alertmanager, grafana: grafanaPort };
  return (["prometheus", "alertmanager", "grafana"] as const)
    .filter((name) => present[name] === true)
    .map((name) => ({
      name,
      host: name,
      port: inside[name],
      listen: webUiPorts[name],
      publish: { address, port: spec.observability[name].port, option: `observability.${name}.port` },
    }));
}

function planMonitoring(spec: ClusterSpec, { nodes }: Plan): PlannedService[] {
  const present = getEnabledServices(spec);
  const { keepData } = spec.target.compose;
  const address = getWebUiAddress(spec);
  const getWebUiPlacement = (name: WebUi["name"]): MonitoringPlacement => {
    if (isLoopback(address)) return { publishAddress: address, keepData };
    const own = name === "grafana" ? spec.observability.grafana.hostName : undefined;
    const host = own ?? clientNames(spec, address)[0] ?? "localhost";
    return { externalUrl: `https://${bracketIpv6(host)}:${spec.observability[name].port}/`, keepData };
  };
  const targets = targetsByName(spec, nodes);
  const services: PlannedService[] = [];
  if (present.nodeExporter === true) services.push(planNodeExporter(spec));
  if (present.nginxExporter === true) services.push(planNginxExporter(spec));
  if (present.alertmanager === true)
    services.push(planAlertmanager(spec, alertmanagerConfig(spec), getWebUiPlacement("alertmanager")));
  if (present.prometheus === true) {
    const rules = spec.monitoring.alertingEnabled ? planAlertRules(spec) : [];
    services.push(planPrometheus(spec, targets, rules, getWebUiPlacement("prometheus")));
  }
  if (present.grafana === true) {
    const { alertmanager, prometheus = "" } = targets.around;
    const sources = {
      prometheusUrl: `http://${prometheus}`,
      ...(alertmanager === undefined ? {} : { alertmanagerUrl: `http://${alertmanager}` }),
      after: ["prometheus"],
    };
    services.push(planGrafana(spec, sources, grafanaPassword(spec), getWebUiPlacement("grafana")));
  }
  return services;
}
