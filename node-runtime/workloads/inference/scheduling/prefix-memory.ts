/**
 * Which backend had a conversation last. A table of fixed size that holds hashes: most requests begin a conversation, and in
 * a map each of them left garbage that had grown old. One that is taken for another only finds a cache without its text.
 */
import type { BackendId } from "../types.ts";
import { hashOf } from "./score.ts";

/** Places that one conversation can have; among those who have them, the one that was quiet for longest gives way. */
const ways = 8;

export class PrefixMemory {
  readonly #hashes: Int32Array;
  readonly #until: Float64Array;
  readonly #backends: (BackendId | undefined)[];

  /** @param sets of eight places each */
  constructor(sets = 8_192) {
    this.#hashes = new Int32Array(sets * ways);
    this.#until = new Float64Array(sets * ways);
    this.#backends = Array.from({ length: sets * ways });
  }

  /** Undefined where it isn't known, or not any more. */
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

  /** Where it stands, or would. */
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

/** A cache belongs to one model. */
function conversationHash(model: string, prefix: string): number {
  return Math.imul(hashOf(model), 31) ^ hashOf(prefix);
}
