/** Reserves free space for a node whose data shares a disk with its backups. Backups may fail; the node's writes must not. */
import { stat, statfs } from "node:fs/promises";
import { formatSize } from "../../common/format-size.ts";
import { BackupError } from "../errors.ts";

/** The reserve is a tenth of the disk, up to this limit. etcd alone preallocates 64 MB of WAL at a time. */
const maxReservedBytes = 1024 ** 3;
const reservedFraction = 0.1;
/** Free space is rechecked after this many bytes, because the node is writing too. */
const stepBytes = 8 * 1024 ** 2;

/** Guards the reserve while one file is written. */
export class DiskReserve {
  readonly #folder: string;
  readonly #dataDirectory: string | undefined;
  #granted = 0;

  constructor(folder: string, dataDirectory: string | undefined) {
    this.#folder = folder;
    this.#dataDirectory = dataDirectory;
  }

  /**
   * Call it before writing `bytes`.
   * @throws BackupError backup-storage-full
   */
  async take(bytes: number): Promise<void> {
    if (this.#granted < bytes) this.#granted = await this.#grant(bytes);
    this.#granted -= bytes;
  }

  async #grant(bytes: number): Promise<number> {
    if (this.#dataDirectory === undefined || !(await isSameDisk(this.#folder, this.#dataDirectory))) return Infinity;
    const { bavail, bsize, blocks } = await statfs(this.#folder);
    const free = bavail * bsize;
    const reserved = Math.min(maxReservedBytes, blocks * bsize * reservedFraction);
    if (free - reserved >= bytes) return Math.min(free - reserved, Math.max(stepBytes, bytes));
    throw new BackupError(
      "backup-storage-full",
      `the backup directory ${this.#folder} shares a disk with the data directory ${this.#dataDirectory}. The disk has ${formatSize(free)} free, and ${formatSize(reserved)} is reserved for the node: free disk space, use a different disk (backup.storage.path, or recovery.dir for checkpoints), or lower recovery.max_checkpoints`,
    );
  }
}

export async function isSameDisk(one: string, other: string): Promise<boolean> {
  const [left, right] = await Promise.all([one, other].map((path) => stat(path).catch(() => undefined)));
  return left !== undefined && left.dev === right?.dev;
}
