/** Verifies that a cluster's network policies allow the traffic that it depends on. Pure. */
import { BlockList, isIP } from "node:net";
import type { Problem } from "@quorumkit/schema";
import { apiEndpoint, listEndpoints } from "../../../plan/endpoints.ts";
import { commonLabels, getNamespace, type PodComponent } from "../../../plan/kubernetes-names.ts";
import { matchesSelector } from "../../../plan/label-selector.ts";
import { metricsPorts } from "../../../services/prometheus/service.ts";
import { isEks } from "../../../plan/regions/clouds.ts";
import { getEnabledServices } from "../../../services/monitoring.ts";
import type { Layout, PlannedObject } from "../object.ts";
import { componentByRole } from "../common.ts";
import { findServiceNamespace, getUrlHost, getUrlPort, listAlertReceivers } from "./destinations.ts";
import { balancerPorts } from "./load-balancer.ts";

/** A pod, or an address outside Kubernetes. */
export type Endpoint =
  | { namespace: string; labels: Readonly<Record<string, string>>; ports?: Readonly<Record<string, number>> }
  | { address: string };

interface Connection {
  from: Endpoint;
  to: Endpoint;
  port: number;
  protocol?: "TCP" | "UDP" | "SCTP";
}

interface Selector {
  matchLabels?: Readonly<Record<string, string>>;
  matchExpressions?: readonly { key: string; operator: string; values?: readonly string[] }[];
}

interface Peer {
  podSelector?: Selector;
  namespaceSelector?: Selector;
  ipBlock?: { cidr: string; except?: readonly string[] };
}

interface Rule {
  ports?: readonly { port?: number | string; endPort?: number; protocol?: string }[];
}

/** The NetworkPolicy fields that affect evaluation. */
export interface Policy {
  metadata: { name: string; namespace?: string };
  spec?: {
    podSelector?: Selector;
    policyTypes?: readonly string[];
    ingress?: readonly (Rule & { from?: readonly Peer[] })[];
    egress?: readonly (Rule & { to?: readonly Peer[] })[];
  };
}

/** Evaluates policies as a network plugin would. Returns the side that denies a connection, or undefined. */
export function findDeniedSide(policies: readonly Policy[], connection: Connection): "egress" | "ingress" | undefined {
  if (!admits(policies, connection, "egress")) return "egress";
  return admits(policies, connection, "ingress") ? undefined : "ingress";
}

/** A pod that no policy selects allows all traffic. Otherwise it allows whatever any selecting policy allows. */
function admits(policies: readonly Policy[], connection: Connection, side: "egress" | "ingress"): boolean {
  const { from, to } = connection;
  const [own, other] = side === "egress" ? [from, to] : [to, from];
  if ("address" in own) return true;
  const selecting = policies.filter(
    ({ metadata, spec = {} }) =>
      metadata.namespace === own.namespace &&
      getPolicyTypes(spec).has(side) &&
      matchesSelector(spec.podSelector, own.labels),
  );
  if (selecting.length === 0) return true;
  return selecting.some(({ metadata, spec = {} }) => {
    const rules: readonly (Rule & { peers: readonly Peer[] | undefined })[] =
      side === "egress"
        ? (spec.egress ?? []).map((rule) => ({ ...rule, peers: rule.to }))
        : (spec.ingress ?? []).map((rule) => ({ ...rule, peers: rule.from }));
    return rules.some((rule) => {
      const { peers = [] } = rule;
      const matches = peers.length === 0 || peers.some((peer) => matchesPeer(peer, other, metadata.namespace));
      return matches && hasPort(rule, connection);
    });
  });
}

/** Egress applies only if it is listed or, without policyTypes, if there are egress rules. */
function getPolicyTypes({ policyTypes, egress }: NonNullable<Policy["spec"]>): Set<string> {
  const types = policyTypes ?? ["Ingress", ...(egress === undefined ? [] : ["Egress"])];
  return new Set(types.map((type) => type.toLowerCase()));
}

function hasPort({ ports = [] }: Rule, { to, port, protocol = "TCP" }: Connection): boolean {
  if (ports.length === 0) return true;
  return ports.some((allowed) => {
    if ((allowed.protocol ?? "TCP") !== protocol) return false;
    if (allowed.port === undefined) return true;
    if (typeof allowed.port === "string") return "labels" in to && to.ports?.[allowed.port] === port;
    return port >= allowed.port && port <= (allowed.endPort ?? allowed.port);
  });
}

