/** Options of the target `hosts`, and the defaults that follow from its list of hosts. */
import * as z from "zod";
import { host, portPattern } from "../kit/address.ts";
import { isMap, layer, mapAt } from "../kit/maps.ts";
import { matching } from "../kit/matching.ts";
import { option, section } from "../kit/option.ts";
import { absolutePath, cidr, dnsLabel, port } from "../kit/string-formats.ts";
import { topologyName } from "./node.ts";
import { sshOptions, unitOptions } from "./ssh.ts";
import { keepData, startTimeout, stopTimeout } from "./target-lifecycle.ts";
import { coversNetwork } from "../kit/covers.ts";
import { hides, locksOut, weakens } from "../kit/impact.ts";
import {
  changed,
  disabled,
  enabled,
  entryRemoved,
  extended,
  movedTowards,
  reduced,
  when,
  whileOn,
} from "../kit/triggers.ts";
import { toList } from "../kit/entries.ts";

const allMembersReplaced = when("changed so that no member keeps its host", ({ before, after }) => {
  const [old = [], now = []] = [before, after].map((list) =>
    toList<{ name: string; address: string; roles: string[] }>(list)
      .filter(({ roles }) => roles.includes("member"))
      .map(({ name, address }) => `${name} ${address}`),
  );
  return old.length > 0 && !old.some((member) => now.includes(member));
});

const hostRoles = ["member", "gateway", "load-balancer", "monitoring"] as const;
export type HostRole = (typeof hostRoles)[number];

const entry = section(
  { title: "Host", description: "One Linux host with systemd." },
  {
    name: option(dnsLabel(), {
      description:
        "Name of the host in this cluster. The ID of its node is the cluster's name, a hyphen and this name.",
      apply: "rolling",
      impact: "none",
      decides: ["hosts"],
      example: "a",
    }),
    address: option(host(), {
      description:
        "IPv4 address or DNS name at which the other hosts reach this host. If the host has a new address, its member keeps its data. If a different host is at the new address, the member starts empty and copies the data from the others.",
      apply: "rolling",
      impact: weakens(changed, "redundancy until a new host has copied the data"),
      example: "10.0.1.10",
    }),
    roles: option(z.array(z.enum(hostRoles)).min(1).default(["member"]), {
      description:
        "What the host runs: a member or a gateway, a load balancer, and monitoring (Prometheus, Alertmanager and Grafana).",
      apply: "rolling",
      impact: weakens(reduced(), "redundancy"),
      decides: ["hosts"],
    }),
    away: option(z.boolean().default(false), {
      description:
        "Updates skip this host, such as during a repair. It stays a member, and keeps its config and its keys until this option is removed.",
      apply: "hot",
      impact: weakens(enabled, "redundancy, and no change or revocation reaches the host"),
    }),
    zone: option(topologyName().optional(), {
      description: "Availability zone or other failure domain of the host. The failure planner uses it.",
      apply: "rolling",
      impact: "none",
      example: "us-west-2a",
    }),
    sshHost: option(host().optional(), {
      description: "IP address, name or alias in your SSH config that ssh connects to. Defaults to address.",
      apply: "hot",
      impact: "none",
      example: "a.example.com",
    }),
    sshPort: option(port().optional(), {
      description: "SSH port of this host. Defaults to target.hosts.ssh_port.",
      apply: "hot",
      impact: "none",
      example: 2222,
    }),
  },
);

const firewall = section(
  { title: "Firewall", description: "nftables rules that close the cluster's private ports to everyone else." },
  {
    enabled: option(z.boolean().default(false), {
      description: "Installs the rules on every host. They have their own table, and do not affect other ports.",
      apply: "hot",
      impact: [locksOut(enabled, "other hosts from the private ports"), weakens(disabled, "network isolation")],
      decides: ["hosts"],
    }),
    allow: option(z.array(cidr()).max(64).default([]), {
      description:
        "Networks that may reach the private ports in addition to the hosts, such as that of your Prometheus.",
      apply: "hot",
      impact: [
        locksOut(
          whileOn("target.hosts.firewall.enabled", reduced(coversNetwork)),
          "those networks from the private ports",
        ),
        weakens(whileOn("target.hosts.firewall.enabled", extended(coversNetwork)), "network isolation"),
      ],
      example: ["10.0.9.0/24"],
    }),
  },
);

