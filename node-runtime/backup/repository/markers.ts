/**
 * Small marker objects next to the backups, overwritten in place: the backups' coverage, and the cluster that owns them. A
 * marker that is corrupted or encrypted with a different key counts as absent.
 */
import { checksumOf } from "@quorumkit/schema";
import * as z from "zod";
import { BackupError } from "../errors.ts";
import type { LocationOwner, StateOwner, StoredCoverage } from "../types.ts";
import { readAll, singleChunk } from "./content.ts";
import type { RepositoryContext } from "./location.ts";
import { isLegacy } from "./timelines.ts";

const maxBytes = 4_096;
const common = { format: z.literal(1), cluster: z.string(), system: z.string(), checksum: z.string() };

/** @throws BackupError */
async function write(
  { objectStore, cipher }: RepositoryContext,
  name: string,
  content: Record<string, unknown>,
): Promise<void> {
  const fields = { format: 1, ...content };
  await objectStore.put(
    name,
    cipher.encrypt(singleChunk(Buffer.from(JSON.stringify({ ...fields, checksum: checksumOf(fields) })))),
  );
}

/** @throws BackupError if the object store fails */
async function read<Marker extends { checksum: string }>(
  { objectStore, cipher }: RepositoryContext,
  name: string,
  schema: z.ZodType<Marker>,
): Promise<Marker | undefined> {
  const stored = await objectStore.get(name);
  if (stored === undefined) return undefined;
  try {
    const { data } = schema.safeParse(JSON.parse((await readAll(cipher.decrypt(stored), maxBytes)).toString()));
    return data !== undefined && checksumOf({ ...data, checksum: undefined }) === data.checksum ? data : undefined;
  } catch (error) {
    if (error instanceof BackupError) throw error;
    return undefined;
  }
}

/** Each timeline has its own marker, so that it can be restored up to its end after a later timeline has started. */
function coverageName(timeline: string): string {
  return isLegacy(timeline) ? "covered" : `covered-${timeline}`;
}

const coverageSchema = z.object({
  ...common,
  stored_revision: z.int().nonnegative(),
  revision: z.int().nonnegative(),
  at: z.iso.datetime(),
});

/** Rewritten in each round without changes, so that an idle cluster can also be restored to any time. */
export function writeCoverage(source: RepositoryContext, coverage: StoredCoverage): Promise<void> {
  const { cluster, system, timeline, storedRevision, revision, at } = coverage;
  return write(source, coverageName(timeline), {
    cluster,
    system,
    stored_revision: storedRevision,
    revision,
    at: at.toISOString(),
  });
}

/** Without a marker, the backup records determine the coverage, which never overstates it. */
export async function readCoverage(source: RepositoryContext, timeline: string): Promise<StoredCoverage | undefined> {
  const marker = await read(source, coverageName(timeline), coverageSchema);
  if (marker === undefined) return undefined;
  const { cluster, system, stored_revision: storedRevision, revision, at } = marker;
  return { cluster, system, timeline, storedRevision, revision, at: new Date(at) };
}

const ownerSchema = z.object({ ...common, life: z.string(), at: z.iso.datetime() });

/** Clusters with different names may share a location. */
function ownerName({ cluster, system }: StateOwner): string {
  return `owners/${encodeURIComponent(cluster)}.${system}`;
}

export function writeOwner(source: RepositoryContext, { cluster, system, timeline, at }: LocationOwner): Promise<void> {
  return write(source, ownerName({ cluster, system }), { cluster, system, life: timeline, at: at.toISOString() });
}

export async function readOwner(source: RepositoryContext, owner: StateOwner): Promise<LocationOwner | undefined> {
  const marker = await read(source, ownerName(owner), ownerSchema);
  return marker && { cluster: marker.cluster, system: marker.system, timeline: marker.life, at: new Date(marker.at) };
}
