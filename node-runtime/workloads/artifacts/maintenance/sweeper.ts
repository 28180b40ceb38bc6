/** Deletes the blocks that the store has released. Nothing else deletes the last copy of a block. */
import { Mutex } from "../../../common/mutex.ts";
import { StoreError } from "../../../store/errors.ts";
import type { ArtifactContext } from "../context.ts";
import { isListed } from "../blocks/block.ts";
import { keys, put, read, remove, scan, unchanged } from "../layout.ts";
import { transact } from "../transactions.ts";

/** A discarded upload's last writes can arrive after the first deletion, so there is a second one. */
const lateWriteMilliseconds = 60_000;
const retryMilliseconds = 30_000;

export class Sweeper {
  readonly #deps: ArtifactContext;
  /** When each pending record's blocks were first deleted. */
  readonly #deletedAt = new Map<string, number>();
  readonly #mutex = new Mutex();
  /** The blobs that this node has failed to delete, by ID. */
  readonly failures: Map<string, { readonly size: number; readonly retryAt: number }> = new Map();
  /** The size of all blocks that this process has deleted. */
  freedBytes = 0;

  constructor(deps: ArtifactContext) {
    this.#deps = deps;
  }

  /**
   * On the filesystem, a record stays until every member has deleted its copy, including those that are down now.
   * @param isRequested whether an operator waits for the result. Any node then deletes from the bucket, and retries at once
   * @throws StoreError
   */
  run(signal: AbortSignal, isRequested = false): Promise<void> {
    return this.#mutex.runExclusive(() => this.#sweep(signal, isRequested));
  }

  async #sweep(signal: AbortSignal, isRequested: boolean): Promise<void> {
    const { nodeId, rawStore: store, topology, cluster, metrics, log } = this.#deps;
    const { storesOriginals, storage: options } = this.#deps.settings();
    if (options.backend === "s3" ? !cluster.isLeader() && !isRequested : !storesOriginals) {
      this.#deletedAt.clear();
      this.failures.clear();
      return;
    }
    const settled = new Set(this.failures.keys());
    const tryDelete = async (id: string, size = 0): Promise<boolean> => {
      settled.delete(id);
      const failure = this.failures.get(id);
      if (failure !== undefined && performance.now() < failure.retryAt && !isRequested) return false;
      try {
        const isDone = await this.#delete(id);
        this.failures.delete(id);
        return isDone;
      } catch (error) {
        if (error instanceof StoreError) throw error;
        metrics.storageErrors.write.inc();
        const err = (error as Error).cause ?? error;
        if (failure === undefined) log.warn({ err, blob: id }, "deleting a blob failed and will be retried");
        this.failures.set(id, { size, retryAt: performance.now() + retryMilliseconds });
        return false;
      }
    };
    const isComplete = (doneBy: readonly string[]): boolean =>
      !storesOriginals || topology.members.every((member) => doneBy.includes(member.nodeId));
    for await (const { key, suffix: id, value } of scan(store, keys.sweep())) {
      signal.throwIfAborted();
      if (value.doneBy.includes(nodeId) ? !isComplete(value.doneBy) : !(await tryDelete(id, value.size))) continue;
      await transact(store, async (commit) => {
        const current = await read(store, key);
        if (current === undefined) return;
        const doneBy = [...new Set([...current.value.doneBy, nodeId])];
        await commit(
          [isComplete(doneBy) ? remove(key) : put(key, { ...current.value, doneBy })],
          [unchanged(key, current)],
        );
      });
      this.#deletedAt.delete(id);
    }
    for (const id of settled) this.failures.delete(id);
  }

  /** @returns whether this was the second deletion */
  async #delete(id: string): Promise<boolean> {
    const { rawStore, blocks, ownership, metrics } = this.#deps;
    const first = this.#deletedAt.get(id);
    if (first !== undefined && performance.now() - first < lateWriteMilliseconds) return false;
    // After a failover, the new primary may still have a blob that this region had released.
    if (await isListed(rawStore, id)) return true;
    if (!(await ownership.mayDelete(id))) return false;
    await blocks.storage.remove(id, (bytes) => {
      this.freedBytes += bytes;
      metrics.collectedBytes.inc(bytes);
    });
    this.#deletedAt.set(id, first ?? performance.now());
    return first !== undefined;
  }
}
