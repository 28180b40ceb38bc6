/** Plans the nftables rules that close a host's private ports to everyone outside the cluster. Pure. */
import type { ClusterSpec } from "@quorumkit/schema";
import { acceptFrom, formatPeerRules, getTable, rulesFile } from "../../plan/firewall.ts";
import { getServiceName } from "../../plan/service-name.ts";
import { unitConfigDirectory, unitName } from "../../plan/systemd-unit.ts";
import type { HostPort, PlannedUnit } from "./services.ts";

const nft = "/usr/sbin/nft";

/**
 * Under NoNewPrivileges, the SELinux policy of RHEL 9 lets systemd neither enter nft's domain nor run nft in its own. It may
 * run env (bin_t) as unconfined_service_t, which then runs nft without a transition.
 */
const launcher = "/usr/bin/env";

/**
 * During an update, both the new hosts and those that are leaving need access. So `firewall` is updated before the nodes, and
 * admits the listed hosts in one chain and the previous ones in the chain `peers`. `firewall-peers` is updated after the nodes,
 * and replaces that chain with the listed hosts. The preflight opens the firewalls of the leaving hosts.
 */
export type FirewallKind = "firewall" | "firewall-peers";

export const previousHostsFile = "previous.nft";

function defineChain(cluster: string, chain: string, rules: readonly string[], hook = ""): string[] {
  const name = `${getTable(cluster)} ${chain}`;
  return [`add chain ${name}${hook}`, `flush chain ${name}`, ...rules.map((rule) => `add rule ${name} ${rule}`)];
}

export function formatPreviousHosts(cluster: string, hosts: readonly string[] = []): string {
  return [...defineChain(cluster, "peers", []), formatPeerRules(cluster, hosts)].join("\n");
}

export function planFirewallUnit(spec: ClusterSpec, kind: FirewallKind, ports: readonly HostPort[]): PlannedUnit {
  const { list, firewall } = spec.target.hosts;
  const name = getServiceName(spec, kind);
  const table = getTable(spec.name);
  const isFirst = kind === "firewall";
  // nftables.service flushes all rules, and `firewall` overwrites the chain `peers`.
  const follows = ["nftables.service", ...(isFirst ? [] : [unitName(getServiceName(spec, "firewall"))])].join(" ");
  const accepted = [...list.map(({ address }) => address), ...firewall.allow].map(acceptFrom);
  const closed = [...new Set(ports.filter(({ reach }) => reach === "private").map(({ port }) => port))];
  const filter =
    closed.length === 0 ? [] : [`meta l4proto { tcp, udp } th dport { ${closed.join(", ")} } goto private`];
  const rules = isFirst
    ? [
        `include "${unitConfigDirectory(name)}/${previousHostsFile}"`,
        ...defineChain(spec.name, "private", ["iif lo accept", ...accepted, "jump peers", "drop"]),
        ...defineChain(spec.name, "input", filter, " { type filter hook input priority 0; }"),
      ]
    : defineChain(spec.name, "peers", accepted);
  const file = `${unitConfigDirectory(name)}/${rulesFile}`;
  return {
    name,
    serviceUser: "quorumkit-firewall",
    program: nft,
    programs: [],
    entryPoint: [launcher],
    args: ["-f", file],
    files: {
      [rulesFile]: { text: [`add table ${table}`, ...rules, ""].join("\n") },
      ...(isFirst && { [previousHostsFile]: { from: previousHostsFile } }),
    },
    reloads: true,
    healthCheck: `${nft} list chain ${table} ${isFirst ? "private" : "peers"} | grep -q saddr`,
    settings: {
      After: follows,
      PartOf: follows,
      ReloadPropagatedFrom: follows,
      Type: "oneshot",
      RemainAfterExit: "yes",
      Restart: "no",
      RestartPreventExitStatus: "",
      ExecReload: `${launcher} ${nft} -f ${file}`,
      ...(isFirst && { ExecStop: `-${launcher} ${nft} delete table ${table}` }),
      CapabilityBoundingSet: "CAP_NET_ADMIN",
      AmbientCapabilities: "CAP_NET_ADMIN",
      PrivateUsers: "no",
    },
    ports: [],
    requires: [nft],
  };
}
