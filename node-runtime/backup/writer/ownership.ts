/**
 * Keeps a restored copy of a cluster out of the original's backups. The copy has the same names and config, so if the
 * original is still running, both would write to one location and delete each other's backups.
 */
import type { Store } from "../../store/store.ts";
import type { BackupRepository } from "../repository/repository.ts";
import { BackupError, TimelineConflictError } from "../errors.ts";
import { ensureTimeline } from "../identity.ts";
import type { BackupAuthor } from "../types.ts";

const renewMilliseconds = 30_000;
/** A claim expires if it is not renewed for this long. */
const claimTtlMilliseconds = 3 * renewMilliseconds;

interface OwnershipOptions {
  store: Pick<Store, "get" | "txn">;
  repository: Pick<BackupRepository, "getOwner" | "markOwner" | "location">;
  /** The path of the location's options, for messages. Default: `backup.storage`. */
  optionsPath?: string;
  author: BackupAuthor;
}

export class Ownership {
  readonly #options: OwnershipOptions;
  #claimedAt = Number.NEGATIVE_INFINITY;
  #claiming: Promise<void> | null = null;
  #lost = false;

  constructor(options: OwnershipOptions) {
    this.#options = options;
  }

  /** Whether a different cluster now owns the location. */
  get lost(): boolean {
    return this.#lost;
  }

  /** Renews the claim periodically. */
  tick(): void {
    if (Math.abs(this.#options.author.now() - this.#claimedAt) < renewMilliseconds) return;
    this.#claiming ??= this.claim()
      .catch((error: unknown) => {
        // Storage and store failures are reported by the backup writes that hit them.
        this.#lost = error instanceof TimelineConflictError;
      })
      .finally(() => {
        this.#claiming = null;
      });
  }

  /** Resolves when no claim is in flight. */
  async settled(): Promise<void> {
    await this.#claiming;
  }

  /**
   * Claims the location for this cluster.
   * @throws BackupError if a different cluster owns it
   */
  async claim(): Promise<void> {
    const { repository, author } = this.#options;
    const now = author.now();
    this.#claimedAt = now;
    const timeline = await requireClaimable(this.#options, now);
    await repository.markOwner({ cluster: author.cluster, system: author.system, timeline, at: new Date(now) });
  }
}

/**
 * Writes nothing to the location.
 * @returns the cluster's timeline
 * @throws BackupError if a different cluster owns the location
 */
export async function requireClaimable(
  { store, repository, author, optionsPath = "backup.storage" }: OwnershipOptions,
  now = author.now(),
): Promise<string> {
  const { id, since } = await ensureTimeline(store, now);
  const found = await repository.getOwner(author);
  if (found !== undefined && found.timeline !== id)
    assertClaimExpired(found.at, since, now, repository.location, optionsPath);
  return id;
}

/** Throws unless the other cluster's claim predates this timeline and has expired. */
function assertClaimExpired(lastSeen: Date, since: Date, now: number, location: string, optionsPath: string): void {
  if (lastSeen > since) {
    throw new TimelineConflictError(
      "backup-config",
      `this cluster is a copy of another cluster with the same name, which writes its backups to ${location} (last seen ${lastSeen.toISOString()}): set a different ${optionsPath}.prefix here, or stop the other cluster and delete the folder owners there`,
    );
  }
  if (now - lastSeen.getTime() >= claimTtlMilliseconds) return;
  throw new BackupError(
    "backup-storage-unavailable",
    `another cluster with the same name wrote backups to ${location} until ${lastSeen.toISOString()}: this cluster will start writing there once the other has been inactive for ${claimTtlMilliseconds / 1000} s`,
  );
}
