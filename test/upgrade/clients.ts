/** Clients that write keys and run tasks on a cluster with TLS and authentication, and record what it acknowledged. */
import assert from "node:assert/strict";
import { Agent } from "node:https";
import { setTimeout as delay } from "node:timers/promises";
import { requestJson } from "../support/json-request.ts";
import { until } from "../support/until.ts";

/** Between a client's rounds, in ms, to leave CPU for the cluster. */
const pause = 100;

export interface Task {
  id: string;
  status: string;
  payload: unknown;
  result: unknown;
  claim: { fencing_token: number };
}

interface Entry {
  key: string;
  value: unknown;
}

/** Sends requests to the members in turn. As docs/workers.md recommends, it retries unless the request itself is at fault. */
export class ApiClient {
  readonly addresses: readonly string[];
  readonly agent: Agent;
  readonly #ca: string;
  readonly #credential: string;
  #turn = 0;

  constructor(addresses: readonly string[], ca: string, credential: string) {
    this.addresses = addresses;
    this.agent = new Agent({ ca, keepAlive: true });
    this.#ca = ca;
    this.#credential = credential;
  }

  /** Returns a client for each member, which uses only that member. */
  perMember(): ApiClient[] {
    return this.addresses.map((address) => new ApiClient([address], this.#ca, this.#credential));
  }

  /**
   * Returns the body of the response, which must be successful.
   * @param path below /api/v1/
   */
  async request<Body>(method: string, path: string, body?: unknown): Promise<Body> {
    const options = { method, body, agent: this.agent, headers: { authorization: `Bearer ${this.#credential}` } };
    const response = await until(`a member responds to ${method} ${path}`, 60_000, async () => {
      const address = this.addresses[this.#turn++ % this.addresses.length] ?? "";
      const attempt = await requestJson(`${address}/api/v1/${path}`, options);
      assert.ok(attempt.status < 500 && attempt.status !== 429, JSON.stringify(attempt.body));
      return attempt;
    });
    assert.ok(response.status < 300, `${method} ${path}: ${response.status} ${JSON.stringify(response.body)}`);
    return response.body as Body;
  }

  /** Returns the revision of the write. */
  async put(key: string, value: unknown): Promise<number> {
    return (await this.request<{ mod_revision: number }>("PUT", `kv/${key}`, value)).mod_revision;
  }

  async claim(type: string): Promise<Task[]> {
    return (await this.request<{ tasks: Task[] }>("POST", "tasks/claim", { worker_id: type, types: [type] })).tasks;
  }

  complete({ id, claim }: Task, result: unknown): Promise<Task> {
    return this.request("POST", `tasks/${id}/complete`, { fencing_token: claim.fencing_token, result });
  }

  async listKeys(): Promise<Entry[]> {
    const entries: Entry[] = [];
    for (let query = ""; ;) {
      const page = await this.request<{ entries: Entry[]; next_cursor: string | null }>("GET", `kv?limit=1000${query}`);
      entries.push(...page.entries);
      if (page.next_cursor === null) return entries;
      query = `&cursor=${encodeURIComponent(page.next_cursor)}`;
    }
  }
}

/** What the cluster has acknowledged. Each key is written once. */
export interface Acknowledged {
  /** Values by key. */
  keys: Map<string, unknown>;
  /** Payloads of submitted tasks by id. */
  payloads: Map<string, unknown>;
  /** Results of completed tasks by id. */
  results: Map<string, unknown>;
}

/** A writer, a submitter and a worker, which run until they are stopped. */
export class Load {
  readonly acknowledged: Acknowledged = { keys: new Map(), payloads: new Map(), results: new Map() };
  /** The errors of requests that were rejected, or that no member served. */
  readonly errors: unknown[] = [];
  readonly #clients: Promise<void>[];
  #stopped = false;

  constructor(api: ApiClient) {
    const { keys, payloads, results } = this.acknowledged;
    this.#clients = [
      this.#repeat(async (round) => {
        const value = { round, text: "é\n" };
        await api.put(`order-${round}`, value);
        keys.set(`order-${round}`, value);
      }),
      this.#repeat(async (round) => {
        const task = { type: "load", payload: { round }, idempotency_key: `load-${round}` };
        payloads.set((await api.request<Task>("POST", "tasks", task)).id, task.payload);
      }),
      this.#repeat(async (round) => {
        for (const task of await api.claim("load")) {
          await api.complete(task, { round });
          assert.ok(!results.has(task.id), `task ${task.id} was completed twice`);
          results.set(task.id, { round });
        }
      }),
    ];
  }

  /** Returns the numbers of acknowledged writes, submissions and completions. */
  count(): number[] {
    const { keys, payloads, results } = this.acknowledged;
    return [keys.size, payloads.size, results.size];
  }

  async waitForProgress(): Promise<void> {
    const before = this.count();
    await until("every client makes progress", 60_000, () => {
      const progressed = this.count().every((count, index) => count >= (before[index] ?? 0) + 20);
      return Promise.resolve(progressed || this.errors.length > 0 || undefined);
    });
    assert.deepEqual(this.errors, []);
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await Promise.all(this.#clients);
  }

  async #repeat(work: (round: number) => Promise<void>): Promise<void> {
    try {
      for (let round = 0; !this.#stopped; round += 1) {
        await work(round);
        await delay(pause);
      }
    } catch (error) {
      this.errors.push(error);
    }
  }
}

/** Checks that the cluster has everything that was acknowledged, and that its members agree. Returns the names of all keys. */
export async function assertNothingLost(api: ApiClient, { keys, payloads, results }: Acknowledged): Promise<string[]> {
  const [entries = [], ...others] = await Promise.all(api.perMember().map((member) => member.listKeys()));
  for (const other of others) assert.deepEqual(other, entries);
  const values = new Map(entries.map(({ key, value }) => [key, value]));
  for (const [key, value] of keys) assert.deepEqual(values.get(key), value, `the value of ${key}`);
  const ids = new Set([...payloads.keys(), ...results.keys()]).values();
  const checkTasks = async () => {
    for (const id of ids) {
      const { payload, status, result } = await api.request<Task>("GET", `tasks/${id}`);
      if (payloads.has(id)) assert.deepEqual(payload, payloads.get(id), `the payload of ${id}`);
      if (results.has(id)) assert.deepEqual([status, result], ["completed", results.get(id)], `the outcome of ${id}`);
    }
  };
  await Promise.all(Array.from({ length: 16 }, checkTasks));
  return [...values.keys()];
}
