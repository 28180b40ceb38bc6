/** Starts the API, with one app per listening port. */
import type { Server } from "node:http";
import type { NodeConfig } from "@quorumkit/schema";
import type { FastifyInstance } from "fastify";
import { buildApp } from "../api/app.ts";
import type { AppDeps } from "../api/deps.ts";
import { GracefulShutdown } from "../common/graceful-shutdown.ts";
import { listen, planListeners, createServerFactory, startRedirect } from "../http/listeners.ts";
import type { StartOptions } from "./core.ts";

export interface RunningApi {
  /** For example `http://127.0.0.1:8080`. The HTTPS URL if TLS is enabled. */
  url: string;
  /** The plain HTTP port, if any. */
  port: number | undefined;
  tlsPort: number | undefined;
  hasConnections: () => Promise<boolean>;
  drain: GracefulShutdown["drain"];
}

/** Builds the apps and starts listening. If a later step fails, the open listeners are closed. */
export async function startApi(
  config: NodeConfig,
  deps: AppDeps,
  { ports = {}, idleGraceMilliseconds = 1_000 }: StartOptions,
): Promise<RunningApi> {
  const apps: FastifyInstance[] = [];
  const shutdowns: GracefulShutdown[] = [];
  const boundPorts: Partial<Record<"http" | "https", number>> = {};
  const drain: RunningApi["drain"] = async (limitMilliseconds, notice) => {
    const finished = await Promise.all(shutdowns.map((shutdown) => shutdown.drain(limitMilliseconds, notice)));
    return finished.every(Boolean);
  };
  try {
    for (const plan of planListeners(config, ports)) {
      if (plan.kind === "redirect") {
        const redirect = await startRedirect(plan, () => boundPorts.https ?? 443);
        shutdowns.push(new GracefulShutdown(redirect, { idleGraceMilliseconds }));
        const address = redirect.address();
        if (typeof address === "object" && address !== null) boundPorts.http = address.port;
        continue;
      }
      const certificates = plan.kind === "https" ? deps.certificates.get("api") : undefined;
      if (plan.kind === "https" && certificates === undefined)
        throw new Error("the api.tls certificates are not loaded");
      const app = await buildApp(deps, createServerFactory(config, certificates));
      apps.push(app);
      shutdowns.push(
        new GracefulShutdown(app.server, {
          idleGraceMilliseconds,
          close: () => app.close(),
          abortRequests: () => app.activeRequests.abort(),
        }),
      );
      boundPorts[plan.kind] = await listen(app, plan);
    }
  } catch (error) {
    await drain(0);
    throw error;
  }
  const host = toConnectHost(config.api.host);
  return {
    url:
      boundPorts.https === undefined ? `http://${host}:${boundPorts.http ?? 0}` : `https://${host}:${boundPorts.https}`,
    port: boundPorts.http,
    tlsPort: boundPorts.https,
    hasConnections: async () => {
      const counts = await Promise.all(apps.map((app) => countConnections(app.server)));
      return counts.some((count) => count > 0);
    },
    drain,
  };
}

/** Maps a wildcard address to loopback, and brackets IPv6 addresses. */
function toConnectHost(host: string): string {
  if (host === "0.0.0.0") return "127.0.0.1";
  if (host === "::") return "[::1]";
  return host.includes(":") ? `[${host}]` : host;
}

function countConnections(server: Server): Promise<number> {
  return new Promise((resolve) => {
    server.getConnections((error, count) => {
      resolve(error === null ? count : 0);
    });
  });
}
