/** Finds backups that delete markers hide in a versioned bucket, and the time from which they can be restored. */
import { BackupError } from "../errors.ts";
import type { ObjectVersion, ObjectStore } from "../../object-store/object-store.ts";

/** Deletions that are at most this much older count as part of the same incident. */
const incidentMilliseconds = 3_600_000;

/** Returns advice for an error message, or undefined if nothing was deleted or the storage does not list versions. */
export async function deletionAdvice(store: ObjectStore): Promise<string | undefined> {
  const listings: (readonly ObjectVersion[])[] = [];
  try {
    for (const start of ["key", "full/", "delta/", "datasets/"])
      listings.push((await store.listVersions?.(start)) ?? []);
  } catch (error) {
    if (error instanceof BackupError) return undefined;
    throw error;
  }
  const time = timeBeforeDeletions(listings.flat())?.toISOString();
  if (time === undefined) return undefined;
  return `objects were deleted, but the bucket still has their versions behind delete markers. To read it as it was just before the deletions, pass --versions-at ${time} (CLI) or set restore.versions_at: "${time}" (spec)`;
}

/**
 * Retention leaves delete markers too, so the oldest marker is far too early. Retention never deletes the key, the newest
 * full backup or a later backup: the first deletion of one of those identifies the incident.
 */
export function timeBeforeDeletions(versions: readonly ObjectVersion[]): Date | undefined {
  const relevant = versions.filter(({ name }) => name === "key" || /^(full|delta|datasets)\//.test(name));
  const objects = [...Map.groupBy(relevant, ({ name }) => name)].map(([name, history]) => {
    const writtenAt = latest(history.filter(({ isDeleteMarker }) => !isDeleteMarker).map(({ time }) => time));
    const markers = history.filter(({ isDeleteMarker, time }) => isDeleteMarker && time >= writtenAt);
    // A marker whose versions have expired hides nothing.
    const hidden = Number.isFinite(writtenAt) && markers.some(({ isLatest }) => isLatest);
    return { name, writtenAt, deletedAt: hidden ? earliest(markers.map(({ time }) => time)) : Infinity };
  });
  const records = objects.filter(({ name }) => name.endsWith(".json"));
  const newestFull = latest(records.filter(({ name }) => name.startsWith("full/")).map(({ writtenAt }) => writtenAt));
  if (!Number.isFinite(newestFull)) return undefined;
  const current = records.filter(({ writtenAt }) => writtenAt >= newestFull);
  const needed = new Set(["key", ...current.flatMap(({ name }) => [name, name.replace(/json$/, "data")])]);
  const incident = earliest(objects.filter(({ name }) => needed.has(name)).map(({ deletedAt }) => deletedAt));
  if (!Number.isFinite(incident)) return undefined;
  // Older backups may have been deleted first. Go back to include them, but not so far that a write is lost.
  const lastWrite = latest(objects.map(({ writtenAt }) => writtenAt).filter((time) => time <= incident));
  const limit = Math.max(lastWrite, incident - incidentMilliseconds);
  const deletions = objects.map(({ deletedAt }) => deletedAt).filter((time) => time > limit);
  return new Date(Math.min(incident, earliest(deletions)) - 1);
}

// Not Math.max(...times): a bucket can have more versions than a call can have arguments.
const latest = (times: readonly number[]): number => times.reduce((a, b) => Math.max(a, b), -Infinity);
const earliest = (times: readonly number[]): number => times.reduce((a, b) => Math.min(a, b), Infinity);
