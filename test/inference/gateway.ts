/** A lone node of system ollamamax in front of mock model servers, for exact cases. */
import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { makePlace, spawnNode, type NodePlace, type SpawnedNode } from "../support/running-cluster.ts";
import type { Behaviour } from "../support/mock-ollama/behaviour.ts";
import { MockOllama } from "../support/mock-ollama/server.ts";
import { until } from "../support/until.ts";

/** How long a node may take to reach a state, in ms. */
export const stateLimit = 30_000;

/** How long an answer may take, in ms: a test ends where one never comes. */
const answerLimit = 60_000;

/** A backend as `GET /api/v1/inference/backends` has it, as far as tests look at it. */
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

/** A decision as `GET /api/v1/inference/explain` has it. */
export interface DecisionRecord {
  request_id: string;
  model: string;
  policy: string;
  priority: string;
  chosen: string | null;
  queue_milliseconds: number;
  candidates: { backend: string; score: number | null; excluded: string | null }[];
}

/** What a request is sent with. */
export interface Sending {
  key?: string;
  headers?: Readonly<Record<string, string>>;
  signal?: AbortSignal;
  method?: string;
}

type Section = Readonly<Record<string, unknown>>;

export interface GatewayOptions {
  /** By the names of the backends. */
  mocks: Readonly<Record<string, Partial<Behaviour>>>;
  /** Further backends that run already: their URLs by their names. */
  servers?: Readonly<Record<string, string>>;
  /** Of every backend. Default: 4. */
  maxConcurrent?: number;
  /** Further options of `inference`. */
  inference?: Section;
  /** Further sections. */
  more?: Section;
  /** Credential of the questions below. */
  key?: string;
}

/** Asks one node. */
export class GatewayClient {
  readonly url: string;
  readonly #key: string | undefined;

  constructor(url: string, key?: string) {
    this.url = url;
    this.#key = key;
  }

  /** Sends a body, which may be a text that is no JSON. */
  send(path: string, body?: unknown, { key = this.#key, headers, signal, method }: Sending = {}): Promise<Response> {
    return fetch(`${this.url}${path}`, {
      method: method ?? (body === undefined ? "GET" : "POST"),
      headers: {
        ...(body === undefined ? {} : { "content-type": "application/json" }),
        ...(key === undefined ? {} : { authorization: `Bearer ${key}` }),
        ...headers,
      },
      ...(body === undefined ? {} : { body: typeof body === "string" ? body : JSON.stringify(body) }),
      signal: AbortSignal.any([AbortSignal.timeout(answerLimit), ...(signal === undefined ? [] : [signal])]),
    });
  }

  /** A short answer without a stream; whatever it is. */
  generate(model = "tiny", sending: Sending = {}, prompt = "hello"): Promise<Response> {
    return this.send("/api/generate", { model, prompt, stream: false }, sending);
  }

  /** An answer that has to be a success. */
  async yes<Answer>(path: string, body?: unknown, sending: Sending = {}): Promise<Answer> {
    const answer = await this.send(path, body, sending);
    const text = await answer.text();
    assert.ok(answer.ok, `${path}: ${answer.status} ${text}`);
    return JSON.parse(text) as Answer;
  }

  async backends(): Promise<BackendRecord[]> {
    return (await this.yes<{ backends: BackendRecord[] }>("/api/v1/inference/backends")).backends;
  }

  async backend(id: string): Promise<BackendRecord> {
    const all = await this.backends();
    const found = all.find((backend) => backend.id === id);
    assert.ok(found !== undefined, `there is no ${id} among ${all.map((backend) => backend.id).join(", ")}`);
    return found;
  }

  /** Waits until a backend is so. */
  reaches(what: string, id: string, wanted: (backend: BackendRecord) => boolean): Promise<BackendRecord> {
    return until(`${id} ${what}`, stateLimit, async () => {
      const backend = await this.backend(id);
      return wanted(backend) ? backend : undefined;
    });
  }

  /** Waits until so many requests wait for a place. */
  async queued(count: number): Promise<void> {
    await until(`${count} requests wait`, stateLimit, async () => {
      const { queued } = await this.yes<{ queued: number }>("/api/v1/inference/stats");
      return queued === count || undefined;
    });
  }

  /** Which backend would be taken now. */
  async next(model = "tiny"): Promise<string> {
    const { decision } = await this.yes<{ decision: DecisionRecord }>(`/api/v1/inference/explain?model=${model}`);
    assert.ok(decision.chosen !== null, JSON.stringify(decision));
    return decision.chosen;
  }

  async decisionOf(requestId: string): Promise<DecisionRecord> {
    const path = `/api/v1/inference/explain?request=${encodeURIComponent(requestId)}`;
    const { decisions } = await this.yes<{ decisions: DecisionRecord[] }>(path);
    const [decision] = decisions;
    assert.ok(decision !== undefined, `there is no decision for ${requestId}`);
    return decision;
  }
}

export class Gateway extends GatewayClient {
  readonly node: SpawnedNode;
  readonly #place: NodePlace;
  readonly #mocks: ReadonlyMap<string, MockOllama>;
  readonly #sections: Section;

