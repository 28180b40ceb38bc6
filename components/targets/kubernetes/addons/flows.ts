/** The allowed network flows of a cluster on Kubernetes. Everything else is denied. Pure. */
import { isLoopback } from "@quorumkit/schema";
import { getWorkload } from "@quorumkit/schema/internal/workloads.ts";
import { metricsPorts } from "../../../services/prometheus/service.ts";
import { getEnabledServices } from "../../../services/monitoring.ts";
import { grafanaPort } from "../../../services/grafana.ts";
import { apiEndpoint } from "../../../plan/endpoints.ts";
import { isEks } from "../../../plan/regions/clouds.ts";
import type { PodComponent } from "../../../plan/kubernetes-names.ts";
import type { Layout } from "../object.ts";
import { peerPurposes, nodeComponents, nodePorts } from "../common.ts";
import { balancerPorts } from "./load-balancer.ts";
import { getMonitoredSpec } from "./bundled.ts";
import { findServiceNamespace, getUrlHost, listAlertReceivers, toDestination } from "./destinations.ts";
import { checksStatusPort, statusPort } from "./nlb.ts";
import { publicPorts } from "./public-service.ts";
import { regionFlows, witnessClientFlows } from "./region-flows.ts";

export type FlowPeer =
  /** The cluster's pods with these components, or all its pods if the list is empty. */
  | { pods: readonly PodComponent[] }
  /** The nodes of the named cluster in the same namespace. */
  | { nodesOf: string }
  /** Pods in these namespaces. The cluster's own namespace is included only if it is listed. */
  | { namespaces: readonly string[] }
  | { everyNamespace: true }
  /** Addresses outside Kubernetes. */
  | { networks: readonly string[] }
  | { anywhere: true };

/** The protocol defaults to TCP. */
interface FlowPort {
  port: number;
  protocol?: "TCP" | "UDP";
}

export interface Destination {
  to: FlowPeer;
  /** Default: all ports. */
  ports?: readonly FlowPort[];
}

export interface Flow extends Destination {
  /** Used in the names of its policies. */
  name: string;
  /** Shown in the policy's annotation. */
  description: string;
  from: readonly FlowPeer[];
  /** More destinations that the senders' policy allows. */
  alsoTo?: readonly Destination[];
  /**
   * The pods as their Service selects them, if the senders connect to it. The Amazon VPC CNI filters egress before it
   * translates a Service's address, and allows that address only if the rule matches the Service's selector.
   */
  service?: FlowPeer;
}

const dnsPort = 53;

export function listFlows(layout: Layout): Flow[] {
  return [
    ...nodeFlows(layout),
    ...engineFlows(layout),
    ...(witnessClientFlows(layout) ?? clientFlows(layout)),
    ...healthCheckFlows(layout),
    ...regionFlows(layout),
    ...metricsFlows(layout),
    ...monitoringFlows(layout),
    ...egressFlows(layout),
  ];
}

function nodeFlows(layout: Layout): Flow[] {
  if (layout.plan.nodes.length < 2) return [];
  const components = nodeComponents(layout);
  const names = { node: "members", gateway: "gateways" };
  return components.map((component) => ({
    name: names[component],
    description: `${components.map((each) => names[each]).join(" and ")} reach ${names[component]}: API, peer and consensus traffic`,
    from: [{ pods: components }],
    to: { pods: [component] },
    ports: toPorts(nodePorts(layout, component, peerPurposes)),
  }));
}

/** A cluster engine has no TLS, so its ports are open to no other pods and no other regions. */
function engineFlows(layout: Layout): Flow[] {
  const { nodes } = layout.plan;
  const ports = (nodes.find(({ role }) => role === "member")?.endpoints ?? []).flatMap(({ port, engine }): FlowPort[] =>
    engine === undefined ? [] : [{ port }, ...(engine.udp ? [{ port, protocol: "UDP" } as const] : [])],
  );
  if (nodes.length < 2 || ports.length === 0) return [];
  const description = "nodes reach the workload's engine on the members";
  return [{ name: "engine", description, from: [{ pods: nodeComponents(layout) }], to: { pods: ["node"] }, ports }];
}

