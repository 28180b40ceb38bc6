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
import { clearIncoming, copyByBlocks } from "./copy-by-blocks.ts";
import { FleetLoop, type OwnBackend, RetryTable } from "./fleet-watch.ts";
import type { CopyMetrics } from "../metrics.ts";
import { ModelOperations } from "./operations.ts";
import { planCopies, type CopyNeed, type CopyPlan } from "./plan.ts";
import type { Room } from "./room.ts";
import type { Tombstones } from "./tombstones.ts";

export interface CopyKeeperOptions {
  settings: () => InferenceSettings;
  own: () => readonly OwnBackend[];
  fleet: Fleet;
  client: BackendClient;
  p2p: () => Pick<P2pView, "fetchBlock">;
  /** Whether models can be copied as blocks: `p2p.enabled` is set and the node has a join token. */
  p2pEnabled: () => boolean;
  blocksDirectory: string;
  tombstones: Tombstones;
  room: Room;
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

const defaultAwaitMilliseconds = 60_000;
const defaultRetryMilliseconds = 5_000;
const deleteMilliseconds = 30_000;

/** The registry has a different version of the model than the cluster. */
class OtherVersionError extends Error {}

export class CopyKeeper {
  readonly #options: CopyKeeperOptions;
  readonly #log: Logger;
  readonly #operations: ModelOperations;
  readonly #retries: RetryTable;
  readonly #silentSince = new Map<BackendId, number>();
  readonly #told = new Set<string>();
  readonly #loop: FleetLoop;
  #wanted: ReadonlyMap<string, number> = new Map();

  constructor(options: CopyKeeperOptions) {
    this.#options = options;
    this.#log = options.log;
    this.#operations = new ModelOperations(options.client);
    this.#retries = new RetryTable(options.now);
    const onError = (error: unknown): void => {
      this.#log.warn({ reason: (error as Error).message }, "copies of models can't be looked after now; tried again");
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
    const { tombstones, room, offers, settings, blocksDirectory, own, fleet } = this.#options;
    // Without the tombstones, a deleted model could return.
    await Promise.all([tombstones.ready, room.ready]);
    const isStopped = (): boolean => signal.aborted;
    if (isStopped()) return Infinity;
    await room.announce().catch((error: unknown) => {
      this.#log.debug({ reason: (error as Error).message }, "the space for models can't be told now");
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
    const allThere = own().every(({ id }) => fleet.find(id)?.healthy === true);
    await clearIncoming(blocksDirectory, (digest) => !allThere || needed.has(digest));
    await offers.prune();
    await tombstones.prune().catch((error: unknown) => {
      this.#log.debug({ reason: (error as Error).message }, "old tombstones can't be removed now");
    });
    this.#tellStuck(after);
    this.#retries.retain(after.needs.map(keyOf));
    const { updateInterval } = settings().redundancy;
    return Math.min(updateInterval, this.#retries.nextIn(), this.#silenceEndsIn());
  }

  #plan(): CopyPlan {
    const { settings, own, fleet, room, tombstones, p2pEnabled } = this.#options;
    const byBlocks = p2pEnabled();
    const { redundancy, pulls } = settings();
    const backends = fleet.list();
    this.#noteSilent(backends);
    const plan = planCopies({
      backends,
      // Without a join token, this node cannot request blocks from other nodes.
      own: byBlocks ? own() : own().map((backend) => ({ ...backend, modelsDirectory: null })),
      factor: redundancy.factor,
      fits: ({ id }, bytes) => room.fits(id, bytes),
      isDeleted: (copy) => tombstones.covers(copy),
      isAwaited: ({ id }) => this.#isAwaited(id),
      pulls,
    });
    this.#wanted = plan.wanted;
    return plan;
  }

  async #copy(need: CopyNeed, signal: AbortSignal): Promise<void> {
    const { fleet, metrics } = this.#options;
    const { backend, model, digest, way } = need;
    const key = keyOf(need);
    if (!this.#retries.isDue(key)) return;
    const facts = { model, backend: backend.id, digest, way: way.kind };
    const begin = performance.now();
    this.#log.info(facts, "a copy of a model is fetched");
    try {
      await (way.kind === "blocks" ? this.#fetch(need, way, signal) : this.#pull(need, signal));
      this.#retries.succeeded(key);
      metrics.transferred(way.kind, "done");
      this.#log.info({ ...facts, ms: Math.round(performance.now() - begin) }, "a copy of a model is there");
    } catch (error) {
      if (signal.aborted) return;
      metrics.transferred(way.kind, "failed");
      const wait = this.#retries.failed(key, this.#waits(error));
      const reason = (error as Error).message;
      this.#log.warn({ ...facts, reason, retry_in_ms: wait }, `a copy of ${model} could not be fetched: ${reason}`);
    }
    await fleet.refresh(backend.name).catch(() => undefined);
  }

  async #fetch(
    { model, digest }: CopyNeed,
    { sources, modelsDirectory }: CopyNeed["way"] & { kind: "blocks" },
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
  async #pull({ backend, model, digest }: CopyNeed, signal: AbortSignal): Promise<void> {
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
      AbortSignal.any([signal, AbortSignal.timeout(deleteMilliseconds)]),
    );
    if (deleted) throw new Error("it was deleted meanwhile");
    throw new OtherVersionError(
      `its registry has another version (${pulled?.digest ?? "none"}) than the cluster (${digest}); pull it through the gateway to have the new one everywhere`,
    );
  }

  async #delete({ backend, model }: CopyPlan["deletions"][number], signal: AbortSignal): Promise<void> {
    const { fleet } = this.#options;
    try {
      await this.#operations.delete(
        backend.url,
        model,
        AbortSignal.any([signal, AbortSignal.timeout(deleteMilliseconds)]),
      );
      this.#log.info({ model, backend: backend.id }, "a copy of a model that was deleted is removed");
    } catch (error) {
      this.#log.warn(
        { model, backend: backend.id, reason: (error as Error).message },
        "a copy of a deleted model could not be removed; tried again",
      );
    }
    await fleet.refresh(backend.name).catch(() => undefined);
  }

