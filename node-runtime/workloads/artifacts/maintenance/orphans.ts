/**
 * Deletes the blocks that a member has kept through a restore, and that the restored store does not know. They are deleted
 * only from a directory whose marker says that it was inherited, and only if they were there at that time.
 */
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { ignoreMissing } from "../../../common/files.ts";
import type { ArtifactContext } from "../context.ts";
import { isListed } from "../blocks/block.ts";
import type { BlockDirectory } from "../blocks/directory.ts";
import { keys, read } from "../layout.ts";
import { readMarker, writeMarker } from "../storage/identity.ts";

export class OrphanCollector {
  readonly #deps: ArtifactContext;
  readonly #directory: BlockDirectory;
  #hasWarned = false;

  constructor(deps: ArtifactContext, directory: BlockDirectory) {
    this.#deps = deps;
    this.#directory = directory;
  }

  /**
   * @returns the delay until the next call
   * @throws StoreError, errors of the file system
   */
  async run(signal: AbortSignal): Promise<number> {
    const { rawStore, settings, metrics } = this.#deps;
    const { enabled, interval } = settings().collection;
    const { id, inherited } = (await readMarker(this.#directory)) ?? {};
    if (!enabled || id === undefined || inherited === undefined) return interval;
    if (id !== (await read(rawStore, keys.storage))?.value.id || (await this.#isNeeded(inherited))) return interval;
    for await (const blobId of this.#directory.listBlobs(inherited.at)) {
      signal.throwIfAborted();
      // An upload has a record before it has blocks, and lists them before the record goes.
      if ((await rawStore.get(keys.upload(blobId))) !== null || (await isListed(rawStore, blobId))) continue;
      await this.#directory.removeBlob(blobId, (bytes) => {
        metrics.collectedBytes.inc(bytes);
      });
    }
    await writeMarker(this.#directory, { id });
    return interval;
  }

  /** Backups have their own copy of the blocks. Checkpoints and replaced stores do not. */
  async #isNeeded({ at, revision }: { at: number; revision: number }): Promise<boolean> {
    const { config, settings, restorePoints, log } = this.#deps;
    const { recovery, storage } = config();
    if (Date.now() - at < settings().collection.gracePeriod) return true;
    if ((await restorePoints()).oldestCheckpoint < revision) return true;
    for (const parent of [recovery.dir, join(storage.dataDir, "recovery")].filter((path) => path !== undefined)) {
      const name = (await readdir(parent).catch(ignoreMissing))?.find((each) => each.startsWith("replaced-"));
      if (name === undefined) continue;
      const path = join(parent, name);
      if (!this.#hasWarned)
        log.warn({ path }, "blocks from before the restore stay until the replaced data is deleted");
      this.#hasWarned = true;
      return true;
    }
    return false;
  }
}