/** API clients: those that the spec lists, or anyone if it lists none. */
function clientFlows(layout: Layout): Flow[] {
  const { spec } = layout;
  const { clientNamespaces, clientNetworks } = spec.target.kubernetes.networkPolicies;
  const balanced = spec.loadBalancer.enabled;
  const open = clientNamespaces.length === 0 && clientNetworks.length === 0;
  const pods: FlowPeer[] = clientNamespaces.length === 0 ? [] : [{ namespaces: clientNamespaces }];
  const networks: FlowPeer[] = clientNetworks.length === 0 ? [] : [{ networks: clientNetworks }];
  const clients: Flow = {
    name: "clients",
    description: `clients reach ${balanced ? "the load balancer" : "the node API"}`,
    from: open ? [{ anywhere: true }] : [...pods, ...networks],
    to: { pods: balanced ? ["load-balancer"] : nodeComponents(layout) },
    ports: toPorts(publicPorts(layout).map(({ number }) => number)),
  };
  // Only pods can bypass the load balancer, through the nodes' Service.
  const inside: FlowPeer[] = open ? [{ everyNamespace: true }] : pods;
  const direct: Flow = {
    name: "clients-nodes",
    description: "clients inside Kubernetes reach the node API",
    from: inside,
    to: { pods: nodeComponents(layout) },
    ports: toPorts(nodePorts(layout, "node", ["api", "api-tls"])),
  };
  const ports = [...new Set(layout.plan.nodes.map((node) => apiEndpoint(node).port))];
  const upstream: Flow = {
    name: "load-balancer-nodes",
    description: "the load balancer reaches the node API",
    from: [{ pods: ["load-balancer"] }],
    to: { pods: nodeComponents(layout) },
    ports: toPorts(ports),
  };
  const backup: Flow = {
    name: "backup-nodes",
    description: "backup jobs reach the node API",
    from: [{ pods: ["backup"] }],
    service: { nodesOf: spec.name },
    to: { pods: nodeComponents(layout) },
    ports: toPorts(ports),
  };
  const internal = balanced ? [...(inside.length > 0 ? [direct] : []), upstream] : [];
  return [clients, ...internal, ...(spec.backup.enabled ? [backup] : [])];
}

/** The NLB's addresses are unknown. They are not among the clients, so they get a port of their own. */
function healthCheckFlows({ spec }: Layout): Flow[] {
  if (!checksStatusPort(spec)) return [];
  const description = "the NLB checks that the load balancer accepts connections, on a port that serves nothing";
  const to: FlowPeer = { pods: ["load-balancer"] };
  return [{ name: "health-checks", description, from: [{ anywhere: true }], to, ports: toPorts([statusPort]) }];
}

function metricsFlows(layout: Layout): Flow[] {
  const { spec } = layout;
  const { monitoringNamespaces } = spec.target.kubernetes.networkPolicies;
  const own = layout.monitoring === "bundled" && getEnabledServices(spec).prometheus === true;
  const from: FlowPeer[] = [
    ...(own ? [{ pods: ["prometheus" as const] }] : []),
    ...(monitoringNamespaces.length === 0 ? [] : [{ namespaces: monitoringNamespaces }]),
  ];
  if (from.length === 0) return [];
  const { metrics, nginx } = balancerPorts(spec);
  const exported = [metrics, nginx].filter((port) => port !== undefined);
  const nodes: Flow = {
    name: "metrics-nodes",
    description: "Prometheus scrapes the nodes",
    from,
    to: { pods: nodeComponents(layout) },
    ports: toPorts(nodePorts(layout, "node", ["metrics"])),
  };
  const balancers: Flow = {
    name: "metrics-load-balancer",
    description: "Prometheus scrapes the load balancer and its nginx exporter",
    from,
    to: { pods: ["load-balancer"] },
    ports: toPorts(exported),
  };
  return [...(spec.monitoring.enabled ? [nodes] : []), ...(spec.loadBalancer.enabled ? [balancers] : [])];
}

