/** A single ollamamax node in front of mock model servers, for deterministic tests. */
import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { createNodeSetup, spawnNode, type NodeSetup, type SpawnedNode } from "../support/running-cluster.ts";
import type { MockBehaviour } from "../support/mock-ollama/behaviour.ts";
import { MockOllama } from "../support/mock-ollama/server.ts";
import { until } from "../support/until.ts";

/** How long a node may take to reach a state, in ms. */
export const stateTimeout = 90_000;

/** Response timeout in ms, so that a test cannot hang. */
const responseTimeout = 60_000;

/** The fields of a backend in `GET /api/v1/inference/backends` that tests use. */
export interface BackendRecord {
  id: string;
  node_id: string;
  via: "direct" | "node";
  healthy: boolean;
  reason: string | null;
  draining: boolean;
  breaker: "closed" | "open" | "half-open";
  warmth: number;
  in_flight: number;
  models: { name: string; loaded: object | null }[];
}

/** A decision from `GET /api/v1/inference/explain`. */
export interface DecisionRecord {
  request_id: string;
  model: string;
  policy: string;
  priority: string;
  chosen: string | null;
  queue_milliseconds: number;
  candidates: { backend: string; score: number | null; excluded: string | null }[];
}

export interface SendOptions {
  key?: string;
  headers?: Readonly<Record<string, string>>;
  signal?: AbortSignal;
  method?: string;
}

type Section = Readonly<Record<string, unknown>>;

export interface GatewayOptions {
  /** Keyed by backend name. */
  mocks: Readonly<Record<string, Partial<MockBehaviour>>>;
  /** URLs of additional backends that are already running, by name. */
  servers?: Readonly<Record<string, string>>;
  /** Per backend. Default: 4. */
  maxConcurrent?: number;
  /** Additional `inference` options. */
  inference?: Section;
  /** Additional config sections. */
  more?: Section;
  /** Default credential for the client's requests. */
  key?: string;
}

/** A client for one node. */
export class GatewayClient {
  readonly url: string;
  readonly #key: string | undefined;

  constructor(url: string, key?: string) {
    this.url = url;
    this.#key = key;
  }

  /** Sends a request. The body may be a string that is not valid JSON. */
  send(
    path: string,
    body?: unknown,
    { key = this.#key, headers, signal, method }: SendOptions = {},
  ): Promise<Response> {
    return fetch(`${this.url}${path}`, {
      method: method ?? (body === undefined ? "GET" : "POST"),
      headers: {
        ...(body === undefined ? {} : { "content-type": "application/json" }),
        ...(key === undefined ? {} : { authorization: `Bearer ${key}` }),
        ...headers,
      },
      ...(body === undefined ? {} : { body: typeof body === "string" ? body : JSON.stringify(body) }),
      signal: AbortSignal.any([AbortSignal.timeout(responseTimeout), ...(signal === undefined ? [] : [signal])]),
    });
  }

  /** Sends a short non-streaming request, and returns the response regardless of its status. */
  generate(model = "tiny", options: SendOptions = {}, prompt = "hello"): Promise<Response> {
    return this.send("/api/generate", { model, prompt, stream: false }, options);
  }

  /** Sends a request that must succeed, and returns the parsed body. */
  async expectOk<Body>(path: string, body?: unknown, options: SendOptions = {}): Promise<Body> {
    const response = await this.send(path, body, options);
    const text = await response.text();
    assert.ok(response.ok, `${path}: ${response.status} ${text}`);
    return JSON.parse(text) as Body;
  }

  async backends(): Promise<BackendRecord[]> {
    return (await this.expectOk<{ backends: BackendRecord[] }>("/api/v1/inference/backends")).backends;
  }

  async backend(id: string): Promise<BackendRecord> {
    const all = await this.backends();
    const found = all.find((backend) => backend.id === id);
    assert.ok(found !== undefined, `there is no ${id} among ${all.map((backend) => backend.id).join(", ")}`);
    return found;
  }

  /** Waits until a backend satisfies the condition. */
  waitForBackend(what: string, id: string, wanted: (backend: BackendRecord) => boolean): Promise<BackendRecord> {
    return until(`${id} ${what}`, stateTimeout, async () => {
      const backend = await this.backend(id);
      return wanted(backend) ? backend : undefined;
    });
  }

  /** Waits until this many requests are queued. */
  async waitForQueued(count: number): Promise<void> {
    await until(`${count} requests wait`, stateTimeout, async () => {
      const { queued } = await this.expectOk<{ queued: number }>("/api/v1/inference/stats");
      return queued === count || undefined;
    });
  }

  /** Returns the backend that the scheduler would choose now. */
  async nextBackend(model = "tiny"): Promise<string> {
    const { decision } = await this.expectOk<{ decision: DecisionRecord }>(`/api/v1/inference/explain?model=${model}`);
    assert.ok(decision.chosen !== null, JSON.stringify(decision));
    return decision.chosen;
  }

  async getDecision(requestId: string): Promise<DecisionRecord> {
    const path = `/api/v1/inference/explain?request=${encodeURIComponent(requestId)}`;
    const { decisions } = await this.expectOk<{ decisions: DecisionRecord[] }>(path);
    const [decision] = decisions;
    assert.ok(decision !== undefined, `there is no decision for ${requestId}`);
    return decision;
  }
}

export class Gateway extends GatewayClient {
  readonly node: SpawnedNode;
  readonly #environment: NodeSetup;
  readonly #mocks: ReadonlyMap<string, MockOllama>;
  readonly #sections: Section;

