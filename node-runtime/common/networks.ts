/** IP address and network helpers. */
import { BlockList, isIPv4, isIPv6 } from "node:net";
import { networkInterfaces } from "node:os";
import { isLoopback } from "@quorumkit/schema";

/** Returns whether an address is in one of the networks. An undefined check means that no networks are configured. */
export type NetworkCheck = (address: string) => boolean;

/** @param networks in CIDR notation */
export function createNetworkCheck(networks: readonly string[]): NetworkCheck {
  const list = new BlockList();
  for (const network of networks) {
    const [address = "", bits] = network.split("/");
    const family = isIPv6(address) ? "ipv6" : "ipv4";
    list.addSubnet(address, Number(bits ?? (family === "ipv6" ? 128 : 32)), family);
  }
  return (address) => {
    const plain = unmapIpv4(address);
    if (isIPv4(plain)) return list.check(plain, "ipv4");
    return isIPv6(plain) && list.check(plain, "ipv6");
  };
}

/** Converts the IPv4-mapped address of a dual-stack socket: `::ffff:127.0.0.1` -> `127.0.0.1`. */
function unmapIpv4(address: string): string {
  const match = /^::ffff:(\d+\.\d+\.\d+\.\d+)$/i.exec(address);
  return match?.[1] ?? address;
}

export function isLoopbackAddress(address: string): boolean {
  const plain = unmapIpv4(address);
  return plain === "::1" || (isIPv4(plain) && plain.startsWith("127."));
}

/** Returns whether the host of a URL or Host header refers to loopback. Ignores the port. */
export function isLoopbackHost(host: string): boolean {
  const name = host
    .replace(/:\d+$/, "")
    .replace(/^\[|\]$/g, "")
    .toLowerCase();
  return name === "localhost" || name.endsWith(".localhost") || isLoopbackAddress(name);
}

/** Returns whether a listener on the configured host is reachable only from localhost. */
export function listensOnLoopback(host: string): boolean {
  return isLoopback(host) || isLoopbackHost(host);
}

/**
 * Returns the bind address for a configured host. `0.0.0.0` means all addresses, so on IPv6-only hosts (such as the pods of
 * some clusters) it becomes `::`, which also accepts IPv4 on loopback.
 */
export function resolveListenHost(host: string, interfaces = networkInterfaces()): string {
  if (host !== "0.0.0.0") return host;
  const families = Object.values(interfaces).flatMap((addresses = []) =>
    addresses.filter(({ internal, address }) => !internal && !address.startsWith("fe80:")).map(({ family }) => family),
  );
  return families.includes("IPv6") && !families.includes("IPv4") ? "::" : host;
}
