/** Reads a restore point: the full backup, merged with the changes after it. */
import { createHash } from "node:crypto";
import { compareKeys } from "../../store/keys.ts";
import type { BackupRecord, RestoredState, RestorePoint, StateChange, StateEntry } from "../types.ts";
import { corruptionError, readContent } from "./content.ts";
import { decodeChange, decodeEntry, toPages } from "./lines.ts";
import type { RepositoryContext } from "./location.ts";
import { StateDigest, StateOrderError } from "./state-digest.ts";

/** Reads the changes immediately, and the full backup during iteration. @throws BackupError */
export async function readRestorePoint(source: RepositoryContext, point: RestorePoint): Promise<RestoredState> {
  const changes = new CollapsedChanges(point.full.toRevision);
  for (const delta of point.deltas) {
    for await (const change of readChanges(source, delta)) {
      if (change.revision <= point.revision) changes.apply(change);
    }
  }
  return { point, entries: () => toPages(changes.merge(readEntries(source, point.full))) };
}

/** The final value of each changed key, or null if it was deleted. Held in memory. */
class CollapsedChanges {
  readonly #values = new Map<string, string | null>();
  #revision: number;

  /** @param revision the base revision that the changes follow */
  constructor(revision: number) {
    this.#revision = revision;
  }

  /** The last applied revision. */
  get revision(): number {
    return this.#revision;
  }

  /** Skips revisions that were already applied, because deltas may overlap. */
  apply(change: StateChange): void {
    if (change.revision <= this.#revision) return;
    this.#revision = change.revision;
    for (const { key, value } of change.changes) this.#values.set(key, value);
  }

  /** Yields the state after the changes. @param entries the state before them, ascending by key */
  async *merge(entries: AsyncIterable<StateEntry>): AsyncGenerator<StateEntry> {
    const changed = [...this.#values.keys()].sort(compareKeys);
    let next = 0;
    for await (const entry of entries) {
      let key = changed[next];
      while (key !== undefined && compareKeys(key, entry.key) < 0) {
        yield* this.#entry(key);
        next += 1;
        key = changed[next];
      }
      if (key === entry.key) {
        yield* this.#entry(key);
        next += 1;
      } else {
        yield entry;
      }
    }
    for (const key of changed.slice(next)) yield* this.#entry(key);
  }

  *#entry(key: string): Generator<StateEntry> {
    const value = this.#values.get(key);
    if (typeof value === "string") yield { key, value };
  }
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
