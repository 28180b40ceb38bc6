/** Fixtures: model servers that only handle health checks, a store, and fleets that use it. */
import { createHash } from "node:crypto";
import { once } from "node:events";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import type { TestContext } from "node:test";
import { readNodeConfig, type NodeConfig } from "@quorumkit/schema";
import { pino } from "pino";
import { Metrics } from "../../../../metrics/metrics.ts";
import { inferenceSettings, type InferenceSettings } from "../../settings.ts";
import type { AnnouncedBackend, ModelCopy, Runner } from "../../types.ts";
import { BackendClient } from "../../proxy/backend-client.ts";
import { type FetchJson, jsonFetcher } from "../health-checks.ts";
import { ClusterFleet, type FleetOptions } from "../fleet.ts";
import { LiveBackend, type BackendEvents } from "../live-backend.ts";

/** A clock that only the test advances. */
export interface TestClock {
  time: number;
}

/** Returns the settings for these options, which use the names of the config file. */
export function testSettings(
  inference: Record<string, unknown> = {},
  faultTolerance: Record<string, unknown> = {},
): InferenceSettings {
  return inferenceSettings(testConfig(inference, faultTolerance));
}

function testConfig(inference: Record<string, unknown> = {}, faultTolerance: Record<string, unknown> = {}): NodeConfig {
  const spec = { system: "ollamamax", node: { id: "node-1" }, inference, fault_tolerance: faultTolerance };
  const read = readNodeConfig(spec);
  if (!("value" in read) || read.value === undefined) throw new Error(JSON.stringify(read));
  return read.value;
}

export function modelCopy(name: string, loaded = false): ModelCopy {
  return {
    name,
    digest: createHash("sha256").update(name).digest("hex"),
    sizeBytes: 1_000,
    modifiedAt: "2026-01-01T00:00:00Z",
    details: { family: "llama" },
    loaded: loaded ? { sizeVramBytes: 900, sizeBytes: 1_000, expiresAt: "2026-01-01T00:05:00Z" } : null,
  };
}

export function announcedBackend(id: string, overrides: Partial<AnnouncedBackend> = {}): AnnouncedBackend {
  const [nodeId = "", name = ""] = id.split("/");
  return {
    id,
    nodeId,
    name,
    url: "http://127.0.0.1:11434",
    via: "node",
    nodeUrl: `http://${nodeId}:8080`,
    weight: 1,
    maxConcurrent: 4,
    version: "0.9.6",
    healthy: true,
    reason: null,
    offersBlocks: false,
    api: "ollama",
    tier: 1,
    models: [modelCopy("llama3:latest")],
    ...overrides,
  };
}

/** Creates a backend that is not part of a fleet. */
export function liveBackend(
  id: string,
  options: {
    overrides?: Partial<AnnouncedBackend>;
    local?: boolean;
    settings?: () => InferenceSettings;
    now?: () => number;
    events?: Partial<BackendEvents>;
  } = {},
): LiveBackend {
  const settings = testSettings();
  const noop = () => undefined;
  return new LiveBackend({
    announced: announcedBackend(id, options.overrides),
    local: options.local ?? false,
    settings: options.settings ?? (() => settings),
    now: options.now ?? (() => 0),
    events: {
      breakerChanged: noop,
      requestFailed: noop,
      loading: noop,
      loaded: noop,
      slotFreed: noop,
      ...options.events,
    },
  });
}

/** An Ollama stub with configurable responses, which can be stopped and restarted on the same port. */
export interface StubOllama {
  readonly url: string;
  /** The values that it reports. */
  version: string;
  tags: unknown[];
  processes: unknown[];
  /** Requested paths. */
  readonly received: string[];
  stop(): Promise<void>;
  start(): Promise<void>;
}

export async function startStubOllama(
  test: TestContext,
  models: readonly string[] = ["llama3:latest"],
): Promise<StubOllama> {
  let port = 0;
  let server: Server | undefined;
  const received: string[] = [];
  const handlers: Record<string, () => unknown> = {
    "/api/version": () => ({ version: stub.version }),
    "/api/tags": () => ({ models: stub.tags }),
    "/api/ps": () => ({ models: stub.processes }),
  };
  const start = async () => {
    server = createServer((request, response) => {
      const path = request.url ?? "/";
      received.push(path);
      const handler = handlers[path];
      response.writeHead(handler === undefined ? 404 : 200, { "content-type": "application/json" });
      response.end(JSON.stringify(handler?.() ?? { error: "not found" }));
    });
    server.listen(port, "127.0.0.1");
    await once(server, "listening");
    port = (server.address() as AddressInfo).port;
  };
  const stop = async () => {
    if (server?.listening !== true) return;
    server.close();
    server.closeAllConnections();
    await once(server, "close");
  };
  await start();
  const stub: StubOllama = {
    url: `http://127.0.0.1:${port}`,
    version: "0.9.6",
    tags: models.map((name) => tagEntry(name)),
    processes: [],
    received,
    start,
    stop,
  };
  test.after(stop);
  return stub;
}

/** Returns a model entry for /api/tags. */
export function tagEntry(name: string): Record<string, unknown> {
  return {
    name,
    model: name,
    digest: "b".repeat(64),
    size: 475_000,
    modified_at: "2026-01-01T00:00:00Z",
    details: { family: "llama" },
  };
}

/** Creates a fleet that is stopped after the test. */
export function createFleet(
  test: TestContext,
  store: FleetOptions["store"] & FleetOptions["rawStore"],
  options: {
    nodeId: string;
    settings: () => InferenceSettings;
    fetchJson?: FetchJson;
    now?: () => number;
    leaseMilliseconds?: number;
    probeThroughNode?: FleetOptions["probeThroughNode"];
  },
): { fleet: ClusterFleet; metrics: Metrics; stop: () => Promise<void> } {
  const metrics = new Metrics("ollama_");
  const { nodeId, probeThroughNode, ...rest } = options;
  const client = new BackendClient(undefined, (url) => options.settings().backendKeys.get(url));
  const fleet = new ClusterFleet({
    now: Date.now,
    fetchJson: jsonFetcher(client),
    nodeId,
    store,
    rawStore: store,
    metrics,
    nodeUrl: () => `http://${nodeId}:8080`,
    log: pino({ level: "silent" }),
    ...rest,
    ...(probeThroughNode === undefined ? {} : { probeThroughNode }),
  });
  let stopped: Promise<void> | undefined;
  const stop = () => (stopped ??= fleet.stop().then(() => client.close()));
  test.after(stop);
  return { fleet, metrics, stop };
}

/** Waits until `check` passes, re-evaluating it after each fleet change. */
export async function waitForFleet(fleet: Pick<ClusterFleet, "onChange">, check: () => boolean): Promise<void> {
  if (check()) return;
  const reached = Promise.withResolvers<undefined>();
  const unsubscribe = fleet.onChange(() => {
    if (check()) reached.resolve(undefined);
  });
  try {
    await reached.promise;
  } finally {
    unsubscribe();
  }
}

export function runner(model: string, loadOptions = ""): Runner {
  return { model, loadOptions };
}
