/** Places the nodes of a cluster on its hosts. Pure. */
import { isIP } from "node:net";
import { checksumOf, type ClusterSpec, isLoopback, type NodeConfig } from "@quorumkit/schema";
import type { HostRole } from "@quorumkit/schema/internal/concerns/hosts.ts";
import { version } from "@quorumkit/schema/internal/version.ts";
import { getWorkload } from "@quorumkit/schema/internal/workloads.ts";
import { backupPasswordFile } from "../../plan/backups.ts";
import { getClusterCredentialFiles } from "../../plan/clustered.ts";
import type { Placement } from "../../plan/derive.ts";
import { apiEndpoint } from "../../plan/endpoints.ts";
import type { PlannedNode } from "../../plan/plan.ts";
import { getServiceName } from "../../plan/service-name.ts";
import { findManagedEngine, findSidecar } from "../../plan/sidecar.ts";
import { getNodeBinary, revisionSetting, unitConfigDirectory, unitName } from "../../plan/systemd-unit.ts";
import { getPathSettings, listWritablePaths } from "../../plan/unit-sandbox.ts";

export type Host = ClusterSpec["target"]["hosts"]["list"][number];

export function listHosts({ target }: ClusterSpec, role: HostRole): Host[] {
  return target.hosts.list.filter(({ roles }) => roles.includes(role));
}

/** Members first, as in the plan. */
export function listNodeHosts(spec: ClusterSpec): Host[] {
  return [...listHosts(spec, "member"), ...listHosts(spec, "gateway")];
}

/** An ID does not depend on the host's position in the list, so any host can be removed. */
export function getNodeId({ name }: Pick<ClusterSpec, "name">, host: Pick<Host, "name">): string {
  return `${name}-${host.name}`;
}

/** Returns the resource inputs that reach a host. */
export function getSshTarget({ target }: ClusterSpec, host: Host) {
  const { sshPort, sshUser, identityFile, knownHostsFile, jumpHost } = target.hosts;
  const { address, sshHost } = host;
  return { host: address, sshHost, sshPort: host.sshPort ?? sshPort, sshUser, identityFile, knownHostsFile, jumpHost };
}

export function getSshAccess(spec: ClusterSpec, host: Host) {
  return { ...getSshTarget(spec, host), node: getNodeBinary(spec.target.hosts) };
}

export function getInstallTarget(spec: ClusterSpec, host: Host) {
  const { installDirectory, nodeBinary } = spec.target.hosts;
  return { ...getSshTarget(spec, host), installDirectory, nodeBinary, ...markAway(host) };
}

/** The input is omitted for a host that is present, as it was in earlier releases. */
export function markAway({ away }: Pick<Host, "away">): { away?: boolean } {
  return away ? { away } : {};
}

/** Returns the bind address of the listeners that other hosts of the cluster connect to. */
export function getListenAddress({ target }: ClusterSpec, address: string): string {
  return target.hosts.listenOn === "address" ? address : "0.0.0.0";
}

export function hostsPlacement(spec: ClusterSpec): Placement {
  const hosts = listNodeHosts(spec);
  const toNetwork = ({ address }: Host): string => (isIP(address) === 0 ? address : `${address}/32`);
  return {
    loadBalancer: listHosts(spec, "load-balancer").map(toNetwork),
    nodes: hosts.map((host) => ({
      id: getNodeId(spec, host),
      role: host.roles.includes("member") ? "member" : "gateway",
    })),
    of: ({ id }, position) => ({
      address: hosts[position]?.address ?? id,
      listenAddress: getListenAddress(spec, hosts[position]?.address ?? id),
      zone: hosts[position]?.zone,
      ...getClusterCredentialFiles(spec, unitConfigDirectory(id), spec.p2p.tls.enabled),
      backups: { passwordFile: `${unitConfigDirectory(id)}/${backupPasswordFile}` },
      sidecar: "process",
    }),
  };
}

/** ProtectClock would restrict the unit to a list of devices. */
const gpuSettings = {
  PrivateDevices: "no",
  PrivateUsers: "no",
  ProtectClock: "no",
  SupplementaryGroups: "video render",
};

export const lowPortSettings = {
  CapabilityBoundingSet: "CAP_NET_BIND_SERVICE",
  AmbientCapabilities: "CAP_NET_BIND_SERVICE",
  PrivateUsers: "no",
};

/** Returns the inputs of a node's unit that the spec determines. */
export function planNodeUnit(spec: ClusterSpec, { config, role, endpoints }: PlannedNode) {
  const { serviceUser, installDirectory, nodeBinary, restartDelay, memoryMax, stopTimeout } = spec.target.hosts;
  const gpus = (findSidecar(spec, role)?.gpus?.count ?? 0) > 0;
  const settings = {
    After: unitName(getServiceName(spec, "firewall")),
    ...(gpus && gpuSettings),
    ...(endpoints.some(({ port }) => port < 1_024) && lowPortSettings),
  };
  const runsEtcd = endpoints.some(({ purpose }) => purpose === "consensus-client");
  const programs = [...(runsEtcd && config.consensus.binary === undefined ? ["etcd"] : []), ...listEngines(config)];
  const unit = { serviceUser, installDirectory, nodeBinary, restartDelay, memoryMax, stopTimeout, programs, gpus };
  // The unit file has the paths, so even a hot option restarts the node if it changes one.
  const revision = checksumOf([version, unit, settings, listWritablePaths(config), getPathSettings(config)]);
  return { ...unit, settings: { ...settings, [revisionSetting]: revision } };
}

/** Returns what the preflight requires of a node's host. */
export function getNodeRequirements(node: PlannedNode) {
  const isForPeers = ({ purpose, host }: PlannedNode["endpoints"][number]): boolean =>
    !isLoopback(host) && (purpose === apiEndpoint(node).purpose || /^(?:p2p$|consensus-|engine-)/.test(purpose));
  return {
    peerPorts: node.endpoints.filter(isForPeers).map(({ port }) => port),
    minimumGlibc: getWorkload(node.config.system).minimumGlibc,
  };
}

function listEngines(config: NodeConfig): string[] {
  const engine = findManagedEngine(config);
  return engine === undefined || engine.settings(config).binary !== undefined ? [] : [engine.binary];
}
