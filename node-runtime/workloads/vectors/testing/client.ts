/** Test helpers: a client for the workload's API, and seeded test data. */
import assert from "node:assert/strict";
import { Random } from "../../../../test/support/random.ts";
import { call, type TestResponse } from "../../../node/testing/in-process-node.ts";

export interface Result {
  id: string;
  score: number;
  distance?: number;
  vector?: number[];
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

export function seededVector(seed: number, dimension: number): number[] {
  const random = new Random(seed);
  return Array.from({ length: dimension }, () => Math.fround(random.number() - 0.5));
}
