/** A node's backup and checkpoint service. A startup phase starts it, and the API calls it. */
import type { Logger } from "pino";
import type { Cluster } from "../cluster/cluster.ts";
import type { DeletionPauseView } from "../cluster/deletion-pause.ts";
import type { PeerClient } from "../cluster/peer-auth/peer-client.ts";
import { getNextRunTime } from "../common/schedule.ts";
import type { LiveConfig } from "../config/live-config.ts";
import type { Store } from "../store/store.ts";
import type { ManagedFiles, RestorePoints } from "../workloads/workload.ts";
import { Checkpoints } from "./writer/checkpoints.ts";
import { type DrillResult, type BackupStatus, getCopyStatuses, readBackupStatus, recordDrill } from "./status.ts";
import { type BackupOperation, FailureTracker } from "./writer/failures.ts";
import { describeMissingBackup } from "./writer/missing-backups.ts";
import { toRestoreTarget } from "./repository/record.ts";
import { BackupScheduler } from "./writer/scheduler.ts";
import type { RunningBackup } from "./writer/session.ts";
import { describeBackupLag } from "./lag.ts";
import { PasswordRotation } from "./password-rotation.ts";
import type { BackupInProgress, BackupListing, BackupRecord, StateSource } from "./types.ts";

/**
 * Returns the node that creates backups: the leader or, with an external etcd (whose leader is not a node), the live member
 * with the lowest id.
 */
function selectBackupNode(cluster: Pick<Cluster, "raftStatus" | "nodes">, external: boolean): string | null {
  if (!external) return cluster.raftStatus().leader;
  const up = cluster.nodes().filter(({ presence }) => presence !== null);
  const members = up.filter(({ presence }) => presence?.role !== "gateway");
  return [...(members.length > 0 ? members : up)].map(({ nodeId }) => nodeId).sort()[0] ?? null;
}

interface BackupServiceOptions {
  identity: { nodeId: string; system: string; cluster: string; version: string };
  config: Pick<LiveConfig, "current" | "joinToken" | "subscribe">;
  cluster: () => Cluster;
  store: Pick<Store, "get" | "range" | "txn">;
  deletionPause: DeletionPauseView;
  managedFiles?: ManagedFiles | undefined;
  /** Counts a failure for the metrics. */
  count: (operation: BackupOperation) => void;
  /** Runs a drill in a separate process; undefined if the node was started without a config file. */
  drill: ((signal: AbortSignal) => Promise<DrillResult>) | undefined;
  /** Opens the peer client; returns undefined if the node has no join token. */
  openPeers: () => Promise<PeerClient | undefined>;
  log: Logger;
  now: () => number;
}

interface BackupOverview extends BackupListing {
  readonly place: string;
  readonly encrypted: boolean;
  readonly timeline: string;
  readonly latest: BackupStatus;
  /** When the next full backup is due. */
  readonly nextAt: Date | null;
  readonly running: RunningBackup | null;
  readonly inProgress: readonly BackupInProgress[];
  /** Why full backups are currently failing, or are separate from the earlier ones. */
  readonly failure: string | null;
}

