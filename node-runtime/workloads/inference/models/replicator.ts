/**
 * Maintains the desired number of copies of each model. Runs at startup, on fleet changes and every
 * `fault_tolerance.redundancy.update_interval`. Each node handles its own backends, one transfer at a time.
 */
import type { Logger } from "pino";
import type { P2pView } from "../../../p2p/view.ts";
import type { BackendClient } from "../proxy/backend-client.ts";
import type { InferenceSettings } from "../settings.ts";
import type { Backend, BackendId, Fleet } from "../types.ts";
import type { BlockOffers } from "./offers.ts";
import { cleanUpTransfers, copyByBlocks } from "./copy-by-blocks.ts";
import { FleetLoop, type LocalBackend, BackoffTable } from "./fleet-watch.ts";
import type { CopyMetrics } from "../metrics.ts";
import { ModelOperations } from "./operations.ts";
import { planCopies, type PlannedCopy, type CopyPlan } from "./plan.ts";
import type { DiskSpaceTracker } from "./disk-space.ts";
import type { Tombstones } from "./tombstones.ts";

export interface ModelReplicatorOptions {
  settings: () => InferenceSettings;
  localBackends: () => readonly LocalBackend[];
  fleet: Fleet;
  client: BackendClient;
  p2p: () => Pick<P2pView, "fetchBlock">;
  /** Whether models can be copied as blocks: `p2p.enabled` is set and the node has a join token. */
  p2pEnabled: () => boolean;
  blocksDirectory: string;
  tombstones: Tombstones;
  room: DiskSpaceTracker;
  offers: BlockOffers;
  metrics: CopyMetrics;
  log: Logger;
  /** Milliseconds since the epoch. */
  now: () => number;
  /** How long the copies on an unhealthy backend still count, because it may only be restarting. Default 60,000 ms. */
  awaitMilliseconds?: number;
  /** Initial backoff after a failed transfer; it grows up to the update interval. Default 5 s. */
  retryMilliseconds?: number;
  /** Debounce interval for fleet changes. */
  pauseMilliseconds?: number;
}

const defaultGraceMilliseconds = 60_000;
const defaultRetryMilliseconds = 5_000;
const deleteTimeoutMilliseconds = 30_000;

/** The registry has a different version of the model than the cluster. */
class VersionMismatchError extends Error {}

export class ModelReplicator {
  readonly #options: ModelReplicatorOptions;
  readonly #log: Logger;
  readonly #operations: ModelOperations;
  readonly #retries: BackoffTable;
  readonly #unhealthySince = new Map<BackendId, number>();
  readonly #logged = new Set<string>();
  readonly #loop: FleetLoop;
  #wanted: ReadonlyMap<string, number> = new Map();

  constructor(options: ModelReplicatorOptions) {
    this.#options = options;
    this.#log = options.log;
    this.#operations = new ModelOperations(options.client);
    this.#retries = new BackoffTable(options.now);
    const onError = (error: unknown): void => {
      this.#log.warn({ reason: (error as Error).message }, "cannot reconcile the model copies; retrying");
    };
    const round = (signal: AbortSignal): Promise<number> => this.#round(signal);
    this.#loop = new FleetLoop(options.fleet, { round, onError }, options.pauseMilliseconds);
  }

  /** Desired number of copies of each model, from the last plan. */
  get wanted(): ReadonlyMap<string, number> {
    return this.#wanted;
  }

  start(): void {
    this.#loop.start();
  }

  /** Reconciles now, or after the transfer in progress. */
  wake(): void {
    this.#loop.wake();
  }

  stop(): Promise<void> {
    return this.#loop.stop();
  }

