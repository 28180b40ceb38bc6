/** Derives a node's config from the cluster spec. */
import {
  defaultEnginePorts,
  listenPort,
  nodeConfigSchema,
  tlsPortOf,
  type ClusterSpec,
  type NodeConfig,
} from "@quorumkit/schema";
import { enginePrograms } from "@quorumkit/schema/internal/workloads.ts";
import { type ModelServerPlacement, toSidecarPlacement } from "../workloads/inference/placement.ts";
import { withBackups, type BackupPlacement } from "./backups.ts";
import { isClustered } from "./clustered.ts";
import { withAdminToken } from "./credentials.ts";
import { type SidecarPlacement, withEngine } from "./sidecar.ts";

export interface NodeIdentity {
  id: string;
  role: "member" | "gateway";
}

/** Per-node settings that the target decides. */
export interface NodePlacement extends ModelServerPlacement {
  /** Host name or address that peers connect to. Default: the node id. */
  address?: string;
  /** Bind address of this node's listeners. Default: the `listenAddress` of the placement. */
  listenAddress?: string;
  /** Default: one of `placement.zones`. */
  zone?: string | undefined;
  /** Offset added to every port if nodes share a host. Default: 0. */
  portShift?: number;
  /** Data directory as seen by the node. In a container, this is the volume's mount path. */
  dataDirectory?: string;
  /** Directory for recovery data. Default: the directory in the spec. */
  recoveryDirectory?: string;
  /** Join token file as seen by the node. */
  joinTokenFile?: string;
  /**
   * Certificate files as seen by the node. They enable `p2p.tls` if the node has peers or its own etcd. The API uses them
   * too if `api.tls` is enabled without a certificate.
   */
  certificates?: { certFile: string; keyFile: string; caFile: string };
  /** File with the generated admin token. Used if the spec sets none. */
  adminTokenFile?: string;
  backups?: BackupPlacement;
  /** How its sidecar runs, if the workload has one. */
  sidecar?: SidecarPlacement;
}

/** Settings that the target decides. The rest of a node config is the same on every target. */
export interface Placement {
  /** Bind address of all listeners. Containers listen on all interfaces and publish some ports. */
  listenAddress?: string;
  /** Host names or networks of the load balancers, which the nodes trust to report the client address. */
  loadBalancer?: string | readonly string[] | undefined;
  /** The nodes, members first. Default: numbered, as many as the spec sets. */
  nodes?: readonly NodeIdentity[];
  /**
   * Allowed Host header values for a node that binds all interfaces but is reachable only from this host. This prevents DNS
   * rebinding.
   */
  names?: readonly string[] | undefined;
  /** Set if the nodes form one region: the cluster name, the nodes in other regions, and the multi-region config. */
  region?: { cluster: string; elsewhere: readonly NodeIdentity[]; multiRegion?: NodeConfig["multiRegion"] };
  /** Returns the per-node settings. `position` is zero-based, members first. */
  of?: (identity: NodeIdentity, position: number) => NodePlacement;
}

/** Options (snake_case) that may differ between targets for the same spec. */
export const targetOptions = [
  "api.host",
  "api.port",
  "api.allowed_hosts",
  "api.tls",
  "api.tls_port",
  "api.trusted_proxies",
  "backup.storage.password_file",
  "backup.storage.path",
  "cluster.join_token_file",
  "cluster.peers",
  "consensus.client_port",
  "consensus.peer_port",
  "monitoring.metrics_host",
  "monitoring.metrics_port",
  "node.address",
  "p2p.discovery.port",
  "p2p.listen_addr",
  "recovery.dir",
  "p2p.tls",
  "security.admin_token_file",
  "security.local_admin",
  "storage.data_dir",
  ...enginePrograms.flatMap(({ options }) => [options.settings, options.url ?? []].flat()),
] as const;

/** Sections that are derived per node. All others are copied from the spec. */
const nodeSpecificSections = new Set(["system", "node", "cluster", "multiRegion"]);

export function deriveNodeConfig(
  spec: ClusterSpec,
  identity: NodeIdentity,
  all: readonly NodeIdentity[],
  placement: Placement = {},
): NodeConfig {
  const position = all.findIndex(({ id }) => id === identity.id);
  const own = placement.of?.(identity, position) ?? {};
  const names = Object.keys(nodeConfigSchema.shape).filter((name) => !nodeSpecificSections.has(name));
  const shared = Object.fromEntries(Object.entries(spec).filter(([name]) => names.includes(name))) as unknown as Omit<
    NodeConfig,
    "system" | "node" | "cluster" | "multiRegion"
  >;
  const config: NodeConfig = {
    system: spec.system,
    node: {
      id: identity.id,
      role: identity.role,
      ...(own.address === undefined ? {} : { address: own.address }),
      ...getTopology(spec, position),
      ...(own.zone === undefined ? {} : { zone: own.zone }),
    },
    cluster: {
      name: placement.region?.cluster ?? spec.name,
      peers: all.flatMap((other, index) => (other.id === identity.id ? [] : [toPeer(spec, other, index, placement)])),
      ...(own.joinTokenFile === undefined ? {} : { joinTokenFile: own.joinTokenFile }),
    },
    ...structuredClone(shared),
    ...(placement.region?.multiRegion === undefined
      ? {}
      : { multiRegion: structuredClone(placement.region.multiRegion) }),
  };
  const { portShift = 0 } = own;
  const configured = withEngine(spec, config, own.sidecar ?? toSidecarPlacement(own), portShift);
  const listenAddress = own.listenAddress ?? placement.listenAddress;
  const apiHost = listenAddress ?? config.api.host;
  const secured = withAdminToken(withFiles(configured, own, isClustered(spec)), own.adminTokenFile, apiHost);
  const placed = shiftPorts(withBackups(secured, own.backups), portShift, all.length > 1);
  const reached = withProxiesAndHosts(placed, placement);
  return listenAddress === undefined ? reached : listenOn(reached, listenAddress);
}