const binary = (title: string, example: string) =>
  option(absolutePath().optional(), {
    description: `Path of ${title} on the hosts. If unset, quorumkit installs it.`,
    apply: "rolling",
    impact: "none",
    example,
  });

const binaries = section(
  { title: "Binaries", description: "Programs of supporting services that the hosts already have." },
  {
    nginx: binary("nginx 1.22 or later", "/usr/sbin/nginx"),
    prometheus: binary("Prometheus", "/usr/bin/prometheus"),
    alertmanager: binary("Alertmanager", "/usr/bin/prometheus-alertmanager"),
    grafana: binary("Grafana", "/usr/share/grafana/bin/grafana"),
    nodeExporter: binary("the node exporter", "/usr/bin/prometheus-node-exporter"),
  },
);

export const hosts = section(
  { title: "Hosts", description: "Deploys a cluster to Linux hosts as systemd units, with the system's ssh client." },
  {
    list: option(z.array(entry).max(128).default([]), {
      description: "The hosts. Their roles determine members and gateways, and which supporting services are deployed.",
      apply: "rolling",
      impact: [
        hides(allMembersReplaced, "all data, because the new hosts start empty"),
        weakens(entryRemoved(), "redundancy"),
      ],
      entries: { noun: "host", field: "name" },
      example: [{ name: "a", address: "10.0.1.10", zone: "us-west-2a" }],
    }),
    ...sshOptions(),
    jumpHost: option(
      matching(
        new RegExp(String.raw`^(?:\w[\w.-]*@)?(?:\w[\w.-]*|\[[0-9A-Fa-f:.]+\])(?::${portPattern})?$`),
        "a jump host as [user@]host[:port], for example admin@bastion.example.com:22",
      ).optional(),
      {
        description:
          "Host through which ssh connects, as [user@]host[:port]. It uses identity_file and known_hosts_file too, and the user defaults to ssh_user.",
        apply: "hot",
        impact: "none",
        example: "admin@bastion.example.com",
      },
    ),
    ...unitOptions(),
    binaries: binaries.prefault({}),
    listenOn: option(z.enum(["all", "address"]).default("all"), {
      description:
        "With `address`, the nodes and exporters listen only on their host's address, which must be an IP address of one of its interfaces, and mDNS is off by default. The load balancers always accept clients on all addresses.",
      apply: "rolling",
      impact: [
        locksOut(
          movedTowards("all", "address"),
          "clients of the nodes and exporters that use localhost or another address",
        ),
        weakens(movedTowards("address", "all"), "network isolation"),
      ],
    }),
    firewall: firewall.prefault({}),
    startTimeout: startTimeout("2m", "each unit, and then the whole cluster,"),
    stopTimeout: stopTimeout(),
    keepData: keepData("the data directories"),
  },
);

/** The nodes' metrics use Prometheus's usual port. */
const prometheusPort = 9190;

/** Adds to unvalidated args what the roles of the hosts imply. Like any explicit value, these override the presets. */
export function withHostDefaults(args: unknown): unknown {
  const { list } = mapAt(args, "target", "hosts");
  if (!isMap(args) || mapAt(args, "target")["kind"] !== "hosts" || !Array.isArray(list)) return args;
  const roles = list.map((each): unknown[] => [mapAt(each)["roles"] ?? "member"].flat());
  const count = (role: HostRole): number => roles.filter((each) => each.includes(role)).length;
  const off = { enabled: false };
  const unmonitored = { prometheus: off, alertmanager: off, grafana: off, nodeExporter: off, nginxExporter: off };
  const implied = {
    members: Math.max(1, count("member")),
    gateways: count("gateway"),
    loadBalancer: { enabled: count("load-balancer") > 0 },
    observability: count("monitoring") > 0 ? { prometheus: { port: prometheusPort } } : unmonitored,
  };
  return layer(implied, args);
}
