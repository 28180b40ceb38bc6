/** The upstream nodes of a load balancer, and its own addresses and directories. Pure. */
import type { WebUi } from "./web-uis.ts";

export interface BalancedNode {
  id: string;
  host: string;
  /** The port that serves the API, as opposed to redirecting to HTTPS. */
  port: number;
  /** Whether that port uses HTTPS. The same for all nodes of a cluster. */
  secure: boolean;
  role: "member" | "gateway";
  /** Relative share of the requests. */
  weight: number;
}

/** The load balancer's addresses and paths. A target may set any of them; see {@link resolveLayout} for the defaults. */
export interface BalancerLayout {
  listenAddress: string;
  nginxDirectory: string;
  /** In-memory directory for runtime files: the pid file and the upstreams. */
  runDirectory: string;
  /** In-memory directory for bodies that exceed nginx's buffers. */
  temporaryDirectory: string;
  accessLog: string;
  /** nginx's status endpoint, for the exporter. */
  status: { address: string; port: number; networks: readonly string[] };
  metrics: { address: string; port: number };
  /** Loopback UDP port on which the balancer is notified of each completed request. */
  requestsPort: number;
  program: string;
  /** Web UIs of other services that it proxies to other hosts. Default: none. */
  pages: readonly WebUi[];
  /** The CA that verifies the nodes. Without it, upstream traffic is encrypted but the nodes are not authenticated. */
  nodeAuthority?: { file: string; name: string };
}

/** Loopback and private address ranges. */
const privateNetworks = ["127.0.0.0/8", "10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "::1/128", "fc00::/7"];

/** Merges a target's settings over the defaults for a dedicated container. */
export function resolveLayout(given: Partial<BalancerLayout> = {}): BalancerLayout {
  return {
    listenAddress: "0.0.0.0",
    nginxDirectory: "/etc/nginx/quorumkit",
    runDirectory: "/run/quorumkit",
    temporaryDirectory: "/tmp/nginx",
    accessLog: "/dev/stdout",
    status: { address: "0.0.0.0", port: 8088, networks: privateNetworks },
    metrics: { address: "0.0.0.0", port: 9101 },
    requestsPort: 9102,
    program: "nginx",
    pages: [],
    ...given,
  };
}
