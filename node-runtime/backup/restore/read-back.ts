/**
 * Reads the state that a running throwaway node started with, ignoring its own later writes, and requests sample keys
 * through its API as a client would.
 */
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { ExponentialBackoff, handleWhenResult, retry } from "cockatiel";
import { mapAt } from "@quorumkit/schema/internal/kit/maps.ts";
import { requestJson } from "@quorumkit/schema/internal/node-api/transport.ts";
import { decodeEvents } from "../../store/embedded/history.ts";
import { openForReading } from "../../store/embedded/schema.ts";
import { EtcdClient } from "../../store/etcd/client.ts";
import { toRangeRequest } from "../../store/etcd/convert.ts";
import { compareKeys } from "../../store/keys.ts";
import { BackupError } from "../errors.ts";
import { toPages } from "../repository/lines.ts";
import { toSections } from "../repository/state-digest.ts";
import type { StateEntry } from "../types.ts";

const callMilliseconds = 30_000;

/**
 * Reads the restored revision from the running etcd with linearizable reads.
 * @param cuts split points of the restored state
 */
export async function* etcdStateAt(
  clientUrl: string,
  { revision, cuts }: { revision: number; cuts: readonly string[] },
): AsyncGenerator<readonly StateEntry[], void> {
  const client = new EtcdClient({ endpoints: [clientUrl], timeoutMilliseconds: callMilliseconds });
  try {
    for (const section of toSections(cuts)) {
      const { kvs } = await client.range({ ...toRangeRequest(section, {}), revision });
      yield kvs.map(({ key, value }) => ({ key: key.toString(), value: value.toString() }));
    }
  } finally {
    client.close();
  }
}

/** Reads the running node's database at its current revision, and uses the history to undo the changes after `revision`. */
export async function* embeddedStateAt(
  dataDirectory: string,
  revision: number,
): AsyncGenerator<readonly StateEntry[], void> {
  const database = openForReading(join(dataDirectory, "store", "store.sqlite"));
  try {
    database.exec("BEGIN");
    const before = new Map<string, string | null>();
    const history = database.prepare("SELECT events FROM history WHERE revision > ? ORDER BY revision");
    for (const row of history.iterate(revision)) {
      for (const event of decodeEvents(String(row["events"]))) {
        const [previous] = event.slice(-1) as [readonly [value: string, ...unknown[]] | null];
        if (!before.has(event[1])) before.set(event[1], previous === null ? null : previous[0]);
      }
    }
    const live = database.prepare("SELECT key, value FROM live ORDER BY key").iterate();
    yield* toPages(mergePrevious(live as Iterable<Record<string, unknown>>, before));
  } finally {
    database.close();
  }
}

function* mergePrevious(
  live: Iterable<Record<string, unknown>>,
  before: ReadonlyMap<string, string | null>,
): Generator<StateEntry, void> {
  const old = [...before]
    .flatMap(([key, value]) => (value === null ? [] : [{ key, value }]))
    .sort((one, other) => compareKeys(one.key, other.key));
  let next = old.shift();
  for (const row of live) {
    const key = String(row["key"]);
    if (before.has(key)) continue;
    for (; next !== undefined && compareKeys(next.key, key) < 0; next = old.shift()) yield next;
    yield { key, value: String(row["value"]) };
  }
  for (; next !== undefined; next = old.shift()) yield next;
}

const userPrefix = "kv/";
const maxSamples = 100;

/** Samples user keys from a stream of entries, evenly spread regardless of the number of keys. */
export class KeySampler {
  #taken: StateEntry[] = [];
  #seen = 0;
  #every = 1;

  get taken(): readonly StateEntry[] {
    return this.#taken;
  }

  readonly observe = (page: readonly StateEntry[]): void => {
    for (const entry of page) if (entry.key.startsWith(userPrefix)) this.#sample(entry);
  };

  #sample(entry: StateEntry): void {
    if (this.#seen % this.#every === 0) this.#taken.push(entry);
    this.#seen += 1;
    if (this.#taken.length <= maxSamples) return;
    this.#taken = this.#taken.filter((_entry, index) => index % 2 === 0);
    this.#every *= 2;
  }
}

/** A node that has just become ready may have no leader for a moment. */
const retryPolicy = retry(
  handleWhenResult((response) => (response as KeyResponse).status === 503),
  { maxAttempts: 8, backoff: new ExponentialBackoff({ initialDelay: 100, maxDelay: 2_000 }) },
);

interface KeyResponse {
  status: number;
  value: unknown;
}

/** @throws BackupError restore-mismatch, restore-failed */
export async function compareSamples(url: string, samples: readonly StateEntry[], signal: AbortSignal): Promise<void> {
  for (const { key, value } of samples) {
    const { status, value: found } = await retryPolicy.execute(() => fetchKey(url, key, signal), signal);
    if (status === 200 && isDeepStrictEqual(found, JSON.parse(value))) continue;
    if (status === 503) {
      throw new BackupError(
        "restore-failed",
        `the restored node is not serving: it responds with 503 for the key ${key}`,
      );
    }
    throw new BackupError(
      "restore-mismatch",
      `the restored node did not return the backup's value for the key ${key} (status ${status})`,
    );
  }
}

async function fetchKey(url: string, key: string, signal: AbortSignal): Promise<KeyResponse> {
  const path = key.slice(userPrefix.length).split("/").map(encodeURIComponent).join("/");
  const { status, body } = await requestJson(url, { path: `/api/v1/kv/${path}`, signal });
  return { status, value: mapAt(body)["value"] };
}