function withProxiesAndHosts(config: NodeConfig, { loadBalancer, names }: Placement): NodeConfig {
  const { api, security } = config;
  const trustedProxies = [...api.trustedProxies, ...[loadBalancer ?? []].flat()];
  const allowedHosts =
    names === undefined || security.auth.enabled ? api.allowedHosts : [...api.allowedHosts, ...names];
  return { ...config, api: { ...api, trustedProxies, allowedHosts } };
}

function toPeer(
  spec: ClusterSpec,
  identity: NodeIdentity,
  position: number,
  placement: Placement,
): NodeConfig["cluster"]["peers"][number] {
  const { address = identity.id, portShift = 0 } = placement.of?.(identity, position) ?? {};
  const { api, consensus, p2p } = spec;
  const port = (api.plainHttp === "serve" ? undefined : tlsPortOf(api)) ?? api.port;
  return {
    id: identity.id,
    host: address,
    port: port + portShift,
    role: identity.role,
    peerPort: (consensus.peerPort ?? defaultEnginePorts.peer) + portShift,
    clientPort: (consensus.clientPort ?? defaultEnginePorts.client) + portShift,
    p2pPort: listenPort(p2p.listenAddr) + portShift,
  };
}

/** Assigns zones and racks round-robin, so that consecutive nodes are spread out. */
function getTopology(
  { placement }: ClusterSpec,
  position: number,
): Pick<NodeConfig["node"], "region" | "zone" | "rack" | "labels"> {
  const roundRobin = (names: readonly string[]) => names[position % names.length];
  const topology = { region: placement.region, zone: roundRobin(placement.zones), rack: roundRobin(placement.racks) };
  const known = Object.fromEntries(Object.entries(topology).filter(([, name]) => name !== undefined));
  return { ...known, labels: { ...placement.labels } };
}

function withFiles(
  config: NodeConfig,
  { dataDirectory, recoveryDirectory, certificates }: NodePlacement,
  clustered: boolean,
): NodeConfig {
  const between = clustered && certificates !== undefined;
  const p2p = between ? { ...config.p2p, tls: { ...config.p2p.tls, enabled: true, ...certificates } } : config.p2p;
  return {
    ...config,
    ...(dataDirectory === undefined ? {} : { storage: { ...config.storage, dataDir: dataDirectory } }),
    ...(recoveryDirectory === undefined ? {} : { recovery: { ...config.recovery, dir: recoveryDirectory } }),
    p2p,
    api: { ...config.api, tls: resolveApiTls(config.api.tls, p2p.tls.enabled ? p2p.tls : certificates) },
  };
}

function resolveApiTls(
  tls: NodeConfig["api"]["tls"],
  certificate: { certFile?: string | undefined; keyFile?: string | undefined } | undefined,
): NodeConfig["api"]["tls"] {
  if (!tls.enabled || tls.certFile !== undefined || certificate === undefined) return tls;
  const { certFile, keyFile } = certificate;
  return { ...tls, ...(certFile === undefined || keyFile === undefined ? {} : { certFile, keyFile }) };
}

/** Shifts all ports of a node. Unset etcd ports stay out of a single node's config. */
function shiftPorts(config: NodeConfig, shift: number, several: boolean): NodeConfig {
  if (shift === 0) return config;
  const { api, monitoring, p2p, consensus } = config;
  const tlsPort = tlsPortOf(api);
  const shiftListenAddress = (address: string) => address.replace(/\d+$/, (port) => String(Number(port) + shift));
  const managed = several && consensus.mode === "managed";
  return {
    ...config,
    api: { ...api, port: api.port + shift, ...(tlsPort === undefined ? {} : { tlsPort: tlsPort + shift }) },
    monitoring: { ...monitoring, metricsPort: monitoring.metricsPort + shift },
    p2p: {
      ...p2p,
      listenAddr: shiftListenAddress(p2p.listenAddr),
      discovery: {
        ...p2p.discovery,
        ...(p2p.discovery.port === undefined ? {} : { port: p2p.discovery.port + shift }),
      },
    },
    consensus: managed
      ? {
          ...consensus,
          clientPort: (consensus.clientPort ?? defaultEnginePorts.client) + shift,
          peerPort: (consensus.peerPort ?? defaultEnginePorts.peer) + shift,
        }
      : consensus,
  };
}

function listenOn(config: NodeConfig, address: string): NodeConfig {
  return {
    ...config,
    api: { ...config.api, host: address },
    monitoring: { ...config.monitoring, metricsHost: address },
    p2p: { ...config.p2p, listenAddr: config.p2p.listenAddr.replace(/^\/ip[46]\/[^/]+/, `/ip4/${address}`) },
  };
}
