/** Receives nginx's request log and records metrics for it and for the balancer's own activity. */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { loadBalancerMetrics as registry } from "@quorumkit/schema";
import type { RouteClass } from "@quorumkit/schema/internal/workloads.ts";
import type { Metrics } from "../metrics/metrics.ts";
import type { Routing } from "./routing.ts";
import type { ReadPlan } from "./upstreams.ts";

/** One try of a request on one node. */
export interface Attempt {
  /** The node's IP address and port. */
  address: string;
  /** Until the response header arrived, or until nginx or the client gave up. */
  seconds: number;
  failed: boolean;
}

/** A record in the `requests` log format of components/services/load-balancer/nginx-config.ts. */
interface CompletedRequest {
  kind: string;
  status: string;
  /** From the first request byte to the last response byte. Undefined for streams, whose duration is meaningless. */
  seconds: number | undefined;
  /** The number of retries on other nodes. */
  retries: number;
  /** Whether a rate or connection limit rejected the request. */
  limited: boolean;
  /** The attempts that show how fast a node is. nginx reports them only for the `adaptive` strategy. */
  attempts: readonly Attempt[];
}

/** The built-in values of the `kind` label. The workloads' route classes add more. */
const kinds: ReadonlySet<string> = new Set(["read", "write", "search", "admin", "health"]);

/** Built-in routes whose requests last as long as the client listens or there is data to send. */
const streams: ReadonlySet<string> = new Set(["stream", "regions"]);

/** The syslog tag. */
const tag = "quorumkit_request: ";

/** Parses a syslog line. Returns undefined if it is not a request record. */
export function parseRequestLine(line: string, classes: ReadonlyMap<string, RouteClass>): CompletedRequest | undefined {
  const start = line.indexOf(tag);
  if (start === -1) return undefined;
  const match = /^(\S*) (\S*) (\d{3}) (\d+(?:\.\d+)?) (\S*) ?(.*)$/s.exec(line.slice(start + tag.length).trimEnd());
  if (match === null) return undefined;
  const [, kind = "", route = "", status = "", seconds = "", limits = "", upstream = ""] = match;
  const [nodes = "", ...timings] = upstream.split("|");
  // Other kinds take as long as the client, a model or a long poll decides, or can only go to the leader.
  const timed = timings.length > 0 && (kind === "read" || kind === "search") && !streams.has(route);
  const routeClass = classes.get(route);
  return {
    kind: kinds.has(kind) || kind === routeClass?.kind ? kind : "other",
    status,
    seconds:
      streams.has(route) || (routeClass?.streaming ?? routeClass?.pool) !== undefined ? undefined : Number(seconds),
    // nginx writes `502, 200` within an upstream group and `502 : 200` across groups.
    retries: (nodes.match(/[,:]/g) ?? []).length,
    limited: limits.split(",").includes("REJECTED"),
    attempts: timed ? parseAttempts([nodes, ...timings]) : [],
  };
}

/** @param fields nginx's lists of statuses, addresses, header times and response times, with one entry per attempt */
function parseAttempts(fields: readonly string[]): Attempt[] {
  const [statuses = [], addresses = [], headerTimes = [], responseTimes = []] = fields.map((field) =>
    field.split(/, | : /),
  );
  return addresses.flatMap((address, index) => {
    const status = Number(statuses[index]);
    // A rejected request says nothing about the node, but "not found" is the result of a full read.
    if ((status >= 400 && status < 500 && status !== 404) || status === 501) return [];
    const seconds = Number.parseFloat((headerTimes[index] === "-" ? responseTimes : headerTimes)[index] ?? "");
    return Number.isNaN(seconds) ? [] : [{ address, seconds, failed: status >= 500 }];
  });
}

interface MeterSources {
  nodes: () => readonly string[];
  passesCheck: (node: string) => boolean;
  routing: () => Routing;
  reads: () => ReadPlan;
  /** Whether there is a client-facing certificate, and when it expires. */
  withCertificate: boolean;
  certificateExpiry: () => Date | undefined;
}

export type BalancerMeter = ReturnType<typeof createBalancerMeter>;

export function createBalancerMeter(metrics: Metrics, sources: MeterSources) {
  metrics.gauge(registry.backendReady, (gauge) => {
    gauge.reset();
    for (const node of sources.nodes()) gauge.set({ node_id: node }, sources.passesCheck(node) ? 1 : 0);
  });
  metrics.gauge(registry.backendLeads, (gauge) => {
    gauge.reset();
    // Routing fails open, so its leader may be unreachable.
    const { leader } = sources.routing();
    for (const node of sources.nodes())
      gauge.set({ node_id: node }, node === leader && sources.passesCheck(node) ? 1 : 0);
  });
  metrics.gauge(registry.backendWeight, (gauge) => {
    gauge.reset();
    const { nodes } = sources.reads();
    for (const node of sources.nodes()) gauge.set({ node_id: node }, nodes.find(({ id }) => id === node)?.weight ?? 0);
  });
  metrics.gauge(registry.strategy, (gauge) => {
    gauge.reset();
    gauge.set({ strategy: sources.reads().strategy }, 1);
  });
  if (sources.withCertificate) {
    metrics.gauge(registry.certificateExpiry, (gauge) => {
      const expiry = sources.certificateExpiry();
      if (expiry !== undefined) gauge.set(expiry.getTime() / 1_000);
    });
  }
  const checks = metrics.counter(registry.checks);
  const reloads = metrics.counter(registry.reloads);
  const requests = metrics.counter(registry.requests);
  const durations = metrics.histogram(registry.requestDuration);
  const retries = metrics.counter(registry.upstreamTries);
  const limited = metrics.counter(registry.limited);
  const spans = metrics.counter(registry.tracingSpans);
  for (const outcome of ["done", "refused"]) reloads.inc({ outcome }, 0);
  return {
    checks,
    reloads,
    spans,
    recordRequest: (request: CompletedRequest): void => {
      requests.inc({ kind: request.kind, status: request.status });
      if (request.seconds !== undefined) durations.observe({ kind: request.kind }, request.seconds);
      if (request.retries > 0) retries.inc(request.retries);
      if (request.limited) limited.inc();
    },
  };
}

/** Buffers records while the balancer is busy. The OS may grant less. */
const bufferBytes = 4 * 1024 * 1024;

/**
 * Uses syslog over loopback UDP, so metrics never delay a request.
 * @returns a function that closes the socket
 */
export async function listenForRequests(
  port: number,
  classes: ReadonlyMap<string, RouteClass>,
  onRequest: (request: CompletedRequest) => void,
  onOtherLine: (line: string) => void,
): Promise<() => Promise<void>> {
  const socket = createSocket("udp4");
  socket.on("message", (message) => {
    const line = message.toString("latin1");
    const request = parseRequestLine(line, classes);
    if (request === undefined) onOtherLine(line);
    else onRequest(request);
  });
  socket.bind(port, "127.0.0.1");
  await once(socket, "listening");
  socket.setRecvBufferSize(bufferBytes);
  return async () => {
    socket.close();
    await once(socket, "close");
  };
}
