/** All backends of the cluster: local ones, those that other nodes announce, and what this node observes by calling them. */
import { setTimeout as delay } from "node:timers/promises";
import type { LeasePublisher } from "../../../cluster/lease-publisher.ts";
import { Loop } from "../../../common/loop.ts";
import type { Store } from "../../../store/store.ts";
import { modelKey } from "../model-name.ts";
import type { ModelRecords } from "../models/records.ts";
import type { InferenceSettings } from "../settings.ts";
import type {
  AnnouncedBackend,
  Backend,
  BackendId,
  Fleet,
  InferenceContext,
  ModelCopy,
  Placement,
  Runner,
} from "../types.ts";
import { registerFleetMetrics } from "../metrics.ts";
import { createAnnouncer } from "./announcer.ts";
import { BreakerProber } from "./breaker-prober.ts";
import { fetchBackendStatus, checkUp, type FetchJson } from "./health-checks.ts";
import { areModelsKnown, type CatalogEntry, buildCatalog } from "./catalog.ts";
import { BackendDirectory, DrainRegistry, mergeBackends } from "./directory.ts";
import type { GpuHistory } from "./gpu.ts";
import { LiveBackend, type BackendEvents } from "./live-backend.ts";
import { LocalBackends } from "./local-backends.ts";

const probeTimeoutMilliseconds = 5_000;
/** Interval for checking the config for changes and pruning lost backends. */
const tickMilliseconds = 1_000;
/** Poll interval for a backend that is loading a model. A non-streaming request shows progress only when it ends. */
const loadPollMilliseconds = 2_000;
/** How long a backend's observed state is kept after it has left the list. */
const stateRetentionMilliseconds = 10 * 60_000;
/** How long startup waits for the first health checks. Later results are applied as they arrive. */
const startMilliseconds = 1_000;
/** How long shutdown waits for the announcements to be withdrawn. */
const withdrawMilliseconds = 1_500;

export interface FleetOptions extends Pick<InferenceContext, "nodeId" | "settings" | "metrics" | "log" | "now"> {
  /** Advertised URL of this node's API, `http://host:port`. */
  nodeUrl: () => string;
  store: Pick<Store, "range" | "watch" | "txn">;
  /** Backends are announced even while the cluster is read-only. */
  rawStore: Pick<Store, "txn" | "grantLease" | "keepAliveLease" | "revokeLease">;
  fetchJson: FetchJson;
  /**
   * Probes a backend through its node, and rejects if there is no response. If omitted, a client request serves as the probe
   * of a half-open breaker.
   */
  probeThroughNode?: (backend: Backend, signal: AbortSignal) => Promise<void>;
  /** Describes a recent crash of the local backend with this name. */
  describeCrash?: (name: string) => string | undefined;
  gpuHistory?: Pick<GpuHistory, "observe">;
  /** Keeps superseded copies out of the catalog. */
  records?: Pick<ModelRecords, "apply" | "onChange" | "ready">;
  /** Default 15 s. */
  leaseMilliseconds?: number;
}

/** A slot on a local backend for a request that another node forwarded. */
interface ForwardedSlot extends Pick<Placement, "recordChunk" | "release"> {
  /** In-flight requests on the backend, including this one. */
  readonly load: number;
}

export class ClusterFleet implements Fleet {
  readonly #options: FleetOptions;
  readonly #local: LocalBackends;
  readonly #announcer: LeasePublisher;
  readonly #directory: BackendDirectory;
  readonly #drains: DrainRegistry;
  readonly #prober: BreakerProber;
  readonly #events: BackendEvents;
  readonly #changeListeners = new Set<() => void>();
  readonly #slotListeners = new Set<(backend: LiveBackend) => void>();
  /** By server key. Includes backends that recently left the list. */
  readonly #states = new Map<string, { backend: LiveBackend; seenAt: number }>();
  /** Backends polled in the current `loadPollMilliseconds` interval, and whether another poll is pending. */
  readonly #polled = new Map<LiveBackend, boolean>();
  #list: readonly LiveBackend[] = [];
  #byId = new Map<BackendId, LiveBackend>();
  #catalog = new Map<string, CatalogEntry<LiveBackend>>();
  #models: readonly string[] = [];
  #loops: Loop[] = [];
  #seenSettings: InferenceSettings | undefined;

