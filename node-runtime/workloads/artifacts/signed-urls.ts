/** Signs download URLs with a key in the store, so that every node and region accepts them. */
import { createHmac, timingSafeEqual } from "node:crypto";
import { ApiProblem } from "../../http/problem.ts";
import type { WorkloadContext } from "../workload.ts";
import { keys, read, type Reader } from "./layout.ts";
import { ensureRandom } from "./transactions.ts";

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
    return computeSignature(await ensureRandom(this.#context.store, keys.signingKey), grant);
  }

  /** @throws ApiProblem, StoreError */
  async verify(store: Reader, grant: Grant, signature: string): Promise<void> {
    const key = (await read(store, keys.signingKey))?.value;
    const expected = Buffer.from(key === undefined ? "" : computeSignature(key, grant));
    const given = Buffer.from(signature);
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
