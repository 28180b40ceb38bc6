/** Optimistic transactions, and the lock that keeps the references within a repository consistent. */
import { randomBytes } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { crc32 } from "node:zlib";
import { Mutex } from "../../common/mutex.ts";
import { ApiProblem } from "../../http/problem.ts";
import type { Compare, Operation, Store } from "../../store/store.ts";
import { type Key, keys, put, read, unchanged } from "./layout.ts";

const defaultAttempts = 30;
const maxBackoffMilliseconds = 300;
const conflict = new Error("a compared key has changed");

/** Commits the operations if the comparisons hold. Otherwise the work that called it starts again. */
export type Commit = (operations: readonly Operation[], compare?: readonly Compare[]) => Promise<number>;

/**
 * Runs `work` until its commits succeed. It must read again whatever they compare.
 * @throws ApiProblem, StoreError
 */
export async function transact<Result>(
  store: Store,
  work: (commit: Commit) => Promise<Result>,
  maxAttempts = defaultAttempts,
): Promise<Result> {
  const commit: Commit = async (then, compare = []) => {
    const { succeeded, revision } = await store.txn({ compare, then });
    if (!succeeded) throw conflict;
    return revision;
  };
  for (let attempt = 1; attempt <= maxAttempts; attempt += 1) {
    try {
      return await work(commit);
    } catch (error) {
      if (error !== conflict) throw error;
      await delay(Math.random() * Math.min(10 * attempt, maxBackoffMilliseconds));
    }
  }
  throw contended();
}

/** These leave room in a transaction for the lock, the fence and a manifest's own keys. */
export const maxBatchOperations = 100;
const maxBatchCharacters = 256 * 1024;

/** Commits the groups in order, in as few transactions as possible. A group is never split. */
export async function commitInBatches(commit: Commit, groups: Iterable<readonly Operation[]>): Promise<void> {
  let batch: Operation[] = [];
  let characters = 0;
  for (const group of groups) {
    const size = JSON.stringify(group).length;
    const isFull = batch.length + group.length > maxBatchOperations || characters + size > maxBatchCharacters;
    if (isFull && batch.length > 0) {
      await commit(batch);
      batch = [];
      characters = 0;
    }
    batch.push(...group);
    characters += size;
  }
  if (batch.length > 0) await commit(batch);
}

function contended(): ApiProblem {
  const headers = { "retry-after": "1" };
  return new ApiProblem("overloaded", "too many concurrent changes to the same content; try again", { headers });
}

/** Returns the random secret under a key, and creates it if there is none. */
export function ensureRandom(store: Store, key: Key<string>): Promise<string> {
  return transact(store, async (commit) => {
    const existing = await read(store, key);
    if (existing !== undefined) return existing.value;
    const created = randomBytes(32).toString("base64url");
    await commit([put(key, created)], [unchanged(key, undefined)]);
    return created;
  });
}

/** Lock keys are shared and never deleted: a recreated key would compare as unchanged to someone who saw none. */
const stripes = 256;

/** By then the client has given up, and its retry is queued too. */
const maxWaitMilliseconds = 60_000;

/** Every change of a repository's names, and every removal of one of its links, happens under its lock. */
export class RepositoryLocks {
  readonly #store: Store;
  /** They only avoid conflicts within this node. The key's revision is what excludes other nodes. */
  readonly #mutexes = Array.from({ length: stripes }, () => new Mutex());

  constructor(store: Store) {
    this.#store = store;
  }

  /** Like {@link transact}, but a commit also fails if anyone else has changed the repository since `work` began. */
  update<Result>(name: string, work: (commit: Commit) => Promise<Result>): Promise<Result> {
    const stripe = crc32(name) % stripes;
    const key = keys.lock(stripe);
    const deadline = performance.now() + maxWaitMilliseconds;
    const attempt = async (commit: Commit): Promise<Result> => {
      if (performance.now() > deadline) throw contended();
      let revision = (await this.#store.get(key))?.modRevision ?? 0;
      return work(async (operations, compare = []) => {
        const lock: Operation = { operation: "put", key, value: "" };
        return (revision = await commit([lock, ...operations], [unchanged(key, { revision }), ...compare]));
      });
    };
    // Another node tends to win until its own queue is empty, so only the deadline limits the attempts.
    return (this.#mutexes[stripe] ?? new Mutex()).runExclusive(() => transact(this.#store, attempt, Infinity));
  }
}
