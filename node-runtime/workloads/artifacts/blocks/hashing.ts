/** Hashes the blocks of an upload, the large ones in a worker thread. */
import { createHash, type Hash } from "node:crypto";
import type { Algorithm } from "../input/names.ts";
import { computeMac, hashBlock } from "./block.ts";
import { adopt, isPooled } from "./pool.ts";
import { callHashThread, minOffloadedBytes } from "./threads.ts";
import type { DigestStep } from "./worker.ts";

let lastDigestId = 0;

/** The digest of a blob's blocks so far. A hash cannot move between threads, so the size of the first block decides its thread. */
export class RunningDigest {
  readonly algorithm: Algorithm;
  readonly #id = (lastDigestId += 1);
  /** The hash, or its ID in the worker thread. Undefined before the first block. */
  #state: Hash | number | undefined;

  constructor(algorithm: Algorithm) {
    this.algorithm = algorithm;
  }

  /** Only the copy may receive further blocks. */
  copy(): RunningDigest {
    const copy = new RunningDigest(this.algorithm);
    copy.#state = typeof this.#state === "object" ? this.#state.copy() : this.#state;
    return copy;
  }

  /** @returns the step that the worker thread must run to add the block, if the hash is there */
  add(bytes: Buffer): DigestStep | undefined {
    if (bytes.length < minOffloadedBytes) this.#state ??= createHash(this.algorithm);
    const from = this.#state;
    if (typeof from === "object") {
      from.update(bytes);
      return undefined;
    }
    this.#state = this.#id;
    return { algorithm: this.algorithm, from, to: this.#id };
  }

  /** Undefined if the worker thread no longer has the hash. */
  async read(): Promise<string | undefined> {
    const state = this.#state ?? createHash(this.algorithm);
    const hex = typeof state === "object" ? state.copy().digest("hex") : await callHashThread("getDigest", state);
    return hex && `${this.algorithm}:${hex}`;
  }
}

/**
 * Takes over the bytes: the caller may use only those of the result afterwards.
 * @param bytes from `allocate`
 * @param digest receives the blocks in the order of the calls
 */
export async function hashNewBlock(
  bytes: Buffer,
  digest: RunningDigest | undefined,
): Promise<{ bytes: Buffer; hash: string; mac: Buffer }> {
  const size = bytes.length;
  const step = digest?.add(bytes);
  if (step === undefined && size < minOffloadedBytes) {
    return { bytes, hash: await hashBlock(bytes), mac: computeMac(bytes) };
  }
  const wasPooled = isPooled(bytes);
  const { memory, hash, mac } = await callHashThread("hash", bytes.buffer as ArrayBuffer, size, step);
  return { bytes: wasPooled ? adopt(memory, size) : Buffer.from(memory, 0, size), hash, mac: Buffer.from(mac, "hex") };
}
