/** Checkpoints: full backups that every node keeps locally. */
import { parseDuration } from "@quorumkit/schema";
import { Loop } from "../../common/loop.ts";
import type { BackupRepository } from "../repository/repository.ts";
import { ensureTimeline } from "../identity.ts";
import { legacyTimeline } from "../repository/record.ts";
import { groupByTimeline, nextGeneration } from "../repository/timelines.ts";
import { checkpointSettings, loadRepository } from "../settings.ts";
import type { BackupRecord, BackupWriter, StateSource } from "../types.ts";
import type { SessionOptions } from "./session.ts";
import { getLineage } from "./admission.ts";
import { createFullBackup } from "./full-backup.ts";

interface CheckpointOptions extends Pick<SessionOptions, "config" | "store" | "deletionPause" | "author" | "failures"> {
  source: Pick<StateSource, "image">;
}

export class Checkpoints {
  readonly #options: CheckpointOptions;
  readonly #loop: Loop;
  #repository: { at: string; repository: BackupRepository } | undefined;
  #kept: readonly BackupRecord[] | undefined;

  /** Starts immediately. No timer runs while checkpoints are disabled. */
  constructor(options: CheckpointOptions) {
    this.#options = options;
    this.#loop = new Loop({
      round: async (signal) => {
        const wait = await this.#round(signal);
        options.failures.succeeded("checkpoint");
        return wait;
      },
      onError: (error) => {
        options.failures.failed("checkpoint", error);
      },
      backoffMilliseconds: { initial: 5_000, max: 300_000 },
    });
  }

  /** Number of checkpoints; undefined before the first listing and while they are disabled. */
  get count(): number | undefined {
    return this.#kept?.length;
  }

  get oldestRevision(): number | undefined {
    return this.#kept?.[0]?.toRevision;
  }

  configChanged(): void {
    this.#loop.wake();
  }

  async close(): Promise<void> {
    await this.#loop.close();
    await this.#repository?.repository.close();
  }

  async #round(signal: AbortSignal): Promise<number> {
    const { config, source, author } = this.#options;
    const { recovery } = config();
    if (!recovery.enabled) {
      this.#kept = undefined;
      return Infinity;
    }
    const interval = parseDuration(recovery.checkpointInterval);
    const repository = await this.#getRepository();
    const listed = (await repository.list()).backups;
    const writer = await this.#createWriter(listed);
    // Prune first, because a full disk may prevent the next checkpoint from ever being written.
    const backups = await this.#keepNewest(repository, getLineage(listed, writer), writer);
    const newest = backups.at(-1);
    const since = author.now() - (newest?.toTime.getTime() ?? 0);
    // Not due yet. This happens after a restart or an early reload.
    if (since >= 0 && since < interval) return interval - since;
    const links = { parent: newest?.id ?? null, uncountedMilliseconds: 0 };
    const record = await createFullBackup({ source, repository, writer, links, signal });
    await this.#keepNewest(repository, [...backups, record], writer);
    return interval;
  }

  /**
   * recovery.dir may outlive the data. Checkpoints of an unrelated timeline are kept and not superseded, so that a restore
   * from the directory requires an explicit timeline.
   */
  async #createWriter(listed: readonly BackupRecord[]): Promise<BackupWriter> {
    const { store, author } = this.#options;
    const { id, ancestors } = await ensureTimeline(store, author.now());
    const [newest] = groupByTimeline(listed);
    const lineage = [...ancestors, legacyTimeline];
    const isSuccessor = newest === undefined || listed.some(({ timeline }) => lineage.includes(timeline));
    const generation = isSuccessor ? nextGeneration(listed, id) : Math.max(newest.generation, 1);
    return { ...author, timeline: id, generation, ancestors: lineage };
  }

  /**
   * During the deletion pause, the checkpoints from before the restore stay. Newer ones still rotate, or they would fill the disk.
   * @param backups oldest first
   * @returns the remaining backups
   */
  async #keepNewest(
    repository: BackupRepository,
    backups: readonly BackupRecord[],
    writer: BackupWriter,
  ): Promise<BackupRecord[]> {
    const { config, deletionPause } = this.#options;
    const isPaused = await deletionPause.isActive();
    const rotating = isPaused ? backups.filter(({ timeline }) => timeline === writer.timeline) : backups;
    const surplus = rotating.slice(0, -config().recovery.maxCheckpoints).map(({ id }) => id);
    if (surplus.length > 0) await repository.remove(surplus);
    const kept = backups.filter(({ id }) => !surplus.includes(id));
    this.#kept = kept;
    return kept;
  }

  async #getRepository(): Promise<BackupRepository> {
    const settings = checkpointSettings(this.#options.config());
    const at = settings.defaults.path;
    if (this.#repository?.at !== at) {
      await this.#repository?.repository.close();
      this.#repository = undefined;
      this.#repository = { at, repository: await loadRepository(settings) };
    }
    return this.#repository.repository;
  }
}
