/** A client that writes records continuously, remembers which were acknowledged, and reads them back. */
import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { inspect } from "node:util";
import { until } from "../support/until.ts";
import { Violation } from "../support/violation.ts";
import type { Client, WorkloadFixture } from "../workloads/fixture.ts";
import { debug } from "./cluster.ts";

/** In ms. */
const retryInterval = 500;
const readers = 4;

const formatId = (index: number): string => `record${index}`;

export class Load {
  readonly #fixture: WorkloadFixture["load"];
  readonly #getClients: () => readonly Client[];
  #count = 0;
  #disasters = 0;
  #turn = 0;

  constructor({ load }: WorkloadFixture, getClients: () => readonly Client[]) {
    this.#fixture = load;
    this.#getClients = getClients;
  }

  /** The number of acknowledged records. */
  get count(): number {
    return this.#count;
  }

  async write(count: number): Promise<void> {
    const goal = this.count + count;
    while (this.count < goal) await until("a write is acknowledged", 180_000, () => this.#append());
  }

  /** Runs `work` under load, and reports the longest pause of the writes. */
  async during<Result>(t: TestContext, work: () => Promise<Result>, interval = retryInterval): Promise<Result> {
    const finished = new AbortController();
    const pause = this.#writeUntil(finished.signal, interval);
    try {
      return await work();
    } finally {
      finished.abort();
      t.diagnostic(`${t.fullName}: longest pause of writes ${(await pause).toFixed(1)} s, ${this.count} records`);
    }
  }

  /**
   * Writes in the background.
   * @param interval the time between writes in ms, by which a pause can be underestimated
   * @returns the longest time in seconds that a write took before the abort, including its retries
   */
  async #writeUntil(signal: AbortSignal, interval: number): Promise<number> {
    let longest = 0;
    let since: number | undefined;
    const endPause = (): void => {
      if (since !== undefined) longest = Math.max(longest, performance.now() - since);
      since = undefined;
    };
    signal.addEventListener("abort", endPause);
    while (!signal.aborted) {
      since ??= performance.now();
      const isWritten = await this.#append().catch((error: unknown) => {
        debug("%s %s", new Date().toISOString(), String(error));
        return false;
      });
      if (isWritten) endPause();
      await delay(isWritten ? interval : retryInterval);
    }
    return longest / 1000;
  }

  /** After a disaster that is documented to lose the newest writes, the client writes all but the first `kept` again. */
  allowLoss(kept: number): void {
    this.#count = kept;
    this.#disasters += 1;
  }

  /** Reads the first `count` records through these clients. An error is retried, but "not found" is final. */
  async verify(clients: readonly Client[], count = this.count): Promise<void> {
    const remaining = Array.from({ length: count }, (_, index) => formatId(index));
    const read = async (): Promise<void> => {
      for (let id = remaining.pop(); id !== undefined; id = remaining.pop()) {
        const client = this.#nextClient(clients);
        const record = id;
        assert.ok(
          await until(`${id} is readable`, 180_000, () => this.#fixture.exists(client, record)),
          `${id} was not found`,
        );
      }
    };
    try {
      await Promise.all(Array.from({ length: readers }, read));
    } catch (error) {
      remaining.length = 0;
      throw new Violation(`of ${count} acknowledged records, at least one is lost: ${inspect(error)}`);
    }
  }

  async #append(): Promise<true> {
    const disasters = this.#disasters;
    await this.#send(formatId(this.#count));
    if (disasters === this.#disasters) this.#count += 1;
    return true;
  }

  /** Tries each member once, as a load balancer does. */
  async #send(id: string): Promise<void> {
    const clients = this.#getClients();
    const errors: string[] = [];
    while (errors.length < clients.length) {
      try {
        const { status, body } = await this.#fixture.write(this.#nextClient(clients), id);
        if (status < 300) return;
        errors.push(`${status} ${JSON.stringify(body)}`);
      } catch (error) {
        errors.push(String(error));
      }
    }
    throw new Error(`no member accepts ${id}: ${errors.join("; ")}`);
  }

  #nextClient(clients: readonly Client[]): Client {
    return clients[this.#turn++ % clients.length] ?? assert.fail("there are no clients");
  }
}
