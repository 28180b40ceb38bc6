/**
 * Records which backend last served a conversation, in a fixed-size table of hashes. Most requests start a new conversation,
 * and with a Map each of them left old-generation garbage. A hash collision only causes a miss in the backend's prompt
 * cache.
 */
import type { BackendId } from "../types.ts";
import { hashOf } from "./score.ts";

/** Entries per set. If a set is full, the least recently used conversation is evicted. */
const ways = 8;

export class PrefixMemory {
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
  recall(model: string, prefix: string, now: number): BackendId | undefined {
    const hash = conversationHash(model, prefix);
    const place = this.#placeOf(hash);
    return this.#hashes[place] === hash && (this.#until[place] ?? 0) > now ? this.#backends[place] : undefined;
  }

  remember(model: string, prefix: string, backend: BackendId, until: number): void {
    const hash = conversationHash(model, prefix);
    const place = this.#placeOf(hash);
    this.#hashes[place] = hash;
    this.#until[place] = until;
    this.#backends[place] = backend;
  }

  /** Returns the index of the hash, or of the entry to evict for it. */
  #placeOf(hash: number): number {
    const first = ((hash >>> 0) % (this.#hashes.length / ways)) * ways;
    let quietest = first;
    for (let place = first; place < first + ways; place += 1) {
      if (this.#hashes[place] === hash) return place;
      if ((this.#until[place] ?? 0) < (this.#until[quietest] ?? 0)) quietest = place;
    }
    return quietest;
  }
}

/** Includes the model, because each model has its own cache. */
function conversationHash(model: string, prefix: string): number {
  return Math.imul(hashOf(model), 31) ^ hashOf(prefix);
}
