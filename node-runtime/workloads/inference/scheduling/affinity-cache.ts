/**
 * Records which backend last served a conversation, in a fixed-size table of hashes. Most requests start a new conversation,
 * and with a Map each of them left old-generation garbage. A hash collision only causes a miss in the backend's prompt
 * cache.
 */
import type { BackendId } from "../types.ts";
import { hashString } from "./score.ts";

/** Entries per set. If a set is full, the least recently used conversation is evicted. */
const ways = 8;

export class AffinityCache {
  readonly #hashes: Int32Array;
  readonly #until: Float64Array;
  readonly #backends: (BackendId | undefined)[];

  /** @param sets number of sets, with eight entries each */
  constructor(sets = 8_192) {
    this.#hashes = new Int32Array(sets * ways);
    this.#until = new Float64Array(sets * ways);
    this.#backends = Array.from({ length: sets * ways });
  }

  /** Returns undefined if the conversation is unknown or has expired. */
  get(model: string, prefix: string, now: number): BackendId | undefined {
    const hash = conversationHash(model, prefix);
    const index = this.#findIndex(hash);
    return this.#hashes[index] === hash && (this.#until[index] ?? 0) > now ? this.#backends[index] : undefined;
  }

  set(model: string, prefix: string, backend: BackendId, until: number): void {
    const hash = conversationHash(model, prefix);
    const index = this.#findIndex(hash);
    this.#hashes[index] = hash;
    this.#until[index] = until;
    this.#backends[index] = backend;
  }

  /** Returns the index of the hash, or of the entry to evict for it. */
  #findIndex(hash: number): number {
    const first = ((hash >>> 0) % (this.#hashes.length / ways)) * ways;
    let oldest = first;
    for (let index = first; index < first + ways; index += 1) {
      if (this.#hashes[index] === hash) return index;
      if ((this.#until[index] ?? 0) < (this.#until[oldest] ?? 0)) oldest = index;
    }
    return oldest;
  }
}

/** Includes the model, because each model has its own cache. */
function conversationHash(model: string, prefix: string): number {
  return Math.imul(hashString(model), 31) ^ hashString(prefix);
}