  /** @returns milliseconds until the next round */
  async #round(signal: AbortSignal): Promise<number> {
    const { tombstones, room: diskSpace, offers, settings, blocksDirectory, localBackends, fleet } = this.#options;
    // Without the tombstones, a deleted model could return.
    await Promise.all([tombstones.ready, diskSpace.ready]);
    const isStopped = (): boolean => signal.aborted;
    if (isStopped()) return Infinity;
    await diskSpace.announce().catch((error: unknown) => {
      this.#log.debug({ reason: (error as Error).message }, "cannot announce the free disk space for models");
    });
    const plan = this.#plan();
    for (const deletion of plan.deletions) await this.#delete(deletion, signal);
    for (const need of plan.needs) {
      if (isStopped()) return Infinity;
      await this.#copy(need, signal);
    }
    const after = this.#plan();
    const needed = new Set(after.needs.map(({ digest }) => digest));
    // Keep partial transfers while a backend is down, so that it can resume them after a restart.
    const allHealthy = localBackends().every(({ id }) => fleet.find(id)?.healthy === true);
    await cleanUpTransfers(blocksDirectory, (digest) => !allHealthy || needed.has(digest));
    await offers.prune();
    await tombstones.prune().catch((error: unknown) => {
      this.#log.debug({ reason: (error as Error).message }, "cannot remove old tombstones");
    });
    this.#logStuck(after);
    this.#retries.retain(after.needs.map(retryKey));
    const { updateInterval } = settings().redundancy;
    return Math.min(updateInterval, this.#retries.nextIn(), this.#graceEndsIn());
  }

