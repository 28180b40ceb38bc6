/** TLS settings for calls to other nodes. */
import { tlsPortOf, type NodeConfig } from "@quorumkit/schema";
import { formatUrl } from "../../etcd/plan.ts";
import { readPem } from "../../tls/material.ts";

/** Certificates in PEM. */
export interface PeerTls {
  /** Trusted CAs. Default: the system's. */
  ca?: Buffer[];
  cert?: Buffer;
  key?: Buffer;
  minVersion: "TLSv1.2" | "TLSv1.3";
}

/** Returns a peer's API URL. All nodes have the same API options. */
export function getPeerApiUrl({ api }: NodeConfig, { host, port }: NodeConfig["cluster"]["peers"][number]): string {
  const secure = api.plainHttp !== "serve" && tlsPortOf(api) !== undefined;
  return formatUrl(secure ? "https" : "http", host, port);
}

/** Returns a running node's API URL: from this node's config if listed, otherwise from its advertised `host:port`. */
export function resolveNodeApiUrl(
  config: NodeConfig,
  { nodeId, address }: { nodeId: string; address: string },
): string {
  const peer = config.cluster.peers.find(({ id }) => id === nodeId);
  if (peer !== undefined) return getPeerApiUrl(config, peer);
  return `${tlsPortOf(config.api) === undefined ? "http" : "https"}://${address}`;
}

/**
 * Trusts the CAs of both p2p.tls and api.tls, because the API may use a certificate from either. Presents the p2p.tls
 * certificate.
 * @throws Error naming the option whose file is unreadable
 */
export async function readPeerTls({ p2p, api }: Pick<NodeConfig, "p2p" | "api">): Promise<PeerTls> {
  const own = p2p.tls.enabled ? p2p.tls : undefined;
  const read = async (option: string, path: string | undefined) =>
    path === undefined ? undefined : readPem(option, path);
  const [p2pCa, apiCa, cert, key] = await Promise.all([
    read("p2p.tls.ca_file", own?.caFile),
    read("api.tls.ca_file", api.tls.caFile),
    read("p2p.tls.cert_file", own?.certFile),
    read("p2p.tls.key_file", own?.keyFile),
  ]);
  const ca = [p2pCa, apiCa].filter((pem) => pem !== undefined);
  return {
    ...(ca.length === 0 ? {} : { ca }),
    ...(cert === undefined || key === undefined ? {} : { cert, key }),
    minVersion: (own ?? api.tls).minVersion,
  };
}
