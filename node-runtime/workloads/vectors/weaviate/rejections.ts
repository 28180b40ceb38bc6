/**
 * Changes are applied in order, so a document that Weaviate never accepts would block all writes. The leader marks and skips
 * it instead. etcd keeps the document, and the offloader writes it again until it is accepted, replaced or deleted.
 */
import { GrpcError } from "../../../grpc/status.ts";
import { parseReference } from "../../../store/offloaded-store.ts";
import type { Operation } from "../../../store/store.ts";
import type { Collection } from "../types.ts";
import type { WeaviateDeps } from "./deps.ts";
import { readLatest } from "./entries.ts";
import type { Mirror } from "./mirror.ts";
import type { ObjectStore, VersionedValue } from "./object-store.ts";
import { rejectedPrefix } from "./records.ts";

/** Weaviate's errors, by document ID. */
export type Rejections = ReadonlyMap<string, string>;

/** A collection with this many accepts no writes, so that it cannot fill the backlog that all collections share. */
export const maxRejections = 10;

const attemptsPerDocument = 2;

/**
 * Writes the documents that Weaviate accepts, and returns the others.
 * @throws if Weaviate also rejects empty objects, because the documents are then not the cause
 */
export async function putOrReject(
  objects: Pick<ObjectStore, "put" | "probeWrites">,
  collection: Collection,
  documents: readonly VersionedValue[],
): Promise<Rejections> {
  const rejections = new Map<string, string>();
  try {
    await objects.put(collection, documents);
    return rejections;
  } catch {
    await objects.probeWrites(collection);
  }
  let remaining = documents;
  for (let attempt = 0; attempt < attemptsPerDocument && remaining.length > 0; attempt += 1) {
    rejections.clear();
    for (const document of remaining) {
      try {
        await objects.put(collection, [document]);
      } catch (error) {
        // In an outage, each further document could wait for its timeout.
        if (error instanceof GrpcError) await objects.probeWrites(collection);
        rejections.set(document.id, (error as Error).message.slice(0, 500));
      }
    }
    remaining = remaining.filter(({ id }) => rejections.has(id));
    if (remaining.length > 0) await objects.probeWrites(collection);
  }
  return rejections;
}

/** Returns the operations that update the markers after these documents were written or deleted. */
export function planMarkers(
  mirror: Mirror,
  uid: string,
  ids: readonly string[],
  rejections: Rejections = new Map(),
): Operation[] {
  return ids.flatMap((id): Operation[] => {
    const value = rejections.get(id);
    if (mirror.isRejected(uid, id) === (value !== undefined)) return [];
    const key = `${rejectedPrefix}${uid}/${id}`;
    return [value === undefined ? { operation: "delete", key } : { operation: "put", key, value }];
  });
}

/** A marker outlives its document if the history was compacted, or if an earlier release has applied the change. */
export async function planMarkerCleanup({ store, mirror }: WeaviateDeps): Promise<Operation[]> {
  const operations: Operation[] = [];
  for (const [uid, rejections] of mirror.rejected) {
    const documents = Array.from(rejections.keys(), (id) => ({ id }));
    const entries = await readLatest(store, uid, documents);
    const stale = documents.flatMap(({ id }, at) =>
      entries[at] === undefined || parseReference(entries[at].value) !== undefined ? id : [],
    );
    operations.push(...planMarkers(mirror, uid, stale));
  }
  return operations;
}

export function describeRejections(rejections: Rejections, hidesIds = false): string {
  if (hidesIds) return "some documents of the collection cannot be indexed";
  const ids = [...rejections.keys()].slice(0, maxRejections).map((id) => JSON.stringify(id));
  const more = rejections.size > ids.length ? ` and ${rejections.size - ids.length} more` : "";
  const [cause = ""] = rejections.values();
  return `these documents cannot be indexed: ${ids.join(", ")}${more}. Delete them by ID. ${cause}`;
}
