/** Creates a full backup, and summarizes stored backups. */
import type { ClusterEvent } from "../../cluster/events/event.ts";
import { RevisionCompactedError } from "../../store/errors.ts";
import type { BackupRepository } from "../repository/repository.ts";
import { isFull } from "../repository/timelines.ts";
import type { BackupKind, BackupRecord, BackupWriter, FullBackupLinks, StateEntry, StateSource } from "../types.ts";

/** Limits the attempts if the revision keeps being compacted before the backup completes. */
const maxAttempts = 5;

interface FullBackupOptions {
  source: Pick<StateSource, "image">;
  repository: Pick<BackupRepository, "writeFull">;
  writer: BackupWriter;
  links?: FullBackupLinks;
  /** Aborting closes the image, so that its reader fails. */
  signal: AbortSignal;
  /** Called with the number of entries read so far. */
  onProgress?: (entries: number) => void;
}

/** @throws BackupError, StoreError */
export async function createFullBackup(options: FullBackupOptions): Promise<BackupRecord> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await writeImage(options);
    } catch (error) {
      if (!isCompacted(error) || attempt === maxAttempts) throw error;
    }
  }
}

async function writeImage(options: FullBackupOptions): Promise<BackupRecord> {
  const { source, repository, writer, links, signal, onProgress } = options;
  signal.throwIfAborted();
  const began = new Date(writer.now());
  const image = await source.image();
  async function* entries(): AsyncGenerator<readonly StateEntry[], void> {
    let count = 0;
    for await (const page of image.entries()) {
      yield page;
      count += page.length;
      onProgress?.(count);
    }
  }
  const close = (): void => {
    image.close().catch(() => undefined);
  };
  signal.addEventListener("abort", close);
  try {
    return await repository.writeFull({ revision: image.revision, at: image.at, began, entries }, writer, links);
  } finally {
    signal.removeEventListener("abort", close);
    await image.close();
  }
}

function isCompacted(error: unknown): boolean {
  if (error instanceof RevisionCompactedError) return true;
  return error instanceof Error && error.cause instanceof RevisionCompactedError;
}

/** Returns null for a time in the future. Otherwise nothing would become due after a clock error. */
export function unlessFuture(time: Date | null, now: Date): Date | null {
  return time !== null && time > now ? null : time;
}

export function countKinds(backups: readonly BackupRecord[]): Record<BackupKind, number> {
  const full = backups.filter(isFull).length;
  return { full, delta: backups.length - full };
}

export function backupCreatedEvent({ id, toTime, nodeId, items, sizeBytes }: BackupRecord): ClusterEvent {
  return {
    type: "backup-made",
    id: `backup-made/${id}`,
    at: toTime.toISOString(),
    written_by: nodeId,
    backup: id,
    detail: `${items} keys, ${sizeBytes} bytes stored`,
  };
}