  private constructor(
    parts: { place: NodePlace; node: SpawnedNode; mocks: ReadonlyMap<string, MockOllama>; sections: Section },
    key: string | undefined,
  ) {
    super(parts.place.url, key);
    this.node = parts.node;
    this.#place = parts.place;
    this.#mocks = parts.mocks;
    this.#sections = parts.sections;
  }

  /** Starts mocks and a node; they end with the test. Comes back when every backend is healthy. */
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
    const place = await makePlace({ system: "ollamamax", ...sections });
    const node = await spawnNode(place);
    t.after(async () => {
      node.process.kill("SIGKILL");
      await node.ended;
      await Promise.all([...mocks.values()].map((mock) => mock.refuse()));
      await place.remove();
    });
    const gateway = new Gateway({ place, node, mocks, sections }, options.key);
    await until("every backend is healthy", stateLimit, async () => {
      const found = await gateway.backends();
      return (found.length === backends.length && found.every(({ healthy }) => healthy)) || undefined;
    });
    return gateway;
  }

  /** @param name of the backend, or its id */
  mock(name: string): MockOllama {
    const mock = this.#mocks.get(name.replace(/^node-1\//, ""));
    assert.ok(mock !== undefined, `there is no mock ${name}`);
    return mock;
  }

  /** The mock that would be taken now, and another one. */
  async nextAndOther(model = "tiny"): Promise<[next: MockOllama, nextId: string, other: MockOllama, otherId: string]> {
    const next = await this.next(model);
    const other = [...this.#mocks.keys()].map((name) => `node-1/${name}`).find((id) => id !== next);
    assert.ok(other !== undefined);
    return [this.mock(next), next, this.mock(other), other];
  }

  /** Changes options of `inference` while the node runs. */
  async change(changes: Section): Promise<void> {
    const inference = { ...(this.#sections["inference"] as Section), ...changes };
    await this.#place.write({ ...this.#sections, inference });
    await this.yes("/api/v1/config/reload", {});
    const { config } = await this.yes<{ config: { last_reload: { ok: boolean; error?: string } | null } }>(
      "/api/v1/ready",
    );
    assert.deepEqual(config.last_reload?.ok, true, JSON.stringify(config));
  }

  /** The sum of the series of a metric that have these labels. */
  async metric(name: string, labels: Readonly<Record<string, string>> = {}): Promise<number> {
    const text = await (await fetch(`${this.#place.metricsUrl}/metrics`)).text();
    return text
      .split("\n")
      .filter((line) => line.startsWith(`${name}{`) || line.startsWith(`${name} `))
      .filter((line) => Object.entries(labels).every(([label, value]) => line.includes(`${label}="${value}"`)))
      .reduce((sum, line) => sum + Number(line.slice(line.lastIndexOf(" ") + 1)), 0);
  }
}

/** The text of an error, and that it has the shape of the API that was asked. */
export async function errorText(path: string, answer: Response): Promise<string> {
  const text = await answer.text();
  assert.match(answer.headers.get("content-type") ?? "", /^application\/json/, text);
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

/** The beginning of a stream, as soon as it is there; the rest is left. */
export async function firstPartOf(answer: Response): Promise<string> {
  const { value } = (await answer.body?.getReader().read()) as { value?: Uint8Array };
  return new TextDecoder().decode(value);
}

/** Checks that an answer says when to come again, in whole seconds. */
export function assertRetryAfter(answer: Response): void {
  assert.match(answer.headers.get("retry-after") ?? "(none)", /^[1-9]\d*$/);
}

/** One request for each shape of API; the body goes on with what `more` says. */
export const bothShapes = [
  { path: "/api/chat", body: { model: "tiny", messages: [{ role: "user", content: "hello" }] } },
  { path: "/v1/chat/completions", body: { model: "tiny", messages: [{ role: "user", content: "hello" }] } },
] as const;
