/** The nftables names and syntax that the target `hosts` shares with the provider. Pure. */
import { isIP } from "node:net";
import { getServiceName } from "./service-name.ts";

export const rulesFile = "rules.nft";

export function getTable(cluster: string): string {
  return `inet quorumkit-${cluster}`;
}

/** The unit that fills the chain `peers`. */
export function getPeersUnit(cluster: string): string {
  return getServiceName({ name: cluster }, "firewall-peers");
}

export function acceptFrom(source: string): string {
  return `${source.includes(":") ? "ip6" : "ip"} saddr ${source} accept`;
}

/** Skips DNS names, which a host can have while the firewall is disabled. */
export function formatPeerRules(cluster: string, addresses: readonly string[]): string {
  const rules = addresses.filter((address) => isIP(address) !== 0).map(acceptFrom);
  return rules.map((rule) => `add rule ${getTable(cluster)} peers ${rule}\n`).join("");
}
