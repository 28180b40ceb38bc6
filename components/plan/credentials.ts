/** What the kit draws and issues, so that a cluster can be closed without anybody making keys. Pure. */
import { type ClusterSpec, clientTlsOf, hasCredential, isLoopback, type NodeConfig } from "@quorumkit/schema";
import { tryItLine } from "./endpoints.ts";
import type { PlannedNode } from "./plan.ts";
import { balancerName } from "./service.ts";

/** The drawn admin token: name of the file beside a node's config, and of its content in plans and among materials. */
export const adminToken = "admin-token";

/** Whether the kit draws the admin token. */
export function drawsAdminToken({ security }: Pick<NodeConfig, "security">): boolean {
  return security.adminToken === undefined && security.adminTokenFile === undefined;
}

/**
 * A config with the drawn admin token. Where nobody asked for a credential, whoever is on the machine of a node that
 * listens on its loopback address goes on without one.
 */
export function withAdminToken(config: NodeConfig, file: string | undefined, listens: string): NodeConfig {
  const { security } = config;
  if (file === undefined || !drawsAdminToken(config)) return config;
  const open = !hasCredential(security) && !security.auth.enabled && isLoopback(listens);
  const localAdmin = security.localAdmin ?? (open ? true : undefined);
  return {
    ...config,
    security: { ...security, adminTokenFile: file, ...(localAdmin === undefined ? {} : { localAdmin }) },
  };
}

/** Who gets a certificate of the kit's authority, and for which names. */
export interface CertificateSubject {
  id: string;
  hosts: string[];
  /** `server`: it opens nothing that asks for certificates, as etcd does. Default: both. */
  use?: "server";
}

const ownNames = ["localhost", "127.0.0.1", "::1"];

/** Addresses that stand for all of a machine. */
const wildcards = new Set(["0.0.0.0", "::", "[::]"]);

/** The names by which clients reach a cluster that is published on an address, beside those of the machine itself. */
export function clientNames({ loadBalancer, security }: ClusterSpec, published?: string): string[] {
  const named = [published, loadBalancer.serverName, ...security.tls.names];
  return [...new Set(named.filter((name) => name !== undefined))].filter(
    (name) => !wildcards.has(name) && !ownNames.includes(name),
  );
}

/** The certificate that clients of a load balancer see. */
export function balancerSubject(names: readonly string[]): CertificateSubject {
  return { id: balancerName, hosts: [...ownNames, ...names], use: "server" };
}

/** Whether clients see a certificate that the kit issues. */
export function issuesForClients(spec: ClusterSpec): boolean {
  const { tls } = spec[clientTlsOf(spec)];
  return tls.enabled && tls.certFile === undefined && (clientTlsOf(spec) === "loadBalancer" || !spec.p2p.tls.enabled);
}

/** The line by which people try a cluster, with the authority of its certificates where the kit issues them. */
export function tryItOf(
  spec: ClusterSpec,
  node: PlannedNode | undefined,
  address: string,
  options: Parameters<typeof tryItLine>[2] = {},
): string {
  if (node === undefined || address === "") return "";
  // In the directory of the project; where its stack isn't the selected one, it takes --stack.
  const authority = issuesForClients(spec) ? "pulumi stack output caCertificate" : undefined;
  return tryItLine(node.config, address, { ...options, authority });
}
