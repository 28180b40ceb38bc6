/** Settings that make the Route 53 health checks of `regions.dns` fail. */
import type { ClusterSpec } from "../cluster-spec.ts";
import { wirePath } from "../kit/naming.ts";
import { clientTlsOf } from "../reach.ts";
import { threeRegions } from "./region-examples.ts";
import { containsNetwork } from "./region-modes.ts";
import { type Rule, type Violation, violationIf } from "./rule.ts";

/** The main range of the service ROUTE53_HEALTHCHECKS in AWS's ip-ranges.json. */
const checkerNetwork = "15.177.0.0/18";

const consequence =
  "so the health checks of regions.dns fail in every region and clients are routed regardless of health";

function checkTls(spec: ClusterSpec): Violation[] {
  const section = clientTlsOf(spec);
  const { minVersion, verifyPeer } = spec[section].tls;
  const options = `${wirePath([section])}.tls`;
  return [
    ...violationIf(minVersion === "TLSv1.3", {
      path: `${section}.tls.minVersion`,
      message: `${options}.min_version is TLSv1.3, which Route 53 health checkers do not support, ${consequence}`,
      want: "TLSv1.2, or no regions.dns",
    }),
    ...violationIf(verifyPeer, {
      path: `${section}.tls.verifyPeer`,
      message: `${options}.verify_peer requires a client certificate, which Route 53 health checkers do not have, ${consequence}`,
      want: "false, or no regions.dns",
    }),
  ];
}

function checkNetworks({ target, loadBalancer }: ClusterSpec): Violation[] {
  const { enabled, clientNamespaces, clientNetworks } = target.kubernetes.networkPolicies;
  // The source ranges of a LoadBalancer Service apply even without network policies.
  const hasSourceRanges = loadBalancer.serviceType === "LoadBalancer" && clientNetworks.length > 0;
  const isRestricted = hasSourceRanges || (enabled && clientNamespaces.length + clientNetworks.length > 0);
  const admitsCheckers = clientNetworks.some(
    (network) => containsNetwork(network, checkerNetwork) || containsNetwork(checkerNetwork, network),
  );
  return violationIf(isRestricted && !admitsCheckers, {
    path: "target.kubernetes.networkPolicies.clientNetworks",
    message: `the allowed clients exclude the Route 53 health checkers (${checkerNetwork}), ${consequence}`,
    want: `${checkerNetwork} and the other ranges that aws route53 get-checker-ip-ranges lists, or no regions.dns`,
  });
}

/**
 * A warning, because a region serves on its own endpoint regardless and must stay deployable. The global stack, which creates
 * the health checks, treats it as an error.
 */
export const healthCheckRule: Rule<ClusterSpec> = {
  id: "dns-health-checks-can-connect",
  severity: "warning",
  description:
    "With regions.dns, the endpoints must accept Route 53 health checkers: TLS 1.2, no client certificate, and their networks. The global stack rejects a violation.",
  reads: [
    "regions.mode",
    "regions.dns",
    "loadBalancer.enabled",
    "loadBalancer.serviceType",
    "loadBalancer.tls",
    "api.tls",
    "target.kubernetes.ingress.kind",
    "target.kubernetes.networkPolicies",
  ],
  check: (spec) => {
    const { mode, dns } = spec.regions;
    // An Ingress or route terminates the checkers' connections itself.
    if (mode === undefined || dns === undefined || spec.target.kubernetes.ingress.kind !== "none") return [];
    return [...checkTls(spec), ...checkNetworks(spec)];
  },
  counterexample: threeRegions("standby", [], {
    regions: { dns: { host: "orders.example.com" } },
    load_balancer: { tls: { min_version: "TLSv1.3" } },
  }),
};
