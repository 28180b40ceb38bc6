/** Signs download URLs with a key in the store, so that every node and region accepts them. */
import { createHmac, randomBytes, timingSafeEqual } from "node:crypto";
import { ApiProblem } from "../../http/problem.ts";
import type { WorkloadContext } from "../workload.ts";
import { keys, put, read, type Reader, unchanged } from "./layout.ts";
import { transact } from "./transactions.ts";

export interface Grant {
  readonly name: string;
  readonly digest: string;
  readonly version: number;
  /** Seconds since the epoch. */
  readonly expires: number;
}

export class UrlSigner {
  readonly #context: Pick<WorkloadContext, "store" | "now">;

  constructor(context: Pick<WorkloadContext, "store" | "now">) {
    this.#context = context;
  }

  /** @throws StoreError */
  async sign(grant: Grant): Promise<string> {
    const { store } = this.#context;
    const key = await transact(store, async (commit) => {
      const existing = await read(store, keys.signingKey);
      if (existing !== undefined) return existing.value;
      const created = randomBytes(32).toString("base64url");
      await commit([put(keys.signingKey, created)], [unchanged(keys.signingKey, undefined)]);
      return created;
    });
    return computeSignature(key, grant);
  }

  /** @throws ApiProblem, StoreError */
  async verify(store: Reader, grant: Grant, signature: string): Promise<void> {
    const key = (await read(store, keys.signingKey))?.value;
    const [expected, given] = [
      Buffer.from(key === undefined ? "" : computeSignature(key, grant)),
      Buffer.from(signature),
    ];
    if (key === undefined || expected.length !== given.length || !timingSafeEqual(expected, given)) {
      throw new ApiProblem("forbidden", "the signature of the URL is not valid");
    }
    if (grant.expires * 1000 <= this.#context.now()) throw new ApiProblem("forbidden", "the URL has expired");
  }
}

function computeSignature(key: string, { name, digest, version, expires }: Grant): string {
  return createHmac("sha256", key)
    .update(JSON.stringify([name, digest, version, expires]))
    .digest("base64url");
}
