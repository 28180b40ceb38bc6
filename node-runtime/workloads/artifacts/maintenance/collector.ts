/** Garbage collection. It changes only the store; `sweeper.ts` then deletes the blocks. */
import * as z from "zod";
import { Mutex } from "../../../common/mutex.ts";
import { getPrefixEnd } from "../../../store/keys.ts";
import type { Store } from "../../../store/store.ts";
import type { ArtifactContext } from "../context.ts";
import { removeManifest } from "../catalog.ts";
import { discardBlocks, type GarbageRecord, type Key, keys, type LinkRecord, put, read, readAll } from "../layout.ts";
import { remove, scan, type Stored, unchanged } from "../layout.ts";
import type { Links } from "../links.ts";
import { type Commit, ensureRandom } from "../transactions.ts";
import type { Uploads } from "../uploads.ts";
import { findUnreachable } from "./reachability.ts";

interface CollectorDeps extends ArtifactContext {
  readonly links: Links;
  readonly uploads: Uploads;
}

export const collectionReport = z.object({
  expired_uploads: z.int(),
  deleted_manifests: z.int(),
  unlinked_blobs: z.int(),
  released_blobs: z.int(),
  released_bytes: z.int(),
  waiting_blobs: z.int().describe("Deleted blobs that the grace period or a restore point still holds"),
  inherited_blobs: z.int().describe("Deleted blobs that stay because this cluster does not own the bucket"),
});
type CollectionReport = z.output<typeof collectionReport>;

/** A repository's lock is released after this many changes, so that pushes do not wait for long. */
const changesPerLock = 200;

/** Each lock needs a new plan, which reads the whole repository. A change costs about as much as planning this many links. */
const linksPerChange = 50;
const inheritedWarning =
  "deleted blobs stay in the bucket because another cluster owns it; if this cluster has replaced that one, take ownership with POST /api/v1/artifacts/-/ownership";

export class Collector {
  readonly #deps: CollectorDeps;
  readonly #mutex = new Mutex();

  constructor(deps: CollectorDeps) {
    this.#deps = deps;
  }

  /**
   * Safe to run on several nodes at once.
   * @throws ApiProblem, StoreError
   */
  run(signal: AbortSignal): Promise<CollectionReport> {
    return this.#mutex.runExclusive(async () => {
      const { store, rawStore, outOfStep, log, now } = this.#deps;
      const report: CollectionReport = {
        expired_uploads: 0,
        deleted_manifests: 0,
        unlinked_blobs: 0,
        released_blobs: 0,
        released_bytes: 0,
        waiting_blobs: 0,
        inherited_blobs: 0,
      };
      // A standby region follows the primary's decisions, and a skewed clock must not end grace periods.
      if (!outOfStep()) {
        await this.#expireUploads(report);
        for await (const name of listLinkedRepositories(store)) {
          // Most repositories have no garbage, and finding that out needs no lock.
          const { steps } = await this.#plan(name, report);
          while (steps.length > 0 && (await this.#collect(name, report))) signal.throwIfAborted();
          signal.throwIfAborted();
        }
        await this.#release(keys.garbage(), store, report, signal);
      }
      await this.#release(keys.localGarbage(), rawStore, report, signal);
      await rawStore.txn({ then: [put(keys.collectedAt, now())] });
      if (report.inherited_blobs > 0) log.warn({ blobs: report.inherited_blobs }, inheritedWarning);
      return report;
    });
  }