  constructor(options: FleetOptions) {
    this.#options = options;
    const { nodeId, store, metrics, log, now } = options;
    const rebuild = () => {
      this.#rebuild();
    };
    let storeFailing = false;
    const onError = (error: unknown) => {
      if (!storeFailing)
        log.warn({ err: error }, "cannot read the model servers of other nodes; using the last known state");
      storeFailing = true;
    };
    const settled = () => {
      storeFailing = false;
      rebuild();
    };
    this.#local = new LocalBackends({
      ...options,
      onChange: () => {
        this.#rebuild();
        this.#announcer.refresh();
      },
      onLoads: registerFleetMetrics(metrics, this),
    });
    this.#announcer = createAnnouncer(options, () => this.#getAnnouncements());
    this.#directory = new BackendDirectory({ store, nodeId, now, onChange: settled, onError });
    this.#drains = new DrainRegistry({ store, nodeId, now, onChange: rebuild, onError });
    options.records?.onChange(rebuild);
    this.#prober = new BreakerProber({ probe: (backend, signal) => this.#probe(backend, signal), now });
    this.#events = {
      breakerChanged: (backend) => {
        this.#prober.schedule(backend);
        this.#notifyChange();
      },
      requestFailed: (backend, outcome) => {
        this.#handleFailure(backend, outcome);
      },
      loading: (backend) => {
        if (backend.local) this.#announcer.refresh();
      },
      loaded: (backend) => {
        if (backend.local) this.#announcer.refresh();
        this.#pollThrottled(backend);
      },
      slotFreed: (backend) => {
        for (const listener of this.#slotListeners) listener(backend);
      },
    };
  }

  list(): readonly LiveBackend[] {
    return this.#list;
  }

  /** Accepts any of a backend's IDs if several nodes announce it. */
  find(id: BackendId): LiveBackend | undefined {
    return this.#byId.get(id);
  }

  models(): readonly string[] {
    return this.#models;
  }

  holders(model: string): readonly LiveBackend[] {
    return this.#findEntry(model)?.holders ?? [];
  }

  served(model: string): ModelCopy | undefined {
    return this.#findEntry(model)?.served;
  }

  isCatalogComplete(): boolean {
    return this.#directory.isListed && areModelsKnown(this.#list, this.#options.now());
  }

  #findEntry(model: string): CatalogEntry<LiveBackend> | undefined {
    return this.#catalog.get(model) ?? this.#catalog.get(modelKey(model));
  }

  async refresh(name: string): Promise<void> {
    this.#syncConfig();
    await this.#local.poll(name);
  }

  /** Resolves when the state of the local backends has been written to the store. */
  announce(): Promise<void> {
    return this.#announcer.flush();
  }

  /** Acquires a slot for a forwarded request. Returns undefined if the request must wait or the backend is not local. */
  acquireSlot(name: string, runner: Runner): ForwardedSlot | undefined {
    const backend = this.#byId.get(`${this.#options.nodeId}/${name}`);
    if (backend?.local !== true) return undefined;
    const active = backend.beginForwarded(runner);
    if (active === undefined) return undefined;
    let released = false;
    return {
      load: backend.inFlight + backend.forwarded,
      recordChunk: () => {
        backend.recordChunk(active);
      },
      release: (outcome) => {
        if (released) return;
        released = true;
        backend.end(outcome, active);
      },
    };
  }

  /**
   * Drains or undrains a backend on all nodes and under all of its IDs.
   * @throws store errors
   */
  async drain(id: BackendId, draining: boolean): Promise<void> {
    const backend = this.#byId.get(id);
    const others = [...this.#byId].filter(([other, same]) => same === backend && this.#drains.has(other));
    if (draining) await this.#drains.set(id, true);
    else for (const each of new Set([id, ...others.map(([other]) => other)])) await this.#drains.set(each, false);
  }

  /** Returns whether this ID is drained, even if the backend is no longer listed. */
  isDrained(id: BackendId): boolean {
    return this.#drains.has(id);
  }

  onChange(listener: () => void): () => void {
    this.#changeListeners.add(listener);
    return () => this.#changeListeners.delete(listener);
  }

  /**
   * Subscribes to the end of requests on any backend.
   * @returns an unsubscribe function
   */
  onSlotFreed(listener: (backend: LiveBackend) => void): () => void {
    this.#slotListeners.add(listener);
    return () => this.#slotListeners.delete(listener);
  }

  async start(): Promise<void> {
    this.#syncConfig();
    this.#directory.start();
    this.#drains.start();
    this.#announcer.start();
    const tick = Loop.every(tickMilliseconds, () => {
      this.#syncConfig();
      this.#directory.prune();
      this.#pruneStates();
    });
    const loads = Loop.every(loadPollMilliseconds, () => {
      this.#pollLoading();
    });
    this.#loops = [tick, loads];
    const first = Promise.all([this.#local.pollAll(), this.#directory.ready, this.#options.records?.ready]);
    await Promise.race([first, delay(startMilliseconds, undefined, { ref: false })]);
  }

  async stop(): Promise<void> {
    for (const loop of this.#loops) void loop.close();
    this.#prober.stop();
    // Without a quorum the withdrawal cannot be written, and the lease expires instead.
    await Promise.race([this.#announcer.withdraw(), delay(withdrawMilliseconds, undefined, { ref: false })]);
    await Promise.all([this.#local.stop(), this.#directory.close(), this.#drains.close()]);
  }

  #syncConfig(): void {
    const settings = this.#options.settings();
    if (settings === this.#seenSettings) return;
    this.#seenSettings = settings;
    this.#local.reconcile();
  }

  /** Returns the local backends, with the state inferred from their requests. */
  #getAnnouncements(): AnnouncedBackend[] {
    return this.#local.announced().map((announced) => {
      const memory = this.#byId.get(announced.id)?.memory;
      if (memory === undefined) return announced;
      return { ...announced, runners: { loading: memory.loading, loadOptions: memory.loadOptions } };
    });
  }

  #pollLoading(): void {
    const due = this.#list.filter((backend) => backend.memory.loading || this.#polled.get(backend) === true);
    this.#polled.clear();
    for (const backend of due) this.#pollThrottled(backend);
  }

  /** Polls the loaded models, but never once per request: Ollama 0.24 reads that list without a lock. */
  #pollThrottled(backend: LiveBackend): void {
    const polled = this.#polled.has(backend);
    this.#polled.set(backend, polled);
    if (polled) return;
    if (backend.local) void this.#local.poll(backend.name);
    // The backend's own node does not see this node's requests.
    else if (backend.via === "direct") void this.#pollDirectly(backend);
  }

  async #pollDirectly(backend: LiveBackend): Promise<void> {
    const limit = AbortSignal.timeout(loadPollMilliseconds);
    // Errors are ignored: the backend's node and its breaker determine its health.
    const status = await fetchBackendStatus(this.#options.fetchJson, backend, limit).catch(() => undefined);
    if (status === undefined) return;
    const loaded = new Map(status.models.map((copy) => [copy.name, copy.loaded]));
    const models = backend.models.map((copy) => ({ ...copy, loaded: loaded.get(copy.name) ?? null }));
    backend.memory.applyListing(models, this.#options.now());
    this.#events.slotFreed(backend);
  }

  #rebuild(): void {
    const merged = mergeBackends(this.#local.announced(), this.#directory.known());
    const byId = new Map<BackendId, LiveBackend>();
    const seenAt = this.#options.now();
    const recovered: LiveBackend[] = [];
    this.#list = merged.map(({ key, announced: listed, local, gone, ids }) => {
      const announced = this.#options.records?.apply(listed) ?? listed;
      const known = this.#states.get(key)?.backend;
      const backend = known ?? this.#createBackend(announced, local);
      this.#states.set(key, { backend, seenAt });
      if (known?.update(announced, local) === true && announced.healthy) recovered.push(backend);
      backend.gone = gone;
      backend.draining = ids.some((id) => this.#drains.has(id));
      backend.probedByHealthCheck = local || announced.via === "direct" || this.#options.probeThroughNode !== undefined;
      for (const id of ids) byId.set(id, backend);
      return backend;
    });
    this.#byId = byId;
    this.#catalog = buildCatalog(this.#list);
    this.#models = [...this.#catalog.values()].map(({ served }) => served.name).sort();
    this.#prober.retain(new Set(this.#list));
    // A backend that left the list with an open breaker needs a new probe.
    for (const backend of this.#list) this.#prober.schedule(backend);
    for (const backend of recovered) backend.probeNow();
    this.#notifyChange();
  }

  #createBackend(announced: AnnouncedBackend, local: boolean): LiveBackend {
    const { settings, now } = this.#options;
    return new LiveBackend({ announced, local, settings, now, events: this.#events });
  }

  #handleFailure(backend: LiveBackend, outcome: "unreachable" | "model-failed" | "denied"): void {
    if (outcome === "denied" && backend.local) this.#local.suspectKey(backend.name);
    if (outcome !== "unreachable") {
      this.#pollThrottled(backend);
      return;
    }
    if (backend.local) {
      void this.#local.poll(backend.name);
      return;
    }
    if (backend.via === "direct") return;
    // The node itself may be down, so its other backends must pass a probe too.
    for (const other of this.#list) {
      const sibling = other !== backend && other.nodeId === backend.nodeId && other.via === "node";
      if (!sibling || other.breaker !== "closed") continue;
      other.suspect();
    }
  }

  async #probe(backend: LiveBackend, signal: AbortSignal): Promise<boolean> {
    if (backend.local) return (await this.#local.poll(backend.name)) === true;
    const limited = AbortSignal.any([signal, AbortSignal.timeout(probeTimeoutMilliseconds)]);
    if (backend.via === "direct") await checkUp(this.#options.fetchJson, backend, limited);
    else await this.#options.probeThroughNode?.(backend, limited);
    return true;
  }

  #pruneStates(): void {
    const before = this.#options.now() - stateRetentionMilliseconds;
    const listed = new Set(this.#list);
    for (const [key, { backend, seenAt }] of this.#states) {
      if (!listed.has(backend) && seenAt < before && backend.inFlight === 0) this.#states.delete(key);
    }
  }

  #notifyChange(): void {
    for (const listener of this.#changeListeners) listener();
  }
}
