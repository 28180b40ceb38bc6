/**
 * Maintains the desired number of copies of each model. Runs at startup, on fleet changes and every
 * `fault_tolerance.redundancy.update_interval`. Each node handles its own backends, one transfer at a time.
 */
import type { Logger } from "pino";
import { Loop } from "../../../common/loop.ts";
import type { Backend, BackendId, InferenceContext } from "../types.ts";
import type { CopyMetrics } from "../metrics.ts";
import type { BlockOffers } from "./offers.ts";
import { cleanUpTransfers, copyByBlocks } from "./copy-by-blocks.ts";
import { type LocalBackend, BackoffTable } from "./fleet-watch.ts";
import { ModelOperations } from "./operations.ts";
import { planCopies, type PlannedCopy, type CopyPlan } from "./plan.ts";
import type { DiskSpaceTracker } from "./disk-space.ts";
import type { ChangeLocks } from "./change-locks.ts";
import { classifyCopy } from "./change-record.ts";
import type { ModelRecords } from "./records.ts";

export interface ReplicationContext extends Pick<
  InferenceContext,
  "settings" | "fleet" | "client" | "p2p" | "log" | "now" | "deletionPause"
> {
  /** Whether models can be copied as blocks: `p2p.enabled` is set and the node has a join token. */
  p2pEnabled: () => boolean;
  /** Already started, because the fleet needs them first. */
  records: ModelRecords;
  /** Initial backoff after a failed transfer; it grows up to the update interval. Default 5 s. */
  retryMilliseconds?: number;
}

interface ModelReplicatorOptions extends ReplicationContext {
  localBackends: () => readonly LocalBackend[];
  blocksDirectory: string;
  locks: ChangeLocks;
  diskSpace: DiskSpaceTracker;
  offers: BlockOffers;
  metrics: CopyMetrics;
}

/** How long the copies on an unhealthy backend still count, because it may only be restarting. */
const graceMilliseconds = 60_000;
const defaultRetryMilliseconds = 5_000;
const deleteTimeoutMilliseconds = 30_000;

/** The registry has a different version of the model than the cluster. */
class VersionMismatchError extends Error {}

/** The planned work is obsolete. The change that made it so starts a new round. */
class ModelChangedError extends Error {}

export class ModelReplicator {
  readonly #options: ModelReplicatorOptions;
  readonly #log: Logger;
  readonly #operations: ModelOperations;
  readonly #retries: BackoffTable;
  readonly #unhealthySince = new Map<BackendId, number>();
  #loop: Loop | undefined;
  #wanted: CopyPlan["wanted"] = new Map();
  #obstacles: CopyPlan["obstacles"] = new Map();
  #transfer: { model: string; revision: number | undefined; controller: AbortController } | undefined;

  constructor(options: ModelReplicatorOptions) {
    this.#options = options;
    this.#log = options.log;
    this.#operations = new ModelOperations(options.client);
    this.#retries = new BackoffTable(options.now);
  }

  /** Desired number of copies of each model, from the last plan. */
  get wanted(): ReadonlyMap<string, number> {
    return this.#wanted;
  }

  /** Why copies cannot be created, by `modelKey`, from the last plan. */
  get obstacles(): ReadonlyMap<string, string> {
    return this.#obstacles;
  }

  start(): void {
    const onError = (error: unknown): void => {
      this.#log.warn({ reason: (error as Error).message }, "cannot reconcile the model copies; retrying");
    };
    this.#loop = new Loop({ round: (signal) => this.#round(signal), onError });
  }

  /** Reconciles now, or after the transfer in progress. Cancels that transfer if a client changes its model. */
  wake(): void {
    const { records, locks } = this.#options;
    if (this.#transfer !== undefined) {
      const { model, revision, controller } = this.#transfer;
      if (locks.isLocked(model) || records.find(model)?.revision !== revision) controller.abort();
    }
    this.#loop?.wake();
  }

  async stop(): Promise<void> {
    await this.#loop?.close();
  }

