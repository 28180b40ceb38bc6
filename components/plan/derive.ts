/** The config of one node, taken out of the spec of its cluster. */
import {
  defaultEnginePorts,
  listenPort,
  nodeConfigSchema,
  tlsPortOf,
  type ClusterSpec,
  type NodeConfig,
} from "@quorumkit/schema";
import { engines } from "@quorumkit/schema/internal/workloads.ts";
import { type ModelServerPlacement, toSidecarPlacement } from "../workloads/inference/placement.ts";
import { withBackups, type BackupPlace } from "./backups.ts";
import { isClustered } from "./clustered.ts";
import { withAdminToken } from "./credentials.ts";
import { type SidecarPlacement, withEngine } from "./sidecar.ts";

/** Which node of a cluster. */
export interface NodeIdentity {
  id: string;
  role: "member" | "gateway";
}

/** What a target decides for one of its nodes. */
export interface NodePlace extends ModelServerPlacement {
  /** Host name or address by which other nodes reach it. Default: its id as a host name. */
  address?: string;
  /** Added to each of its ports, where nodes share a machine. Default 0. */
  portShift?: number;
  /** Where the data is as the node sees it: a container has its volume there, wherever that lies on the host. */
  dataDirectory?: string;
  /** Where it keeps what recovery needs; the spec's directory where none is given. */
  recoveryDirectory?: string;
  /** File with the join token of the cluster, as the node sees it. */
  joinTokenFile?: string;
  /**
   * Its certificate, as the node sees it. Where nodes talk to each other, or to an etcd of their own, it turns `p2p.tls` on;
   * clients see the same where `api.tls` is on and names none.
   */
  certificates?: { certFile: string; keyFile: string; caFile: string };
  /** File with the admin token that the kit draws where the spec has none. */
  adminTokenFile?: string;
  /** The password of its backups, and where they lie. */
  backups?: BackupPlace;
  /** How its sidecar runs, if the workload has one. */
  sidecar?: SidecarPlacement;
}

/** What a target decides for its nodes. Everything else in a node config is the same on every target. */
export interface Place {
  /** Address that every listener binds: containers listen on all of theirs and publish some. */
  listenAddress?: string;
  /** The load balancer in front, by the name that nodes find it under: it says who the client is. */
  loadBalancer?: string | undefined;
  /**
   * Names by which a node is asked for, where only this machine reaches it though it listens on all addresses of its own. A
   * web site that leads to this machine has another one.
   */
  names?: readonly string[] | undefined;
  /** Where the nodes are what one region runs: of which cluster, with whom elsewhere, and what they know of the regions. */
  region?: { cluster: string; elsewhere: readonly NodeIdentity[]; multiRegion?: NodeConfig["multiRegion"] };
  /** What differs from node to node; `position` counts from 0, members first. */
  of?: (identity: NodeIdentity, position: number) => NodePlace;
}

/** The options, as in files, that may differ between targets for one spec. */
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
  ...engines.flatMap(({ options }) => [options.settings, options.url]),
] as const;

/** Sections that a node config takes over from a spec as they are. */
const ownSections = new Set(["system", "node", "cluster", "multiRegion"]);

/** Derives a node's config. Other nodes of the cluster become its peers. */
export function deriveNodeConfig(
  spec: ClusterSpec,
  identity: NodeIdentity,
  all: readonly NodeIdentity[],
  place: Place = {},
): NodeConfig {
  const position = all.findIndex(({ id }) => id === identity.id);
  const own = placeOfNode(place, identity, position);
  const names = Object.keys(nodeConfigSchema.shape).filter((name) => !ownSections.has(name));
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
      ...placementOf(spec, position),
    },
    cluster: {
      name: place.region?.cluster ?? spec.name,
      peers: all.flatMap((other, index) => (other.id === identity.id ? [] : [peerOf(spec, other, index, place)])),
      ...(own.joinTokenFile === undefined ? {} : { joinTokenFile: own.joinTokenFile }),
    },
    ...structuredClone(shared),
    ...(place.region?.multiRegion === undefined ? {} : { multiRegion: structuredClone(place.region.multiRegion) }),
  };
  const closed = withAdminToken(
    withFiles(
      withEngine(spec, config, own.sidecar ?? toSidecarPlacement(own), own.portShift ?? 0),
      own,
      isClustered(spec),
    ),
    own.adminTokenFile,
    place.listenAddress ?? config.api.host,
  );
  const placed = shiftPorts(withBackups(closed, own.backups), own.portShift ?? 0, all.length > 1);
  const reached = withNeighbours(placed, place);
  return place.listenAddress === undefined ? reached : listenOn(reached, place.listenAddress);
}

function withNeighbours(config: NodeConfig, { loadBalancer, names }: Place): NodeConfig {
  const { api, security } = config;
  const trustedProxies = [...api.trustedProxies, ...(loadBalancer === undefined ? [] : [loadBalancer])];
  const allowedHosts =
    names === undefined || security.auth.enabled ? api.allowedHosts : [...api.allowedHosts, ...names];
  return { ...config, api: { ...api, trustedProxies, allowedHosts } };
}

function placeOfNode(place: Place, identity: NodeIdentity, position: number): NodePlace {
  return place.of?.(identity, position) ?? {};
}

/** A node as the others know it. */
function peerOf(
  spec: ClusterSpec,
  identity: NodeIdentity,
  position: number,
  place: Place,
): NodeConfig["cluster"]["peers"][number] {
  const { address = identity.id, portShift = 0 } = placeOfNode(place, identity, position);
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

/** Zones and racks are taken in turn, so that neighbours stand apart. */
function placementOf(
  { placement }: ClusterSpec,
  position: number,
): Pick<NodeConfig["node"], "region" | "zone" | "rack" | "labels"> {
  const inTurn = (names: readonly string[]) => names[position % names.length];
  const place = { region: placement.region, zone: inTurn(placement.zones), rack: inTurn(placement.racks) };
  const known = Object.fromEntries(Object.entries(place).filter(([, name]) => name !== undefined));
  return { ...known, labels: { ...placement.labels } };
}

function withFiles(
  config: NodeConfig,
  { dataDirectory, recoveryDirectory, certificates }: NodePlace,
  clustered: boolean,
): NodeConfig {
  const between = clustered && certificates !== undefined;
  const p2p = between ? { ...config.p2p, tls: { ...config.p2p.tls, enabled: true, ...certificates } } : config.p2p;
  return {
    ...config,
    ...(dataDirectory === undefined ? {} : { storage: { ...config.storage, dataDir: dataDirectory } }),
    ...(recoveryDirectory === undefined ? {} : { recovery: { ...config.recovery, dir: recoveryDirectory } }),
    p2p,
    api: { ...config.api, tls: shownToClients(config.api.tls, p2p.tls.enabled ? p2p.tls : certificates) },
  };
}

function shownToClients(
  tls: NodeConfig["api"]["tls"],
  certificate: { certFile?: string | undefined; keyFile?: string | undefined } | undefined,
): NodeConfig["api"]["tls"] {
  if (!tls.enabled || tls.certFile !== undefined || certificate === undefined) return tls;
  const { certFile, keyFile } = certificate;
  return { ...tls, ...(certFile === undefined || keyFile === undefined ? {} : { certFile, keyFile }) };
}

/** Moves every port of a node; a lone node keeps ports that nobody asked for out of its config. */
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