export class BackupService {
  readonly passwordRotation: PasswordRotation;
  readonly #options: BackupServiceOptions;
  readonly #failures: FailureTracker;
  readonly #enqueueEvent: Cluster["enqueueEvent"] = (event) => {
    this.#options.cluster().enqueueEvent(event);
  };
  #enabledAt: number | undefined;
  #peers: Promise<PeerClient | undefined> | undefined;
  #open: { scheduler: BackupScheduler; checkpoints: Checkpoints; unsubscribe: () => void } | undefined;

  constructor(options: BackupServiceOptions) {
    this.#options = options;
    const { nodeId } = options.identity;
    this.passwordRotation = new PasswordRotation(options);
    this.#failures = new FailureTracker({ ...options, nodeId, enqueueEvent: this.#enqueueEvent });
  }

  /** Returns the peer client, or undefined if the node has no join token. */
  peers(): Promise<PeerClient | undefined> {
    this.#peers ??= this.#options.openPeers();
    return this.#peers;
  }

  /** Requires an open store. Does not wait, because unreachable backup storage must not block startup. */
  start(source: StateSource): void {
    const { identity, config, store, deletionPause, drill, log, now } = this.#options;
    const { cluster, system, nodeId, version } = identity;
    const common = {
      config: () => config.current,
      source,
      store,
      deletionPause,
      author: {
        cluster,
        system,
        nodeId,
        version,
        now,
        getRestoreTarget: () => toRestoreTarget(config.current.restore),
      },
      failures: this.#failures,
    };
    const scheduler = new BackupScheduler({
      ...common,
      drill,
      log,
      enqueueEvent: this.#enqueueEvent,
      managedFiles: this.#options.managedFiles,
      isBackupNode: () => this.backupNode === nodeId,
      recordDrill: (result) => this.recordDrill(result),
    });
    const checkpoints = new Checkpoints(common);
    const applyConfig = (): void => {
      this.#enabledAt = config.current.backup.enabled ? (this.#enabledAt ?? now()) : undefined;
      this.passwordRotation.reload();
    };
    applyConfig();
    const unsubscribe = config.subscribe(() => {
      applyConfig();
      scheduler.configChanged();
      checkpoints.configChanged();
    });
    this.#open = { scheduler, checkpoints, unsubscribe };
  }

  /** Flushes pending changes if that takes only a few seconds. The store must still be open. */
  async close(): Promise<void> {
    const opened = this.#open;
    this.#open = undefined;
    opened?.unsubscribe();
    await Promise.all([opened?.scheduler.close(), opened?.checkpoints.close()]);
    (await this.#peers?.catch(() => undefined))?.close();
  }

  /** The node that creates the cluster's backups; null if unknown. */
  get backupNode(): string | null {
    return selectBackupNode(this.#options.cluster(), this.#options.config.current.consensus.mode === "external");
  }

  get checkpoints(): number | undefined {
    return this.#open?.checkpoints.count;
  }

  /** @throws StoreError */
  async restorePoints(): Promise<RestorePoints> {
    const { backup, recovery } = this.#options.config.current;
    const status = backup.enabled ? await readBackupStatus(this.#options.store) : undefined;
    // A copy without backups receives only those that backup.storage still has.
    const ofCopies = (status && getCopyStatuses(status, backup.copies))?.flatMap((copy) => copy.oldest_revision ?? []);
    // Missing backups may return, and their age is unknown.
    const ofStorage = status?.missing === null ? status.oldest_revision : null;
    return {
      oldestBackup: status === undefined ? Infinity : Math.min(ofStorage ?? 0, ...(ofCopies ?? [])),
      newestBackup: status === undefined ? Infinity : (status.covered_revision ?? 0),
      oldestCheckpoint: recovery.enabled ? (this.#open?.checkpoints.oldestRevision ?? 0) : Infinity,
    };
  }

  /** Returns the reason if the newest restore point is too old. */
  describeLag({ covered_until: coveredUntil }: BackupStatus): string | undefined {
    const { config, now } = this.#options;
    const enabledAt = this.#enabledAt;
    if (enabledAt === undefined) return undefined;
    return describeBackupLag(config.current.backup, coveredUntil, { enabledAt, now: now() });
  }

  /**
   * Creates a full backup now, or joins the one in progress.
   * @returns undefined if this is not the backup node
   * @throws BackupError, StoreError
   */
  async createFull(): Promise<BackupRecord | undefined> {
    const session = await this.#open?.scheduler.session();
    return session?.createFull();
  }

  /**
   * @returns undefined if this is not the backup node
   * @throws BackupError, StoreError
   */
  async overview(): Promise<BackupOverview | undefined> {
    const session = await this.#open?.scheduler.session();
    if (session === undefined) return undefined;
    const { store, config, now } = this.#options;
    const [listing, latest] = await Promise.all([session.repository.list(), readBackupStatus(store)]);
    const { backup } = config.current;
    const missing = latest.missing && describeMissingBackup(latest.missing, session.repository.location);
    return {
      ...listing,
      place: session.repository.location,
      timeline: session.timeline,
      encrypted: backup.storage.encryption,
      latest,
      nextAt: getNextRunTime(backup.schedule, new Date(now())),
      running: session.running,
      inProgress: session.repository.inProgress,
      failure: this.#failures.getReason("full") ?? missing,
    };
  }

  /** @throws StoreError */
  recordDrill(result: DrillResult): Promise<BackupStatus> {
    const { store, identity, now } = this.#options;
    return recordDrill({ store, nodeId: identity.nodeId, enqueueEvent: this.#enqueueEvent, now }, result);
  }
}
