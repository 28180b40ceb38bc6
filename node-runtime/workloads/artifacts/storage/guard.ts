/** Keeps a node from using block storage that is not its cluster's, and marks the storage that is. */
import { randomBytes } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { Mutex } from "../../../common/mutex.ts";
import { drillKey } from "../../module.ts";
import { keys, put, type StorageRecord, unchanged } from "../layout.ts";
import { hasCode, storageUnavailable } from "../problems.ts";
import { transact } from "../transactions.ts";
import {
  checkStorage,
  holdsContent,
  isRecordedLocation,
  mayUseDirectory,
  readStorageState,
  sampleBlocks,
  type StorageDeps,
  type StorageState,
  type Verdict,
} from "./checks.ts";
import { getBucketLocation, type Marker, readMarker, writeMarker } from "./identity.ts";

const pollMilliseconds = 1_000;
/** A check may list the whole bucket, so repeating a refused one takes at most this share of the time. */
const checkingShare = 0.1;
const markRetryMilliseconds = 10_000;
const maxPredecessors = 8;

export class StorageGuard {
  readonly #deps: StorageDeps;
  readonly #mutex = new Mutex();
  #checking: Promise<Verdict> | undefined;
  #verdict: Verdict | undefined;
  #recheckAt = 0;
  #isMarked = false;
  #markAt = 0;

  constructor(deps: StorageDeps) {
    this.#deps = deps;
  }

  /**
   * Keeps the node unready until it may serve.
   * @throws StoreError, or the reason why the node stops
   */
  async waitUntilUsable(): Promise<void> {
    const { startup, log } = this.#deps;
    let reported: string | undefined;
    for (;;) {
      try {
        await this.requireUsable();
        return;
      } catch (error) {
        if (!hasCode(error, "storage-unavailable")) throw error;
        const { message } = error.cause as Error;
        const reason = this.#verdict === undefined ? `checking the artifact storage: ${message}` : message;
        startup.report(reason);
        if (reason !== reported) log[this.#verdict === undefined ? "warn" : "error"](reason);
        reported = reason;
      }
      await delay(pollMilliseconds, undefined, { signal: startup.signal });
    }
  }

  /**
   * Like {@link requireVerified}, but tolerates the outage of a bucket, unless the content may be elsewhere.
   * @throws ApiProblem, StoreError
   */
  async requireUsable(): Promise<void> {
    const deps = this.#deps;
    try {
      await this.requireVerified();
    } catch (error) {
      const isOutage =
        deps.bucket !== undefined && this.#verdict === undefined && hasCode(error, "storage-unavailable");
      if (!isOutage) throw error;
      if (isRecordedLocation(deps, await readStorageState(deps)) || (await sampleBlocks(deps)).length === 0) return;
      throw error;
    }
    await this.#markIfDue(false);
  }

  /**
   * A success holds for the life of the process.
   * @throws ApiProblem whose cause has the reason; StoreError
   */
  async requireVerified(): Promise<void> {
    const known = performance.now() < this.#recheckAt ? this.#verdict : undefined;
    const verdict = known ?? (await (this.#checking ??= this.#check().finally(() => (this.#checking = undefined))));
    if (verdict.kind !== "refused") return;
    const detail = "the block storage is not this cluster's; the node's log has the cause";
    throw storageUnavailable(detail, new Error(verdict.reason));
  }

  /**
   * Must precede every write of a new block.
   * @throws ApiProblem, StoreError
   */
  async beforeWrite(): Promise<void> {
    await this.requireVerified();
    await this.#markIfDue(true);
  }

  /**
   * Marks the storage of a node that gets no writes.
   * @returns the delay until the next call
   */
  async maintain(): Promise<number> {
    await this.#markIfDue(false);
    return this.#isMarked ? Infinity : markRetryMilliseconds;
  }

  async #check(): Promise<Verdict> {
    const startedAt = performance.now();
    this.#verdict = undefined;
    const verdict = await checkStorage(this.#deps);
    this.#verdict = verdict;
    const pause = (performance.now() - startedAt) / checkingShare;
    this.#recheckAt = verdict.kind === "refused" ? startedAt + pause : Infinity;
    if (verdict.kind === "accepted") this.#deps.log.warn("starting without the missing content, which is given up");
    return verdict;
  }

  /** Never rejects. A full store or a read-only bucket must not stop a node, whose next start checks the content again. */
  async #markIfDue(willWrite: boolean): Promise<void> {
    const isDue = (): boolean => !this.#isMarked && this.#recheckAt === Infinity && performance.now() >= this.#markAt;
    if (!isDue()) return;
    await this.#mutex.runExclusive(async () => {
      try {
        if (isDue()) this.#isMarked = await this.#mark(willWrite);
      } catch (error) {
        const err = (error as Error).cause ?? error;
        if (this.#markAt === 0) this.#deps.log.warn({ err }, "marking the artifact storage failed and will be retried");
        this.#markAt = performance.now() + markRetryMilliseconds;
      }
    });
  }

  /** @returns false if it is too early */
  async #mark(willWrite: boolean): Promise<boolean> {
    const deps = this.#deps;
    const { rawStore, bucket, directory, config } = deps;
    const own = bucket ?? directory;
    if (own === undefined || (await rawStore.get(drillKey)) !== null) return true;
    const isAccepted = this.#verdict?.kind === "accepted";
    const { entries, revision } = await rawStore.range({ prefix: keys.blobs, limit: 1, keysOnly: true });
    // Until its first push, a cluster may use any storage.
    if (entries.length === 0 && !willWrite && (await rawStore.get(keys.storage)) === null) return false;
    return transact(rawStore, async (commit) => {
      const marker = await readMarker(own);
      const state = await readStorageState(deps);
      const previous = state.record?.value;
      const isNew = previous === undefined || state.isInherited;
      if (directory !== undefined && marker !== undefined && !(await mayUseDirectory(deps, state, marker)))
        return false;
      // A member with the content goes first, because its marker says which directories the cluster inherits.
      if (isNew && !isAccepted && !(await holdsContent(deps))) return false;
      const location = getBucketLocation(config());
      const { id, predecessors, lostUpTo } = isNew ? createIdentity(state, marker) : previous;
      // The exemption lets the other members start with their empty directories.
      const exempt = bucket === undefined ? (isAccepted ? revision : lostUpTo) : undefined;
      const record: StorageRecord = {
        // Clones share the bucket of their source, whose marker stays. `ownership.ts` decides who deletes there.
        id: bucket === undefined ? id : (marker?.id ?? id),
        predecessors,
        ...(location !== undefined && { bucket: location }),
        ...(exempt !== undefined && { lostUpTo: exempt }),
      };
      // A new revision of the record ends the validity of `accept_data_loss`.
      if (isNew || isAccepted || !isDeepStrictEqual(record, previous)) {
        await commit(
          [put(keys.storage, record), put(keys.storageConfirmed, true)],
          [unchanged(keys.storage, state.record)],
        );
      }
      if (marker?.id === record.id) return true;
      await writeMarker(own, { id: record.id, ...(marker && { inherited: { at: Date.now(), revision } }) });
      return true;
    });
  }
}

/** A restored cluster gets a new ID, so that its directories are never mistaken for those of its source. */
function createIdentity({ record }: StorageState, marker: Marker | undefined): StorageRecord {
  const earlier = [marker?.id, record?.value.id, ...(record?.value.predecessors ?? [])];
  const predecessors = [...new Set(earlier.filter((id) => id !== undefined))].slice(0, maxPredecessors);
  return { id: randomBytes(16).toString("hex"), predecessors };
}