/** Pod IPs are unknown, and IP blocks are not meant for pods, so only a block of all addresses matches a pod. */
function matchesPeer(
  { podSelector, namespaceSelector, ipBlock }: Peer,
  other: Endpoint,
  own: string | undefined,
): boolean {
  if (ipBlock !== undefined) {
    const { cidr, except = [] } = ipBlock;
    if (!("address" in other)) return /\/0$/.test(cidr) && except.length === 0;
    return isInCidr(cidr, other.address) && !except.some((block) => isInCidr(block, other.address));
  }
  if ("address" in other) return false;
  const inNamespace =
    namespaceSelector === undefined
      ? other.namespace === own
      : matchesSelector(namespaceSelector, { "kubernetes.io/metadata.name": other.namespace });
  return inNamespace && matchesSelector(podSelector, other.labels);
}

export function isInCidr(cidr: string, address: string): boolean {
  const [network = "", prefix = ""] = cidr.split("/");
  const family = isIP(network);
  const addressFamily = isIP(address);
  if (family === 0 || family !== addressFamily) return false;
  const name = family === 4 ? "ipv4" : "ipv6";
  const blocks = new BlockList();
  blocks.addSubnet(network, Number(prefix), name);
  return blocks.check(address, name);
}

interface NamedEndpoint {
  name: string;
  pod: Endpoint;
}

interface RequiredConnection extends Pick<Connection, "port" | "protocol"> {
  /** Describes what breaks without it, for the error message. */
  need: string;
  from: NamedEndpoint;
  to: NamedEndpoint;
  purpose: string;
}

/** Returns a planned pod's namespace and labels, after overrides. */
type PodLookup = (component: PodComponent, name: string) => { namespace: string; labels: Record<string, string> };

/**
 * Returns a problem for each requirement that the policies block, with the first affected connection. Takes the final
 * objects, because overrides of policies and pod labels are what breaks them.
 */
export function policyProblems(layout: Layout & { objects: readonly PlannedObject[] }): Problem[] {
  const policies = layout.objects
    .filter(({ manifest }) => manifest.kind === "NetworkPolicy")
    .map(({ manifest }) => manifest as unknown as Policy);
  if (policies.length === 0) return [];
  const reported = new Set<string>();
  const pods = createPodLookup(layout);
  const blocked = requiredConnections(layout, pods).flatMap((needed): Problem[] => {
    const { need, from, to, purpose, port, protocol = "TCP" } = needed;
    if (reported.has(need)) return [];
    const side = findDeniedSide(policies, { from: from.pod, to: to.pod, port, protocol });
    if (side === undefined) return [];
    reported.add(need);
    const which =
      side === "egress" ? `no policy allows egress from ${from.name}` : `no policy allows ingress to ${to.name}`;
    const message =
      `the network policies block ${need}: ${which} ` +
      `(${from.name} to ${to.name}, ${purpose}, ${protocol} ${port}); revert the override of policy-* or of the pod labels`;
    return [toProblem(message)];
  });
  return [...blocked, ...receiverProblems(layout, policies, pods), ...serviceAddressProblems(layout, policies, pods)];
}

function toProblem(message: string, path = "target.kubernetes.network_policies"): Problem {
  const want = "policies that allow the traffic that the cluster requires";
  return { severity: "error", path, message, want, rule: "policies-keep-the-cluster-together" };
}

/** A host name may resolve to any address, so it passes if the policies allow its port somewhere outside the cluster. */
function receiverProblems(layout: Layout, policies: readonly Policy[], pods: PodLookup): Problem[] {
  const from = pods("alertmanager", "alertmanager");
  const peers = policies.flatMap(({ spec }) => spec?.egress ?? []).flatMap(({ to = [] }) => to);
  const listed = peers.flatMap(({ ipBlock }) => ipBlock?.cidr.split("/")[0] ?? []);
  return listAlertReceivers(layout).flatMap(({ name, path, url }): Problem[] => {
    const host = getUrlHost(url);
    const port = getUrlPort(url);
    const namespace = findServiceNamespace(layout.spec, url);
    if (/^(?:localhost|127\.[\d.]+|::1)$/.test(host)) {
      const want = "the name of a Service, or an address that pods can reach";
      const message = `alerts to ${name} stay in Alertmanager's pod, because its URL has a loopback address. Fix: use ${want}`;
      return [{ severity: "warning", path, message, want, rule: "receiver-is-reachable" }];
    }
    const candidates: Endpoint[] = [
      ...(isIP(host) === 0 ? [anyPublicAddress, ...listed] : [host]).map((address) => ({ address })),
      ...(namespace === undefined ? [] : [{ namespace, labels: {} }]),
    ];
    if (candidates.some((to) => admits(policies, { from, to, port }, "egress"))) return [];
    const message =
      `the network policies block alerts to ${name}: no policy allows egress from alertmanager to it; ` +
      "revert the override of policy-alert-receivers, or add its network to target.kubernetes.network_policies.egress_networks";
    return [toProblem(message, path)];
  });
}

