/** Paths and names within node pods, and how the config is split into files. Pure. */
import { isDeepStrictEqual } from "node:util";
import {
  clientTlsOf,
  type ClusterSpec,
  commonHostOf,
  isMap,
  nodeConfigSchema,
  toWire,
  withoutHotOptions,
  withoutRetiredDefaults,
} from "@quorumkit/schema";
import { adminToken } from "../../plan/credentials.ts";
import { fileNames, isClustered, issuesNodeCertificates } from "../../plan/clustered.ts";
import { backupPasswordFile, defaultBackupFolder } from "../../plan/backups.ts";
import type { Placement } from "../../plan/derive.ts";
import type { PlannedNode } from "../../plan/plan.ts";
import { type RegionPart, getRemoteVoters } from "../../plan/regions/parts.ts";
import { joinSecrets, splitSecrets, type WireMap } from "../../plan/secrets.ts";
import { balancerName } from "../../plan/service.ts";
import { headlessName, getNamespace, serviceFqdn, serviceHost } from "../../plan/kubernetes-names.ts";
import { dataDirectory } from "../../resources/containers.ts";

/** Directories of a node's container. */
export const directories = {
  /** Options that require a restart: an immutable ConfigMap. */
  cold: "/etc/quorumkit/cold",
  /** One file per node, with its per-node options and the hot-reloadable ones. */
  hot: "/etc/quorumkit/hot",
  /** Secrets that require a restart, including the join token: an immutable Secret. */
  secret: "/etc/quorumkit/secret",
  /** Hot-reloadable secrets. */
  credentials: "/etc/quorumkit/credentials",
  /** Node-to-node certificates. */
  tls: "/etc/quorumkit/tls",
  data: dataDirectory,
  /** Backups of a single member without a bucket. This is the node's default path. */
  backups: defaultBackupFolder(dataDirectory),
} as const;

/** The issuer of node-to-node certificates. `own` means that the spec provides the files (`p2p.tls`). */
export type CertificateSource = "kit" | "cert-manager" | "own";

/** Names of a node's certificate files in {@link directories}.tls. cert-manager issues one certificate for all nodes. */
export function certificateFiles(id: string, source: "kit" | "cert-manager"): Record<"cert" | "key" | "ca", string> {
  return source === "kit"
    ? { cert: `${id}.crt`, key: `${id}.key`, ca: fileNames.caFile }
    : { cert: "tls.crt", key: "tls.key", ca: "ca.crt" };
}

/** A node's own FQDN is in its pod's hosts file, so it reaches its etcd without DNS. */
export function nodeFqdn(spec: ClusterSpec, id: string): string {
  return `${id}.${serviceFqdn(spec, "nodes")}`;
}

/** Returns the names in a node's certificate: its FQDN, the short forms that pods may use, and the shared names. */
export function getNodeDnsNames(spec: ClusterSpec, id: string): string[] {
  const host = nodeFqdn(spec, id);
  const short = `${id}.${headlessName(spec)}`;
  return [short, `${short}.${getNamespace(spec)}.svc`, host, commonHostOf(host), ...serviceNames(spec)];
}

/** Without a load balancer, clients reach the nodes through these Services and verify the nodes' certificates. */
function serviceNames(spec: ClusterSpec): string[] {
  if (clientTlsOf(spec) !== "api" || !spec.api.tls.enabled) return [];
  return [serviceHost(spec), serviceFqdn(spec), serviceHost(spec, "public"), serviceFqdn(spec, "public")];
}

/**
 * Returns the extra names of a cross-region voter. Callers arrive from load balancer addresses, so etcd cannot identify them
 * by address and requires the common name of its own domain. Each voter therefore has that name for every region.
 */
export function getVoterDnsNames(part: RegionPart | undefined, id: string): string[] {
  const { voters = [] } = part ?? {};
  const own = voters.find((voter) => voter.id === id);
  return own === undefined ? [] : [own.host, ...new Set(voters.map(({ host }) => commonHostOf(host)))];
}

function getRegionPlacement(part: RegionPart): NonNullable<Placement["region"]> {
  const { cluster, multiRegion } = part;
  return {
    cluster,
    elsewhere: getRemoteVoters(part).map(({ id }) => ({ id, role: "member" })),
    multiRegion: multiRegion && { ...multiRegion, caFile: `${directories.tls}/${fileNames.caFile}` },
  };
}

