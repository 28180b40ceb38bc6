/** Reports client restrictions that would admit too much, or that would lock out other regions or health checks. Pure. */
import { type ClusterSpec, type Problem, type Region, regionsWithData } from "@quorumkit/schema";
import { nlbAnnotations } from "../../../plan/regions/clouds.ts";
import type { Layout, PlannedObject } from "../object.ts";
import { clientNetworksPath, findNetworkFilter, listRequestFilters } from "./client-filters.ts";
import { checksStatusPort, parseAttributes, usesNlb } from "./nlb.ts";
import { isInCidr } from "./policy-problems.ts";

/** Returns errors and warnings. Takes the final objects, because an override can change the Service's annotations. */
export function clientProblems(layout: Layout & { objects: readonly PlannedObject[] }): Problem[] {
  const { spec, objects } = layout;
  const annotations = objects.find(({ key }) => key === "public")?.manifest.metadata.annotations ?? {};
  return [
    ...hiddenAddressProblems(spec, annotations),
    ...unenforcedProblems(spec, annotations),
    ...ingressAddressProblems(spec),
    ...healthCheckProblems(layout),
    ...replicationProblems(layout),
  ];
}

function hiddenAddressProblems(spec: ClusterSpec, annotations: Readonly<Record<string, string>>): Problem[] {
  const filter = findNetworkFilter(spec) ?? listRequestFilters(spec)[0];
  if (!usesNlb(spec) || filter === undefined) return [];
  const key = nlbAnnotations.targetGroupAttributes;
  const attribute = "preserve_client_ip.enabled";
  const preserves = (name: string) => parseAttributes(annotations[name])[attribute]?.toLowerCase();
  // `<key>.<port>` overrides the attributes for one port.
  const portKeys = Object.keys(annotations).filter((name) => name.startsWith(`${key}.`));
  const hiding = preserves(key) === "true" ? portKeys.find((name) => preserves(name) === "false") : key;
  if (hiding === undefined) return [];
  const want = `${attribute}=true in ${hiding}`;
  const message = `${filter} cannot work, because all clients would have the NLB's addresses. Fix: set ${want}`;
  return [{ severity: "error", path: "target.kubernetes.annotations", message, want, rule: "nlb-preserves-addresses" }];
}

function unenforcedProblems(spec: ClusterSpec, annotations: Readonly<Record<string, string>>): Problem[] {
  const { enabled, clientNetworks } = spec.target.kubernetes.networkPolicies;
  // The controller ignores the source ranges if the NLB has the user's own security groups.
  const hasRanges = spec.loadBalancer.serviceType === "LoadBalancer" && !(nlbAnnotations.securityGroups in annotations);
  if (enabled || clientNetworks.length === 0 || hasRanges) return [];
  const want = "target.kubernetes.network_policies.enabled: true";
  const message = `${clientNetworksPath} has no effect, because neither a network policy nor the Service enforces it. Fix: set ${want}`;
  return [{ severity: "warning", path: clientNetworksPath, message, want, rule: "client-networks-are-enforced" }];
}

function ingressAddressProblems(spec: ClusterSpec): Problem[] {
  const { kind } = spec.target.kubernetes.ingress;
  const [filter] = listRequestFilters(spec);
  const [path, proxies] = spec.loadBalancer.enabled
    ? ["load_balancer.trusted_proxies", spec.loadBalancer.trustedProxies]
    : ["api.trusted_proxies", spec.api.trustedProxies];
  if (kind === "none" || filter === undefined || proxies.length > 0) return [];
  const want = `the network of the ${kind === "ingress" ? "Ingress controller" : "Gateway"}`;
  const message = `${filter} checks the proxy's address instead of the client's for requests through the ${kind}. Fix: set ${path} to ${want}`;
  return [{ severity: "warning", path, message, want, rule: "ingress-is-a-trusted-proxy" }];
}

/** Health checks come from the NLB's addresses in the VPC. Pods that fail them never pass their readiness gate. */
function healthCheckProblems({ spec, part }: Layout): Problem[] {
  const filter = spec.target.kubernetes.networkPolicies.enabled ? findNetworkFilter(spec) : undefined;
  if (!usesNlb(spec) || filter === undefined || checksStatusPort(spec)) return [];
  // A region's own networks may reach the load balancer in standby mode, and the members in stretched mode.
  if (part !== undefined && (part.witnesses !== undefined || !spec.loadBalancer.enabled)) return [];
  const [path, want] = spec.loadBalancer.enabled
    ? ["target.kubernetes.annotations", "remove the annotations for the health check and the target type"]
    : ["load_balancer.enabled", "set load_balancer.enabled to true"];
  const blocked = `the network policies block the NLB's health checks, because ${filter} is set`;
  const mayPass = spec.target.kubernetes.networkPolicies.clientNetworks.some(isPrivate);
  const message = mayPass
    ? `unless client_networks contains the NLB's subnets, ${blocked}. Fix: ${want}`
    : `${blocked}. Fix: ${want}, or add the NLB's subnets to client_networks`;
  return [{ severity: mayPass ? "warning" : "error", path, message, want, rule: "nlb-health-checks-pass" }];
}

/** In standby mode, the other regions are clients of this region's endpoint. */
function replicationProblems({ spec, part }: Layout): Problem[] {
  const allowed = spec.security.clientNetworks;
  const filter = findNetworkFilter(spec) ?? (allowed.length > 0 ? "security.client_networks" : undefined);
  if (part?.witnesses === undefined || filter === undefined) return [];
  const { name: here, exposure } = part.region;
  // Elsewhere, a proxy or a network that the spec does not describe may make it work.
  const common = { severity: usesNlb(spec) ? "error" : "warning", rule: "regions-are-allowed-clients" } as const;
  const others = regionsWithData(spec.regions).filter(({ name }) => name !== here);
  return others.flatMap((other: Region): Problem[] => {
    const sources = other.networks.filter((network) => exposure === "private" || !isPrivate(network));
    const blocked = `from replicating from ${here}`;
    if (sources.length === 0) {
      const path = `regions.list.${spec.regions.list.indexOf(other)}.networks`;
      const want =
        exposure === "public" ? `the public (NAT) addresses of ${other.name}` : `the networks of ${other.name}`;
      const message = `${filter} would block ${other.name} ${blocked}, whose exposure is ${exposure}. Fix: add ${want} to ${path}`;
      return [{ ...common, path, message, want }];
    }
    if (allowed.length === 0 || sources.some((source) => allowed.some((network) => overlap(network, source))))
      return [];
    const path = "security.client_networks";
    const want = sources.join(", ");
    return [{ ...common, path, want, message: `${path} would block ${other.name} ${blocked}. Fix: add ${want} to it` }];
  });
}

const privateNetworks = ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "fc00::/7"];

function isPrivate(network: string): boolean {
  return privateNetworks.some((block) => isInCidr(block, firstAddress(network)));
}

function overlap(left: string, right: string): boolean {
  return isInCidr(left, firstAddress(right)) || isInCidr(right, firstAddress(left));
}

function firstAddress(network: string): string {
  return network.replace(/\/\d+$/, "");
}
