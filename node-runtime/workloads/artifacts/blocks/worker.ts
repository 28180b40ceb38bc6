/** The work of `threads.ts`. Each call receives the memory of a block, and returns it. */
import { createHash, type Hash, hash } from "node:crypto";
import { LRUCache } from "lru-cache";
import { serve } from "../../../common/worker-rpc.ts";
import { readDirectly, type SignedRequest } from "../../../object-store/s3/direct-read.ts";
import type { Algorithm } from "../input/names.ts";
import { computeMac, isIntact } from "./block.ts";

/** What verification needs of a block. */
export interface Expectation {
  readonly hash: string;
  readonly size: number;
  /** In hex, because a slice of a larger buffer would be sent with all of it. */
  readonly mac: string | undefined;
}

/** Adds a block to the running digest `from`, or to an empty one, and stores the result as `to`. */
export interface DigestStep {
  readonly algorithm: Algorithm;
  readonly from: number | undefined;
  readonly to: number;
}

/** The memory is missing if its content is not that of the block. */
interface Verified {
  readonly memory?: ArrayBuffer;
}

const digests = new LRUCache<number, Hash>({ max: 10_000 });

async function verify(memory: ArrayBuffer, { hash: expected, size, mac }: Expectation): Promise<Verified> {
  const block = { hash: expected, size, ...(mac !== undefined && { mac: Buffer.from(mac, "hex") }) };
  return (await isIntact(block, Buffer.from(memory, 0, size))) ? { memory } : {};
}

function advanceDigest({ algorithm, from, to }: DigestStep, bytes: Buffer): void {
  const previous = from === undefined ? createHash(algorithm) : digests.get(from);
  digests.set(to, (from === to ? previous : previous?.copy())?.update(bytes));
}

const api = {
  verify,
  download: async (memory: ArrayBuffer, block: Expectation, request: SignedRequest): Promise<Verified> =>
    (await readDirectly(request, Buffer.from(memory, 0, block.size))) ? verify(memory, block) : {},
  hash: (memory: ArrayBuffer, size: number, step?: DigestStep): { memory: ArrayBuffer; hash: string; mac: string } => {
    const bytes = Buffer.from(memory, 0, size);
    if (step !== undefined) advanceDigest(step, bytes);
    return { memory, hash: hash("sha256", bytes), mac: computeMac(bytes).toString("hex") };
  },
  /** Undefined if this thread lacks the digest or a part of it. */
  getDigest: (id: number): string | undefined => digests.get(id)?.copy().digest("hex"),
};

export type BlockWorkerApi = typeof api;

serve(api, { listMoved: (_method, result) => [(result as Verified | undefined)?.memory ?? []].flat() });
