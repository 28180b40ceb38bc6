/** Runs backups to the configured storage while this node is the backup node and backups are enabled. */
import type { NodeConfig } from "@quorumkit/schema";
import type { ManagedFiles } from "../../workloads/workload.ts";
import { Mutex } from "../../common/mutex.ts";
import { Loop } from "../../common/loop.ts";
import { backupSettings, loadRepository } from "../settings.ts";
import { BackupError, type BackupErrorCode, TimelineConflictError } from "../errors.ts";
import { readCurrentStatus, recordConflict } from "../status.ts";
import type { RepositorySettings } from "../repository/location.ts";
import { identifyPassword } from "../repository/password.ts";
import { admit, timelineConflict } from "./admission.ts";
import { startMissingBackupRecheck } from "./missing-backups.ts";
import { requireClaimable } from "./ownership.ts";
import { BackupSession, type SessionOptions } from "./session.ts";

interface SchedulerOptions extends Omit<SessionOptions, "repository"> {
  isBackupNode: () => boolean;
  managedFiles?: ManagedFiles | undefined;
}

/** How often the scheduler checks whether this is the backup node and whether work is due. */
const pollMilliseconds = 1_000;

/** Errors that indicate that the backups at a location were written with a different key, or without one. */
const foreignKeyCodes: readonly BackupErrorCode[] = ["backup-wrong-key", "backup-config", "backup-damaged"];

export class BackupScheduler {
  readonly #options: SchedulerOptions;
  readonly #loop: Loop;
  readonly #recheck: Loop;
  /** `of` is the settings that the session was opened with. It is reopened if they change. */
  #session: { settingsJson: string; config: NodeConfig; session: BackupSession } | undefined;
  /** The last conflict, with the settings and backups that caused it. Detecting it again would read every record. */
  #conflict: { cause: string; error: TimelineConflictError } | undefined;
  /** Both the loop and API requests open sessions. */
  readonly #mutex = new Mutex();
  #closed = false;

  /** Starts immediately. No timer runs while backups are disabled. */
  constructor(options: SchedulerOptions) {
    this.#options = options;
    const { failures, config } = options;
    this.#loop = new Loop({
      round: async () => {
        const session = await this.session();
        session?.tick();
        return config().backup.enabled ? pollMilliseconds : Infinity;
      },
      onError: (error) => {
        // If the storage cannot be opened or listed, no backup can be created.
        if (!this.#closed) failures.failed("full", error);
      },
      backoffMilliseconds: { initial: 1_000, max: 60_000 },
    });
    this.#recheck = startMissingBackupRecheck(options);
  }

  configChanged(): void {
    this.#session?.session.configChanged();
    this.#loop.wake();
    this.#recheck.wake();
  }

  /**
   * Returns a session for the current config, or undefined if this is not the backup node or backups are disabled.
   * @throws BackupError, StoreError
   */
  session(): Promise<BackupSession | undefined> {
    return this.#mutex.runExclusive(() => this.#reconcile());
  }

  async close(): Promise<void> {
    this.#closed = true;
    await Promise.all([this.#loop.close(), this.#recheck.close()]);
    await this.session();
  }

  async #reconcile(): Promise<BackupSession | undefined> {
    const { config, isBackupNode, managedFiles, log } = this.#options;
    const currentConfig = config();
    if (this.#session?.session.lost === true) await this.#closeSession();
    if (this.#closed || !currentConfig.backup.enabled || !isBackupNode()) {
      await this.#closeSession();
      return undefined;
    }
    if (this.#session?.config === currentConfig) return this.#session.session;
    const settings = await backupSettings(currentConfig, managedFiles);
    const settingsJson = JSON.stringify(settings);
    if (this.#session?.settingsJson === settingsJson) {
      this.#session.config = currentConfig;
      return this.#session.session;
    }
    await this.#closeSession();
    const session = await this.#open(settings);
    this.#session = { settingsJson, config: currentConfig, session };
    log.info(
      { place: session.repository.location, encrypted: settings.storage.encryption },
      "this node now writes the backups",
    );
    return session;
  }

  async #open(settings: RepositorySettings): Promise<BackupSession> {
    const { store, author, log } = this.#options;
    const report = (conflict: string | null): Promise<void> =>
      recordConflict(store, conflict).catch((error: unknown) => {
        log.warn({ err: error }, "the state of the backup location could not be recorded");
      });
    try {
      await this.#checkNewLocation(settings);
      const copying = (settings.copies ?? []).length === 0 ? undefined : await import("./copier.ts");
      const passwordId = settings.password && (await identifyPassword(settings.password, author.cluster));
      const repository = await loadRepository(settings);
      const session = await BackupSession.open({
        ...this.#options,
        repository,
        passwordId,
        startCopiers: (writer) =>
          copying?.startCopiers({ ...this.#options, settings, primary: repository, writer }) ?? [],
      });
      await report(null);
      return session;
    } catch (error) {
      if (error instanceof TimelineConflictError) await report(error.message);
      throw error;
    }
  }

  /** Opening a location for writing changes its keys, so one that is new to the cluster is first opened read-only. */
  async #checkNewLocation(settings: RepositorySettings): Promise<void> {
    const { store, author } = this.#options;
    const { surveyLocation } = await import("../repository/survey.ts");
    const [{ location, fullBackups }, { record }] = await Promise.all([
      surveyLocation(settings),
      readCurrentStatus(store),
    ]);
    const newest = fullBackups.at(-1);
    if (newest === undefined || record?.place === location) return;
    const cause = JSON.stringify([settings, fullBackups]);
    if (this.#conflict?.cause === cause) throw this.#conflict.error;
    const remember = (error: unknown): never => {
      if (error instanceof TimelineConflictError) this.#conflict = { cause, error };
      throw error;
    };
    await using repository = await loadRepository({ ...settings, create: false }).catch((error: unknown) => {
      if (!(error instanceof BackupError && foreignKeyCodes.includes(error.code))) throw error;
      const finding = `holds backups that this cluster's password does not decrypt (newest: ${newest})`;
      return remember(timelineConflict(location, finding));
    });
    await admit({ store, repository, author }).catch(remember);
    // A clone that rotates its password must not lock the original out of its backups.
    await requireClaimable({ store, repository, author });
  }

  async #closeSession(): Promise<void> {
    const ended = this.#session;
    this.#session = undefined;
    await ended?.session.close();
  }
}
