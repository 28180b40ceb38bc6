/** The options that a target, or one of its modes, ignores. */
import type { ClusterSpec } from "../../cluster-spec.ts";
import { resources } from "../../concerns/resources.ts";
import { camelCase, snakeCase } from "../../kit/naming.ts";
import { targetKinds } from "../../kit/option.ts";
import { parseSize } from "../../kit/size.ts";
import { coresOf } from "../../kit/string-formats.ts";
import { containerDataDirectory } from "../../workloads/engine.ts";
import { hasGateways, runsInContainers, usesEtcd } from "./conditions.ts";
import { type IgnoringMode, within } from "./mode.ts";

const kubernetes = "target.kubernetes";
const allInterfaces = "0.0.0.0";

const otherTargets = targetKinds.map((chosen): IgnoringMode => {
  const getSection = (kind: string): string => camelCase(kind.replace("-", "_"));
  return {
    options: targetKinds.filter((kind) => kind !== chosen).map((kind) => `target.${getSection(kind)}`),
    when: ({ target }) => target.kind === chosen,
    because: `the target is ${chosen}`,
    fix: `use the options in target.${snakeCase(getSection(chosen))}`,
  };
});

/** A limit that is not enforced may still lower the default request, or allow a request above the default limit. */
function isLimitRemovable({ resources: { requests, limits } }: ClusterSpec, name: "cpu" | "memory"): boolean {
  const measure = name === "cpu" ? coresOf : parseSize;
  const request = measure(requests[name]);
  return request < measure(limits[name]) && request <= measure(resources.parse({}).limits[name]);
}

function overridesListenOn({ kind, hosts }: ClusterSpec["target"], host: string | undefined): boolean {
  return kind === "hosts" && (hosts.listenOn === "address" || host !== allInterfaces);
}

const onHosts = {
  because: "each host has its own addresses",
  fix: "set target.hosts.listen_on",
};

