/**
 * Serves metrics on a separate port, so that they stay reachable while the API is overloaded and can be firewalled
 * separately.
 */
import { once } from "node:events";
import { createServer, type IncomingMessage, type RequestListener, type ServerResponse } from "node:http";
import { createServer as createSecureServer } from "node:https";
import type { AddressInfo } from "node:net";
import { nodeMetrics, type NodeConfig } from "@quorumkit/schema";
import { resolveListenHost } from "../common/networks.ts";
import type { HostAllowlist } from "../common/host-allowlist.ts";
import { GracefulShutdown } from "../common/graceful-shutdown.ts";
import type { CertificateFiles } from "../tls/certificates.ts";
import { reloadCertificatesOnChange, getSecureContextOptions } from "../tls/server-options.ts";
import type { Metrics } from "./metrics.ts";

type MetricsSource = Pick<Metrics, "contentType" | "text" | "renderSelected">;

export interface MetricsServer {
  host: string;
  port: number;
  close: () => Promise<void>;
}

/** HTTPS settings for the metrics, with the API's certificate and protocol versions. */
interface MetricsTls {
  config: NodeConfig;
  certificates: CertificateFiles;
}

interface MetricsServerOptions {
  host: string;
  port: number;
  tls?: MetricsTls;
  /** Returns the allowed Host names, or undefined to allow any. Called on each scrape. */
  hostAllowlist?: () => HostAllowlist | undefined;
  /** Returns the metrics of the programs that the node runs, in text format. Never rejects. */
  externalMetrics: () => Promise<string>;
}

/** The metrics of `/metrics/fault-tolerance`, which is scraped more often than `/metrics` and in addition to it. */
const faultToleranceMetrics = Object.values(nodeMetrics).filter(({ name }) => name.startsWith("fault_tolerance_"));

/** How long a scrape in flight may delay shutdown. */
const drainMilliseconds = 2_000;

export async function startMetricsServer(
  metrics: MetricsSource,
  { host, port, tls, hostAllowlist, externalMetrics }: MetricsServerOptions,
): Promise<MetricsServer> {
  const server = createHttpServer(tls, (request, response) => {
    // Metrics are unauthenticated, so the Host check is the only protection against pages in a browser.
    const allowlist = hostAllowlist?.();
    if (allowlist?.has(request.headers.host) === false) {
      response
        .writeHead(403, { "content-type": "text/plain" })
        .end(`${allowlist.formatRejection(request.headers.host)}\n`);
      return;
    }
    handleRequest(metrics, externalMetrics, request, response).catch((error: unknown) => {
      response.destroy(error instanceof Error ? error : undefined);
    });
  });
  server.requestTimeout = 10_000;
  server.headersTimeout = 10_000;
  server.maxConnections = 64;
  // A scrape is idempotent, so Prometheus' idle connection is not worth delaying every shutdown.
  const shutdown = new GracefulShutdown(server, { idleGraceMilliseconds: 0 });
  await once(server.listen({ host: resolveListenHost(host), port }), "listening");
  return {
    host,
    port: (server.address() as AddressInfo).port,
    close: async () => {
      await shutdown.drain(drainMilliseconds);
    },
  };
}

function createHttpServer(tls: MetricsTls | undefined, listener: RequestListener) {
  if (tls === undefined) return createServer(listener);
  const server = createSecureServer(getSecureContextOptions(tls.config, tls.certificates.current), listener);
  reloadCertificatesOnChange(server, tls.config, tls.certificates);
  return server;
}

async function handleRequest(
  metrics: MetricsSource,
  externalMetrics: MetricsServerOptions["externalMetrics"],
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const path = (request.url ?? "/").split("?")[0];
  if (path !== "/metrics" && path !== "/metrics/fault-tolerance") {
    response.writeHead(404, { "content-type": "text/plain" }).end("not found; the metrics are at /metrics\n");
    return;
  }
  if (request.method !== "GET" && request.method !== "HEAD") {
    response.writeHead(405, { allow: "GET, HEAD", "content-type": "text/plain" }).end("method not allowed\n");
    return;
  }
  const text =
    path === "/metrics"
      ? await renderAllMetrics(metrics, externalMetrics)
      : await metrics.renderSelected(faultToleranceMetrics);
  response.writeHead(200, { "content-type": metrics.contentType, "cache-control": "no-store" });
  response.end(request.method === "HEAD" ? undefined : text);
}

async function renderAllMetrics(
  metrics: MetricsSource,
  externalMetrics: MetricsServerOptions["externalMetrics"],
): Promise<string> {
  const [own, others] = await Promise.all([metrics.text(), externalMetrics()]);
  return own + others;
}
