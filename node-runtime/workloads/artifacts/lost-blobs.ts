/**
 * The blobs that a read has found to be lost, on any node and with any backend. The registry reports them as absent, so that
 * the next push uploads them again.
 */
import type { WorkloadContext } from "../workload.ts";
import { type BlockRef, type BlockStorage, classOf, isLive } from "./blocks/block.ts";
import {
  type DataClass,
  keys,
  put,
  read,
  readAll,
  type Reader,
  readLocally,
  remove,
  scan,
  unchanged,
} from "./layout.ts";
import { isExpectedHere } from "./placement.ts";

interface LostBlobDeps extends Pick<WorkloadContext, "rawStore" | "cluster" | "config" | "log" | "now"> {
  readonly storage: Pick<BlockStorage, "has">;
}

const refreshMilliseconds = 2_000;
const recheckMilliseconds = 60_000;
const maxCounted = 1_000;

export class LostBlobs {
  readonly #deps: LostBlobDeps;
  readonly #local: Reader;
  /** The IDs that the members have failed to repair (`maintenance/repairer.ts`). */
  #unrepaired: ReadonlySet<string> = new Set();
  /** The number of blobs that reads have found to be lost, up to {@link maxCounted}. */
  count = 0;

  constructor(deps: LostBlobDeps) {
    this.#deps = deps;
    this.#local = readLocally(deps.rawStore);
  }

  /** Never rejects, because the caller is about to report the failed read. */
  async record({ id, hash, size }: BlockRef): Promise<void> {
    const { rawStore, config, log, now } = this.#deps;
    const key = keys.lost(id);
    try {
      if (!isExpectedHere(config(), classOf(id)) || !(await isLive(rawStore, id))) return;
      await rawStore.txn({ compare: [unchanged(key, undefined)], then: [put(key, { hash, size, checkedAt: now() })] });
      this.count ||= 1;
    } catch (error) {
      log.warn({ err: error, blob: id }, "could not record a lost blob");
    }
  }

  /** Whether a block of the blob exists nowhere. */
  async includes(store: Reader, digest: string, dataClass: DataClass): Promise<boolean> {
    if (this.count === 0 && this.#unrepaired.size === 0) return false;
    const id = (await read(store, keys.blob(digest, dataClass)))?.value.id;
    if (id === undefined) return false;
    // A gateway has no replica of the store, and keeps serving from its cache without a quorum.
    return this.#unrepaired.has(id) || (await read(this.#local, keys.lost(id)).catch(() => undefined)) !== undefined;
  }

  /**
   * @returns the delay until the next call
   * @throws StoreError
   */
  async refresh(): Promise<number> {
    const missing = await readAll(this.#local, keys.missing());
    const members = this.#deps.cluster.nodes().filter(({ isMember }) => isMember);
    const blocks = members.flatMap(({ nodeId }) => missing.get(nodeId) ?? []);
    this.#unrepaired = new Set(blocks.flatMap(({ id, isLost }) => (isLost ? [id] : [])));
    this.count = (await this.#local.range({ prefix: keys.lost(), keysOnly: true, limit: maxCounted })).entries.length;
    return refreshMilliseconds;
  }

  /**
   * The leader forgets the blobs that have been pushed again or deleted, and those whose block is back.
   * @returns the delay until the next call
   * @throws ApiProblem, StoreError
   */
  async recheck(signal: AbortSignal): Promise<number> {
    const { rawStore, cluster, storage, now } = this.#deps;
    if (this.count === 0 || !cluster.isLeader()) return refreshMilliseconds;
    for await (const { key, suffix: id, value } of scan(rawStore, keys.lost())) {
      signal.throwIfAborted();
      const isNeeded = await isLive(rawStore, id);
      if (isNeeded && now() - value.checkedAt < recheckMilliseconds) continue;
      const isLost = isNeeded && !(await storage.has({ id, ...value }, true));
      await rawStore.txn({ then: [isLost ? put(key, { ...value, checkedAt: now() }) : remove(key)] });
    }
    return refreshMilliseconds;
  }
}