  async #expireUploads(report: CollectionReport): Promise<void> {
    const { store, uploads, settings, now } = this.#deps;
    const epoch = await ensureRandom(store, keys.epoch);
    for await (const upload of scan(store, keys.upload())) {
      const { key, suffix: id, value, revision } = upload;
      let isExpired = false;
      if (value.epoch !== epoch) {
        // It may have become a blob after the restore point, which newer backups then still need.
        const then = [remove(key), put(keys.garbage(id), { size: value.size, deletedAt: now() })];
        isExpired = (await store.txn({ compare: [unchanged(key, upload)], then })).succeeded;
      } else if (now() - value.touchedAt >= settings().collection.uploadTtl) {
        isExpired = await uploads.discard({ id, revision });
      }
      report.expired_uploads += Number(isExpired);
    }
  }

  /** @returns whether anything was changed, in which case there may be more */
  async #collect(name: string, report: CollectionReport): Promise<boolean> {
    return this.#deps.locks.update(name, async (commit) => {
      const { steps, linkCount } = await this.#plan(name, report);
      const limit = Math.max(changesPerLock, Math.ceil(linkCount / linksPerChange));
      for (const step of steps.slice(0, limit)) await step(commit);
      return steps.length > limit;
    });
  }

  async #plan(
    name: string,
    report: CollectionReport,
  ): Promise<{ steps: ((commit: Commit) => Promise<void>)[]; linkCount: number }> {
    const { store, links, settings, now } = this.#deps;
    const stored = new Map<string, Stored<LinkRecord>>();
    for await (const link of scan(store, keys.link(name))) stored.set(link.suffix, link);
    const [repository, manifests, versions, tags] = await Promise.all([
      read(store, keys.repository(name)),
      readAll(store, keys.manifest(name)),
      readAll(store, keys.version(name)),
      readAll(store, keys.tag(name)),
    ]);
    const unreachable = findUnreachable(
      {
        manifests,
        versions: [...versions.values()],
        tagged: new Set([...tags.values()].map(({ digest }) => digest)),
        links: new Map([...stored].map(([digest, { value }]) => [digest, links.isProtected(value)])),
        retention: repository?.value.retention ?? settings().retention,
      },
      now(),
    );
    const deleteManifest = (digest: string) => async (commit: Commit) => {
      const manifest = manifests.get(digest);
      if (manifest === undefined) return;
      // A HEAD renews the link without the lock.
      await commit(removeManifest(name, digest, manifest), [unchanged(keys.link(name, digest), stored.get(digest))]);
      report.deleted_manifests += 1;
    };
    const unlink = (digest: string) => async (commit: Commit) => {
      const link = stored.get(digest);
      if (link === undefined) return;
      await links.unlink(commit, digest, link);
      report.unlinked_blobs += 1;
    };
    return {
      steps: [...unreachable.manifests.map(deleteManifest), ...unreachable.links.map(unlink)],
      linkCount: stored.size,
    };
  }

  /** Schedules the deletion of the blocks that no download and no restore point can need. */
  async #release(
    prefix: Key<GarbageRecord>,
    target: Store,
    report: CollectionReport,
    signal: AbortSignal,
  ): Promise<void> {
    const { rawStore, restorePoints, ownership, settings, metrics, now } = this.#deps;
    const { storage, collection } = settings();
    const { oldestBackup, newestBackup, oldestCheckpoint } = await restorePoints();
    // Backups have their own copy of files, but not of a bucket.
    const horizon = Math.min(oldestCheckpoint, storage.backend === "s3" ? oldestBackup : newestBackup);
    for await (const { key, suffix: id, value, revision } of scan(rawStore, prefix)) {
      signal.throwIfAborted();
      if (revision > horizon || now() - value.deletedAt < collection.gracePeriod) {
        report.waiting_blobs += 1;
        continue;
      }
      if (!(await ownership.owns(id))) {
        report.inherited_blobs += 1;
        continue;
      }
      const isLocal = prefix === keys.localGarbage();
      const { succeeded } = await target.txn({
        compare: [{ key, target: "version", operator: ">", value: 0 }],
        then: [remove(key), ...(isLocal ? [put(keys.sweep(id), { doneBy: [] })] : discardBlocks(id))],
      });
      if (!succeeded) continue;
      report.released_blobs += 1;
      report.released_bytes += value.size;
      metrics.collectedBytes.inc(value.size);
    }
  }
}

/** Includes repositories that have been deleted or have no manifest yet. */
async function* listLinkedRepositories(store: Store): AsyncGenerator<string, void> {
  const end = getPrefixEnd(keys.links) ?? "";
  for (let start: string = keys.links; ;) {
    const [entry] = (await store.range({ start, end, limit: 1, keysOnly: true })).entries;
    if (entry === undefined) return;
    const name = entry.key.slice(keys.links.length, entry.key.indexOf("@"));
    yield name;
    start = getPrefixEnd(keys.link(name)) ?? end;
  }
}
