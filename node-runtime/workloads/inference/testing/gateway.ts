/** Shared test fixtures: Ollama stubs, and gateways in front of them with the request hooks of a real node. */
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import type { TestContext } from "node:test";
import fastify, { LogController, type FastifyInstance, type FastifyServerOptions } from "fastify";
import { serializerCompiler, validatorCompiler } from "fastify-type-provider-zod";
import { readNodeConfig, type NodeConfig } from "@quorumkit/schema";
import { AuditLog } from "../../../http/audit-log.ts";
import { PeerAuthenticator } from "../../../cluster/peer-auth/peer-authenticator.ts";
import { PeerSigner } from "../../../cluster/peer-auth/signer.ts";
import { Guard } from "../../../http/access/guard.ts";
import { Quotas } from "../../../http/access/quotas.ts";
import type { AppDeps } from "../../../api/deps.ts";
import { registerRequestHooks } from "../../../api/request-hooks.ts";
import { ConnectionLimiter } from "../../../http/connection-limiter.ts";
import { registerErrorHandlers } from "../../../http/error-handlers.ts";
import { getRequestId, createRequestLogger } from "../../../http/request.ts";
import { Metrics } from "../../../metrics/metrics.ts";
import { recordingLog } from "../../../node/testing/in-process-node.ts";
import type { Store } from "../../../store/store.ts";
import type { PeerTransport } from "../../workload.ts";
import { liveSettings } from "../../live-settings.ts";
import { RequestStats } from "../stats.ts";
import { registerInferenceApi } from "../api/index.ts";
import { buildCatalog } from "../fleet/catalog.ts";
import { modelKey, withTag } from "../model-name.ts";
import { InferenceMetrics } from "../metrics.ts";
import { BackendClient } from "../proxy/backend-client.ts";
import { NoBackendError, UnknownModelError } from "../scheduling/errors.ts";
import { inferenceSettings } from "../settings.ts";
import type { Backend, Fleet, Outcome, Placement, PlacementRequest, Scheduler } from "../types.ts";

/** A request that the stub received. */
export interface RecordedRequest {
  method: string;
  url: string;
  headers: IncomingMessage["headers"];
  body: string;
  /** Resolves if the connection closes before the response is complete. */
  left: Promise<void>;
}

export type StubHandler = (request: RecordedRequest, response: ServerResponse) => void;

/** A stub model server. */
export interface StubBackend {
  url: string;
  seen: RecordedRequest[];
  /** Handles all further requests. */
  handler: StubHandler;
  /** Closes its connections and stops listening. */
  stop: () => Promise<void>;
}