  /** @returns milliseconds until the next round */
  async #round(signal: AbortSignal): Promise<number> {
    const { records, diskSpace, offers, settings, blocksDirectory, localBackends, fleet } = this.#options;
    // Without the records, a deleted or replaced build could return.
    await Promise.all([records.ready, diskSpace.ready]);
    const isStopped = (): boolean => signal.aborted;
    if (isStopped()) return Infinity;
    await diskSpace.announce().catch((error: unknown) => {
      this.#log.debug({ reason: (error as Error).message }, "cannot announce the free disk space for models");
    });
    const plan = this.#plan();
    for (const deletion of plan.deletions) await this.#delete(deletion, signal);
    for (const planned of plan.copies) {
      if (isStopped()) return Infinity;
      await this.#copy(planned, signal);
    }
    const after = this.#plan();
    const needed = new Set(after.copies.map(({ digest }) => digest));
    // Keep partial transfers while a backend is down, so that it can resume them after a restart.
    const allHealthy = localBackends().every(({ id }) => fleet.find(id)?.healthy === true);
    await cleanUpTransfers(blocksDirectory, (digest) => !allHealthy || needed.has(digest));
    await offers.prune();
    await records
      .prune((model) => fleet.holders(model).length > 0 || fleet.list().some(({ healthy }) => !healthy))
      .catch((error: unknown) => {
        this.#log.debug({ reason: (error as Error).message }, "cannot remove the records of old model changes");
      });
    this.#retries.retain(after.copies.map(retryKey));
    const { updateInterval } = settings().redundancy;
    return Math.min(updateInterval, this.#retries.nextIn(), this.#graceEndsIn());
  }

  #plan(): CopyPlan {
    const { settings, localBackends, fleet, diskSpace, records, locks, p2pEnabled } = this.#options;
    const { redundancy, pulls } = settings();
    const backends = fleet.list();
    this.#trackUnhealthy(backends);
    const plan = planCopies({
      backends,
      own: localBackends(),
      p2pEnabled: p2pEnabled(),
      factor: redundancy.factor,
      fits: ({ id }, bytes) => diskSpace.fits(id, bytes),
      isSuperseded: (backend, copy) => {
        const record = records.find(copy.name);
        return (
          copy.change === undefined && record !== undefined && classifyCopy(record, backend, copy) === "superseded"
        );
      },
      isLocked: (model) => locks.isLocked(model),
      inGracePeriod: ({ id }) => this.#inGracePeriod(id),
      pulls,
    });
    for (const [model, reason] of plan.obstacles) {
      if (this.#obstacles.get(model) !== reason)
        this.#log.info({ model, reason }, "cannot create a desired copy of a model");
    }
    this.#wanted = plan.wanted;
    this.#obstacles = plan.obstacles;
    return plan;
  }

