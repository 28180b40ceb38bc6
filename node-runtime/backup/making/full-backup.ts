/** Makes one full backup, and says what there is to know of those that are stored. */
import type { ClusterEvent } from "../../cluster/events/event.ts";
import { RevisionCompactedError } from "../../store/errors.ts";
import { isFull } from "../repository/timelines.ts";
import type {
  BackupKind,
  BackupRecord,
  BackupRepository,
  BackupWriter,
  FullBackupLinks,
  StateImage,
  StateSource,
} from "../types.ts";

/** Beginnings of which each found its revision compacted before it came to its end. */
const maximumBeginnings = 5;

interface FullBackupOptions {
  source: Pick<StateSource, "image">;
  repository: Pick<BackupRepository, "writeFull">;
  maker: BackupWriter;
  links?: FullBackupLinks;
  /** Ends it: the image is closed, and what reads it fails. */
  signal: AbortSignal;
  /** Told how many entries have been read. */
  onProgress: (entries: number) => void;
}

/** @throws BackupError, StoreError */
export async function makeFullBackup(options: FullBackupOptions): Promise<BackupRecord> {
  for (let beginning = 1; ; beginning += 1) {
    try {
      return await writeImage(options);
    } catch (error) {
      if (!isCompacted(error) || beginning === maximumBeginnings) throw error;
    }
  }
}

async function writeImage(options: FullBackupOptions): Promise<BackupRecord> {
  const { source, repository, maker, links, signal, onProgress } = options;
  signal.throwIfAborted();
  const began = new Date(maker.now());
  const image = await source.image();
  const close = (): void => {
    image.close().catch(() => undefined);
  };
  signal.addEventListener("abort", close);
  try {
    return await repository.writeFull({ ...counted(image, onProgress), began }, maker, links);
  } finally {
    signal.removeEventListener("abort", close);
    await image.close();
  }
}

function counted(image: StateImage, onProgress: (entries: number) => void): StateImage {
  let entries = 0;
  return {
    revision: image.revision,
    at: image.at,
    async *entries() {
      for await (const page of image.entries()) {
        yield page;
        entries += page.length;
        onProgress(entries);
      }
    },
    close: () => image.close(),
  };
}

function isCompacted(error: unknown): boolean {
  if (error instanceof RevisionCompactedError) return true;
  return error instanceof Error && error.cause instanceof RevisionCompactedError;
}

/** A time that is not ahead of the clock: after a clock that went wrong, nothing would ever be due. */
export function past(time: Date | null, now: Date): Date | null {
  return time !== null && time > now ? null : time;
}

export function countKinds(backups: readonly BackupRecord[]): Record<BackupKind, number> {
  const full = backups.filter(isFull).length;
  return { full, delta: backups.length - full };
}

export function madeEvent({ id, toTime, nodeId, items, sizeBytes }: BackupRecord): ClusterEvent {
  return {
    type: "backup-made",
    id: `backup-made/${id}`,
    at: toTime.toISOString(),
    written_by: nodeId,
    backup: id,
    detail: `${items} keys, ${sizeBytes} bytes stored`,
  };
}
