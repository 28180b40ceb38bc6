/** Inspects a backup location without its key. */
import { TimeoutObjectStore } from "../../object-store/timeout-store.ts";
import { openObjectStore } from "./open.ts";
import type { RepositorySettings } from "./location.ts";
import { parseRecordId } from "./record.ts";

export interface LocationSurvey {
  /** For messages: a directory, or `s3://bucket/prefix`. */
  readonly location: string;
  /** Ids of the full backups, sorted by date. */
  readonly fullBackups: readonly string[];
}

/**
 * Writes nothing.
 * @throws BackupError
 */
export async function surveyLocation(
  settings: Pick<RepositorySettings, "storage" | "options" | "defaults">,
): Promise<LocationSurvey> {
  await using store = new TimeoutObjectStore(await openObjectStore({ ...settings, create: false }));
  // This follows a redirect to the bucket's region.
  await store.prepare(false);
  const ids = (await store.list("full")).flatMap(({ name }) => /^full\/(.+)\.json$/.exec(name)?.[1] ?? []);
  return { location: store.description, fullBackups: ids.filter((id) => parseRecordId(id) !== undefined).sort() };
}
