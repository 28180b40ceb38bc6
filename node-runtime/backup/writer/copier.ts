/** Keeps one of `backup.copies` up to date, in a loop of its own, so that it never delays a backup. */
import { randomBytes } from "node:crypto";
import type { NodeConfig } from "@quorumkit/schema";
import type { Logger } from "pino";
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import type { DeletionPauseView } from "../../cluster/deletion-pause.ts";
import { Loop } from "../../common/loop.ts";
import type { ObjectStore } from "../../object-store/object-store.ts";
import type { Store } from "../../store/store.ts";
import { BackupError } from "../errors.ts";
import { chainEnd } from "../repository/chain.ts";
import { singleChunk } from "../repository/content.ts";
import { copyBackups } from "../repository/copy.ts";
import { ignoreUnreadable, removeUnusedFiles } from "../repository/datasets.ts";
import { createKey, readBackKey, readKeyring, readStoredKey, replaceKey, updateAccess } from "../repository/key.ts";
import { isSameKeyring } from "../repository/keyring.ts";
import type { CopyLocation, RepositorySettings } from "../repository/location.ts";
import { readCoverage } from "../repository/markers.ts";
import { openBackupStore } from "../repository/open.ts";
import { identifyPassword } from "../repository/password.ts";
import { parseRecordId } from "../repository/record.ts";
import { BackupRepository } from "../repository/repository.ts";
import { expiredBackups, retentionPolicy } from "../repository/retention.ts";
import { inTimelineOrder, isFull, isLegacy } from "../repository/timelines.ts";
import { type CopyStatus, recordCopyStatus, recordPasswordId } from "../status.ts";
import type { BackupListing, BackupRecord, BackupWriter } from "../types.ts";
import { type Admission, admit, getLineage, timelineConflict } from "./admission.ts";
import { Ownership } from "./ownership.ts";

export interface CopierOptions {
  config: () => Pick<NodeConfig, "backup">;
  store: Pick<Store, "get" | "range" | "txn">;
  deletionPause: DeletionPauseView;
  /** The settings of `primary`. */
  settings: RepositorySettings;
  primary: BackupRepository;
  writer: BackupWriter;
  log: Pick<Logger, "error" | "info" | "debug">;
}

/** The longest time between rounds. Each new backup starts one immediately. */
const idleMilliseconds = 600_000;
/** How often backups that were found corrupted are tried again. */
const recheckMilliseconds = 3_600_000;

export interface Copier extends Pick<Loop, "wake" | "close"> {
  /** Renews the claim on the location. */
  tick(): void;
}

export function startCopiers(options: CopierOptions): Copier[] {
  return (options.settings.copies ?? []).map((location) => {
    const copy = new BackupCopy(options, location);
    const loop = new Loop({
      round: (signal) => copy.update(signal).then(() => idleMilliseconds),
      // update() has logged and recorded the error.
      onError: () => undefined,
      backoffMilliseconds: { initial: 1_000, max: 60_000 },
    });
    return {
      tick: () => copy.ownership?.tick(),
      wake: () => {
        loop.wake();
      },
      close: async () => {
        await Promise.all([loop.close(), copy.close()]);
      },
    };
  });
}

/** Every round compares the two locations, so a new leader or a new copy needs no saved state. */
export class BackupCopy {
  /** Set while this cluster may write to the location. */
  ownership: Ownership | undefined;
  readonly #options: CopierOptions;
  readonly #location: CopyLocation;
  readonly #corrupted = new Map<string, BackupError>();
  #recheckedAt = 0;
  #repository: BackupRepository | undefined;
  /** The object `key` as it was when it was last verified. */
  #storedKey: Buffer | undefined;
  #needsCleanup = true;
  #isFailing = false;

  constructor(options: CopierOptions, location: CopyLocation) {
    this.#options = options;
    this.#location = location;
  }

  /**
   * Copies what is missing, applies retention and records the status.
   * @throws BackupError, StoreError
   */
  async update(signal: AbortSignal): Promise<void> {
    try {
      await this.#report(await this.#update(signal));
    } catch (error) {
      if (!signal.aborted) await this.#report({ failure: getErrorMessage(error) });
      throw error;
    }
  }

  async close(): Promise<void> {
    await this.#repository?.close();
  }

