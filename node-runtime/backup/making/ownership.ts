/**
 * Keeps a copy of a cluster out of the backups of its original. A cluster that was restored has the names and the config of
 * the one that made the backups: where that still runs, both would write into one place, and remove what is the other's.
 */
import type { Store } from "../../store/store.ts";
import { BackupError, TimelineConflictError } from "../errors.ts";
import { clusterTimeline } from "../identity.ts";
import type { BackupMaker, BackupRepository } from "../types.ts";

const renewMilliseconds = 30_000;
/** An owner that has not said anything for so long is gone. */
const silenceMilliseconds = 3 * renewMilliseconds;

interface OwnershipOptions {
  store: Pick<Store, "get" | "txn">;
  repository: Pick<BackupRepository, "ownerOf" | "markOwner" | "place">;
  maker: BackupMaker;
}

export class Ownership {
  readonly #options: OwnershipOptions;
  #claimedAt = Number.NEGATIVE_INFINITY;
  #claiming: Promise<void> | null = null;
  #lost = false;

  constructor(options: OwnershipOptions) {
    this.#options = options;
  }

  /** Whether the place is another cluster's by now. */
  get lost(): boolean {
    return this.#lost;
  }

  /** Says it again now and then. */
  tick(): void {
    if (Math.abs(this.#options.maker.now() - this.#claimedAt) < renewMilliseconds) return;
    this.#claiming ??= this.claim()
      .catch((error: unknown) => {
        // A storage or a store that fails is told by what is to be written there.
        this.#lost = error instanceof TimelineConflictError;
      })
      .finally(() => {
        this.#claiming = null;
      });
  }

  /** Resolves when nothing is said now. */
  async settled(): Promise<void> {
    await this.#claiming;
  }

  /** Says that this cluster makes its backups there. @throws BackupError where another one does */
  async claim(): Promise<void> {
    const { store, repository, maker } = this.#options;
    const now = maker.now();
    this.#claimedAt = now;
    const { id, since } = await clusterTimeline(store, now);
    const found = await repository.ownerOf(maker);
    if (found !== undefined && found.timeline !== id) refuse(found.at, since, now, repository.place);
    await repository.markOwner({ cluster: maker.cluster, system: maker.system, timeline: id, at: new Date(now) });
  }
}

/** Unless the other one was gone before this timeline began, or has gone now. */
function refuse(seen: Date, since: Date, now: number, place: string): void {
  if (seen > since) {
    throw new TimelineConflictError(
      "backup-config",
      `another cluster of this name makes its backups in ${place} (last seen ${seen.toISOString()}), of which this one is a copy: set another backup.storage.prefix here, or stop the other one and remove the folder owners there`,
    );
  }
  if (now - seen.getTime() >= silenceMilliseconds) return;
  throw new BackupError(
    "backup-storage-unavailable",
    `another cluster of this name made its backups in ${place} until ${seen.toISOString()}: this one goes on there when nothing has come of it for ${silenceMilliseconds / 1000} s`,
  );
}
