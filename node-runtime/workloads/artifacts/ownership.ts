/**
 * Decides which blobs in the bucket this cluster may delete. A restored cluster knows the blobs of its source, which may
 * still run. It therefore gets a new identity, and deletes only its own uploads until an operator makes it the owner.
 */
import { hash, randomBytes } from "node:crypto";
import type { WorkloadContext } from "../workload.ts";
import { createId } from "./blocks/block.ts";
import type { Bucket } from "./blocks/bucket.ts";
import { type DataClass, keys, put, read, unchanged } from "./layout.ts";

interface OwnershipDeps extends Pick<WorkloadContext, "store" | "rawStore" | "isRestored"> {
  /** Undefined with the backend filesystem, where a restore copies the blocks. */
  readonly bucket: Pick<Bucket, "readOwner" | "writeOwner"> | undefined;
}

interface OwnershipState {
  readonly isOwner: boolean;
  /** Part of the IDs of this cluster's uploads. It changes with the owner, which may have inherited the earlier uploads. */
  readonly tag: string;
}

/** The default owner, and the identity of all clusters that were never restored. They do not know each other's blobs. */
const original = "original";
const cacheMilliseconds = 10_000;

export class BucketOwnership {
  readonly #deps: OwnershipDeps;
  #isIdentified = false;
  #cached: { state: OwnershipState; until: number } | undefined;

  constructor(deps: OwnershipDeps) {
    this.#deps = deps;
  }

  /**
   * Replaces the identity that a restore has copied from the source. Idempotent.
   * @throws ApiProblem, StoreError
   */
  async ensureIdentity(): Promise<void> {
    if (!(await this.#needsIdentity())) return;
    await this.#deps.store.txn({
      compare: [unchanged(keys.identified, undefined)],
      then: [put(keys.identity, randomBytes(16).toString("hex")), put(keys.identified, true)],
    });
  }

  /**
   * A standby region has the identity of its primary, even if the region was once restored.
   * @throws StoreError
   */
  async followPrimary(): Promise<void> {
    if (await this.#needsIdentity()) await this.#deps.rawStore.txn({ then: [put(keys.identified, true)] });
  }

  async isOwner(): Promise<boolean> {
    return (await this.#getState()).isOwner;
  }

  async createId(dataClass: DataClass): Promise<string> {
    return createId(dataClass, (await this.#getState()).tag);
  }

  /** Whether this cluster, and no other, deletes the blob. It may lag behind a change of owner. */
  async owns(id: string): Promise<boolean> {
    return includes(await this.#getState(), id);
  }

  /** Like {@link owns}, but confirmed by the bucket. */
  async mayDelete(id: string): Promise<boolean> {
    return (await this.owns(id)) && includes(await this.#readState(), id);
  }

  /** Makes this cluster the owner, which also stops the previous owner's deletions. Idempotent. */
  async adopt(): Promise<void> {
    await this.#deps.bucket?.writeOwner(await this.#readIdentity());
    await this.#readState();
  }

  async #needsIdentity(): Promise<boolean> {
    const { rawStore, isRestored } = this.#deps;
    this.#isIdentified ||= !(await isRestored()) || (await rawStore.get(keys.identified)) !== null;
    return !this.#isIdentified;
  }

  async #readIdentity(): Promise<string> {
    await this.ensureIdentity();
    return (await read(this.#deps.rawStore, keys.identity))?.value ?? original;
  }

  async #getState(): Promise<OwnershipState> {
    const cached = this.#cached;
    return cached !== undefined && performance.now() < cached.until ? cached.state : this.#readState();
  }

  async #readState(): Promise<OwnershipState> {
    const { bucket } = this.#deps;
    if (bucket === undefined) return { isOwner: true, tag: "" };
    const [identity, owner = original] = await Promise.all([this.#readIdentity(), bucket.readOwner()]);
    const state = { isOwner: identity === owner, tag: hash("sha256", `${identity} ${owner}`).slice(0, 12) };
    this.#cached = { state, until: performance.now() + cacheMilliseconds };
    return state;
  }
}

function includes({ isOwner, tag }: OwnershipState, id: string): boolean {
  return isOwner || id.includes(`${tag}-`);
}
