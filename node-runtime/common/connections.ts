/** Applies the `network` options to the HTTP connections that carry data to backends, other nodes and other regions. */
import type { ConnectionOptions } from "node:tls";
import { type NodeConfig, parseDuration } from "@quorumkit/schema";
import { network as networkSection } from "@quorumkit/schema/internal/concerns/networking.ts";
import { Agent, buildConnector, type Dispatcher, Pool } from "undici";
import { sharedLookup } from "./shared-lookup.ts";
import { httpClientSpan, statusAttributes, traceCall } from "./spans.ts";

export type NetworkSettings = NodeConfig["network"];

/** For callers without a node config. */
export function getDefaultNetwork(): NetworkSettings {
  return networkSection.parse({});
}

export interface ClientOptions extends Omit<Pool.Options, "connect" | "tls"> {
  tls?: Pick<ConnectionOptions, "ca" | "cert" | "key" | "minVersion">;
  /**
   * Set if the caller can fail over to another destination. It then gets the error of a failed connection attempt without
   * retries, and after this time at the latest.
   */
  failoverMilliseconds?: number;
  /** Idle timeout if the server announces none. The default is below the 5 s of many servers. */
  assumedKeepAliveMilliseconds?: number;
}

/** Failures that a restarting server or a changing route causes. A rejected certificate is not among them. */
const transientCodes = new Set(["ECONNREFUSED", "ECONNRESET", "EHOSTUNREACH", "ENETUNREACH", "EAI_AGAIN"]);
const firstRetryMilliseconds = 100;
const maxRetryMilliseconds = 1_000;

/** Creates a connection pool for one origin. Options of undici take precedence over `network`. */
export function createPool(origin: string | URL, network: NetworkSettings, options: ClientOptions = {}): Pool {
  const { tls, failoverMilliseconds, assumedKeepAliveMilliseconds = 4_000, ...overrides } = options;
  const { maxConnections, idleTimeout, maxLifetime } = network.connectionPool;
  const idle = parseDuration(idleTimeout);
  const timeout = Math.min(parseDuration(network.connectionTimeout), failoverMilliseconds ?? Infinity);
  const connect = buildConnector({ ...tls, timeout, lookup: sharedLookup, allowH2: options.allowH2 ?? true });
  return new Pool(origin, {
    connect: failoverMilliseconds === undefined ? withRetries(connect, network.connectionRetryLimit, timeout) : connect,
    connections: maxConnections,
    // undici closes an idle connection 2 s before the timeout in the server's Keep-Alive header.
    keepAliveMaxTimeout: idle,
    keepAliveTimeout: Math.min(idle, assumedKeepAliveMilliseconds),
    // An expired connection finishes its request.
    clientTtl: parseDuration(maxLifetime),
    ...overrides,
  });
}

/** Creates a dispatcher with one pool for each origin. */
export function createAgent(network: NetworkSettings, options: ClientOptions = {}): Agent {
  return new Agent({ factory: (origin) => createPool(origin, network, options) });
}

type RequestOptions = Omit<Dispatcher.RequestOptions, "origin" | "path" | "headers"> & {
  dispatcher: Dispatcher;
  headers?: Readonly<Record<string, string>>;
};

/** Like undici's `request`, but the dispatcher is required. Its span ends when the response headers arrive. */
export function request(
  url: string | URL,
  { dispatcher, ...options }: RequestOptions,
): Promise<Dispatcher.ResponseData> {
  const { origin, pathname, search } = new URL(url);
  return traceCall(
    () => httpClientSpan(options.method, origin),
    (trace) =>
      dispatcher.request({ ...options, headers: { ...options.headers, ...trace }, origin, path: pathname + search }),
    ({ statusCode }) => statusAttributes(statusCode),
  );
}

/** A connector runs before any byte of a request is sent, so a retry cannot duplicate one. */
function withRetries(
  connect: buildConnector.connector,
  limit: number,
  timeoutMilliseconds: number,
): buildConnector.connector {
  return (target, callback) => {
    const deadline = performance.now() + timeoutMilliseconds;
    const attempt = (retries: number): void => {
      connect(target, (...result) => {
        const error: NodeJS.ErrnoException | null = result[0];
        const backoff = Math.min(maxRetryMilliseconds, firstRetryMilliseconds * 2 ** retries);
        if (retries < limit && transientCodes.has(error?.code ?? "") && performance.now() + backoff < deadline) {
          setTimeout(attempt, backoff, retries + 1);
        } else {
          callback(...result);
        }
      });
    };
    attempt(0);
  };
}