export const targetModes: readonly IgnoringMode[] = [
  ...otherTargets,
  ...(["container", "systemd"] as const).map((runOn): IgnoringMode => ({
    options: [`target.singleNode.${runOn}`],
    when: ({ target }) => target.singleNode.runOn !== runOn,
    because: `target.single_node.run_on is not ${runOn}`,
    fix: `set target.single_node.run_on to ${runOn}`,
  })),
  {
    options: ["api.host"],
    when: (spec) => runsInContainers(spec) && spec.target.kind === "single-node",
    because: "the node listens on all addresses of its container",
    fix: "set target.single_node.container.publish_address",
  },
  {
    options: ["api.host", "monitoring.metricsHost"],
    when: ({ target }) => target.kind === "compose",
    because: "the nodes listen on all addresses of their containers",
    fix: "set target.compose.publish_address for the load balancer",
  },
  {
    options: ["api.host"],
    when: ({ target, api }) => target.kind === "kubernetes" && api.host !== allInterfaces,
    because: "the nodes listen on all addresses on this target",
    fix: "restrict clients with security.client_networks",
  },
  {
    options: ["monitoring.metricsHost"],
    when: ({ target, monitoring }) => target.kind === "kubernetes" && monitoring.metricsHost !== allInterfaces,
    because: "the nodes listen on all addresses on this target",
    fix: "restrict access with target.kubernetes.network_policies",
  },
  {
    options: ["api.host"],
    when: ({ target, api }) => overridesListenOn(target, api.host),
    ...onHosts,
  },
  {
    options: ["monitoring.metricsHost"],
    when: ({ target, monitoring }) => overridesListenOn(target, monitoring.metricsHost),
    ...onHosts,
  },
  {
    options: ["storage.dataDir"],
    when: (spec) => runsInContainers(spec) && spec.storage.dataDir !== containerDataDirectory,
    because: `a container keeps its data in a volume at ${containerDataDirectory}`,
    fix: "use a target that runs processes; on Kubernetes, target.kubernetes.storage_class selects the volume",
  },
  {
    options: ["resources.limits.cpu"],
    when: (spec) => !runsInContainers(spec) && isLimitRemovable(spec, "cpu"),
    because: "only containers have a CPU limit",
    fix: "choose a target.kind that runs containers",
  },
  {
    options: ["resources.limits.cpu"],
    when: (spec) => {
      const {
        kind,
        kubernetes: { limitCpu },
      } = spec.target;
      return kind === "kubernetes" && !limitCpu && !hasGateways(spec) && isLimitRemovable(spec, "cpu");
    },
    because: "members on Kubernetes have no CPU limit by default, and there are no gateways",
    fix: "set target.kubernetes.limit_cpu to true",
  },
  {
    options: ["resources.limits.memory"],
    when: (spec) => {
      // SQLite and the vector index derive their budgets from the limit, even if nothing enforces it.
      const setsBudgets = !usesEtcd(spec) || spec.system === "grape";
      return !runsInContainers(spec) && !setsBudgets && isLimitRemovable(spec, "memory");
    },
    because: "it is enforced only on containers",
    fix: "set target.hosts.memory_max or target.single_node.systemd.memory_max",
  },
  {
    options: within("resources.requests", "cpu", "memory"),
    when: ({ target }) => target.kind === "hosts",
    because: "nothing is reserved on hosts",
    fix: "limit the memory with target.hosts.memory_max",
  },
  {
    options: ["target.hosts.firewall.allow"],
    when: ({ target }) => !target.hosts.firewall.enabled,
    because: "the firewall is disabled",
    fix: "set target.hosts.firewall.enabled to true",
  },
  {
    options: [`${kubernetes}.ingress`],
    when: ({ target }) => target.kubernetes.ingress.kind === "none",
    because: "there is neither an Ingress nor an HTTPRoute",
    fix: "set target.kubernetes.ingress.kind",
  },
  {
    options: within(`${kubernetes}.ingress`, "gateway", "gatewayNamespace"),
    when: ({ target }) => target.kubernetes.ingress.kind === "ingress",
    because: "an Ingress has no Gateway",
    fix: "set target.kubernetes.ingress.kind to http-route",
  },
  {
    options: [`${kubernetes}.ingress.className`],
    when: ({ target }) => target.kubernetes.ingress.kind === "http-route",
    because: "an HTTPRoute has no IngressClass",
    fix: "select the Gateway with target.kubernetes.ingress.gateway",
  },
  {
    options: [`${kubernetes}.certificates`],
    when: ({ p2p }) => p2p.tls.enabled,
    because: "the nodes use the certificates in p2p.tls",
    fix: "remove p2p.tls",
  },
  {
    options: within(`${kubernetes}.certificates`, "issuer", "issuerKind", "duration"),
    when: ({ regions }) => regions.mode !== undefined,
    because: "regions use the CA that is derived from regions.secret",
    fix: "set load_balancer.tls for the certificate that clients see",
  },
  {
    options: within(`${kubernetes}.certificates`, "issuer", "issuerKind", "duration"),
    when: ({
      target: {
        kubernetes: { certificates },
      },
    }) => certificates.from === "kit" || certificates.issuer === undefined,
    because: "quorumkit's own CA issues the certificates",
    fix: "set target.kubernetes.certificates.from to cert-manager, with an issuer",
  },
  {
    // The rule client-networks-are-enforced covers client_networks, which a Service can enforce too.
    options: within(`${kubernetes}.networkPolicies`, "clientNamespaces", "monitoringNamespaces", "egressNetworks"),
    when: ({ target }) => !target.kubernetes.networkPolicies.enabled,
    because: "there are no network policies",
    fix: "set target.kubernetes.network_policies.enabled to true",
  },
  {
    options: [`${kubernetes}.exposure`],
    when: ({ loadBalancer, regions }) => loadBalancer.serviceType !== "LoadBalancer" && regions.mode === undefined,
    because: "the Service has no cloud load balancer",
    fix: "set load_balancer.service_type to LoadBalancer",
  },
  {
    options: ["gateways"],
    when: ({ autoscaling, target }) => autoscaling.enabled && target.kind === "kubernetes",
    because: "the autoscaler sets the number of gateways",
    fix: "set autoscaling.min_gateways",
  },
  {
    options: ["autoscaling"],
    except: ["autoscaling.vertical"],
    when: ({ autoscaling }) => !autoscaling.enabled,
    because: "autoscaling is disabled",
    fix: "set autoscaling.enabled to true",
  },
  {
    options: ["autoscaling.vertical"],
    when: ({ autoscaling }) => autoscaling.vertical.mode === "off",
    because: "vertical autoscaling is off",
    fix: "set autoscaling.vertical.mode to recommend or auto",
  },
];
