/**
 * Keeps as many copies of each model as are wanted: at start, when the fleet changes, and at each
 * `fault_tolerance.redundancy.update_interval`. Each node cares for its own backends, one transfer at a time.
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
  /** Whether models can be copied by blocks: `p2p.enabled` is set, and the node has a join token. */
  p2pEnabled: () => boolean;
  blocksDirectory: string;
  tombstones: Tombstones;
  room: Room;
  offers: BlockOffers;
  metrics: CopyMetrics;
  log: Logger;
  /** Milliseconds since the epoch. */
  now: () => number;
  /** How long copies of a backend that doesn't answer count, in milliseconds; default 60,000: it may only be restarted. */
  awaitMilliseconds?: number;
  /** Waits after a failed transfer, in milliseconds; by default 5 s, growing to the update interval. */
  retryMilliseconds?: number;
  /** Changes of the fleet within this time are looked at together. */
  pauseMilliseconds?: number;
}

const defaultAwaitMilliseconds = 60_000;
const defaultRetryMilliseconds = 5_000;
const deleteMilliseconds = 30_000;

/** A registry has something else under the name than the cluster. */
class OtherVersionError extends Error {}

export class CopyKeeper {
  readonly #options: CopyKeeperOptions;
  readonly #log: Logger;
  readonly #operations: ModelOperations;
  readonly #retries: RetryTable;
  /** Since when backends don't answer. */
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

  /** Backends that should have each model, as seen last. */
  get wanted(): ReadonlyMap<string, number> {
    return this.#wanted;
  }

  start(): void {
    this.#loop.start();
  }

  /** Looks again at once, or after the transfer that is under way. */
  wake(): void {
    this.#loop.wake();
  }

  stop(): Promise<void> {
    return this.#loop.stop();
  }

  /** @returns milliseconds until the next look */
  async #round(signal: AbortSignal): Promise<number> {
    const { tombstones, room, offers, settings, blocksDirectory, own, fleet } = this.#options;
    // Without them a deleted model could come back.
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
    // A backend that is only restarted goes on with what came before.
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
      // Without a join token no other node can be asked for blocks.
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

  /** What the registry has now may be another version: then the others stay as they are, and this copy goes. */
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
    // It would be pulled whole, and in vain, each time.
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

  /** Until the first of those that are awaited isn't any more. */
  #silenceEndsIn(): number {
    const now = this.#options.now();
    const ends = [...this.#silentSince.values()].map((since) => since + this.#awaitMilliseconds - now);
    return Math.min(...ends.filter((left) => left > 0));
  }

  get #awaitMilliseconds(): number {
    return this.#options.awaitMilliseconds ?? defaultAwaitMilliseconds;
  }

  /** Says once of each copy that can't be made why. */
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
