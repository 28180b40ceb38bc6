/**
 * Decides within seconds whether a collection can be searched after a crash, because its full repair takes as long as its
 * ingestion. A crash loses the end of what Weaviate has written, so the check covers the recent writes completely. A sample
 * of the older documents shows damage of any other kind.
 */
import { getValueRevision, parseReference } from "../../../store/offloaded-store.ts";
import { pagesWithPrefix } from "../../../store/pages.ts";
import type { Entry } from "../../../store/store.ts";
import { documentKey } from "../layout.ts";
import { readStoreRevision } from "../read-barrier.ts";
import type { Collection } from "../types.ts";
import type { WeaviateClient } from "./client.ts";
import { objectsPerCall } from "./object-store.ts";
import { type DocumentDeps, splitShare, toVersionedValue } from "./reconcile.ts";

/** Weaviate buffers the graph's log of one write until the next, however long that takes. */
const newestDocuments = 2 * objectsPerCall;
const sampledDocuments = 300;

/**
 * Repairs the documents that it checks.
 * @param suspects the instances that have crashed
 * @returns false if a replica lacks a document that etcd has offloaded, or if the graph may be split
 */
export async function spotCheck(
  { store, mirror, reconciler }: DocumentDeps,
  collection: Collection,
  suspects: readonly WeaviateClient[],
  signal: AbortSignal,
): Promise<boolean> {
  const { suspectBefore } = mirror;
  await mirror.awaitApplied(suspectBefore, signal);
  let newest: Entry[] = [];
  const sample: Entry[] = [];
  let seen = 0;
  for await (const { entries } of pagesWithPrefix(store, documentKey(collection.uid))) {
    signal.throwIfAborted();
    const earlier = entries.filter((entry) => getValueRevision(entry) <= suspectBefore);
    // Weaviate may not have had these on disk.
    const unsettled = earlier.filter(({ value }) => parseReference(value) === undefined);
    if (unsettled.length > 0) await reconciler.repairDocuments(collection, unsettled.map(toVersionedValue), signal);
    newest = selectNewest([...newest, ...earlier]);
    // Reservoir sampling.
    for (const entry of earlier) {
      const slot = seen < sampledDocuments ? seen : Math.floor(Math.random() * (seen + 1));
      if (slot < sampledDocuments) sample[slot] = entry;
      seen += 1;
    }
  }
  const recent = await reconciler.repairGraph(collection, newest.map(toVersionedValue), signal, suspects);
  const older = sample.filter((entry) => !newest.includes(entry)).map(toVersionedValue);
  const sampled = await reconciler.repairGraph(collection, older, signal, suspects);
  // The offloader writes unsettled documents again too, and those may have been skipped.
  await mirror.awaitApplied(await readStoreRevision(store), signal);
  return recent.missing + sampled.missing === 0 && sampled.unreachable <= splitShare * sampledDocuments;
}

function selectNewest(entries: readonly Entry[]): Entry[] {
  return entries
    .map((entry) => ({ entry, revision: getValueRevision(entry) }))
    .sort((left, right) => right.revision - left.revision)
    .slice(0, newestDocuments)
    .map(({ entry }) => entry);
}
