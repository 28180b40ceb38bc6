/** Garbage collection. It changes only the store; `sweeper.ts` then deletes the blocks. */
import type { TagRule } from "@quorumkit/schema/internal/workloads/artifacts/tag-options.ts";
import { Mutex } from "../../../common/mutex.ts";
import { StoreError } from "../../../store/errors.ts";
import { getPrefixEnd } from "../../../store/keys.ts";
import type { Compare, Store } from "../../../store/store.ts";
import { areAllNodesCurrent, type ArtifactContext } from "../context.ts";
import {
  decode,
  discardBlocks,
  type GarbageRecord,
  type Key,
  keys,
  put,
  read,
  remove,
  scan,
  unchanged,
} from "../layout.ts";
import type { Links } from "../links.ts";
import { orphanDependents, removeManifest } from "../manifest-removal.ts";
import { type Commit, ensureRandom } from "../transactions.ts";
import type { Uploads } from "../uploads.ts";
import { migrateAttachments } from "./attachment-migration.ts";
import { type CollectionReport, createReport, describePlan } from "./collection-report.ts";
import type { DownloadLeases } from "./download-leases.ts";
import { type Plan, planCollection } from "./plan.ts";
import type { PushLeases } from "./push-leases.ts";
import type { Sweeper } from "./sweeper.ts";

interface CollectorDeps extends ArtifactContext {
  readonly links: Links;
  readonly uploads: Uploads;
  readonly sweeper: Sweeper;
  readonly downloads: DownloadLeases;
  readonly pushes: PushLeases;
}

interface CollectionOptions {
  readonly dryRun?: boolean | undefined;
  /** Only this repository's tags, manifests and links are collected. */
  readonly repository?: string | undefined;
  /** They replace `artifacts.retention.tags`. */
  readonly tagRules?: readonly TagRule[] | undefined;
  /** Whether to wait until this node has deleted the released blocks. */
  readonly sweeps?: boolean;
}

interface Run extends CollectionOptions {
  readonly dryRun: boolean;
  readonly signal: AbortSignal;
  readonly report: CollectionReport;
}

/** A repository's lock is released after this many changes, so that pushes do not wait for long. */
const changesPerLock = 200;

/** Each lock needs a new plan, which reads the whole repository. A change costs about as much as planning this many links. */
const linksPerChange = 50;
const inheritedWarning =
  "deleted blobs stay in the bucket because another cluster owns it; if this cluster has replaced that one, take ownership with POST /api/v1/artifacts/-/ownership";

export class Collector {
  readonly #deps: CollectorDeps;
  readonly #mutex = new Mutex();
  #isMigrated = false;

  constructor(deps: CollectorDeps) {
    this.#deps = deps;
  }

