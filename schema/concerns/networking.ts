/** Options for a node's inbound connections and its outbound connections to nodes and backends. */
import * as z from "zod";
import { duration } from "../kit/duration.ts";
import { option, section } from "../kit/option.ts";
import { size } from "../kit/size.ts";

const connectionPool = section(
  {
    title: "Connection pool",
    description:
      "Reuse of the HTTP connections that carry data: to model backends, embedding endpoints, other nodes (forwarded inference requests and artifact blocks) and other regions. Connections to etcd, Weaviate and S3, libp2p and membership requests are not affected.",
  },
  {
    maxConnections: option(z.int().min(1).max(100_000).default(1_000), {
      description:
        "Maximum number of connections to one backend or node. Further requests wait for a free connection. Health checks and requests to other regions are not limited.",
      unit: "connections",
      apply: "rolling",
      impact: "none",
    }),
    idleTimeout: option(duration({ min: "1s", max: "24h" }).default("5m"), {
      description:
        "Maximum time that an idle connection stays open. It closes earlier if the server announces a shorter keep-alive timeout. If the server announces none, the limit is 30s for model backends and 4s otherwise.",
      apply: "rolling",
      impact: "none",
    }),
    maxLifetime: option(duration({ min: "1s", max: "7d" }).default("1h"), {
      description:
        "Age after which a connection gets no new requests, so that DNS changes are picked up. A request in flight is not interrupted.",
      apply: "rolling",
      impact: "none",
    }),
  },
);

export const network = section(
  {
    title: "Network",
    description: "Sockets, connection limits and outgoing connections.",
  },
  {
    sendBufferSize: option(size({ min: "4KB", max: "64MB" }).default("1MB"), {
      description: "Size of a connection's send buffer. Backpressure applies when it is full.",
      apply: "rolling",
      impact: "none",
      retired: { reason: "the kernel autotunes socket buffers", replacement: "the net.ipv4.tcp_wmem sysctl" },
    }),
    recvBufferSize: option(size({ min: "4KB", max: "64MB" }).default("1MB"), {
      description: "Size of a connection's receive buffer. Backpressure applies when it is full.",
      apply: "rolling",
      impact: "none",
      retired: { reason: "the kernel autotunes socket buffers", replacement: "the net.ipv4.tcp_rmem sysctl" },
    }),
    tcpNodelay: option(z.boolean().default(true), {
      description: "Sends small packets without delay (TCP_NODELAY) on the connections that the API accepts.",
      apply: "rolling",
      impact: "none",
    }),
    tcpKeepalive: option(z.boolean().default(true), {
      description:
        "Sends TCP keepalive probes on idle connections that the API accepts, at the operating system's interval.",
      apply: "rolling",
      impact: "none",
    }),
    connectionPool: connectionPool.prefault({}),
    connectionTimeout: option(duration({ min: "100ms", max: "5m" }).default("5s"), {
      description:
        "Timeout for opening a connection of connection_pool, including the TLS handshake, accurate to a second. To keep failover fast, it is at most 2s for inference requests, 3s for artifact blocks and 10s for other regions.",
      apply: "rolling",
      impact: "none",
    }),
    connectionRetryLimit: option(z.int().min(0).max(20).default(3), {
      description:
        "Number of retries, with backoff and within connection_timeout, if an embedding endpoint refuses a connection or is unreachable. A request that was sent is never repeated. Requests to backends, nodes and regions fail over instead.",
      unit: "attempts",
      apply: "rolling",
      impact: "none",
    }),
    // Covers the default limits of watches and waiting claims, plus a thousand.
    maxConcurrentConnections: option(z.int().min(10).max(1_000_000).default(4_000), {
      description:
        "Maximum number of concurrent API connections. Waiting task claims may use half of them, and all long polls, streams and transfers together three quarters. Above the limit, probes and admin routes are still served, and other requests get status 503.",
      unit: "connections",
      apply: "rolling",
      impact: "none",
    }),
  },
);