const anyPublicAddress = "203.0.113.1";

/** The Amazon VPC CNI allows a Service's address only if an egress rule matches the labels in the Service's selector. */
function serviceAddressProblems(
  { spec, plan, objects }: Layout & { objects: readonly PlannedObject[] },
  policies: readonly Policy[],
  pods: PodLookup,
): Problem[] {
  const [node] = plan.nodes;
  if (!isEks(spec) || node === undefined) return [];
  const find = (wanted: string) => objects.find(({ key }) => key === wanted)?.manifest;
  // All other connections go to pod addresses.
  const connections = [
    ["backup", "client", apiEndpoint(node).port],
    ["prometheus", "alertmanager-service", metricsPorts.alertmanager],
    ["grafana", "alertmanager-service", metricsPorts.alertmanager],
    ["grafana", "prometheus-service", metricsPorts.prometheus],
  ] as const;
  return connections.flatMap(([sender, key, port]) => {
    const service = find(key);
    if (service === undefined || find(sender) === undefined) return [];
    const { selector: labels = {} } = service["spec"] as { selector?: Record<string, string> };
    const to = { namespace: getNamespace(spec), labels };
    if (admits(policies, { from: pods(sender, sender), to, port }, "egress")) return [];
    const message =
      `on EKS, the network policies block ${sender} from the Service ${service.metadata.name}: the VPC CNI requires an egress rule ` +
      `that matches the Service's selector ${JSON.stringify(labels)}; revert the override of policy-* or of ${key}`;
    return [toProblem(message)];
  });
}

function requiredConnections(layout: Layout, pods: PodLookup): RequiredConnection[] {
  const { spec, plan } = layout;
  const named = (component: PodComponent, name: string = component) => ({ name, pod: pods(component, name) });
  const dns = { name: "the cluster DNS", pod: { namespace: "kube-system", labels: { "k8s-app": "kube-dns" } } };
  const nodes = plan.nodes.map((node) => ({ ...named(componentByRole[node.role], node.id), node }));
  const balancer = spec.loadBalancer.enabled ? [named("load-balancer")] : [];
  const scrapes = layout.monitoring === "bundled" && getEnabledServices(spec).prometheus === true;
  const prometheus = scrapes ? [named("prometheus")] : [];
  const listeners = nodes.flatMap((to) =>
    listEndpoints(to.node.config).map(({ purpose, port }) => ({ to, purpose, port })),
  );
  const { metrics, nginx } = balancerPorts(spec);
  const required: RequiredConnection[] = [];
  for (const from of nodes) {
    for (const listener of listeners.filter(({ to, purpose }) => to !== from && purpose !== "metrics")) {
      required.push({ need: "traffic between nodes", from, ...listener });
    }
  }
  for (const from of [...nodes, ...balancer, ...prometheus]) {
    for (const protocol of ["UDP", "TCP"] as const) {
      required.push({ need: "DNS queries", from, to: dns, purpose: "dns", port: 53, protocol });
    }
  }
  for (const from of balancer) {
    for (const to of nodes) {
      const { purpose, port } = apiEndpoint(to.node);
      required.push({ need: "traffic from the load balancer to the nodes", from, to, purpose, port });
    }
  }
  for (const from of prometheus) {
    for (const listener of listeners.filter(({ purpose }) => purpose === "metrics")) {
      required.push({ need: "Prometheus from scraping the nodes", from, ...listener });
    }
    for (const to of balancer) {
      for (const port of [metrics, nginx].filter((each) => each !== undefined)) {
        required.push({ need: "Prometheus from scraping the load balancer", from, to, purpose: "metrics", port });
      }
    }
  }
  return required;
}

interface PodTemplate {
  metadata?: { labels?: Record<string, string> };
}

/** Takes pod labels from each component's workload, because overrides may have changed them. */
function createPodLookup({ spec, objects }: Layout & { objects: readonly PlannedObject[] }): PodLookup {
  return (component, name) => {
    const workloadKey = component === "node" || component === "gateway" ? `${component}s` : component;
    const workload = objects.find(({ key }) => key === workloadKey)?.manifest;
    const { template } = (workload?.["spec"] ?? {}) as { template?: PodTemplate };
    const labels = {
      ...(template?.metadata?.labels ?? commonLabels(spec, component)),
      ...(component === "load-balancer" ? {} : { "statefulset.kubernetes.io/pod-name": name }),
    };
    return { namespace: getNamespace(spec), labels };
  };
}
