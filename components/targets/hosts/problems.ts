/** Rejects specs that the target `hosts` cannot deploy. Pure. */
import { isIP } from "node:net";
import { type ClusterSpec, isLoopback, type Problem } from "@quorumkit/schema";
import { backsUpToFolder } from "../../plan/backups.ts";
import { wildcardAddresses } from "../../plan/endpoints.ts";
import { mustBe } from "../../plan/invalid-option.ts";
import { findSidecar } from "../../plan/sidecar.ts";
import { getEnabledServices } from "../../services/monitoring.ts";
import { getNodeId, type Host, listHosts } from "./nodes.ts";
import type { HostPort } from "./services.ts";

const listOption = "target.hosts.list";

export function hostProblems(spec: ClusterSpec): Problem[] {
  const { list, firewall, listenOn } = spec.target.hosts;
  const problems: Problem[] = [];
  const expect = (condition: boolean, path: string, got: unknown, want: string): void => {
    if (!condition) problems.push(mustBe("hosts-fit-the-spec", path, got, want));
  };
  const members = listHosts(spec, "member").length;
  expect(members > 0, listOption, list, "a list with at least one host that has the role member");
  if (members === 0) return problems;
  for (const [index, host] of list.entries()) {
    const { name, address, roles } = host;
    const path = `${listOption}.${index}`;
    expect(list.findIndex((other) => other.name === name) === index, `${path}.name`, name, "unique");
    expect(getNodeId(spec, host).length <= 63, `${path}.name`, name, `at most ${62 - spec.name.length} characters`);
    expect(list.findIndex((other) => other.address === address) === index, `${path}.address`, address, "unique");
    expect(isIP(address) !== 6, `${path}.address`, address, "an IPv4 address or a DNS name");
    const isReachable = !isLoopback(address) && !wildcardAddresses.has(address);
    expect(isReachable, `${path}.address`, address, "an address that other hosts can reach");
    expect(
      isIP(address) !== 0 || (!firewall.enabled && listenOn === "all"),
      `${path}.address`,
      address,
      firewall.enabled ? "an IP address if the firewall is enabled" : "an IP address if listen_on is address",
    );
    expect(
      !roles.includes("member") || !roles.includes("gateway"),
      `${path}.roles`,
      roles,
      "member or gateway, not both",
    );
  }
  const balanced = listHosts(spec, "load-balancer").length > 0;
  const implied = [
    ["members", spec.members, members],
    ["gateways", spec.gateways, listHosts(spec, "gateway").length],
    ["load_balancer.enabled", spec.loadBalancer.enabled, balanced],
  ] as const;
  for (const [path, got, want] of implied)
    expect(got === want, path, got, `unset or ${want}, as the roles in ${listOption} determine`);
  const monitors = listHosts(spec, "monitoring").map(({ name }) => name);
  expect(monitors.length <= 1, listOption, monitors, "a list with at most one host that has the role monitoring");
  const lacksHost = monitors.length === 0 && getEnabledServices(spec).prometheus === true;
  expect(!lacksHost, "observability.prometheus.enabled", true, "unset or false if no host has the role monitoring");
  const { zones, racks } = spec.placement;
  expect(zones.length === 0, "placement.zones", zones, `unset: each host in ${listOption} has its own zone`);
  expect(racks.length === 0, "placement.racks", racks, `unset: use the zones of the hosts in ${listOption}`);
  const { type, path } = spec.backup.storage;
  const isScattered = members > 1 && backsUpToFolder(spec) && path === undefined;
  expect(
    !isScattered,
    "backup.storage.type",
    type,
    "s3, unless backup.storage.path names a file system that all members mount",
  );
  const { engine, gpus } = findSidecar(spec) ?? {};
  const deviceIds = gpus?.deviceIds ?? [];
  expect(
    deviceIds.length === 0,
    `${engine?.options.deployment ?? ""}.gpus.device_ids`,
    deviceIds,
    "unset (use count instead)",
  );
  return problems;
}

/** Returns a problem for each port that two units of a host need. */
export function portProblems({ name }: Host, ports: readonly HostPort[]): Problem[] {
  return ports.flatMap((later, index): Problem[] => {
    const earlier = ports.slice(0, index).find(({ port }) => port === later.port);
    if (earlier === undefined) return [];
    const { option: path } = [later, earlier].find(({ option }) => option.endsWith("port")) ?? earlier;
    const message = `${earlier.what} and ${later.what} both use port ${later.port} on host ${name}`;
    return [{ severity: "error", path, message, got: later.port, want: "a different port", rule: "host-ports-differ" }];
  });
}
