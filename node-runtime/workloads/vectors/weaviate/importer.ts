/** Loads the documents of a restore, or of a single node that has grown into a cluster, into Weaviate. */
import { rm } from "node:fs/promises";
import { setTimeout as delay } from "node:timers/promises";
import { setProgress } from "../../../common/progress.ts";
import { openEmbeddedStore } from "../../../store/embedded/embedded-store.ts";
import { formatReference, importKey } from "../../../store/offloaded-store.ts";
import { pagesWithPrefix } from "../../../store/pages.ts";
import { toChunks } from "../chunks.ts";
import { documentKey, documentsPrefix, parseDocumentKey } from "../layout.ts";
import type { Collection } from "../types.ts";
import { readEntries } from "./entries.ts";
import type { VersionedValue } from "./object-store.ts";
import type { DocumentDeps } from "./reconcile.ts";
import { putOrReject } from "./rejections.ts";

interface ImportOptions extends DocumentDeps {
  /** The embedded store that has the documents. */
  readonly directory: string;
  readonly signal: AbortSignal;
  readonly onProgress: (text: string) => void;
}

/** The cluster serves once every document is verified. The source is kept until Weaviate has replicated and synced them. */
export async function importDocuments(options: ImportOptions): Promise<void> {
  const { store, mirror, pool, cluster, objects, reconciler, settings, log, directory, signal } = options;
  const verify = (): Promise<void> =>
    forEachPage(options, "verified", (collection, documents) =>
      reconciler.repairDocuments(collection, documents, signal),
    );
  if (mirror.importer !== undefined) {
    // The verification moves rejected documents to etcd.
    await forEachPage(options, "written", (collection, documents) => putOrReject(objects, collection, documents));
    await verify();
    await store.txn({ then: [{ operation: "delete", key: importKey }] });
    log.info("imported the documents into Weaviate, and verified them");
  }
  const isReplicated = (): boolean =>
    mirror.pendingMoves === 0 && pool.isComplete && pool.expected.length >= cluster.members().length;
  for (;;) {
    const { outage } = pool;
    await delay(settings().weaviate.offloadAfter, undefined, { signal });
    if (!isReplicated()) continue;
    await verify();
    if (!outage.aborted) break;
  }
  await rm(directory, { recursive: true });
}

/** Skips the documents that have been replaced or deleted since. */
async function forEachPage(
  { store, mirror, directory, signal, onProgress }: ImportOptions,
  action: string,
  work: (collection: Collection, documents: VersionedValue[]) => Promise<unknown>,
): Promise<void> {
  const source = await openEmbeddedStore({ directory });
  let count = 0;
  try {
    for await (const { entries } of pagesWithPrefix(source, documentsPrefix)) {
      const page = entries.map(({ key, value, modRevision }) => ({
        ...parseDocumentKey(key),
        value,
        revision: modRevision,
      }));
      for (const [uid, documents] of Map.groupBy(page, (document) => document.uid)) {
        signal.throwIfAborted();
        const stored = await readEntries(store, uid, documents);
        if (
          documents.some(
            ({ revision, value }, at) => stored[at] && stored[at].value !== formatReference(revision, value),
          )
        ) {
          throw new Error(`${directory} is corrupted; restore again`);
        }
        const current = documents.filter((_, at) => stored[at] !== undefined);
        const collection = mirror.collectionsByUid.get(uid);
        if (collection !== undefined) await work(collection, current);
        // A backup can have documents of a collection that was deleted or created while it ran.
        for (const chunk of toChunks(collection === undefined ? current : [])) {
          await store.txn({ then: chunk.map(({ id }) => ({ operation: "delete", key: documentKey(uid, id) })) });
        }
      }
      onProgress(`${(count += entries.length)} ${action}`);
      setProgress(`documents ${action}`, count);
    }
  } finally {
    await source.close();
  }
}
