/** Credentials that the kit generates, so that users can secure a cluster without creating keys. Pure. */
import { type ClusterSpec, clientTlsOf, hasCredential, isLoopback, type NodeConfig } from "@quorumkit/schema";
import { formatTryItCommand, wildcardAddresses } from "./endpoints.ts";
import type { PlannedNode } from "./plan.ts";
import { balancerName } from "./service.ts";

/** File name of the generated admin token next to a node's config, and its key in plans and materials. */
export const adminToken = "admin-token";

export function generatesAdminToken({ security }: Pick<NodeConfig, "security">): boolean {
  return security.adminToken === undefined && security.adminTokenFile === undefined;
}

/**
 * Adds the generated admin token to a config. If no credential is configured and the node listens on loopback, local clients
 * still need no authentication.
 */
export function withAdminToken(config: NodeConfig, file: string | undefined, listenAddress: string): NodeConfig {
  const { security } = config;
  if (file === undefined || !generatesAdminToken(config)) return config;
  const open = !hasCredential(security) && !security.auth.enabled && isLoopback(listenAddress);
  const localAdmin = security.localAdmin ?? (open ? true : undefined);
  return {
    ...config,
    security: { ...security, adminTokenFile: file, ...(localAdmin === undefined ? {} : { localAdmin }) },
  };
}

export interface CertificateSubject {
  id: string;
  hosts: string[];
  /** `server`: not valid for client authentication, for example with etcd. Default: server and client. */
  use?: "server";
}

export const loopbackNames = ["localhost", "127.0.0.1", "::1"];

/** Returns the non-loopback names that clients use to reach a cluster published on an address. */
export function clientNames({ loadBalancer, security }: ClusterSpec, published?: string): string[] {
  const named = [published, loadBalancer.serverName, ...security.tls.names];
  return [...new Set(named.filter((name) => name !== undefined))].filter(
    (name) => !wildcardAddresses.has(name) && !loopbackNames.includes(name),
  );
}

export function balancerSubject(names: readonly string[]): CertificateSubject {
  return { id: balancerName, hosts: [...loopbackNames, ...names], use: "server" };
}

export function issuesClientFacingCertificate(spec: ClusterSpec): boolean {
  const { tls } = spec[clientTlsOf(spec)];
  return tls.enabled && tls.certFile === undefined && (clientTlsOf(spec) === "loadBalancer" || !spec.p2p.tls.enabled);
}

/** Whether clients see that certificate. With ACM, only the cloud's load balancer does. */
export function clientsTrustKitCa(spec: ClusterSpec): boolean {
  return issuesClientFacingCertificate(spec) && spec.regions.dns?.certificate !== "acm";
}

/** Returns a command for trying out the cluster. It trusts the kit's CA if the kit issues the certificates. */
export function getTryItCommand(
  spec: ClusterSpec,
  node: PlannedNode | undefined,
  address: string,
  options: Parameters<typeof formatTryItCommand>[2] = {},
): string {
  if (node === undefined || address === "") return "";
  // Runs in the project directory. Needs --stack if the stack is not selected.
  const caCommand = clientsTrustKitCa(spec) ? "pulumi stack output caCertificate" : undefined;
  return formatTryItCommand(node.config, address, { ...options, caCommand });
}