  #plan(): CopyPlan {
    const { settings, localBackends, fleet, room: diskSpace, tombstones, p2pEnabled } = this.#options;
    const byBlocks = p2pEnabled();
    const { redundancy, pulls } = settings();
    const backends = fleet.list();
    this.#trackUnhealthy(backends);
    const plan = planCopies({
      backends,
      // Without a join token, this node cannot request blocks from other nodes.
      own: byBlocks ? localBackends() : localBackends().map((backend) => ({ ...backend, modelsDirectory: null })),
      factor: redundancy.factor,
      fits: ({ id }, bytes) => diskSpace.fits(id, bytes),
      isDeleted: (copy) => tombstones.covers(copy),
      inGracePeriod: ({ id }) => this.#inGracePeriod(id),
      pulls,
    });
    this.#wanted = plan.wanted;
    return plan;
  }

  async #copy(need: PlannedCopy, signal: AbortSignal): Promise<void> {
    const { fleet, metrics } = this.#options;
    const { backend, model, digest, way: method } = need;
    const key = retryKey(need);
    if (!this.#retries.isDue(key)) return;
    const logFields = { model, backend: backend.id, digest, way: method.kind };
    const begin = performance.now();
    this.#log.info(logFields, "fetching a copy of a model");
    try {
      await (method.kind === "blocks" ? this.#fetch(need, method, signal) : this.#pull(need, signal));
      this.#retries.succeeded(key);
      metrics.transferred(method.kind, "done");
      this.#log.info({ ...logFields, ms: Math.round(performance.now() - begin) }, "fetched a copy of a model");
    } catch (error) {
      if (signal.aborted) return;
      metrics.transferred(method.kind, "failed");
      const wait = this.#retries.failed(key, this.#backoffFor(error));
      const reason = (error as Error).message;
      this.#log.warn({ ...logFields, reason, retry_in_ms: wait }, `a copy of ${model} could not be fetched: ${reason}`);
    }
    await fleet.refresh(backend.name).catch(() => undefined);
  }

  async #fetch(
    { model, digest }: PlannedCopy,
    { sources, modelsDirectory }: PlannedCopy["way"] & { kind: "blocks" },
    signal: AbortSignal,
  ): Promise<void> {
    const { client, p2p, blocksDirectory, metrics } = this.#options;
    await copyByBlocks(
      { model, digest, sources, modelsDirectory },
      {
        client,
        p2p,
        blocksDirectory,
        isWanted: () => this.#plan().needs.some((other) => other.model === model && other.digest === digest),
        onBytes: (bytes) => {
          metrics.received(bytes);
        },
      },
      signal,
    );
  }

  /** Pulls a copy. If the registry now has a different version, the new copy is deleted and the others are kept. */
  async #pull({ backend, model, digest }: PlannedCopy, signal: AbortSignal): Promise<void> {
    const { fleet, tombstones, now } = this.#options;
    const begin = now();
    await this.#operations.pull(backend.url, model, signal);
    await fleet.refresh(backend.name);
    const pulled = fleet.find(backend.id)?.models.find(({ name }) => name === model);
    const deleted = tombstones.deletedSince(model, begin);
    if (!deleted && (pulled === undefined || pulled.digest === digest)) return;
    await this.#operations.delete(
      backend.url,
      model,
      AbortSignal.any([signal, AbortSignal.timeout(deleteTimeoutMilliseconds)]),
    );
    if (deleted) throw new Error("it was deleted during the copy");
    throw new VersionMismatchError(
      `its registry has a different version (${pulled?.digest ?? "none"}) than the cluster (${digest}); pull it through the gateway to update all copies`,
    );
  }

  async #delete({ backend, model }: CopyPlan["deletions"][number], signal: AbortSignal): Promise<void> {
    const { fleet } = this.#options;
    try {
      await this.#operations.delete(
        backend.url,
        model,
        AbortSignal.any([signal, AbortSignal.timeout(deleteTimeoutMilliseconds)]),
      );
      this.#log.info({ model, backend: backend.id }, "removed a copy of a deleted model");
    } catch (error) {
      this.#log.warn(
        { model, backend: backend.id, reason: (error as Error).message },
        "cannot remove a copy of a deleted model; retrying",
      );
    }
    await fleet.refresh(backend.name).catch(() => undefined);
  }

  #backoffFor(error: unknown): { first: number; most: number } {
    // Every retry would pull the entire model in vain.
    if (error instanceof VersionMismatchError) return { first: Infinity, most: Infinity };
    const { settings, retryMilliseconds = defaultRetryMilliseconds } = this.#options;
    return { first: retryMilliseconds, most: settings().redundancy.updateInterval };
  }

  #trackUnhealthy(backends: readonly Backend[]): void {
    const now = this.#options.now();
    const unhealthy = new Set(backends.filter(({ healthy }) => !healthy).map(({ id }) => id));
    for (const id of [...this.#unhealthySince.keys()]) if (!unhealthy.has(id)) this.#unhealthySince.delete(id);
    for (const id of unhealthy) if (!this.#unhealthySince.has(id)) this.#unhealthySince.set(id, now);
  }

  #inGracePeriod(id: BackendId): boolean {
    const since = this.#unhealthySince.get(id);
    return since !== undefined && this.#options.now() - since < this.#graceMilliseconds;
  }

  /** Returns the time until the next grace period ends. */
  #graceEndsIn(): number {
    const now = this.#options.now();
    const ends = [...this.#unhealthySince.values()].map((since) => since + this.#graceMilliseconds - now);
    return Math.min(...ends.filter((left) => left > 0));
  }

  get #graceMilliseconds(): number {
    return this.#options.awaitMilliseconds ?? defaultGraceMilliseconds;
  }

  /** Logs once why each stuck copy cannot be created. */
  #logStuck({ stuck }: CopyPlan): void {
    const now = new Set(stuck.map(({ backend, model, reason }) => `${backend.id}\0${model}\0${reason}`));
    for (const text of this.#logged) if (!now.has(text)) this.#logged.delete(text);
    for (const { backend, model, reason } of stuck) {
      const text = `${backend.id}\0${model}\0${reason}`;
      if (this.#logged.has(text)) continue;
      this.#logged.add(text);
      this.#log.info({ model, backend: backend.id, reason }, "cannot create a desired copy of a model");
    }
  }
}

function retryKey({ backend, model, digest }: PlannedCopy): string {
  return `${backend.id}\0${model}\0${digest}`;
}
