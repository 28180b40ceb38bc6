/** Fake fleets for the tests in this folder. */
import { testConfig } from "../../../../node/testing/in-process-node.ts";
import { inferenceSettings, type InferenceSettings } from "../../settings.ts";
import { buildCatalog } from "../../fleet/catalog.ts";
import type { Backend, Fleet, ModelCopy } from "../../types.ts";

/** Returns the settings for these options, which use the names of the config file. */
export function testSettings(
  inference: Record<string, unknown> = {},
  redundancy: Record<string, unknown> = {},
): InferenceSettings {
  return inferenceSettings(
    testConfig("/var/lib/quorumkit", { system: "ollamamax", inference, fault_tolerance: { redundancy } }),
  );
}

/** Creates a model copy, dated 2026 by default. */
export function fakeCopy(name: string, overrides: Partial<ModelCopy> = {}): ModelCopy {
  return {
    name,
    digest: "a".repeat(64),
    sizeBytes: 1_000,
    modifiedAt: "2026-01-01T00:00:00Z",
    details: {},
    loaded: null,
    ...overrides,
  };
}

/** Creates a healthy backend. */
export function fakeBackend(id: string, overrides: Partial<Backend> = {}): Backend {
  const [nodeId = "", name = ""] = id.split("/");
  return {
    id,
    nodeId,
    name,
    url: "http://127.0.0.1:1",
    api: "ollama",
    via: "node",
    tier: 1,
    nodeUrl: `http://${nodeId}:8080`,
    weight: 1,
    maxConcurrent: 4,
    version: "0.9.6",
    healthy: true,
    reason: null,
    models: [],
    offersBlocks: true,
    local: false,
    draining: false,
    inFlight: 0,
    load: 0,
    breaker: "closed",
    ...overrides,
  };
}

/** A fleet that the test controls. */
export class TestFleet implements Fleet {
  readonly refreshed: string[] = [];
  readonly #listeners = new Set<() => void>();
  /** Called on each refresh, in place of polling the backend. */
  onRefresh: (name: string) => Promise<void> = () => Promise.resolve();
  #backends: readonly Backend[] = [];

  constructor(backends: readonly Backend[] = []) {
    this.#backends = backends;
  }

  set(backends: readonly Backend[]): void {
    this.#backends = backends;
    for (const listener of this.#listeners) listener();
  }

  list(): readonly Backend[] {
    return this.#backends;
  }

  find(id: string): Backend | undefined {
    return this.#backends.find((backend) => backend.id === id);
  }

  models(): readonly string[] {
    return [...new Set(this.#backends.flatMap(({ models }) => models.map(({ name }) => name)))].sort();
  }

  served(model: string): ModelCopy | undefined {
    return buildCatalog(this.list()).get(model)?.served;
  }

  holders(model: string): readonly Backend[] {
    return this.#backends.filter(({ models }) => models.some(({ name }) => name === model));
  }

  isCatalogComplete(): boolean {
    return true;
  }

  async refresh(name: string): Promise<void> {
    this.refreshed.push(name);
    await this.onRefresh(name);
  }

  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }
}