/** Traffic between the bundled Prometheus, Alertmanager and Grafana, and access to their UIs. */
function monitoringFlows(layout: Layout): Flow[] {
  if (layout.monitoring !== "bundled") return [];
  const spec = getMonitoredSpec(layout);
  const present = getEnabledServices(spec);
  const { clientNamespaces, clientNetworks, monitoringNamespaces } = spec.target.kubernetes.networkPolicies;
  const named = [...new Set([...clientNamespaces, ...monitoringNamespaces])];
  const open = clientNamespaces.length === 0 && clientNetworks.length === 0;
  const uiClients: FlowPeer[] = open ? [{ everyNamespace: true }] : named.length === 0 ? [] : [{ namespaces: named }];
  const flow = (from: "prometheus" | "grafana", to: "prometheus" | "alertmanager", description: string): Flow => ({
    name: `${from}-${to}`,
    description,
    from: [{ pods: [from] }],
    to: { pods: [to] },
    ports: toPorts([metricsPorts[to]]),
  });
  const webUiFlows = (name: "prometheus" | "grafana", port: number): Flow[] => {
    if (uiClients.length === 0) return [];
    const description = `users reach the ${name === "grafana" ? "Grafana" : "Prometheus"} web UI`;
    return [{ name: `pages-${name}`, description, from: uiClients, to: { pods: [name] }, ports: toPorts([port]) }];
  };
  const alerting = present.alertmanager === true;
  return [
    ...(alerting ? [flow("prometheus", "alertmanager", "Prometheus sends alerts to Alertmanager and scrapes it")] : []),
    ...(present.prometheus === true ? webUiFlows("prometheus", metricsPorts.prometheus) : []),
    ...(present.grafana === true
      ? [
          flow("grafana", "prometheus", "Grafana queries Prometheus"),
          ...(alerting ? [flow("grafana", "alertmanager", "Grafana shows and silences alerts")] : []),
          ...webUiFlows("grafana", grafanaPort),
        ]
      : []),
  ];
}

function egressFlows(layout: Layout): Flow[] {
  const { spec } = layout;
  const { egressNetworks } = spec.target.kubernetes.networkPolicies;
  const alerting = layout.monitoring === "bundled" && getEnabledServices(spec).alertmanager === true;
  const senders: PodComponent[] = [...nodeComponents(layout), ...(alerting ? (["alertmanager"] as const) : [])];
  const networks: Flow = {
    name: "egress",
    description: `${senders.join(", ")} reach networks outside the cluster`,
    from: [{ pods: senders }],
    to: { networks: egressNetworks },
  };
  return [
    {
      name: "dns",
      // The DNS address depends on the cluster: kube-system pods, a node-local cache on a link-local address, or the Service
      // address served by that cache. All of them use this port, and nothing else does.
      description: "pods send DNS queries, wherever the cluster DNS runs",
      from: [{ pods: [] }],
      to: { anywhere: true },
      ports: [
        { port: dnsPort, protocol: "UDP" },
        { port: dnsPort, protocol: "TCP" },
      ],
    },
    ...(egressNetworks.length === 0 ? [] : [networks]),
    ...receiverFlows(layout),
    ...bucketFlows(layout),
    ...workloadFlows(layout),
    ...tracingFlows(layout),
  ];
}

/** A Service may forward to any port of its pods, and policies see only that port. */
function toServiceDestinations({ spec }: Layout, url: string): [Destination, ...Destination[]] {
  const namespace = findServiceNamespace(spec, url);
  return [toDestination(url), ...(namespace === undefined ? [] : [{ to: { namespaces: [namespace] } }])];
}

