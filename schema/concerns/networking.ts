/** Options for a node's inbound connections and its outbound connections to nodes and backends. */
import { z } from "zod";
import { duration } from "../kit/duration.ts";
import { option, section } from "../kit/option.ts";
import { size } from "../kit/size.ts";

const connectionPool = section(
  {
    title: "Connection pool",
    description: "Connections kept open to each node and backend.",
    planned: true,
  },
  {
    maxConnections: option(z.int().min(1).max(100_000).default(1_000), {
      description: "Open connections to one node or backend at most.",
      unit: "connections",
      apply: "rolling",
    }),
    idleTimeout: option(duration({ min: "1s", max: "24h" }).default("5m"), {
      description: "How long an unused connection is kept.",
      apply: "rolling",
    }),
    maxLifetime: option(duration({ min: "1s", max: "7d" }).default("1h"), {
      description: "Age at which a connection is replaced, so that new addresses are noticed.",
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
      description: "Bytes held for sending on one connection before its writer is slowed down.",
      apply: "rolling",
      planned: true,
    }),
    recvBufferSize: option(size({ min: "4KB", max: "64MB" }).default("1MB"), {
      description: "Bytes read ahead on one connection before its sender is slowed down.",
      apply: "rolling",
      planned: true,
    }),
    tcpNodelay: option(z.boolean().default(true), {
      description: "Sends small packets at once (TCP_NODELAY).",
      apply: "rolling",
    }),
    tcpKeepalive: option(z.boolean().default(true), {
      description: "Probes idle connections, so that a vanished peer is noticed.",
      apply: "rolling",
    }),
    connectionPool: connectionPool.prefault({}),
    connectionTimeout: option(duration({ min: "100ms", max: "5m" }).default("5s"), {
      description: "Time limit for opening a connection.",
      apply: "rolling",
      planned: true,
    }),
    connectionRetryLimit: option(z.int().min(0).max(20).default(3), {
      description: "Further attempts at opening a connection.",
      unit: "attempts",
      apply: "rolling",
      planned: true,
    }),
    // Covers the default limits of watches and waiting claims, plus a thousand.
    maxConcurrentConnections: option(z.int().min(10).max(1_000_000).default(4_000), {
      description:
        "Connections that the API keeps at once; claims that wait may hold half of them. Beyond them probes and admin routes are still answered, and other requests get 503.",
      unit: "connections",
      apply: "rolling",
    }),
  },
);
