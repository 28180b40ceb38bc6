/** Reads a restore point: the full backup, merged with the changes after it. */
import { createHash } from "node:crypto";
import type { BackupRecord, RestoredState, RestorePoint, StateChange, StateEntry } from "../types.ts";
import { CollapsedChanges } from "./collapsed-changes.ts";
import { corruptionError, readContent } from "./content.ts";
import { decodeChange, decodeEntry, toPages } from "./lines.ts";
import type { RepositoryContext } from "./location.ts";
import { StateDigest, StateOrderError } from "./state-digest.ts";

/**
 * Reads the changes immediately, and the full backup during iteration.
 * @throws BackupError
 */
export async function readRestorePoint(
  source: RepositoryContext,
  point: RestorePoint,
  scratchDirectory?: string,
): Promise<RestoredState> {
  const changes = new CollapsedChanges(scratchDirectory);
  let applied = point.full.toRevision;
  for (const delta of point.deltas) {
    for await (const change of readChanges(source, delta)) {
      // Deltas may overlap.
      if (change.revision <= applied || change.revision > point.revision) continue;
      applied = change.revision;
      await changes.apply(change.changes);
    }
  }
  return { point, entries: () => toPages(changes.merge(readEntries(source, point.full))) };
}

/** @throws BackupError backup-damaged if the content does not match the record */
async function* readEntries(source: RepositoryContext, record: BackupRecord): AsyncGenerator<StateEntry> {
  const digest = new StateDigest();
  for await (const lines of readContent(source, record)) {
    for (const line of lines) {
      const entry = decodeLine(record, line, decodeEntry);
      try {
        digest.add(entry);
      } catch (error) {
        if (error instanceof StateOrderError) throw corruptionError(record.id, error.message, error);
        throw error;
      }
      yield entry;
    }
  }
  verifyContent(record, digest.items, digest.finish());
}

/** @throws BackupError backup-damaged if the content does not match the record */
export async function* readChanges(source: RepositoryContext, record: BackupRecord): AsyncGenerator<StateChange> {
  const digest = createHash("sha256");
  let items = 0;
  let previous = record.fromRevision - 1;
  for await (const lines of readContent(source, record, digest)) {
    for (const line of lines) {
      const change = decodeLine(record, line, decodeChange);
      if (change.revision <= previous || change.revision > record.toRevision) {
        throw corruptionError(record.id, `revision ${change.revision} is out of order`);
      }
      previous = change.revision;
      items += 1;
      yield change;
    }
  }
  verifyContent(record, items, digest.digest("hex"));
}

function decodeLine<Line>(record: BackupRecord, line: string, decode: (line: string) => Line): Line {
  try {
    return decode(line);
  } catch (error) {
    throw corruptionError(record.id, "its content has a line in an unknown format", error);
  }
}

function verifyContent(record: BackupRecord, items: number, digest: string): void {
  if (items !== record.items)
    throw corruptionError(record.id, `it has ${items} items, but its record lists ${record.items}`);
  if (digest !== record.digest)
    throw corruptionError(record.id, "its content does not match the checksum in its record");
}
