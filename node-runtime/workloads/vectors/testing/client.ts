/** Test helpers: a client for the workload's API, and seeded test data. */
import assert from "node:assert/strict";
import { Random } from "../../../../test/support/random.ts";
import { call, type TestResponse } from "../../../node/testing/in-process-node.ts";

export interface Result {
  id: string;
  score: number;
  distance?: number;
  order_value?: number;
  group?: string | number;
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

  withKey(apiKey: string): VectorClient {
    return new VectorClient(this.#url, apiKey);
  }

  async export(collection: string): Promise<string> {
    const response = await fetch(`${this.#url}/api/v1/collections/${collection}/export`, { headers: this.#headers });
    assert.equal(response.status, 200);
    return response.text();
  }

  async import(collection: string, body: string | AsyncIterable<Uint8Array>): Promise<TestResponse> {
    const request = { method: "PUT", headers: this.#headers, body, duplex: "half" } as const;
    const response = await fetch(`${this.#url}/api/v1/collections/${collection}/import`, request);
    return {
      status: response.status,
      headers: response.headers,
      body: (await response.json()) as TestResponse["body"],
    };
  }

  async listIds(body: object): Promise<string[]> {
    return ((await this.post("documents/list", body))["documents"] as Result[]).map(({ id }) => id);
  }

  /** @param path below `/api/v1/` */
  send(method: string, path: string, body?: unknown): Promise<TestResponse> {
    return call(this.#url, `/api/v1/${path}`, { method, body, headers: this.#headers });
  }

  /** Calls the Qdrant API, with the key in its own header. */
  sendQdrant(method: string, path: string, body?: unknown): Promise<TestResponse> {
    const key = this.#headers["x-api-key"];
    return call(this.#url, path, { method, body, headers: key === undefined ? {} : { "api-key": key } });
  }

  /** Neither encodes nor parses JSON. */
  async sendText(method: string, path: string, body: string | null = null): Promise<{ status: number; text: string }> {
    const headers = { ...this.#headers, "content-type": "application/json" };
    const response = await fetch(this.#url + path, { method, headers, body });
    return { status: response.status, text: await response.text() };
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

export function assertProblem({ body }: TestResponse, code: string, detail = /./): void {
  assert.equal(body["code"], code, JSON.stringify(body));
  assert.match(String(body["detail"]), detail);
}

export function seededVector(seed: number, dimension: number): number[] {
  const random = new Random(seed);
  return Array.from({ length: dimension }, () => Math.fround(random.number() - 0.5));
}
