/** Converts the events of a watch to the changes that Weaviate needs. Pure. */
import { getValueRevision, parseReference } from "../../../store/offloaded-store.ts";
import type { WatchEvent } from "../../../store/store.ts";
import { getEventKey, getEventRevision } from "../../../store/watcher.ts";
import { toChunks } from "../chunks.ts";
import { collectionsPrefix, decodeCollection, documentsPrefix, parseDocumentKey } from "../layout.ts";
import type { Collection } from "../types.ts";
import type { VersionedValue } from "./object-store.ts";
import type { Version } from "./objects.ts";
import type { AppliedChanges } from "./offloader.ts";
import { toVersionedValue } from "./reconcile.ts";

/** Writers are acknowledged after about this many changes. */
const eventsPerStep = 200;

/** The net effect of one step on one collection. */
export interface CollectionChanges {
  readonly changes: AppliedChanges;
  /** The last revision of each document that still exists. */
  readonly documents: readonly VersionedValue[];
  /** Of the documents that were written or deleted. */
  readonly ids: readonly string[];
  /** Whether compaction has removed a previous value, so that `changes.obsolete` is incomplete. */
  readonly hasGap: boolean;
}

interface Step {
  readonly events: readonly WatchEvent[];
  /** The last revision that is complete after this step. A transaction can span two steps. */
  readonly revision: number;
}

/** @param revision up to which the events are complete */
export function toSteps(events: readonly WatchEvent[], revision: number): Step[] {
  const chunks = [...toChunks(events.filter(isRelevant), eventsPerStep)];
  return chunks.map((chunk, at) => {
    const next = chunks[at + 1]?.[0];
    return { events: chunk, revision: next === undefined ? revision : getEventRevision(next) - 1 };
  });
}

/** Returns the collections that are new, and not renamed or at the end of their import. */
export function listCreated(events: readonly WatchEvent[]): Collection[] {
  const known = new Set<string>();
  return events.flatMap((event) => {
    if (!getEventKey(event).startsWith(collectionsPrefix)) return [];
    if (event.previous !== null) known.add(decodeCollection(event.previous).uid);
    const collection = event.type === "put" ? decodeCollection(event.entry) : undefined;
    return collection === undefined || known.has(collection.uid) ? [] : collection;
  });
}

function isRelevant(event: WatchEvent): boolean {
  const key = getEventKey(event);
  if (key.startsWith(collectionsPrefix)) return true;
  return (
    key.startsWith(documentsPrefix) && (event.type === "delete" || parseReference(event.entry.value) === undefined)
  );
}

export function describeWritten(documents: readonly VersionedValue[]): Pick<AppliedChanges, "written" | "bytes"> {
  const bytes = documents.reduce((sum, { value }) => sum + value.length, 0);
  return { written: documents.map(({ id, revision }) => ({ id, revision })), bytes };
}

export function summarize(events: readonly WatchEvent[]): CollectionChanges[] {
  const changes = events.filter((event) => getEventKey(event).startsWith(documentsPrefix));
  return Array.from(
    Map.groupBy(changes, (event) => parseDocumentKey(getEventKey(event)).uid),
    ([uid, group]) => {
      const latest = new Map<string, VersionedValue>();
      const obsolete: Version[] = [];
      const ids = new Set<string>();
      let hasGap = false;
      for (const event of group) {
        const { id } = parseDocumentKey(getEventKey(event));
        ids.add(id);
        if (event.previous !== null) obsolete.push({ id, revision: getValueRevision(event.previous) });
        else hasGap ||= event.type === "delete" || event.entry.version > 1;
        if (event.type === "put") latest.set(id, toVersionedValue(event.entry));
        else latest.delete(id);
      }
      const documents = [...latest.values()];
      const since = getEventRevision(group[0] as WatchEvent);
      return { changes: { uid, since, obsolete, ...describeWritten(documents) }, documents, ids: [...ids], hasGap };
    },
  );
}
