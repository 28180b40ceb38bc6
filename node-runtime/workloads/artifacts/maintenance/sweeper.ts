/** Deletes the blocks that the store has released. Nothing else deletes the last copy of a block. */
import type { ArtifactContext } from "../context.ts";
import { isListed } from "../blocks/block.ts";
import { keys, put, read, remove, scan, unchanged } from "../layout.ts";
import { transact } from "../transactions.ts";

/** A discarded upload's last writes can arrive after the first deletion, so there is a second one. */
const lateWriteMilliseconds = 60_000;

export class Sweeper {
  readonly #deps: ArtifactContext;
  /** When each pending record's blocks were first deleted. */
  readonly #deletedAt = new Map<string, number>();

  constructor(deps: ArtifactContext) {
    this.#deps = deps;
  }

  /** On the filesystem, a record stays until every member has deleted its copy, including those that are down now. */
  async run(signal: AbortSignal): Promise<void> {
    const { nodeId, rawStore: store, topology, cluster } = this.#deps;
    const { storesOriginals, storage: options } = this.#deps.settings();
    if (options.backend === "s3" ? !cluster.isLeader() : !storesOriginals) {
      this.#deletedAt.clear();
      return;
    }
    const isComplete = (doneBy: readonly string[]): boolean =>
      !storesOriginals || topology.members.every((member) => doneBy.includes(member.nodeId));
    for await (const { key, suffix: id, value } of scan(store, keys.sweep())) {
      signal.throwIfAborted();
      if (value.doneBy.includes(nodeId) ? !isComplete(value.doneBy) : !(await this.#delete(id))) continue;
      await transact(store, async (commit) => {
        const current = await read(store, key);
        if (current === undefined) return;
        const doneBy = [...new Set([...current.value.doneBy, nodeId])];
        await commit([isComplete(doneBy) ? remove(key) : put(key, { doneBy })], [unchanged(key, current)]);
      });
      this.#deletedAt.delete(id);
    }
  }

  /** @returns whether this was the second deletion */
  async #delete(id: string): Promise<boolean> {
    const { rawStore, blocks, ownership, metrics } = this.#deps;
    const first = this.#deletedAt.get(id);
    if (first !== undefined && performance.now() - first < lateWriteMilliseconds) return false;
    // After a failover, the new primary may still have a blob that this region had released.
    if (await isListed(rawStore, id)) return true;
    if (!(await ownership.mayDelete(id))) return false;
    await blocks.storage
      .remove(id, () => undefined)
      .catch((error: unknown) => {
        metrics.storageErrors.write.inc();
        throw error;
      });
    this.#deletedAt.set(id, first ?? performance.now());
    return first !== undefined;
  }
}
