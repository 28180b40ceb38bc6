/** A light, steady load on a cluster: tasks with every possible outcome, keys and watches. */
import { setTimeout as delay } from "node:timers/promises";
import { requestJson, type JsonResponse } from "./json-request.ts";

/** Between a client's rounds, in ms, to leave CPU for other work. */
const pause = 60;

export interface LoadCounts {
  submitted: number;
  completed: number;
  failed: number;
  expired: number;
  written: number;
  read: number;
  /** Bytes received on watch streams. */
  watched: number;
  /** Requests that got no response with a status below 500. */
  refused: string[];
}

interface Task {
  id: string;
  claim: { fencing_token: number };
}

/** Sends requests to the nodes in turn until it is stopped. Unresponsive nodes are skipped. */
export class SteadyLoad {
  readonly counts: LoadCounts = {
    submitted: 0,
    completed: 0,
    failed: 0,
    expired: 0,
    written: 0,
    read: 0,
    watched: 0,
    refused: [],
  };
  readonly #urls: readonly string[];
  readonly #stopped = new AbortController();
  readonly #clients: Promise<void>[];
  #turn = 0;

  /** @param urls node URLs, for example `http://127.0.0.1:8080` */
  constructor(urls: readonly string[]) {
    this.#urls = urls;
    this.#clients = [
      this.#repeat((round) => this.#submit(round)),
      this.#repeat((round) => this.#work(round)),
      this.#repeat((round) => this.#keys(round)),
      ...urls.map((url) => this.#watch(url)),
    ];
  }

  async stop(): Promise<void> {
    this.#stopped.abort();
    await Promise.all(this.#clients);
  }

  async #repeat(work: (round: number) => Promise<void>): Promise<void> {
    for (let round = 0; !this.#stopped.signal.aborted; round += 1) {
      await work(round).catch((error: unknown) => {
        this.counts.refused.push(String(error));
      });
      await delay(pause);
    }
  }

  async #submit(round: number): Promise<void> {
    const { status, body } = await this.#request("/api/v1/tasks", "POST", { type: "work", payload: { round } });
    if (status !== 201) return;
    this.counts.submitted += 1;
    if (round % 20 === 0) {
      await this.#request(`/api/v1/tasks/${(body as Task).id}/cancel`, "POST", { reason: "load" });
    }
  }

  /** Of 100 tasks, two fail (one of those is retried manually), one is released and one is left to expire. */
  async #work(round: number): Promise<void> {
    const claim = { worker_id: "load", limit: 1, wait_seconds: 1 };
    const { status, body } = await this.#request("/api/v1/tasks/claim", "POST", claim);
    const [task] = status === 200 ? (body as { tasks: Task[] }).tasks : [];
    if (task === undefined) return;
    const path = `/api/v1/tasks/${task.id}`;
    const token = { fencing_token: task.claim.fencing_token };
    const turn = round % 100;
    if (turn === 4) {
      this.counts.expired += 1;
    } else if (turn === 6) {
      await this.#request(`${path}/release`, "POST", token);
    } else if (turn === 8 || turn === 58) {
      await this.#request(`${path}/fail`, "POST", { ...token, error: "no luck", retryable: false });
      this.counts.failed += 1;
      if (turn === 58) await this.#request(`${path}/retry`, "POST", {});
    } else {
      if (turn % 10 === 0) await this.#request(`${path}/heartbeat`, "POST", token);
      await this.#request(`${path}/complete`, "POST", { ...token, result: { round } });
      this.counts.completed += 1;
    }
  }

  async #keys(round: number): Promise<void> {
    const key = `/api/v1/kv/load/${round % 50}`;
    if ((await this.#request(key, "PUT", { round })).status < 300) this.counts.written += 1;
    if ((await this.#request(key, "GET")).status === 200) this.counts.read += 1;
    await this.#request(`${key}?consistency=stale`, "GET");
    if (round % 20 === 0) await this.#request("/api/v1/kv/load/none", "GET");
  }

  /** Watches the keys through one node, and reconnects when the stream ends. */
  async #watch(url: string): Promise<void> {
    const { signal } = this.#stopped;
    while (!signal.aborted) {
      try {
        const { body } = await fetch(`${url}/api/v1/kv-watch?prefix=load/`, { signal });
        const parts = body as AsyncIterable<Uint8Array> | null;
        for await (const part of parts ?? []) this.counts.watched += part.byteLength;
      } catch {
        // The stream ends if the node is down or the load has stopped.
      }
      await delay(pause);
    }
  }

  /** Tries the nodes in turn until one responds. */
  async #request(path: string, method: string, body?: unknown): Promise<JsonResponse> {
    let last: unknown;
    for (let attempt = 0; attempt < this.#urls.length; attempt += 1) {
      const url = this.#urls[this.#turn++ % this.#urls.length] ?? "";
      try {
        const response = await requestJson(`${url}${path}`, { method, ...(body === undefined ? {} : { body }) });
        if (response.status < 500) return response;
        last = new Error(`${method} ${url}${path}: ${response.status} ${JSON.stringify(response.body)}`);
      } catch (error) {
        last = error;
      }
    }
    throw last;
  }
}