/** Each pod has its own address, so all nodes listen on the same ports. */
export function kubernetesPlacement(spec: ClusterSpec, certificates: CertificateSource, part?: RegionPart): Placement {
  return {
    ...(part === undefined ? {} : { region: getRegionPlacement(part) }),
    listenAddress: "0.0.0.0",
    // The Service is headless, so its name resolves to all load balancer pods.
    loadBalancer: spec.loadBalancer.enabled ? serviceFqdn(spec, balancerName) : undefined,
    of: ({ id }) => {
      const own = {
        address: part?.voters.find((voter) => voter.id === id)?.host ?? nodeFqdn(spec, id),
        dataDirectory: directories.data,
        // Hot-reloadable, like all backup options.
        backups: { passwordFile: `${directories.credentials}/${backupPasswordFile}` },
        adminTokenFile: `${directories.credentials}/${adminToken}`,
        sidecar: { host: "127.0.0.1" },
      };
      const joinTokenFile = `${directories.secret}/${fileNames.joinToken}`;
      const placement = isClustered(spec) ? { ...own, joinTokenFile } : own;
      if (certificates === "own" || !issuesNodeCertificates(spec, false)) return placement;
      const { cert, key, ca } = certificateFiles(id, certificates);
      const file = (name: string) => `${directories.tls}/${name}`;
      return { ...placement, certificates: { certFile: file(cert), keyFile: file(key), caFile: file(ca) } };
    },
  };
}

/** The node config as the files that pods mount. Merged in this order, they yield the planned config. */
export interface ConfigFiles {
  /** The same for all nodes of a role. */
  cold: WireMap;
  /** The same for all nodes. */
  secret: WireMap;
  /** By node id. */
  hot: Record<string, WireMap>;
  /** The same for all nodes. */
  credentials: WireMap;
}

/** Splits the configs of the nodes of one role, which differ only in their per-node options. */
export function splitConfigs(nodes: readonly PlannedNode[]): ConfigFiles {
  const [first] = nodes;
  if (first === undefined) throw new Error("cannot split the config of an empty list of nodes");
  const { cold, secret, credentials } = splitConfig(first);
  return { cold, secret, credentials, hot: Object.fromEntries(nodes.map((node) => [node.id, splitConfig(node).hot])) };
}

function splitConfig({ id, config }: PlannedNode): Omit<ConfigFiles, "hot"> & { hot: WireMap } {
  // The hot-reloadable options of all nodes share one ConfigMap, whose size is limited.
  const content = splitSecrets(toWire(nodeConfigSchema, withoutRetiredDefaults(nodeConfigSchema, config)) as WireMap);
  const restarting = splitSecrets(toWire(nodeConfigSchema, withoutHotOptions(nodeConfigSchema, config)) as WireMap);
  const cold = structuredClone(restarting.config);
  const own: WireMap = {};
  const servesOwnCertificate = config.api.tls.certFile?.startsWith(`${directories.tls}/${id}.`) === true;
  for (const path of servesOwnCertificate ? [...perNodePaths, ...apiCertificatePaths] : perNodePaths)
    move(cold, own, path);
  const secret = restarting.secretConfig ?? {};
  return {
    cold,
    secret,
    hot: joinSecrets({ config: own, secretConfig: subtract(content.config, restarting.config) }),
    credentials: subtract(content.secretConfig ?? {}, secret),
  };
}

/**
 * Options (snake_case) that require a restart but differ per node, and the engine, which is set or omitted depending on the
 * number of peers. All other restart options are shared.
 */
const perNodePaths = [
  ["node"],
  ["consensus", "engine"],
  ["p2p", "tls", "cert_file"],
  ["p2p", "tls", "key_file"],
] as const;

/** These differ from node to node only if the API uses the certificate that the kit issues to each node. */
const apiCertificatePaths = [
  ["api", "tls", "cert_file"],
  ["api", "tls", "key_file"],
] as const;

function move(from: WireMap, to: WireMap, [key = "", ...rest]: readonly string[]): void {
  const value = from[key];
  if (value === undefined) return;
  if (rest.length === 0) {
    to[key] = value;
    Reflect.deleteProperty(from, key);
  } else if (isMap(value)) {
    const inner: WireMap = isMap(to[key]) ? to[key] : {};
    move(value, inner, rest);
    if (Object.keys(inner).length > 0) to[key] = inner;
  }
}

/** Returns the entries of `all` that `part` lacks. Lists are treated as single values. */
function subtract(all: Readonly<WireMap>, part: Readonly<WireMap>): WireMap {
  const result: WireMap = {};
  for (const [key, value] of Object.entries(all)) {
    const other = part[key];
    if (isMap(value) && isMap(other)) {
      const inner = subtract(value, other);
      if (Object.keys(inner).length > 0) result[key] = inner;
    } else if (other === undefined || !isDeepStrictEqual(value, other)) result[key] = value;
  }
  return result;
}