  /**
   * Safe to run on several nodes at once.
   * @throws ApiProblem, StoreError
   */
  run(signal: AbortSignal, options: CollectionOptions = {}): Promise<CollectionReport> {
    return this.#mutex.runExclusive(async () => {
      const { store, rawStore, sweeper, outOfStep, log, now } = this.#deps;
      const { dryRun = false, repository } = options;
      const run: Run = { ...options, dryRun, signal, report: createReport(dryRun) };
      const { report } = run;
      const freedBefore = sweeper.freedBytes;
      // A standby region follows the primary's decisions, and a skewed clock must not end grace periods.
      if (!outOfStep()) {
        await this.prepare(signal);
        if (repository === undefined) await this.#expireUploads(run);
        for (const name of repository === undefined ? await listRepositories(store) : [repository]) {
          await this.#collectRepository(name, run);
        }
        if (repository !== undefined) return report;
        await this.#release(keys.garbage(), store, run);
      }
      await this.#release(keys.localGarbage(), rawStore, run);
      if (dryRun) return report;
      const at = now();
      const then = [put(keys.collectedAt, at), put(keys.collectedWithPulls, at)];
      if (report.failed_repositories.length === 0) await rawStore.txn({ then });
      if (report.inherited_blobs > 0) log.warn({ blobs: report.inherited_blobs }, inheritedWarning);
      if (options.sweeps === true) await sweeper.run(signal, true);
      return { ...report, freed_bytes: sweeper.freedBytes - freedBefore, failed_blobs: sweeper.failures.size };
    });
  }

  /**
   * Catches up with what an earlier release has done, or still does on other nodes: it makes versions of signatures, and
   * records no pulls.
   * @throws ApiProblem, StoreError
   */
  async prepare(signal: AbortSignal): Promise<void> {
    const { store, now } = this.#deps;
    const isCurrent = areAllNodesCurrent(this.#deps);
    const { entries } = await store.range({ prefix: keys.collectedAt });
    const [collectedAt = 0, withPulls] = [keys.collectedAt, keys.collectedWithPulls].map((key) =>
      entries.flatMap((entry) => (entry.key === key ? [decode<number>(entry).value] : [])).at(0),
    );
    if (!isCurrent || collectedAt !== withPulls || (await store.get(keys.pullsSince)) === null) {
      await store.txn({ then: [put(keys.pullsSince, now()), put(keys.collectedWithPulls, collectedAt)] });
      this.#isMigrated = false;
    }
    if (!this.#isMigrated) await migrateAttachments(this.#deps, signal);
    this.#isMigrated = true;
  }

  async #expireUploads({ report, dryRun }: Run): Promise<void> {
    const { store, uploads, settings, now } = this.#deps;
    const epoch = await ensureRandom(store, keys.epoch);
    const isExpired = ({ touchedAt }: { touchedAt: number }): boolean =>
      now() - touchedAt >= settings().collection.uploadTtl;
    for await (const upload of scan(store, keys.upload())) {
      const { key, suffix: id, value, revision } = upload;
      if (value.epoch === epoch && !isExpired(value)) continue;
      let isRemoved = true;
      if (!dryRun && value.epoch !== epoch) {
        // It may have become a blob after the restore point, which newer backups then still need.
        const then = [remove(key), put(keys.garbage(id), { size: value.size, deletedAt: now() })];
        isRemoved = (await store.txn({ compare: [unchanged(key, upload)], then })).succeeded;
      } else if (!dryRun) isRemoved = await uploads.discard({ id, revision });
      report.expired_uploads += Number(isRemoved);
    }
    if (dryRun) return;
    for await (const { key, value } of scan(store, keys.receipt())) {
      if (isExpired(value)) await store.txn({ then: [remove(key)] });
    }
  }

  /** A repository that fails does not hold up the others. */
  async #collectRepository(name: string, { report, signal, dryRun, tagRules }: Run): Promise<void> {
    const { locks, settings, log } = this.#deps;
    const plan = (): Promise<Plan> => planCollection(this.#deps, name, tagRules ?? settings().retention.tags ?? []);
    const collectSome = async (commit: Commit): Promise<boolean> => {
      const current = await plan();
      const steps = this.#listSteps(name, current, report);
      const limit = Math.max(changesPerLock, Math.ceil(current.storedLinks.size / linksPerChange));
      for (const step of steps.slice(0, limit)) await step(commit);
      return steps.length > limit;
    };
    try {
      // Most repositories have no garbage, and finding that out needs no lock.
      const first = await plan();
      if (dryRun) describePlan(report, name, first);
      const hasGarbage = !dryRun && this.#listSteps(name, first, report).length > 0;
      if (hasGarbage) while (await locks.update(name, collectSome)) signal.throwIfAborted();
    } catch (error) {
      if (error instanceof StoreError || signal.aborted) throw error;
      log.error({ err: error, repository: name }, "garbage collection failed for a repository");
      report.failed_repositories.push(name);
    }
    signal.throwIfAborted();
  }

  #listSteps(name: string, plan: Plan, report: CollectionReport): ((commit: Commit) => Promise<unknown>)[] {
    const { store, links, log } = this.#deps;
    // A pull renews the link without the lock.
    const notPulled = (digest: string): Compare[] => [unchanged(keys.link(name, digest), plan.storedLinks.get(digest))];
    return [
      ...plan.expiredTags.map(({ tag, digest, isLast }) => async (commit: Commit) => {
        const manifest = isLast ? await read(store, keys.manifest(name, digest)) : undefined;
        const orphaned = manifest === undefined ? [] : [put(manifest.key, { ...manifest.value, orphaned: true })];
        await commit([remove(keys.tag(name, tag)), ...orphaned], notPulled(digest));
        log.info({ repository: name, tag, digest }, "a tag has expired");
        report.expired_tags += 1;
      }),
      ...plan.manifests.map(({ digest, record, tags }) => async (commit: Commit) => {
        await orphanDependents(store, commit, name, digest, record);
        for (const tag of tags) {
          await commit([remove(keys.tag(name, tag))], notPulled(digest));
          report.expired_tags += 1;
        }
        await commit(removeManifest(name, digest, record), notPulled(digest));
        report.deleted_manifests += 1;
      }),
      ...plan.tombstones.map((key) => (commit: Commit) => commit([remove(key)])),
      ...plan.links.map((digest) => async (commit: Commit) => {
        const link = plan.storedLinks.get(digest);
        if (link === undefined) return;
        await links.unlink(commit, digest, link);
        report.unlinked_blobs += 1;
      }),
    ];
  }

  /** Schedules the deletion of the blocks that no download and no restore point can need. */
  async #release(prefix: Key<GarbageRecord>, target: Store, { report, signal, dryRun }: Run): Promise<void> {
    const { rawStore, restorePoints, ownership, downloads, settings, now } = this.#deps;
    const { storage, collection } = settings();
    const { oldestBackup, newestBackup, oldestCheckpoint } = await restorePoints();
    // Backups have their own copy of files, but not of a bucket.
    const horizon = Math.min(oldestCheckpoint, storage.backend === "s3" ? oldestBackup : newestBackup);
    // A download that began before this time has a lease by now.
    const deletedBefore = now() - collection.gracePeriod;
    const leased = await downloads.list();
    for await (const { key, suffix: id, value, revision } of scan(rawStore, prefix)) {
      signal.throwIfAborted();
      if (revision > horizon || value.deletedAt > deletedBefore || leased.has(id)) {
        report.waiting_blobs += 1;
        continue;
      }
      if (!(await ownership.owns(id))) {
        report.inherited_blobs += 1;
        continue;
      }
      const isLocal = prefix === keys.localGarbage();
      const compare: Compare[] = [{ key, target: "version", operator: ">", value: 0 }];
      const then = [remove(key), ...(isLocal ? [put(keys.sweep(id), { doneBy: [] })] : discardBlocks(id, value.size))];
      if (!dryRun && !(await target.txn({ compare, then })).succeeded) continue;
      report.released_blobs += 1;
      report.released_bytes += value.size;
    }
  }
}

/** Includes repositories that have been deleted or have no manifest yet. */
async function listRepositories(store: Store): Promise<Set<string>> {
  const names = new Set<string>();
  for (const prefix of [keys.links, keys.tombstones]) {
    const end = getPrefixEnd(prefix) ?? "";
    for (let start: string = prefix; start !== end;) {
      const [entry] = (await store.range({ start, end, limit: 1, keysOnly: true })).entries;
      if (entry === undefined) break;
      const name = entry.key.slice(prefix.length, entry.key.indexOf("@"));
      names.add(name);
      start = getPrefixEnd(`${prefix}${name}@`) ?? end;
    }
  }
  return names;
}
