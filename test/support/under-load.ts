/** A client that writes and reads continuously, records what was acknowledged, and must be unaffected by concurrent changes. */
import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { until } from "./until.ts";

let loads = 0;

/** Runs `work` under client load. Checks that every request succeeded and that no acknowledged write is lost. */
export async function underLoad(
  t: TestContext,
  address: string,
  work: (client: SteadyClient) => Promise<unknown>,
): Promise<ClientStats> {
  loads += 1;
  const client = new SteadyClient(`load-${process.pid}-${loads}`, () => [address]);
  let stats: ClientStats;
  try {
    await work(client);
  } finally {
    stats = await client.stop();
  }
  const { acknowledged, failed, retried, longest } = stats;
  t.diagnostic(`${acknowledged.size} writes, ${retried.length} retried, the longest ${Math.round(longest)} ms`);
  for (const reason of new Set(retried.map(extractReason))) t.diagnostic(`retried for: ${reason}`);
  assert.deepEqual(failed, []);
  assert.ok(acknowledged.size > 20, `${acknowledged.size} writes`);
  for (const [key, value] of acknowledged) assert.equal(await readValue(address, key), value, key);
  return stats;
}

/** Strips the request from a failure message. */
function extractReason(line: string): string {
  const reason = line.replace(/^\S+ \S+ at \S+: /, "");
  const [, status, code] = /^(\d{3}) .*"code":"([\w-]+)"/.exec(reason) ?? [];
  return status === undefined ? reason.slice(0, 200) : `${status} ${code ?? ""}`;
}

/** Posts JSON and asserts that the request succeeds. */
export async function postJson(url: string, body: unknown): Promise<Record<string, unknown>> {
  const response = await fetch(url, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify(body),
  });
  const text = await response.text();
  assert.ok(response.ok, `${url}: ${response.status} ${text}`);
  return text === "" ? {} : (JSON.parse(text) as Record<string, unknown>);
}

/** Reads a key's value, retrying while the node is unavailable. */
export async function readValue(address: string, key: string): Promise<unknown> {
  const url = `${address}/api/v1/kv/${key}`;
  const result = await until(`a good answer to GET ${url}`, 60_000, async () => {
    const response = await fetch(url);
    const text = await response.text();
    if (response.status >= 500) throw new Error(`${response.status} ${text}`);
    return { status: response.status, text };
  });
  assert.equal(result.status, 200, `${url}: ${result.text}`);
  return (JSON.parse(result.text) as { value: unknown }).value;
}

export interface ClientStats {
  /** Acknowledged writes: key and value. */
  acknowledged: ReadonlyMap<string, number>;
  /** Requests that were retried, with the error. */
  retried: readonly string[];
  /** Requests that did not succeed in time, and reads that returned a value other than the acknowledged one. */
  failed: readonly string[];
  /** The longest request, including retries, in milliseconds. */
  longest: number;
}

/** How long a request is retried before it counts as failed, in milliseconds. */
const retryTimeout = 30_000;

/** Between requests, in milliseconds, to leave CPU for other work. */
const pause = 25;

/** A client of a cluster. Each key is written once, by one client. */
export class SteadyClient {
  readonly #addresses: () => readonly string[];
  readonly #name: string;
  readonly #acknowledged = new Map<string, number>();
  readonly #retried: string[] = [];
  readonly #failed: string[] = [];
  readonly #stopped = new AbortController();
  readonly #working: Promise<void>;
  #longest = 0;
  #turn = 0;

  /** @param addresses returns the node addresses, which are used in turn */
  constructor(name: string, addresses: () => readonly string[]) {
    this.#name = name;
    this.#addresses = addresses;
    this.#working = this.#work();
  }

  /** Waits until `more` additional writes are acknowledged. */
  waitForWrites(more: number): Promise<true> {
    const wanted = this.#acknowledged.size + more;
    const enough = () => Promise.resolve(this.#acknowledged.size >= wanted || undefined);
    return until(`${more} more writes are acknowledged`, 180_000, enough);
  }

  /** Stops the client and returns its results. */
  async stop(): Promise<ClientStats> {
    this.#stopped.abort();
    await this.#working;
    return {
      acknowledged: this.#acknowledged,
      retried: this.#retried,
      failed: this.#failed,
      longest: this.#longest,
    };
  }

  async #work(): Promise<void> {
    for (let count = 0; !this.#stopped.signal.aborted; count += 1) {
      const key = `${this.#name}-${count}`;
      const written = await this.#requestWithRetry("PUT", key, count);
      if (written !== undefined) {
        this.#acknowledged.set(key, count);
        const read = await this.#requestWithRetry("GET", key);
        if (read !== undefined && read["value"] !== count) {
          this.#failed.push(`GET ${key}: ${JSON.stringify(read)} after ${count} was acknowledged`);
        }
      }
      await delay(pause);
    }
  }

  /** Tries the nodes in turn until one responds successfully. */
  async #requestWithRetry(method: string, key: string, value?: number): Promise<Record<string, unknown> | undefined> {
    const begin = performance.now();
    for (;;) {
      const addresses = this.#addresses();
      const address = addresses[this.#turn++ % addresses.length] ?? "";
      let problem: string;
      try {
        const response = await fetch(`${address}/api/v1/kv/${key}`, {
          method,
          signal: AbortSignal.timeout(10_000),
          ...(value === undefined
            ? {}
            : { headers: { "content-type": "application/json" }, body: JSON.stringify(value) }),
        });
        const text = await response.text();
        if (response.ok) {
          this.#longest = Math.max(this.#longest, performance.now() - begin);
          return JSON.parse(text) as Record<string, unknown>;
        }
        problem = `${response.status} ${text}`;
      } catch (error) {
        const { cause } = error as Error;
        problem = `${String(error)}${cause instanceof Error ? ` (${cause.message})` : ""}`;
      }
      const line = `${method} ${key} at ${address}: ${problem}`;
      if (performance.now() - begin > retryTimeout) {
        this.#failed.push(line);
        return undefined;
      }
      this.#retried.push(line);
      await delay(pause);
    }
  }
}
