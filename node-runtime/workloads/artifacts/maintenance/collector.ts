/** Garbage collection. It changes only the store; `sweeper.ts` then deletes the blocks. */
import { Mutex } from "../../../common/mutex.ts";
import { StoreError } from "../../../store/errors.ts";
import { getPrefixEnd } from "../../../store/keys.ts";
import type { Compare, Store } from "../../../store/store.ts";
import { areAllNodesCurrent, type ArtifactContext } from "../context.ts";
import {
  decode,
  type Deletion,
  discardBlocks,
  type GarbageRecord,
  type Key,
  keys,
  put,
  remove,
  scan,
  unchanged,
} from "../layout.ts";
import type { Links } from "../links.ts";
import { repositoryNotFound } from "../problems.ts";
import { listSteps } from "../retention/apply.ts";
import { findWrongMarks, updateDeletedUsage } from "../retention/deleted-usage.ts";
import { PatternWarnings } from "../retention/pattern-warnings.ts";
import { planCollection } from "../retention/plan.ts";
import { type Policy, readRepository } from "../retention/state.ts";
import { type Commit, ensureRandom } from "../transactions.ts";
import type { Uploads } from "../uploads.ts";
import { migrateAttachments } from "./attachment-migration.ts";
import { type CollectionReport, createReport, describePlan } from "./collection-report.ts";
import type { DownloadLeases } from "./download-leases.ts";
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
  /** For a dry run: the options that replace those of `artifacts.retention`. */
  readonly retention?: Partial<Policy["retention"]> | undefined;
  /** For a dry run: a future time up to which tags, manifests and blobs expire. */
  readonly at?: number | undefined;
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
  /** Each run finds the same warnings again. */
  #loggedWarnings = new Set<string>();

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
        await this.#applyRetention(run);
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

  /**
   * Discards the uploads that were open at the point of a restore or failover. No client can continue them, and backups lack
   * their blocks, which would count as lost.
   * @returns their number
   * @throws ApiProblem, StoreError
   */
  async discardInheritedUploads(dryRun = false): Promise<number> {
    const { store, now } = this.#deps;
    const epoch = await ensureRandom(store, keys.epoch);
    let count = 0;
    for await (const upload of scan(store, keys.upload())) {
      const { key, suffix: id, value } = upload;
      if (value.epoch === epoch) continue;
      // It may have become a blob after the restore point, which newer backups then still need.
      const then = [remove(key), put(keys.garbage(id), { size: value.size, deletedAt: now() })];
      if (dryRun || (await store.txn({ compare: [unchanged(key, upload)], then })).succeeded) count += 1;
    }
    return count;
  }

  async #expireUploads({ report, dryRun }: Run): Promise<void> {
    const { store, uploads, settings, now } = this.#deps;
    report.expired_uploads += await this.discardInheritedUploads(dryRun);
    const epoch = await ensureRandom(store, keys.epoch);
    const isExpired = ({ touchedAt }: { touchedAt: number }): boolean =>
      now() - touchedAt >= settings().collection.uploadTtl;
    for await (const { suffix: id, value, revision } of scan(store, keys.upload())) {
      if (value.epoch !== epoch || !isExpired(value)) continue;
      if (dryRun || (await uploads.discard({ id, revision }))) report.expired_uploads += 1;
    }
    if (dryRun) return;
    for await (const { key, value } of scan(store, keys.receipt())) {
      if (isExpired(value)) await store.txn({ then: [remove(key)] });
    }
  }

  async #applyRetention(run: Run): Promise<void> {
    const { store, links, log } = this.#deps;
    const { report, signal, dryRun, repository } = run;
    await links.recordDelayedPulls();
    const names = repository === undefined ? await listRepositories(store) : [repository];
    if (dryRun && repository !== undefined && !(await isKnown(store, repository))) throw repositoryNotFound(repository);
    const patterns = new PatternWarnings(this.#getPolicy(run));
    for (const name of names) {
      try {
        await this.#collectRepository(name, run, patterns);
      } catch (error) {
        // A repository that fails does not hold up the others.
        if (error instanceof StoreError || signal.aborted) throw error;
        log.error({ err: error, repository: name }, "garbage collection failed for a repository");
        report.failed_repositories.push(name);
      }
      signal.throwIfAborted();
    }
    report.warnings.push(...patterns.list(repository));
    if (dryRun || repository !== undefined) return;
    for (const warning of report.warnings) {
      if (!this.#loggedWarnings.has(warning)) log.warn({ warning }, "a pattern of a tag rule matches nothing");
    }
    this.#loggedWarnings = new Set(report.warnings);
    for (const prefix of [keys.deletedTags, keys.deletedRepository()]) await this.#forgetDeleted(prefix);
  }

  #getPolicy({ retention }: Run): Policy {
    const settings = this.#deps.settings();
    return { ...settings, retention: { ...settings.retention, ...retention } };
  }

  async #collectRepository(name: string, run: Run, patterns: PatternWarnings): Promise<void> {
    const deps = this.#deps;
    const { report, signal, dryRun, retention = {}, at } = run;
    // Most repositories have no garbage, and finding that out needs no lock.
    const first = await readRepository(deps, name);
    const plan = planCollection(first, this.#getPolicy(run), Math.max(at ?? first.now, first.now));
    if (first.record !== undefined) patterns.addRepository(name, [...first.tags.keys()]);
    if (dryRun) {
      describePlan(report, name, plan);
      if (first.record?.retention !== undefined && ("maxAge" in retention || "keepVersions" in retention)) {
        report.warnings.push(`${name} has its own retention policy, which overrides max_age and keep_versions`);
      }
      return;
    }
    const collectSome = async (commit: Commit): Promise<boolean> => {
      const state = await readRepository(deps, name);
      const steps = listSteps(deps, state, planCollection(state, this.#getPolicy(run)), report);
      const limit = Math.max(changesPerLock, Math.ceil(state.links.size / linksPerChange));
      for (const step of steps.slice(0, limit)) await step(commit);
      return steps.length > limit;
    };
    const hasGarbage = listSteps(deps, first, plan, report).length > 0;
    if (hasGarbage) while (await deps.locks.update(name, collectSome)) signal.throwIfAborted();
    if (plan.manifests.length > 0 || findWrongMarks(deps, first).length > 0) await updateDeletedUsage(deps, name);
  }

  /** Removes the records of deleted tags or repositories after the undelete window. */
  async #forgetDeleted(prefix: Key<{ readonly deletion: Deletion }>): Promise<void> {
    const { store, settings, now } = this.#deps;
    for await (const record of scan(store, prefix)) {
      if (record.value.deletion.deletedAt + settings().collection.undeleteWindow >= now()) continue;
      await store.txn({ compare: [unchanged(record.key, record)], then: [remove(record.key)] });
    }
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

/** Whether the repository has any content, even if it is deleted. */
async function isKnown(store: Store, name: string): Promise<boolean> {
  return (await store.range({ prefix: keys.link(name), limit: 1, keysOnly: true })).entries.length > 0;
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