  async #update(signal: AbortSignal): Promise<Omit<CopyStatus, "place">> {
    const { store, primary, writer, config } = this.#options;
    const repository = (this.#repository ??= await this.#open());
    const admission = await admit({ store, repository, author: writer, copy: this.#location });
    await this.#prepare(repository, admission.listing);

    // Read before the listing, which then has the backup that the marker refers to.
    const coverage = await readCoverage(primary.context, writer.timeline);
    // Format 1 records cannot be written.
    const wanted = getLineage((await primary.list()).backups, writer).filter(({ timeline }) => !isLegacy(timeline));
    const present = getLineage(admission.listing.backups, admission.writer);
    const corrupted = this.#getCorrupted();
    const added = await copyBackups({
      from: primary.context,
      to: repository.context,
      wanted,
      present,
      corrupted,
      signal,
      current: admission.writer,
      schedule: config().backup.schedule,
    });
    const backups = inTimelineOrder([...present, ...added]);
    const end = chainEnd(backups.filter(({ timeline }) => timeline === writer.timeline));
    const times = end === undefined ? [] : [Number(end.toTime)];
    if (coverage !== undefined && end !== undefined && coverage.storedRevision <= end.toRevision) {
      await repository.markCovered(coverage);
      times.push(Number(coverage.at));
    }

    this.#needsCleanup ||= added.some(isFull);
    const listing = { backups, problems: admission.listing.problems };
    const expired = await this.#applyRetention(repository, listing, wanted, admission);
    const revisions = backups
      .filter((backup) => isFull(backup) && !expired.has(backup.id))
      .map((full) => full.toRevision);
    // A backup that retention has removed in the meantime is not a failure.
    for (const id of corrupted.keys()) if (!(await primary.has(id))) corrupted.delete(id);
    const newest = wanted.at(-1);
    const gap =
      newest !== undefined && newest.toRevision > (end?.toRevision ?? 0)
        ? `${newest.id} was not copied, because a backup before it is unusable in ${primary.location}: take a full backup`
        : null;
    return {
      covered_until: times.length === 0 ? null : new Date(Math.max(...times)).toISOString(),
      oldest_revision: revisions.length === 0 ? null : Math.min(...revisions),
      failure: [...corrupted.values()].at(-1)?.message ?? gap,
    };
  }

  async #open(): Promise<BackupRepository> {
    const { settings, primary, writer } = this.#options;
    const objectStore = await openBackupStore({ ...settings, ...this.#location });
    return new BackupRepository({ objectStore, cipher: primary.context.cipher }, writer.now);
  }

  /** Stores the key and claims the location. It runs in every round, because the location may have been emptied. */
  async #prepare(repository: BackupRepository, listing: BackupListing): Promise<void> {
    // Objects that the cluster's key decrypts prove that it is the copy's key too.
    const isSameKey = listing.backups.length > 0 || (await repository.getOwner(this.#options.writer)) !== undefined;
    // The keys of a location that a different cluster owns must not change.
    if (isSameKey) await this.#claim(repository);
    await this.#ensureKey(repository.context.objectStore, isSameKey, listing);
    await this.#claim(repository);
  }

  async #claim(repository: BackupRepository): Promise<void> {
    const { store, writer } = this.#options;
    if (this.ownership?.lost === false) return;
    this.ownership = undefined;
    const ownership = new Ownership({ store, repository, author: writer, optionsPath: this.#location.options });
    await this.#rejectAlias(repository.context.objectStore);
    await ownership.claim();
    // A missing permission to abort uploads must not prevent copies.
    for (const folder of ["full", "delta", "datasets"]) {
      await repository.context.objectStore.abortUploads(folder, `${folder}-`).catch(() => undefined);
    }
    this.ownership = ownership;
  }

  /** Validation cannot see that a symbolic link or a second host name leads to the primary location. */
  async #rejectAlias(objectStore: ObjectStore): Promise<void> {
    const name = `check/check-${Date.now()}-${randomBytes(4).toString("hex")}`;
    await objectStore.put(name, singleChunk(Buffer.from("check\n")));
    const inPrimary = await this.#options.primary.context.objectStore
      .list("check")
      .finally(() => objectStore.remove(name));
    if (!inPrimary.some((object) => object.name === name)) return;
    const advice = `set a different location in ${this.#location.options}`;
    throw new BackupError(
      "backup-config",
      `${objectStore.description} is the same location as backup.storage: ${advice}`,
    );
  }

  /** Gives the copy the cluster's keyring and password, before any backup that needs them. */
  async #ensureKey(objectStore: ObjectStore, isSameKey: boolean, { problems }: BackupListing): Promise<void> {
    const { settings, primary, store, writer } = this.#options;
    const { keyring } = primary.context;
    const { password, formerPasswords = [] } = settings;
    if (keyring === undefined || password === undefined) return;
    const before = await readStoredKey(objectStore);
    if (before !== undefined && this.#storedKey?.equals(before) === true) return;
    const conflict = timelineConflict(objectStore.description, "has a different encryption key", this.#location);
    const opening =
      before === undefined
        ? createKey(objectStore, password, keyring).then((created) => ({ keyring: created, password }))
        : readKeyring(objectStore, [password, ...formerPasswords]);
    const found = await opening.catch((error: unknown): undefined => {
      if (!(error instanceof BackupError && error.code === "backup-wrong-key")) ignoreUnreadable(error);
      // The unknown password may be a newer one, whose key the unreadable backups need.
      else if (problems.some(({ id, code }) => code === "backup-damaged" && parseRecordId(id))) throw conflict;
    });
    if (found?.password !== password || !isSameKeyring(found.keyring, keyring)) {
      const losesNoKey = found?.keyring.every((key) => keyring.includes(key)) ?? isSameKey;
      if (!losesNoKey) throw conflict;
      // The password was rotated, or the object is corrupted.
      await replaceKey(objectStore, keyring, password);
      await readBackKey(objectStore, password);
    }
    await updateAccess(objectStore, keyring, settings.storage.recoveryRecipients ?? []);
    await recordPasswordId(store, await identifyPassword(password, writer.cluster), this.#location.name);
    this.#storedKey = await readStoredKey(objectStore);
  }

  #getCorrupted(): Map<string, BackupError> {
    const now = this.#options.writer.now();
    if (Math.abs(now - this.#recheckedAt) >= recheckMilliseconds) {
      this.#recheckedAt = now;
      this.#corrupted.clear();
    }
    return this.#corrupted;
  }

  /**
   * Only the copy's own listing expires a backup, so the loss of the primary location deletes nothing. Backups that the
   * primary location still has are kept, because the next round would copy them again.
   */
  async #applyRetention(
    repository: BackupRepository,
    listing: BackupListing,
    wanted: readonly BackupRecord[],
    { writer, latest }: Admission,
  ): Promise<Set<string>> {
    const newest = wanted.findLast(isFull);
    if (newest === undefined || !listing.backups.some(({ id }) => id === newest.id)) return new Set();
    if (await this.#options.deletionPause.isActive()) return new Set();
    const policy = retentionPolicy(this.#options.config().backup);
    // As in the primary location, only a new full backup expires others. Time alone does not.
    const now = newest.recordedAt;
    const expired = new Set(expiredBackups(listing, { policy, now, verified: latest?.verified ?? null }));
    for (const { id } of wanted) expired.delete(id);
    await repository.remove([...expired]);
    if (expired.size > 0)
      this.#options.log.info({ copy: this.#location.name, removed: [...expired] }, "removed old backups");
    if (expired.size > 0 || this.#needsCleanup) {
      const options = { timelines: [writer.timeline, ...writer.ancestors], inUse: () => [], now: writer.now() };
      await removeUnusedFiles(repository.context, await repository.list(), options);
      this.#needsCleanup = false;
    }
    return expired;
  }

  /** Logs only the first of consecutive failures. Never throws. */
  async #report(status: Pick<CopyStatus, "failure"> & Partial<CopyStatus>): Promise<void> {
    const { store, log } = this.#options;
    const { name } = this.#location;
    const isFailing = status.failure !== null;
    if (isFailing && !this.#isFailing) {
      log.error({ copy: name, reason: status.failure }, "copying backups failed and will be retried");
    }
    if (!isFailing && this.#isFailing) log.info({ copy: name }, "copying backups succeeded again");
    this.#isFailing = isFailing;
    await recordCopyStatus(store, name, { place: this.#repository?.location ?? name, ...status }).catch(
      (error: unknown) => {
        log.debug({ err: error }, "cannot save the status of a copy");
      },
    );
  }
}
