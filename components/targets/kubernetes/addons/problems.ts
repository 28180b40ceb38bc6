/** Validates the add-on settings of a spec. Pure. */
import { alertInputOf } from "@quorumkit/alerts";
import { customRuleProblems } from "@quorumkit/alerts/internal/alert-rules.ts";
import { clusterSpecSchema, listPaths, show, type ClusterSpec, type Problem } from "@quorumkit/schema";
import { getEnabledServices } from "../../../services/monitoring.ts";
import { getMetricsCa } from "../../../services/prometheus/service.ts";
import type { Layout } from "../object.ts";
import { ingressProblems } from "./public-service.ts";
import { balancerListeners } from "./load-balancer.ts";
import { listAlertReceivers } from "./destinations.ts";
import { mountProblems } from "./files.ts";

export function addonProblems(layout: Layout): Problem[] {
  const { spec } = layout;
  return [
    ...balancerFileProblems(spec),
    ...caFileProblems(spec),
    ...portProblems(spec),
    ...nodePortProblems(spec),
    ...ingressProblems(spec),
    ...collectorProblems(layout),
    ...receiverUrlProblems(layout),
    ...customRuleProblems(alertInputOf(spec)),
  ];
}

function balancerFileProblems(spec: ClusterSpec): Problem[] {
  const { loadBalancer } = spec;
  if (!loadBalancer.enabled) return [];
  return mountProblems(spec, "the load balancer", listPaths(clusterSpecSchema, { loadBalancer }, "reads"));
}

function caFileProblems(spec: ClusterSpec): Problem[] {
  const ca = getEnabledServices(spec).prometheus === true ? getMetricsCa(spec) : undefined;
  return ca === undefined ? [] : mountProblems(spec, "Prometheus", [ca]);
}

/** The containers of a load balancer pod share one network, including loopback. */
function portProblems(spec: ClusterSpec): Problem[] {
  if (!spec.loadBalancer.enabled) return [];
  const listeners = balancerListeners(spec);
  return listeners.flatMap(({ option, port }, index): Problem[] => {
    const other = listeners.slice(0, index).find((earlier) => earlier.port === port);
    if (other === undefined) return [];
    const want = `a port other than ${port}, which ${other.option} uses in the same pod`;
    const message = `${option} must be ${want}`;
    return [{ severity: "error", path: option, message, got: port, want, rule: "balancer-ports-differ" }];
  });
}

function nodePortProblems({ loadBalancer, target }: ClusterSpec): Problem[] {
  const { nodePort } = target.kubernetes;
  if (nodePort === undefined || loadBalancer.serviceType === "NodePort") return [];
  const path = "target.kubernetes.node_port";
  const want = "no value unless load_balancer.service_type is NodePort";
  const message = `${path} must have ${want}, got ${show(nodePort)} with service_type ${loadBalancer.serviceType}`;
  return [{ severity: "error", path, message, got: nodePort, want, rule: "node-port-needs-its-service-type" }];
}

/** The schema accepts some hosts that are neither names nor addresses, such as 10.0.0.256. */
function receiverUrlProblems(layout: Layout): Problem[] {
  return listAlertReceivers(layout).flatMap(({ name, path, url }): Problem[] => {
    if (URL.canParse(url)) return [];
    const want = "a URL with a valid host name or IP address";
    const message = `no network policy can allow alerts to ${name}, because its URL has an invalid host. Fix: set ${want}`;
    return [{ severity: "error", path, message, want, rule: "receiver-is-reachable" }];
  });
}

/** If the policies allowed no scraper, all targets of the operator's Prometheus would be down. */
function collectorProblems({ spec, monitoring }: Layout): Problem[] {
  const { enabled, monitoringNamespaces } = spec.target.kubernetes.networkPolicies;
  if (monitoring !== "operator" || !enabled || monitoringNamespaces.length > 0) return [];
  if (getEnabledServices(spec).prometheus !== true) return [];
  const path = "target.kubernetes.network_policies.monitoring_namespaces";
  const want = "the namespace of the Prometheus Operator's Prometheus";
  const message = `${path} must list ${want}, got none: the network policies would block all scrapes`;
  return [{ severity: "error", path, message, got: [], want, rule: "somebody-collects-metrics" }];
}
