/** Test helpers: a client for the workload's API, and seeded test data. */
import assert from "node:assert/strict";
import { call, type TestResponse } from "../../../node/testing/in-process-node.ts";

export interface Result {
  id: string;
  score: number;
  distance?: number;
  metadata: Record<string, unknown>;
}

export class VectorClient {
  readonly #url: string;
  readonly #headers: Record<string, string>;

  constructor(url: string, apiKey?: string) {
    this.#url = url;
    this.#headers = apiKey === undefined ? {} : { "x-api-key": apiKey };
  }

  /** @param path below `/api/v1/` */
  send(method: string, path: string, body?: unknown): Promise<TestResponse> {
    return call(this.#url, `/api/v1/${path}`, { method, body, headers: this.#headers });
  }

  /** Sends a POST request that must succeed. */
  async post(path: string, body: unknown): Promise<Record<string, unknown>> {
    const response = await this.send("POST", path, body);
    assert.ok(response.status < 300, JSON.stringify(response.body));
    return response.body;
  }

  async search(body: object): Promise<Result[]> {
    return (await this.post("search", body))["results"] as Result[];
  }

  async searchIds(body: object): Promise<string[]> {
    return (await this.search(body)).map(({ id }) => id);
  }
}

/** Returns a generator of numbers in [0, 1). */
export function seededRandom(seed: number): () => number {
  let state = seed;
  return () => {
    state = (state + 0x6d2b79f5) | 0;
    const mixed = Math.imul(state ^ (state >>> 15), state | 1);
    const twice = (mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61)) ^ mixed;
    return ((twice ^ (twice >>> 14)) >>> 0) / 2 ** 32;
  };
}

export function seededVector(seed: number, dimension: number): number[] {
  const random = seededRandom(seed);
  return Array.from({ length: dimension }, () => Math.fround(random() - 0.5));
}
