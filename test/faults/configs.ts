/** Config files for the nodes of a test cluster. */
import { join } from "node:path";
import type { CertificateFiles } from "../support/certificates.ts";
import type { MemoryGroup } from "./memory-group.ts";
import type { Host } from "./network.ts";

const apiPort = 8080;
const enginePorts = { client_port: 2379, peer_port: 2380 };
const p2pPort = 4001;
const adminToken = "fault-tests-admin-token-of-this-cluster";

/** Authenticates the nodes to each other. */
export const joinToken = "fault-tests-join-token-of-this-cluster-only";

/** Headers of every request to a node. */
export const credentials = { authorization: `Bearer ${adminToken}` };

export interface Member {
  id: string;
  role: "member" | "gateway";
  url: string;
  host: Host;
  configFile: string;
  dataDirectory: string;
  logFile: string;
  /** Limits its memory, if the cluster was created with `memoryGroups`. */
  group?: MemoryGroup;
}

/** Sections of a config file. */
export type Sections = Readonly<Record<string, Readonly<Record<string, unknown>>>>;

/** Assigns ids, URLs and paths under a folder: members first, then gateways. */
export function layoutNodes(directory: string, hosts: readonly Host[], members: number): Member[] {
  return hosts.map((host, index) => {
    const role = index < members ? "member" : "gateway";
    const id = role === "member" ? `node-${index + 1}` : `gateway-${index + 1 - members}`;
    const folder = join(directory, id);
    return {
      id,
      role,
      host,
      url: `http://${host.address}:${apiPort}`,
      configFile: join(folder, "node.yaml"),
      dataDirectory: join(folder, "data"),
      logFile: join(folder, "log.jsonl"),
    };
  });
}

/** Returns a node's config, with `more` merged in section by section. */
export function buildNodeConfig(
  node: Member,
  all: readonly Member[],
  files: CertificateFiles,
  tokenFile: string,
  ...more: readonly Sections[]
): Record<string, unknown> {
  const { address } = node.host;
  const config: Record<string, unknown> = {
    system: "coordinator",
    node: { id: node.id, address, role: node.role },
    api: { host: address, port: apiPort },
    cluster: {
      name: "fault-tests",
      join_token_file: tokenFile,
      peers: all
        .filter(({ id }) => id !== node.id)
        .map(({ id, role, host }) => ({
          id,
          role,
          host: host.address,
          port: apiPort,
          p2p_port: p2pPort,
          ...enginePorts,
        })),
    },
    consensus: {
      engine: "etcd",
      ...enginePorts,
      election_timeout: "1s",
      heartbeat_interval: "100ms",
      request_timeout: "2s",
    },
    storage: { data_dir: node.dataDirectory },
    p2p: {
      listen_addr: `/ip4/${address}/tcp/${p2pPort}`,
      discovery: { mdns: { enabled: false } },
      tls: { enabled: true, cert_file: files.certificate, key_file: files.key, ca_file: files.authority },
    },
    security: { admin_token: adminToken },
  };
  for (const [section, values] of more.flatMap((sections) => Object.entries(sections))) {
    config[section] = { ...(config[section] as object | undefined), ...values };
  }
  return config;
}
