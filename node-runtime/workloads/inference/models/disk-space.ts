/** Publishes the free disk space for models, so that all nodes agree on where copies go. */
import { statfs } from "node:fs/promises";
import { dirname } from "node:path";
import * as z from "zod";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import { PrefixMirror } from "../../../cluster/prefix-mirror.ts";
import type { BackendId, InferenceContext } from "../types.ts";
import type { LocalBackend } from "./fleet-watch.ts";

const prefix = "inference/room/";
const recordSchema = z.object({ free_bytes: z.number() });

/** Space to keep free, because the node's store may be on the same disk. */
export const reservedBytes = 1024 ** 3;

/** Free space is rounded down to this step, to avoid constant writes. */
const stepBytes = 512 * 1024 ** 2;

/** Returns the free bytes on a directory's file system. The directory need not exist yet. */
export async function freeBytes(directory: string): Promise<number> {
  try {
    const { bavail, bsize } = await statfs(directory);
    return bavail * bsize;
  } catch (error) {
    const parent = dirname(directory);
    if (parent === directory || (error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    return freeBytes(parent);
  }
}

interface DiskSpaceOptions extends Pick<InferenceContext, "store" | "log"> {
  localBackends: () => readonly LocalBackend[];
  /** Replaced in tests. */
  measure?: (directory: string) => Promise<number>;
}

export class DiskSpaceTracker extends PrefixMirror<number> {
  readonly #options: DiskSpaceOptions;
  readonly #published = new Map<BackendId, string>();

  constructor(options: DiskSpaceOptions) {
    const { store, log } = options;
    super({
      store,
      prefix,
      parse: (text) => recordSchema.safeParse(parseJson(text)).data?.free_bytes,
      onError: (error) => {
        log.debug({ reason: (error as Error).message }, "cannot watch the free disk space of other nodes; retrying");
      },
      autoStart: false,
    });
    this.#options = options;
  }

  /**
   * Publishes the changed values of the local backends.
   * @throws store errors
   */
  async announce(): Promise<void> {
    const { store, localBackends, measure = freeBytes } = this.#options;
    for (const { id, modelsDirectory } of localBackends()) {
      if (modelsDirectory === null) continue;
      const free = Math.floor((await measure(modelsDirectory)) / stepBytes) * stepBytes;
      const value = JSON.stringify({ free_bytes: free });
      if (this.#published.get(id) === value) continue;
      await store.txn({ then: [{ operation: "put", key: prefix + id, value }] });
      this.#published.set(id, value);
    }
  }

  /** Returns whether a model fits on a backend. Assumes that it does if the free space is unknown. */
  fits(id: BackendId, bytes: number): boolean {
    const free = this.values.get(id)?.value;
    return free === undefined || free - bytes >= reservedBytes;
  }
}
