/** The API's servers: plain HTTP, HTTPS, or HTTPS with a redirect from the plain port. */
import { once } from "node:events";
import { createServer, type Server, type ServerOptions } from "node:http";
import { createServer as createSecureServer } from "node:https";
import type { AddressInfo, Socket } from "node:net";
import { parseDuration, type NodeConfig } from "@quorumkit/schema";
import type { FastifyInstance, FastifyServerFactory } from "fastify";
import { resolveListenHost, listensOnLoopback } from "../common/networks.ts";
import type { CertificateFiles } from "../tls/certificates.ts";
import { reloadCertificatesOnChange, getSecureContextOptions } from "../tls/server-options.ts";
import { reservedConnections } from "./connection-limiter.ts";

/** Ports that override those in the config. 0 selects a free port. */
export interface PortOverrides {
  api?: number;
  tls?: number;
  metrics?: number;
  p2p?: number;
}

interface ListenerPlan {
  kind: "http" | "https" | "redirect";
  host: string;
  port: number;
}

const defaultTlsPort = 8443;

export function planListeners({ api }: NodeConfig, ports: PortOverrides): ListenerPlan[] {
  const plain = { host: api.host, port: ports.api ?? api.port };
  if (!api.tls.enabled) return [{ kind: "http", ...plain }];
  const secure: ListenerPlan = { kind: "https", host: api.host, port: ports.tls ?? api.tlsPort ?? defaultTlsPort };
  if (api.plainHttp === "off") return [secure];
  return [secure, { kind: api.plainHttp === "serve" ? "http" : "redirect", ...plain }];
}

export function boundToLoopback({ api }: NodeConfig): boolean {
  return listensOnLoopback(api.host);
}

/** Returns a factory for HTTPS servers if there are certificates (reloaded while listening), otherwise for HTTP. */
export function createServerFactory(
  config: NodeConfig,
  certificates: CertificateFiles | undefined,
): FastifyServerFactory {
  const { api, network } = config;
  const options: ServerOptions = {
    keepAliveTimeout: parseDuration(api.keepAliveTimeout),
    requestTimeout: parseDuration(api.requestTimeout),
    headersTimeout: Math.min(parseDuration(api.requestTimeout), 30_000),
    connectionsCheckingInterval: 1_000,
    noDelay: network.tcpNodelay,
    keepAlive: network.tcpKeepalive,
  };
  return (listener) => {
    const server =
      certificates === undefined
        ? createServer(options, listener)
        : // An HTTPS server implements the whole interface of the HTTP server that Fastify expects.
          (createHttpsServer(config, certificates, options, listener) as unknown as Server);
    // The connection limiter needs to see the connection that exceeds its limit, to close an older one.
    server.maxConnections = network.maxConcurrentConnections + reservedConnections + 1;
    // Reading the address caches it, so the audit log still has it after the client disconnects.
    server.on(certificates === undefined ? "connection" : "secureConnection", (socket: Socket) => socket.remoteAddress);
    return server;
  };
}

function createHttpsServer(
  config: NodeConfig,
  certificates: CertificateFiles,
  options: ServerOptions,
  listener: Parameters<FastifyServerFactory>[0],
) {
  const { verifyPeer } = config.api.tls;
  const clients = { requestCert: verifyPeer, rejectUnauthorized: verifyPeer };
  const server = createSecureServer(
    { ...options, ...clients, ...getSecureContextOptions(config, certificates.current) },
    listener,
  );
  reloadCertificatesOnChange(server, config, certificates);
  return server;
}

/**
 * Starts an app on its port.
 * @returns the bound port
 */
export async function listen(app: FastifyInstance, { host, port }: ListenerPlan): Promise<number> {
  // With Node's default of 511, a load balancer's burst of connections would be dropped.
  await app.listen({ host: resolveListenHost(host), port, backlog: 4_096 });
  return (app.server.address() as AddressInfo).port;
}

/** Redirects plain HTTP to HTTPS, preserving the path and method. */
export async function startRedirect({ host, port }: ListenerPlan, tlsPort: () => number): Promise<Server> {
  const server = createServer((request, response) => {
    const name = (request.headers.host ?? host).replace(/:\d+$/, "");
    const target = /^[A-Za-z0-9.\-[\]:]+$/.test(name) ? name : host;
    response
      .writeHead(308, { location: `https://${target}:${tlsPort()}${request.url ?? "/"}`, connection: "close" })
      .end();
  });
  server.requestTimeout = 10_000;
  await once(server.listen({ host: resolveListenHost(host), port }), "listening");
  return server;
}