  #isPlanned(planned: PlannedCopy): boolean {
    return this.#plan().copies.some(
      (other) => retryKey(other) === retryKey(planned) && other.method.kind === planned.method.kind,
    );
  }

  /**
   * Checks with the store that no client has changed a model, because this node's view may lag.
   * @param revision of the model's record when the work was planned
   * @throws ModelChangedError, or store errors
   */
  async #requireUnchanged(model: string, revision: number | undefined): Promise<void> {
    const { records, locks } = this.#options;
    // In this order, a change that ends between the two reads is seen too.
    if ((await locks.readLocked(model)) || (await records.read(model))?.revision !== revision)
      throw new ModelChangedError();
  }

  async #copy(planned: PlannedCopy, stop: AbortSignal): Promise<void> {
    const { fleet, metrics, records } = this.#options;
    const { backend, model, digest, method } = planned;
    const key = retryKey(planned);
    // The transfers before this one may have taken hours.
    if (!this.#retries.isDue(key) || !this.#isPlanned(planned)) return;
    const logFields = { model, backend: backend.id, digest, way: method.kind };
    const begin = performance.now();
    const revision = records.find(model)?.revision;
    const requireUnchanged = (): Promise<void> => this.#requireUnchanged(model, revision);
    this.#transfer = { model, revision, controller: new AbortController() };
    const signal = AbortSignal.any([stop, this.#transfer.controller.signal]);
    try {
      await requireUnchanged();
      this.#log.info(logFields, "fetching a copy of a model");
      if (method.kind === "blocks") await this.#fetch(planned, method, requireUnchanged, signal);
      else await this.#pull(planned, requireUnchanged, signal);
      this.#retries.succeeded(key);
      metrics.transferred(method.kind, "done");
      this.#log.info({ ...logFields, ms: Math.round(performance.now() - begin) }, "fetched a copy of a model");
    } catch (error) {
      if (signal.aborted || error instanceof ModelChangedError) return;
      metrics.transferred(method.kind, "failed");
      const wait = this.#retries.failed(key, this.#backoffFor(error));
      const reason = (error as Error).message;
      this.#log.warn({ ...logFields, reason, retry_in_ms: wait }, `a copy of ${model} could not be fetched: ${reason}`);
    } finally {
      this.#transfer = undefined;
    }
    await fleet.refresh(backend.name).catch(() => undefined);
  }

  async #fetch(
    planned: PlannedCopy,
    { sources, modelsDirectory }: PlannedCopy["method"] & { kind: "blocks" },
    requireUnchanged: () => Promise<void>,
    signal: AbortSignal,
  ): Promise<void> {
    const { metrics, fleet } = this.#options;
    const requireWanted = async (): Promise<void> => {
      await fleet.refresh(planned.backend.name);
      await requireUnchanged();
      if (!this.#isPlanned(planned)) throw new ModelChangedError();
    };
    const request = { model: planned.model, digest: planned.digest, sources, modelsDirectory };
    await copyByBlocks(request, { ...this.#options, requireWanted, onBytes: metrics.received }, signal);
  }

  /** Pulls a copy. If the registry now has a different version, the new copy is deleted and the others are kept. */
  async #pull(planned: PlannedCopy, requireUnchanged: () => Promise<void>, signal: AbortSignal): Promise<void> {
    const { backend, model, digest } = planned;
    const { fleet } = this.#options;
    // The pull would overwrite a model that was added directly since the last health check.
    await fleet.refresh(backend.name);
    if (!this.#isPlanned(planned)) throw new ModelChangedError();
    await this.#operations.pull(backend.url, model, signal);
    await fleet.refresh(backend.name);
    const pulled = fleet.find(backend.id)?.models.find(({ name }) => name === model);
    if (pulled === undefined || pulled.digest === digest) return;
    // Otherwise the different version could be a client's.
    await requireUnchanged();
    await this.#remove(backend, model, signal);
    throw new VersionMismatchError(
      `its registry has a different version (${pulled.digest}) than the cluster (${digest}); pull it through the gateway to update all copies`,
    );
  }

  async #delete({ backend, model }: CopyPlan["deletions"][number], signal: AbortSignal): Promise<void> {
    const { fleet, records, deletionPause } = this.#options;
    try {
      // A restored record may be older than the copy, and backups do not contain models.
      if (await deletionPause.isActive()) return;
      // The model may have been added again since the last health check.
      await fleet.refresh(backend.name);
      if (!this.#plan().deletions.some((other) => other.backend.id === backend.id && other.model === model)) return;
      await this.#requireUnchanged(model, records.find(model)?.revision);
      await this.#remove(backend, model, signal);
      this.#log.info({ model, backend: backend.id }, "removed a copy of a deleted model");
    } catch (error) {
      if (error instanceof ModelChangedError) return;
      this.#log.warn(
        { model, backend: backend.id, reason: (error as Error).message },
        "cannot remove a copy of a deleted model; retrying",
      );
    }
    await fleet.refresh(backend.name).catch(() => undefined);
  }

  #remove({ url }: LocalBackend, model: string, signal: AbortSignal): Promise<void> {
    return this.#operations.delete(
      url,
      model,
      AbortSignal.any([signal, AbortSignal.timeout(deleteTimeoutMilliseconds)]),
    );
  }

  #backoffFor(error: unknown): { initial: number; max: number } {
    // Every retry would pull the entire model in vain.
    if (error instanceof VersionMismatchError) return { initial: Infinity, max: Infinity };
    const { settings, retryMilliseconds = defaultRetryMilliseconds } = this.#options;
    return { initial: retryMilliseconds, max: settings().redundancy.updateInterval };
  }

  #trackUnhealthy(backends: readonly Backend[]): void {
    const now = this.#options.now();
    const unhealthy = new Set(backends.filter(({ healthy }) => !healthy).map(({ id }) => id));
    for (const id of [...this.#unhealthySince.keys()]) if (!unhealthy.has(id)) this.#unhealthySince.delete(id);
    for (const id of unhealthy) if (!this.#unhealthySince.has(id)) this.#unhealthySince.set(id, now);
  }

  #inGracePeriod(id: BackendId): boolean {
    const since = this.#unhealthySince.get(id);
    return since !== undefined && this.#options.now() - since < graceMilliseconds;
  }

  /** Returns the time until the next grace period ends. */
  #graceEndsIn(): number {
    const now = this.#options.now();
    const ends = [...this.#unhealthySince.values()].map((since) => since + graceMilliseconds - now);
    return Math.min(...ends.filter((left) => left > 0));
  }
}

function retryKey({ backend, model, digest }: PlannedCopy): string {
  return `${backend.id}\0${model}\0${digest}`;
}