/** Starts a stub that stops with the test. */
export async function startStubBackend(test: Pick<TestContext, "after">, handler: StubHandler): Promise<StubBackend> {
  const server = createServer((request, response) => {
    const parts: Buffer[] = [];
    request.on("data", (part: Buffer) => parts.push(part));
    request.on("end", () => {
      const left = new Promise<void>((resolve) => {
        response.once("close", () => {
          if (!response.writableFinished) resolve();
        });
      });
      const { method = "", url = "", headers } = request;
      if (url === "/api/version") {
        response.end('{"version":"0.9.6"}');
        return;
      }
      const seen = { method, url, headers, body: Buffer.concat(parts).toString(), left };
      stub.seen.push(seen);
      stub.handler(seen, response);
    });
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const { port } = server.address() as AddressInfo;
  const stop = async (): Promise<void> => {
    server.closeAllConnections();
    if (server.listening) await new Promise((resolve) => server.close(resolve));
  };
  const stub: StubBackend = { url: `http://127.0.0.1:${port}`, seen: [], handler, stop };
  test.after(stop);
  return stub;
}

/** Responds with JSON. */
export function json(value: unknown, status = 200): StubHandler {
  return (_request, response) => {
    response.writeHead(status, { "content-type": "application/json; charset=utf-8" }).end(JSON.stringify(value));
  };
}

/** Lists these models in `/api/tags`, and passes all other requests to the handler. */
export function listing(names: readonly string[], handler: StubHandler): StubHandler {
  const tags = json({ models: names.map((name) => ({ name, digest: "a".repeat(64) })) });
  return (request, response) => {
    (request.url === "/api/tags" ? tags : handler)(request, response);
  };
}

/** Responds with JSON lines, each in its own write. */
export function lines(...values: unknown[]): StubHandler {
  return (_request, response) => {
    response.writeHead(200, { "content-type": "application/x-ndjson" });
    for (const value of values) response.write(`${JSON.stringify(value)}\n`);
    response.end();
  };
}

/** Creates a backend, by default with the model `tiny:latest`. */
export function backend(fields: Partial<Backend> & { url: string }): Backend {
  const nodeId = fields.nodeId ?? "node-1";
  const name = fields.name ?? "local";
  return {
    id: `${nodeId}/${name}`,
    nodeId,
    name,
    via: "direct",
    nodeUrl: "http://127.0.0.1:1",
    weight: 1,
    maxConcurrent: 1_000,
    version: "0.9.6",
    healthy: true,
    reason: null,
    models: [fakeCopy("tiny:latest")],
    offersBlocks: false,
    local: true,
    draining: false,
    inFlight: 0,
    load: 0,
    api: "ollama",
    tier: 1,
    breaker: "closed",
    ...fields,
  };
}

export function fakeCopy(name: string, fields: Partial<Backend["models"][number]> = {}): Backend["models"][number] {
  return {
    name,
    digest: "a".repeat(64),
    sizeBytes: 42,
    modifiedAt: "2026-03-01T10:00:00Z",
    details: { format: "gguf", family: "llama" },
    loaded: null,
    ...fields,
  };
}

/** A fleet that the test controls. */
export interface TestFleet extends Fleet {
  backends: Backend[];
  refreshed: string[];
}

function testFleet(backends: Backend[]): TestFleet {
  const fleet: TestFleet = {
    backends,
    refreshed: [],
    list: () => fleet.backends,
    find: (id) => fleet.backends.find((each) => each.id === id),
    models: () => [...new Set(fleet.backends.flatMap(({ models }) => models.map(({ name }) => name)))].sort(),
    holders: (model) => buildCatalog(fleet.backends).get(modelKey(model))?.holders ?? [],
    served: (model) => buildCatalog(fleet.backends).get(modelKey(model))?.served,
    isCatalogComplete: () => true,
    refresh: (name) => {
      fleet.refreshed.push(name);
      return Promise.resolve();
    },
    onChange: () => () => undefined,
  };
  return fleet;
}

/** Picks the first eligible holder, and records the requests and their outcomes. */
export interface TestScheduler extends Scheduler {
  received: PlacementRequest[];
  outcomes: { backend: string; outcome: Outcome }[];
  /** Remaining retries. */
  budget: number;
  coldStart: boolean;
  /** If set, `schedule` rejects with this error. */
  rejection: Error | undefined;
}

function testScheduler(fleet: Fleet): TestScheduler {
  /** Like the real scheduler, it skips backends that reported busy. */
  const busy = new Set<string>();
  const scheduler: TestScheduler = {
    received: [],
    outcomes: [],
    budget: 10,
    coldStart: false,
    rejection: undefined,
    queued: 0,
    schedule: (request) => {
      scheduler.received.push(request);
      if (scheduler.rejection !== undefined) return Promise.reject(scheduler.rejection);
      const holders = fleet.holders(request.model);
      if (holders.length === 0) return Promise.reject(new UnknownModelError(request.model));
      const chosen = holders.find(({ id, healthy }) => healthy && !request.exclude.has(id) && !busy.has(id));
      if (chosen === undefined) return Promise.reject(new NoBackendError(request.model, {}, 5));
      let released = false;
      const placement: Placement = {
        backend: chosen,
        queueMilliseconds: 0,
        coldStart: scheduler.coldStart,
        recordChunk: () => undefined,
        release: (outcome) => {
          if (released) throw new Error("released twice");
          released = true;
          if (outcome.kind === "busy" || outcome.kind === "overloaded") busy.add(chosen.id);
          scheduler.outcomes.push({ backend: chosen.id, outcome });
        },
      };
      return Promise.resolve(placement);
    },
    availability: ({ model, exclude }) =>
      fleet.holders(model).some(({ id, healthy }) => healthy && !exclude.has(id)) ? "now" : "never",
    tryAcquireRetry: () => {
      scheduler.budget -= 1;
      return scheduler.budget >= 0;
    },
  };
  return scheduler;
}

export interface GatewayOptions {
  backends: Backend[];
  nodeId?: string;
  /** In wire format. */
  config?: Record<string, unknown>;
  joinToken?: string;
  store?: Pick<Store, "txn">;
  now?: () => number;
  /** Slots for requests that other nodes forward. */
  slots?: number;
}

/** A listening gateway and its components. */
export interface Gateway {
  url: string;
  app: FastifyInstance;
  fleet: TestFleet;
  scheduler: TestScheduler;
  metrics: Metrics;
  stats: RequestStats;
  quotas: Quotas;
  records: Record<string, unknown>[];
  loads: [string, number][];
  /** Outcomes of requests that other nodes forwarded. */
  left: Outcome[];
  serving: { now: boolean };
}

const noStore: Pick<Store, "txn"> = { txn: () => Promise.reject(new Error("there is no store")) };

/** Starts a gateway that stops with the test. */
export async function startGateway(test: Pick<TestContext, "after">, options: GatewayOptions): Promise<Gateway> {
  const { nodeId = "node-1", config: wire = {}, joinToken, store = noStore, now = Date.now, slots = 100 } = options;
  const config = readConfig({ system: "ollamamax", node: { id: nodeId }, ...wire });
  const { log, records } = recordingLog();
  const metrics = new Metrics("ollama_");
  const stats = new RequestStats(now);
  const requests = new InferenceMetrics(metrics, () => config.inference.genAiMetrics, stats);
  const quotas = new Quotas(store, now);
  const signer =
    joinToken === undefined ? undefined : new PeerSigner({ nodeId, cluster: "test", token: joinToken, now });
  const server: FastifyServerOptions = {
    loggerInstance: log,
    logController: new LogController({ disableRequestLogging: true }),
    childLoggerFactory: createRequestLogger,
    genReqId: getRequestId,
  };
  const app: FastifyInstance = fastify(server);
  app.setValidatorCompiler(validatorCompiler);
  app.setSerializerCompiler(serializerCompiler);
  registerErrorHandlers(app);
  const serving = { now: true };
  const credentials = { adminToken: config.security.adminToken, apiKeys: config.security.apiKeys };
  const noop = (): void => undefined;
  const deps = {
    quotas,
    now,
    config: { current: config },
    log,
    meter: { recordStart: noop, recordEnd: noop, recordResponse: noop },
    load: { recordResponse: noop },
    state: {
      get serving() {
        return serving.now;
      },
      phase: "starting",
      reasons: ["starting: store"],
    },
    guard: new Guard({ security: config.security, credentials, boundToLoopback: true }, now),
    audit: new AuditLog({ nodeId, settings: () => config.security.audit, log, now }),
    formation: { authenticator: new PeerAuthenticator(signer, now) },
  };
  registerRequestHooks(app, deps as unknown as AppDeps, new ConnectionLimiter(config.network.maxConcurrentConnections));
  const fleet = testFleet(options.backends);
  const scheduler = testScheduler(fleet);
  const loads: Gateway["loads"] = [];
  const left: Outcome[] = [];
  let entered = 0;
  const client = new BackendClient(signer === undefined ? undefined : peerTransport(signer));
  registerInferenceApi(app, {
    nodeId,
    scheduler,
    fleet,
    metrics: requests,
    quotas,
    log,
    now,
    settings: liveSettings(() => config, inferenceSettings),
    client,
    usage: { record: noop },
    refreshModels: () => Promise.resolve(),
    maxBlobBytes: () => 1_000_000,
    acquireSlot: () => {
      if (entered >= slots) return undefined;
      entered += 1;
      const leave = (outcome: Outcome): void => {
        entered -= 1;
        left.push(outcome);
      };
      return { load: entered, recordChunk: noop, release: leave };
    },
    onLoad: (id, load) => loads.push([id, load]),
    // Tests of records and locks use a full node.
    records: {
      find: () => undefined,
      read: () => Promise.resolve(undefined),
      commit: () => Promise.resolve(0),
      onChange: () => noop,
    },
    locks: { acquire: () => Promise.resolve({ key: "", release: () => Promise.resolve() }) },
    announce: () => Promise.resolve(),
  });
  const url = await app.listen({ port: 0, host: "127.0.0.1" });
  test.after(async () => {
    await client.close();
    app.server.closeAllConnections();
    await app.close();
  });
  return { url, app, fleet, scheduler, metrics, stats, quotas, records, loads, left, serving };
}

function readConfig(wire: Record<string, unknown>): NodeConfig {
  const { value, errors } = readNodeConfig(wire);
  if (value === undefined) throw new Error(errors.map(({ message }) => message).join("; "));
  return value;
}

function peerTransport(signer: PeerSigner): PeerTransport {
  return {
    authorize: async (request) => `Bearer ${(await signer.signRequest(request)).signature}`,
    signForwarding: (request) => signer.signForwarding(request),
    tls: () => Promise.resolve({ minVersion: "TLSv1.2" }),
  };
}

/** A fully read response. */
export interface TextResponse {
  status: number;
  headers: Headers;
  text: string;
}

/** Posts a value as JSON, or a string unchanged. */
export async function post(
  { url }: { url: string },
  path: string,
  body: unknown,
  headers: Record<string, string> = {},
): Promise<TextResponse> {
  const response = await fetch(url + path, {
    method: "POST",
    body: typeof body === "string" ? body : JSON.stringify(body),
    headers: { "content-type": "application/json", ...headers },
  });
  return { status: response.status, headers: response.headers, text: await response.text() };
}

/** Returns the message of an error response in Ollama's format. */
export function getErrorMessage({ text }: TextResponse): string {
  const { error } = JSON.parse(text) as { error: unknown };
  if (typeof error !== "string") throw new Error(`no error in Ollama's shape: ${text}`);
  return error;
}

/** A model name with its tag, for readable tests. */
export const tiny = withTag("tiny");
