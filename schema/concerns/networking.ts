/** Options for a node's inbound connections and its outbound connections to nodes and backends. */
import { z } from "zod";
import { duration } from "../kit/duration.ts";
import { option, section } from "../kit/option.ts";
import { size } from "../kit/size.ts";

const connectionPool = section(
  {
    title: "Connection pool",
    description: "Pool of open connections to each node and backend.",
    planned: true,
  },
  {
    maxConnections: option(z.int().min(1).max(100_000).default(1_000), {
      description: "Maximum number of open connections to one node or backend.",
      unit: "connections",
      apply: "rolling",
    }),
    idleTimeout: option(duration({ min: "1s", max: "24h" }).default("5m"), {
      description: "How long an idle connection stays in the pool.",
      apply: "rolling",
    }),
    maxLifetime: option(duration({ min: "1s", max: "7d" }).default("1h"), {
      description: "Age at which a connection is replaced, so that address changes are picked up.",
      apply: "rolling",
    }),
  },
);

export const network = section(
  {
    title: "Network",
    description: "Buffers, sockets and connection limits.",
  },
  {
    sendBufferSize: option(size({ min: "4KB", max: "64MB" }).default("1MB"), {
      description: "Size of a connection's send buffer. Backpressure applies when it is full.",
      apply: "rolling",
      planned: true,
    }),
    recvBufferSize: option(size({ min: "4KB", max: "64MB" }).default("1MB"), {
      description: "Size of a connection's receive buffer. Backpressure applies when it is full.",
      apply: "rolling",
      planned: true,
    }),
    tcpNodelay: option(z.boolean().default(true), {
      description: "Sends small packets without delay (TCP_NODELAY).",
      apply: "rolling",
    }),
    tcpKeepalive: option(z.boolean().default(true), {
      description: "Sends TCP keepalive probes on idle connections to detect dead peers.",
      apply: "rolling",
    }),
    connectionPool: connectionPool.prefault({}),
    connectionTimeout: option(duration({ min: "100ms", max: "5m" }).default("5s"), {
      description: "Timeout for opening a connection.",
      apply: "rolling",
      planned: true,
    }),
    connectionRetryLimit: option(z.int().min(0).max(20).default(3), {
      description: "Number of retries after a connection attempt fails.",
      unit: "attempts",
      apply: "rolling",
      planned: true,
    }),
    // Covers the default limits of watches and waiting claims, plus a thousand.
    maxConcurrentConnections: option(z.int().min(10).max(1_000_000).default(4_000), {
      description:
        "Maximum number of concurrent API connections. Waiting task claims may use half of them. Above the limit, probes and admin routes are still served, and other requests get status 503.",
      unit: "connections",
      apply: "rolling",
    }),
  },
);