  private constructor(
    parts: { place: NodeSetup; node: SpawnedNode; mocks: ReadonlyMap<string, MockOllama>; sections: Section },
    key: string | undefined,
  ) {
    super(parts.place.url, key);
    this.node = parts.node;
    this.#environment = parts.place;
    this.#mocks = parts.mocks;
    this.#sections = parts.sections;
  }

  /** Starts the mocks and a node, which stop with the test. Waits until every backend is healthy. */
  static async start(t: Pick<TestContext, "after">, options: GatewayOptions): Promise<Gateway> {
    const mocks = new Map<string, MockOllama>();
    for (const [name, behaviour] of Object.entries(options.mocks)) mocks.set(name, await MockOllama.start(behaviour));
    const urls = [...[...mocks].map(([name, { url }]) => [name, url]), ...Object.entries(options.servers ?? {})];
    const backends = urls.map(([name, url]) => ({ name, url, max_concurrent: options.maxConcurrent ?? 4 }));
    const sections = {
      fault_tolerance: { redundancy: { enabled: false }, health_check_interval: "5s" },
      ...options.more,
      inference: { backends, ...options.inference },
    };
    const location = await createNodeSetup({ system: "ollamamax", ...sections });
    const node = await spawnNode(location);
    t.after(async () => {
      node.process.kill("SIGKILL");
      await node.ended;
      await Promise.all([...mocks.values()].map((mock) => mock.refuse()));
      await location.remove();
    });
    const gateway = new Gateway({ place: location, node, mocks, sections }, options.key);
    await until("every backend is healthy", stateTimeout, async () => {
      const found = await gateway.backends();
      return (found.length === backends.length && found.every(({ healthy }) => healthy)) || undefined;
    });
    return gateway;
  }

  /** @param name the backend's name or ID */
  mock(name: string): MockOllama {
    const mock = this.#mocks.get(name.replace(/^node-1\//, ""));
    assert.ok(mock !== undefined, `there is no mock ${name}`);
    return mock;
  }

  /** Returns the mock that the scheduler would choose now, and another one. */
  async nextAndOther(model = "tiny"): Promise<[next: MockOllama, nextId: string, other: MockOllama, otherId: string]> {
    const next = await this.nextBackend(model);
    const other = [...this.#mocks.keys()].map((name) => `node-1/${name}`).find((id) => id !== next);
    assert.ok(other !== undefined);
    return [this.mock(next), next, this.mock(other), other];
  }

  /** Changes `inference` options at runtime. */
  async reconfigure(changes: Section): Promise<void> {
    const inference = { ...(this.#sections["inference"] as Section), ...changes };
    await this.#environment.write({ ...this.#sections, inference });
    await this.expectOk("/api/v1/config/reload", {});
    const { config } = await this.expectOk<{ config: { last_reload: { ok: boolean; error?: string } | null } }>(
      "/api/v1/ready",
    );
    assert.deepEqual(config.last_reload?.ok, true, JSON.stringify(config));
  }

  /** Returns the sum of a metric's series that have these labels. */
  async metric(name: string, labels: Readonly<Record<string, string>> = {}): Promise<number> {
    const text = await (await fetch(`${this.#environment.metricsUrl}/metrics`)).text();
    return text
      .split("\n")
      .filter((line) => line.startsWith(`${name}{`) || line.startsWith(`${name} `))
      .filter((line) => Object.entries(labels).every(([label, value]) => line.includes(`${label}="${value}"`)))
      .reduce((sum, line) => sum + Number(line.slice(line.lastIndexOf(" ") + 1)), 0);
  }
}

/** Asserts that an error has the format of the called API, and returns its message. */
export async function errorText(path: string, response: Response): Promise<string> {
  const text = await response.text();
  assert.match(response.headers.get("content-type") ?? "", /^application\/json/, text);
  const { error } = JSON.parse(text) as { error: unknown };
  if (!path.startsWith("/v1/")) {
    assert.ok(typeof error === "string" && error !== "", text);
    return error;
  }
  const { message, type } = error as { message: unknown; type: unknown };
  assert.ok(typeof message === "string" && message !== "", text);
  assert.ok(typeof type === "string" && type !== "", text);
  assert.deepEqual(Object.keys(error as object).sort(), ["code", "message", "param", "type"]);
  return message;
}

/** Returns the first chunk of a stream and leaves the rest unread. */
export async function readFirstChunk(response: Response): Promise<string> {
  const { value } = (await response.body?.getReader().read()) as { value?: Uint8Array };
  return new TextDecoder().decode(value);
}

/** Asserts that a response has a Retry-After header in whole seconds. */
export function assertRetryAfter(response: Response): void {
  assert.match(response.headers.get("retry-after") ?? "(none)", /^[1-9]\d*$/);
}

/** One chat request for each API. */
export const bothApis = [
  { path: "/api/chat", body: { model: "tiny", messages: [{ role: "user", content: "hello" }] } },
  { path: "/v1/chat/completions", body: { model: "tiny", messages: [{ role: "user", content: "hello" }] } },
] as const;
