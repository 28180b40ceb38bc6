/** Finds the host names that were copied from an example. Pure. */
import type { ClusterSpec } from "@quorumkit/schema";
import { endpointHost } from "./regions/hosts.ts";

/** The names that RFC 2606 reserves. `.internal` and `.local` are left out, because private zones use them. */
const reserved = /(?:^|\.)(?:example\.(?:com|net|org)|example|invalid|localhost|test)\.?$/i;

/** Returns each host name in a reserved domain that clients or other regions must resolve, with its option. */
export function findPlaceholderHosts({
  regions,
  target,
}: Pick<ClusterSpec, "regions" | "target">): { name: string; option: string }[] {
  const { ingress } = target.kubernetes;
  const regional = regions.list.flatMap((region, index) => [
    { name: endpointHost(region), option: `regions.list[${index}].endpoint` },
    { name: region.domain, option: `regions.list[${index}].domain` },
  ]);
  const shared = [
    { name: regions.dns?.host, option: "regions.dns.host" },
    { name: regions.dns?.readHost, option: "regions.dns.read_host" },
  ];
  return [
    ...(regions.mode === undefined ? [] : [...shared, ...regional]),
    ...(ingress.kind === "none" ? [] : [{ name: ingress.host, option: "target.kubernetes.ingress.host" }]),
  ].flatMap(({ name, option }) => (name !== undefined && reserved.test(name) ? { name, option } : []));
}