  #waits(error: unknown): { first: number; most: number } {
    // Every retry would pull the entire model in vain.
    if (error instanceof OtherVersionError) return { first: Infinity, most: Infinity };
    const { settings, retryMilliseconds = defaultRetryMilliseconds } = this.#options;
    return { first: retryMilliseconds, most: settings().redundancy.updateInterval };
  }

  #noteSilent(backends: readonly Backend[]): void {
    const now = this.#options.now();
    const silent = new Set(backends.filter(({ healthy }) => !healthy).map(({ id }) => id));
    for (const id of [...this.#silentSince.keys()]) if (!silent.has(id)) this.#silentSince.delete(id);
    for (const id of silent) if (!this.#silentSince.has(id)) this.#silentSince.set(id, now);
  }

  #isAwaited(id: BackendId): boolean {
    const since = this.#silentSince.get(id);
    return since !== undefined && this.#options.now() - since < this.#awaitMilliseconds;
  }

  /** Returns the time until the next grace period ends. */
  #silenceEndsIn(): number {
    const now = this.#options.now();
    const ends = [...this.#silentSince.values()].map((since) => since + this.#awaitMilliseconds - now);
    return Math.min(...ends.filter((left) => left > 0));
  }

  get #awaitMilliseconds(): number {
    return this.#options.awaitMilliseconds ?? defaultAwaitMilliseconds;
  }

  /** Logs once why each stuck copy cannot be created. */
  #tellStuck({ stuck }: CopyPlan): void {
    const now = new Set(stuck.map(({ backend, model, reason }) => `${backend.id}\0${model}\0${reason}`));
    for (const text of this.#told) if (!now.has(text)) this.#told.delete(text);
    for (const { backend, model, reason } of stuck) {
      const text = `${backend.id}\0${model}\0${reason}`;
      if (this.#told.has(text)) continue;
      this.#told.add(text);
      this.#log.info({ model, backend: backend.id, reason }, "a wanted copy of a model can't be made");
    }
  }
}

function keyOf({ backend, model, digest }: CopyNeed): string {
  return `${backend.id}\0${model}\0${digest}`;
}