function tracingFlows(layout: Layout): Flow[] {
  const { monitoring, loadBalancer } = layout.spec;
  const { enabled, endpoint } = monitoring.tracing;
  if (!enabled) return [];
  // The endpoint may be an Output, so the policy exists even if it has nothing to allow.
  const isRemote = URL.canParse(endpoint) && !isLoopback(getUrlHost(endpoint));
  const pods: PodComponent[] = [
    ...nodeComponents(layout),
    ...(loadBalancer.enabled ? (["load-balancer"] as const) : []),
  ];
  const [first, ...alsoTo] = toServiceDestinations(layout, isRemote ? endpoint : "http://127.0.0.1:4318");
  return [{ name: "tracing", description: "pods export spans to the collector", from: [{ pods }], ...first, alsoTo }];
}

function receiverFlows(layout: Layout): Flow[] {
  const urls = listAlertReceivers(layout).map(({ url }) => url);
  const [first, ...alsoTo] = listDistinctDestinations(layout, urls);
  if (first === undefined) return [];
  const description = "Alertmanager sends notifications to its receivers";
  return [{ name: "alert-receivers", description, from: [{ pods: ["alertmanager"] }], ...first, alsoTo }];
}

function workloadFlows(layout: Layout): Flow[] {
  const urls = getWorkload(layout.spec.system).egress?.(layout.spec) ?? [];
  const [first, ...alsoTo] = listDistinctDestinations(layout, urls);
  if (first === undefined) return [];
  const description = "nodes reach the servers that the workload fetches from";
  return [{ name: "workload-egress", description, from: [{ pods: nodeComponents(layout) }], ...first, alsoTo }];
}

function listDistinctDestinations(layout: Layout, urls: readonly string[]): Destination[] {
  const destinations = urls.flatMap((url) => toServiceDestinations(layout, url));
  return [...new Map(destinations.map((each) => [JSON.stringify(each), each])).values()];
}

const amazonS3 = "https://s3.amazonaws.com";

function bucketFlows(layout: Layout): Flow[] {
  const { spec } = layout;
  const workloadBucket = getWorkload(spec.system).bucket?.(spec);
  const flows: Flow[] = [];
  const add = (name: string, description: string, pods: PodComponent[], endpoint = amazonS3) =>
    flows.push({ name, description, from: [{ pods }], ...toDestination(endpoint) });
  const { enabled, storage } = spec.backup;
  // This also covers the buckets of other regions, which have the same endpoint.
  if ((enabled && storage.type === "s3") || spec.restore?.from.startsWith("s3://") === true) {
    const description = "members upload backups to the bucket and download them for restore drills";
    add("backup-bucket", description, ["node"], storage.endpoint);
  }
  const [firstCopy, ...alsoTo] = (spec.backup.copies ?? [])
    .filter(({ name, type }) => type === "s3" && (enabled || name === spec.restore?.from))
    .map(({ endpoint = amazonS3 }) => toDestination(endpoint));
  if (firstCopy !== undefined) {
    const description = "members copy backups to the buckets of backup.copies";
    flows.push({ name: "backup-copies", description, from: [{ pods: ["node"] }], ...firstCopy, alsoTo });
  }
  if (workloadBucket !== undefined) {
    const description = "nodes reach the bucket that stores the workload's data";
    add("workload-bucket", description, nodeComponents(layout), workloadBucket.endpoint);
  }
  const allNodesUseRole = workloadBucket !== undefined || getWorkload(spec.system).usesAwsRole?.(spec) === true;
  if ((flows.length === 0 && !allNodesUseRole) || !isEks(spec)) return flows;
  const podIdentity: Flow = {
    name: "pod-identity",
    description: "nodes get the credentials of their IAM role from the EKS Pod Identity Agent",
    from: [{ pods: allNodesUseRole ? nodeComponents(layout) : ["node"] }],
    to: { networks: ["169.254.170.23/32", "fd00:ec2::23/128"] },
    ports: toPorts([80]),
  };
  return [...flows, podIdentity];
}

function toPorts(ports: readonly number[]): FlowPort[] {
  return [...new Set(ports)].map((port) => ({ port }));
}
