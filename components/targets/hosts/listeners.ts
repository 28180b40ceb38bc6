/** Describes what the hosts listen on, and warns about ports that are open without authentication. Pure. */
import { BlockList } from "node:net";
import { type ClusterSpec, isLoopback, type Problem } from "@quorumkit/schema";
import {
  describeServicePort,
  getNodeListeners,
  isUnauthenticated,
  type Listener,
  noCredential,
} from "../../plan/access.ts";
import { balancerName } from "../../plan/service.ts";
import type { HostClusterPlan, PlannedHost } from "./spec.ts";

interface HostListener extends Listener {
  /** Whether the firewall closes it if it is enabled. */
  isPrivate: boolean;
}

/** The ranges of RFC 1918 and RFC 6598, which the internet cannot reach. */
const privateNetworks = new BlockList();
privateNetworks.addSubnet("10.0.0.0", 8);
privateNetworks.addSubnet("172.16.0.0", 12);
privateNetworks.addSubnet("192.168.0.0", 16);
privateNetworks.addSubnet("100.64.0.0", 10);

const mdns: Listener = { what: "mDNS over UDP", host: "0.0.0.0", port: 5353, needs: noCredential };

function listListeners(spec: ClusterSpec, { node, units, ports }: PlannedHost): HostListener[] {
  const servicePorts = Object.values(units).flatMap((unit) => unit.ports);
  const services = servicePorts.flatMap(({ what, host, port, reach }): Listener[] => {
    if (reach === "loopback") return [];
    // The private ports of the services serve metrics.
    if (reach === "private") return [{ what, host, port, needs: noCredential }];
    const scheme = what.split(" ").at(-1) ?? "";
    return [{ ...describeServicePort(spec, { name: balancerName, kind: balancerName }, scheme), host, port }];
  });
  const runsP2p = node?.endpoints.some(({ purpose }) => purpose === "p2p") === true;
  const discovery = runsP2p && spec.p2p.discovery.mdns.enabled ? [mdns] : [];
  return [...services, ...getNodeListeners(node === undefined ? [] : [node]), ...discovery].map((listener) => ({
    ...listener,
    isPrivate: ports.some(({ port, reach }) => port === listener.port && reach === "private"),
  }));
}

/** Keeps the first listener of each port, because the hosts of one role have the same ports. */
function distinctByPort(listeners: readonly HostListener[]): HostListener[] {
  return listeners.filter(({ port }, index) => listeners.findIndex((other) => other.port === port) === index);
}

export function getHostListeners({ spec, hosts }: HostClusterPlan): Listener[] {
  const listeners = distinctByPort(hosts.flatMap((host) => listListeners(spec, host)));
  return listeners.map(({ isPrivate, ...listener }) =>
    isPrivate && spec.target.hosts.firewall.enabled
      ? { ...listener, needs: `${listener.needs}, closed by the firewall` }
      : listener,
  );
}

export function openPortWarnings({ spec, hosts }: HostClusterPlan): Problem[] {
  const { firewall } = spec.target.hosts;
  const isOpen = ({ host, isPrivate }: HostListener): boolean =>
    !(isPrivate && firewall.enabled) && !isLoopback(host) && !privateNetworks.check(host);
  const listeners = hosts.flatMap((host) => listListeners(spec, host));
  const open = distinctByPort(listeners.filter(isUnauthenticated).filter(isOpen)).sort((a, b) => a.port - b.port);
  const warn = (path: string, ports: readonly HostListener[], want: string): Problem[] => {
    if (ports.length === 0) return [];
    const names = ports.map(({ port, what }) => `${port} (${what})`).join(", ");
    const message = `these ports are open without authentication to every client that reaches the hosts: ${names}. Fix: ${want}`;
    return [{ severity: "warning", path, message, want, rule: "host-ports-are-protected" }];
  };
  return [
    ...warn(
      "target.hosts.firewall.enabled",
      open.filter(({ isPrivate }) => isPrivate),
      "enable the firewall, or give the hosts private addresses and set target.hosts.listen_on to address",
    ),
    ...warn(
      "security.auth.enabled",
      open.filter(({ isPrivate, what }) => !isPrivate && what !== mdns.what),
      "enable authentication",
    ),
    ...warn(
      "p2p.discovery.mdns.enabled",
      open.filter(({ what }) => what === mdns.what),
      "disable mDNS, which hosts do not need",
    ),
  ];
}
