/** Sends numbered writes to nodes, each with its own key, and records the outcomes. */
import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";
import { credentials, type Member } from "../faults/configs.ts";
import { requestJson } from "../support/json-request.ts";
import { until } from "../support/until.ts";

const prefix = "numbered-";
const pauseMilliseconds = 100;

/** Times are `performance.now()` values. */
export interface Write {
  readonly key: string;
  readonly node: Member;
  readonly began: number;
  readonly ended: number;
  /** Null if the write succeeded. */
  readonly failure: string | null;
}

interface Page {
  entries: { key: string; version: number }[];
  next_cursor: string | null;
}

export class NumberedWrites {
  readonly #writes: Write[] = [];
  readonly #loops: Promise<void>[];
  #number = 0;
  #stopped = false;

  /** Starts one client per item. A node may be listed several times. */
  constructor(nodes: readonly Member[]) {
    this.#loops = nodes.map((node) => this.#loop(node));
  }

  /** Returns the completed writes that started on these nodes at or after `time`. */
  since(time: number, nodes: readonly Member[]): Write[] {
    return this.#writes.filter(({ began, node }) => began >= time && nodes.includes(node));
  }

  /**
   * Waits until each of these nodes has acknowledged a write that started at or after `time`.
   * @returns the time of the last of these acknowledgements
   */
  waitForAcks(nodes: readonly Member[], time: number): Promise<number> {
    return until(`${nodes.map(({ id }) => id).join(", ")} answer writes`, 180_000, () => {
      const ackTimes = nodes.map(
        (node) => this.since(time, [node]).find(({ failure }) => failure === null)?.ended ?? NaN,
      );
      return Promise.resolve(ackTimes.some(Number.isNaN) ? undefined : Math.max(...ackTimes));
    });
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await Promise.all(this.#loops);
  }

  /**
   * Stops, and asserts that each node has every acknowledged write exactly once.
   * @returns the number of acknowledged writes
   */
  async assertDurable(nodes: readonly Member[]): Promise<number> {
    await this.stop();
    const acknowledged = this.#writes.filter(({ failure }) => failure === null).map(({ key }) => key);
    for (const node of nodes) {
      const versions = await until(`${node.id} lists its keys`, 180_000, () => versionsAt(node));
      const lost = acknowledged.filter((key) => !versions.has(key));
      const twice = [...versions].filter(([, version]) => version !== 1);
      assert.deepEqual({ node: node.id, lost, twice }, { node: node.id, lost: [], twice: [] });
    }
    return acknowledged.length;
  }

  async #loop(node: Member): Promise<void> {
    while (!this.#stopped) {
      this.#number += 1;
      const key = `${prefix}${this.#number}`;
      const began = performance.now();
      const failure = await requestJson(`${node.url}/api/v1/kv/${key}`, {
        method: "PUT",
        headers: credentials,
        body: key,
      })
        .then(({ status, body }) => (status === 200 ? null : `${status} ${JSON.stringify(body)}`))
        .catch(String);
      this.#writes.push({ key, node, began, ended: performance.now(), failure });
      await delay(pauseMilliseconds);
    }
  }
}

async function versionsAt({ url }: Member): Promise<Map<string, number>> {
  const versions = new Map<string, number>();
  for (let more = ""; ;) {
    const { status, body } = await requestJson(`${url}/api/v1/kv?prefix=${prefix}&limit=1000${more}`, {
      headers: credentials,
    });
    assert.equal(status, 200, JSON.stringify(body));
    const { entries, next_cursor: cursor } = body as Page;
    for (const { key, version } of entries) versions.set(key, version);
    if (cursor === null) return versions;
    more = `&cursor=${encodeURIComponent(cursor)}`;
  }
}
