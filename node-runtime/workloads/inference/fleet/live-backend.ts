/**
 * This node's view of a backend. There is one object per backend for as long as it is known, and time-dependent values are
 * computed on read. The scheduler reads it for every request, so nothing here creates a promise or a copy.
 */
import { serverHash } from "../scheduling/score.ts";
import type { InferenceSettings } from "../settings.ts";
import type {
  AnnouncedBackend,
  Backend,
  BackendApi,
  BackendId,
  ModelCopy,
  ModelGlobs,
  Outcome,
  Runner,
} from "../types.ts";
import { CircuitBreaker, type BreakerState, DecayingAverage } from "./breaker.ts";
import { type LoadError, ModelFailures } from "./model-failures.ts";
import { type ModelLoad, LoadedModels } from "./loaded-models.ts";
import { StallDetector } from "./stall-detector.ts";

/** How long a busy backend is skipped. */
const busyPauseMilliseconds = 100;
/** A backend with a full queue rejects immediately and would otherwise rank best, so its pause grows exponentially. */
const overloadPauseMilliseconds = { initial: 500, max: 8_000 };
/** How long a load reported by the backend's node stays valid. */
const loadReportTtlMilliseconds = 5_000;
/** How long a denied request is reported. */
const denialReportMilliseconds = 60_000;
/** Minimum slow-start factor, so that a recovered backend gets some requests. */
const minWarmth = 0.1;

const absentFields = {
  superseded: undefined,
  filter: undefined,
  streamUsage: undefined,
  outputLimitField: undefined,
  gpu: undefined,
  crash: undefined,
  unlistedSince: undefined,
} satisfies Partial<AnnouncedBackend>;

export interface BackendEvents {
  /** Its breaker opened, closed, or can be probed. */
  breakerChanged: (backend: LiveBackend) => void;
  requestFailed: (backend: LiveBackend, outcome: "unreachable" | "model-failed" | "denied") => void;
  /** A model load has started or was abandoned. */
  loading: (backend: LiveBackend) => void;
  /** It responded with a model that was not known to be loaded. */
  loaded: (backend: LiveBackend) => void;
  slotFreed: (backend: LiveBackend) => void;
}

export interface ActiveRequest {
  readonly runner: Runner;
  readonly sentAt: number;
  /** Whether another node forwarded it. */
  readonly forwarded: boolean;
  /** Whether it is the probe of a half-open breaker. */
  readonly probe: boolean;
  /** The model load that it waits for. */
  readonly load: ModelLoad | undefined;
  hasResponded: boolean;
}

interface LiveBackendOptions {
  announced: AnnouncedBackend;
  local: boolean;
  settings: () => InferenceSettings;
  now: () => number;
  events: BackendEvents;
}

export class LiveBackend implements Backend {
  id!: BackendId;
  nodeId!: string;
  name!: string;
  url!: string;
  api!: BackendApi;
  via!: "direct" | "node";
  nodeUrl!: string;
  tier!: number;
  weight!: number;
  maxConcurrent!: number;
  version!: string | null;
  healthy = false;
  reason!: string | null;
  crash: string | undefined;
  unlistedSince: number | undefined;
  models!: readonly ModelCopy[];
  superseded: AnnouncedBackend["superseded"];
  filter: ModelGlobs | undefined;
  streamUsage: boolean | undefined;
  outputLimitField: AnnouncedBackend["outputLimitField"];
  gpu: boolean | undefined;
  offersBlocks!: boolean;
  local!: boolean;
  draining = false;
  /** Its node has disappeared, but it is still listed. */
  gone = false;
  inFlight = 0;
  /** In-flight requests that this node forwards for other nodes; always 0 for remote backends. */
  forwarded = 0;
  /** Its position in the weighted round robin. */
  turn = 0;
  /** Hash of the server, the same on all nodes. */
  hash = 0;
  /** Whether health checks serve as probes. Otherwise a client request does. */
  probedByHealthCheck = true;
  readonly memory = new LoadedModels();
  readonly failures = new ModelFailures();
  readonly stallDetector = new StallDetector();

  readonly #settings: () => InferenceSettings;
  readonly #now: () => number;
  readonly #events: BackendEvents;
  readonly #breaker = new CircuitBreaker();
  readonly #latency = new DecayingAverage();
  /** Since when its node has reported that a model is loading. */
  #reportedLoadingAt: number | undefined;
  #denial: { status: number; at: number } | undefined;
  #wasHealthy = false;
  #recoveredAt = -Infinity;
  #othersLoad = 0;
  #othersUntil = 0;
  /** Minimum time between requests from a busy response until the next success; otherwise 0. */
  #pause = 0;
  #busyUntil = 0;

  constructor({ announced, local, settings, now, events }: LiveBackendOptions) {
    this.#settings = settings;
    this.#now = now;
    this.#events = events;
    this.update(announced, local);
  }

  /**
   * Applies its node's announcement.
   * @returns whether its health changed
   */
  update(announced: AnnouncedBackend, local: boolean): boolean {
    const before = this.healthy;
    const { runners, ...fields } = announced;
    const { models, healthy } = fields;
    const now = this.#now();
    if (models !== (this.models as typeof models | undefined)) this.memory.applyListing(models, now);
    if (runners !== undefined) this.memory.applyAnnounced(runners.loadOptions, now, this.#assumeLoadedFor);
    this.#reportedLoadingAt = runners?.loading === true ? (this.#reportedLoadingAt ?? now) : undefined;
    // An optional field that the announcement lacks must not keep its old value.
    Object.assign(this, absentFields, fields);
    this.memory.alwaysLoaded = announced.api === "openai";
    this.hash = serverHash(announced);
    this.local = local;
    if (healthy && !before && this.#wasHealthy) {
      this.#recoveredAt = now;
      this.failures.clear();
      this.#denial = undefined;
    }
    this.#wasHealthy ||= healthy;
    return healthy !== before;
  }

  get breaker(): BreakerState {
    return this.#settings().breaker.enabled ? this.#breaker.state(this.#now()) : "closed";
  }

  /** Earliest time for a probe; 0 while the breaker is closed. */
  get probeAt(): number {
    return this.#breaker.probeAt;
  }

  get load(): number {
    return this.loadAt(this.#now());
  }

  /** {@link load} for callers that already have the time. */
  loadAt(now: number): number {
    return this.inFlight + this.forwarded + (now < this.#othersUntil ? this.#othersLoad : 0);
  }

  /** Exponentially weighted time to first token; null before the first response. */
  get latencyMilliseconds(): number | null {
    return this.#latency.mean;
  }

  /** Returns the latency; null before the first response and long after the last one. */
  recentLatency(now: number, halfLife: number): number | null {
    return this.#latency.current(now, halfLife);
  }

  /** Slow-start factor for its weight after a recovery, from 0 to 1. */
  get warmth(): number {
    return this.warmthAt(this.#now(), this.#settings().breaker.slowStart);
  }

  /** {@link warmth} for callers that already have the time and the settings. */
  warmthAt(now: number, slowStart: number): number {
    const since = now - this.#recoveredAt;
    return since >= slowStart ? 1 : Math.max(minWarmth, since / slowStart);
  }

  /** Until when it is skipped because it was reported busy. */
  get busyUntil(): number {
    return this.#busyUntil;
  }

  /** Whether it is at capacity, counting only requests that go through this node. */
  get full(): boolean {
    return this.inFlight + this.forwarded >= this.maxConcurrent;
  }

  findCopy(model: string): ModelCopy | undefined {
    return this.memory.findCopy(model);
  }

  /**
   * Returns whether it is loading a model. Its node's report expires after the longest allowed load time, because the report
   * cannot be withdrawn without a quorum.
   */
  isLoading(now: number): boolean {
    const reportedAt = this.#reportedLoadingAt;
    return this.memory.loading || (reportedAt !== undefined && now - reportedAt < this.#settings().firstTokenTimeout);
  }

  /** Whether it passes health checks but does not respond to requests. */
  get isHung(): boolean {
    return this.stallDetector.isHung(this.#now(), this.#settings().breaker.silence);
  }

  /** The status, 401 or 403, with which it has recently denied a request. */
  get deniedStatus(): number | undefined {
    const denial = this.#denial;
    return denial !== undefined && this.#now() - denial.at < denialReportMilliseconds ? denial.status : undefined;
  }

  /** Models that keep failing on this backend. */
  get failing(): Runner[] {
    return this.failures.list(this.#now());
  }

  /** Models whose last load has failed, with the reason. */
  get loadErrors(): LoadError[] {
    return this.failures.listLoadErrors(this.#now());
  }

  /** Returns until when a repeatedly failing model is blocked on this backend. */
  blockedUntil(runner: Runner): number {
    const until = this.failures.blockedUntil(runner);
    return until > 0 && this.#settings().breaker.enabled ? until : 0;
  }

  /** Returns whether a health check is about to decide if the backend is up. */
  awaitsProbe(now: number): boolean {
    return this.probedByHealthCheck && this.#breaker.state(now) === "half-open" && this.#settings().breaker.enabled;
  }

  admits(now: number): boolean {
    const state = this.#breaker.state(now);
    if (state === "closed" || !this.#settings().breaker.enabled) return true;
    return state === "half-open" && !this.probedByHealthCheck && this.#breaker.canProbe(now);
  }

  /** Starts tracking a request from this node. */
  begin(runner: Runner): ActiveRequest {
    const now = this.#now();
    this.inFlight += 1;
    if (this.#pause > 0) this.#busyUntil = now + this.#pause;
    this.failures.begin(runner, now, this.#settings().breaker);
    return this.#track(runner, now, false);
  }

  /**
   * Starts tracking a request that another node forwarded.
   * @returns undefined if the request must wait
   */
  beginForwarded(runner: Runner): ActiveRequest | undefined {
    const now = this.#now();
    if (this.full || this.memory.mustWait(runner, now)) return undefined;
    this.forwarded += 1;
    return this.#track(runner, now, true);
  }

  #track(runner: Runner, now: number, forwarded: boolean): ActiveRequest {
    this.stallDetector.begin(now);
    const load = this.memory.joinLoad(runner, now);
    if (load !== undefined) this.#events.loading(this);
    return {
      runner,
      sentAt: now,
      forwarded,
      probe: !forwarded && this.#breaker.beginProbe(now),
      load,
      hasResponded: false,
    };
  }

  /** Records a chunk of a successful response. */
  recordChunk(active: ActiveRequest): void {
    const now = this.#now();
    this.stallDetector.recordChunk(now, active.hasResponded || active.load === undefined);
    if (active.hasResponded) return;
    active.hasResponded = true;
    this.memory.markLoaded(active.runner, now, this.#assumeLoadedFor);
    if (active.load === undefined) return;
    // The response arrives before its node announces that the load has finished.
    if (this.#reportedLoadingAt !== undefined) this.#reportedLoadingAt = -Infinity;
    this.#events.loaded(this);
    this.#events.slotFreed(this);
  }

  end(outcome: Outcome, active: ActiveRequest): void {
    if (outcome.kind === "succeeded" && !active.hasResponded) this.recordChunk(active);
    if (active.forwarded) this.forwarded -= 1;
    else this.inFlight -= 1;
    if (active.load !== undefined) {
      this.memory.leaveLoad(active.load);
      this.#events.loading(this);
    }
    this.#recordOutcome(outcome, active);
    this.#events.slotFreed(this);
  }

  #recordOutcome(outcome: Outcome, { runner, sentAt, probe }: ActiveRequest): void {
    const { breaker, latency } = this.#settings();
    const now = this.#now();
    this.stallDetector.end(now, breaker.silence);
    switch (outcome.kind) {
      case "succeeded":
        this.#pauseFor(0, 0);
        if (outcome.firstTokenMilliseconds !== null) {
          this.#latency.observe(outcome.firstTokenMilliseconds, now, latency.halfLife);
        }
        this.failures.succeed(runner);
        if (this.#breaker.succeed(probe)) this.#markRecovered(now);
        return;
      case "unreachable":
      case "dropped": {
        if (outcome.kind === "dropped") this.failures.fail(runner, sentAt, now, breaker);
        // Requests that were in flight when the breaker opened add no information.
        if (!this.#breaker.trip(now, probe, breaker) && breaker.enabled) return;
        // One dropped connection proves little, so probe immediately to see if the server is down.
        if (outcome.kind === "dropped" && this.probedByHealthCheck) this.#breaker.allowProbeNow(now);
        this.#events.breakerChanged(this);
        this.#events.requestFailed(this, "unreachable");
        return;
      }
      case "model-failed":
        this.failures.fail(runner, sentAt, now, breaker, outcome.loadError);
        this.#events.requestFailed(this, "model-failed");
        break;
      // It may concern only this model or request, so the health check decides about the backend.
      case "denied":
        this.#denial = { status: outcome.status, at: now };
        this.failures.avoid(runner, now, breaker);
        this.#events.requestFailed(this, "denied");
        break;
      case "inconclusive":
        this.failures.avoid(runner, now, breaker);
        break;
      case "overloaded": {
        const { initial, max } = overloadPauseMilliseconds;
        this.#pauseFor(Math.min(max, Math.max(initial, 2 * this.#pause)), now);
        break;
      }
      case "busy":
        this.#pauseFor(busyPauseMilliseconds, now);
        break;
      case "neutral":
    }
    if (probe) this.#breaker.cancelProbe();
  }

  #pauseFor(milliseconds: number, from: number): void {
    this.#pause = milliseconds;
    this.#busyUntil = from + milliseconds;
  }

  /** How long a model counts as loaded after a response: until the next health check would show its state. */
  get #assumeLoadedFor(): number {
    const { keepAlive, healthCheckInterval } = this.#settings();
    return Math.min(keepAlive, healthCheckInterval);
  }

  /** Records the in-flight request count from all nodes, as reported by the backend's node. */
  reportLoad(total: number): void {
    const now = this.#now();
    this.#othersLoad = Math.max(0, total - this.inFlight);
    this.#othersUntil = now + loadReportTtlMilliseconds;
    // Other nodes have filled it up, so it would only respond that it is busy.
    if (this.#othersLoad > 0 && total >= this.maxConcurrent) this.#busyUntil = now + busyPauseMilliseconds;
  }

  /**
   * Starts a health check as the probe of a half-open breaker.
   * @returns whether a probe should be sent
   */
  beginProbe(): boolean {
    return this.#settings().breaker.enabled && this.#breaker.beginProbe(this.#now());
  }

  endProbe(succeeded: boolean): void {
    const now = this.#now();
    if (succeeded) {
      if (this.#breaker.succeed(true)) this.#markRecovered(now);
    } else if (this.#breaker.trip(now, true, this.#settings().breaker)) {
      this.#events.breakerChanged(this);
    }
  }

  /** Blocks requests until an immediate probe succeeds, because something on its path failed, such as its node. */
  suspect(): void {
    if (this.#breaker.trip(this.#now(), false, this.#settings().breaker)) this.probeNow();
  }

  /** Lets the breaker probe now, because the backend is probably up again. */
  probeNow(): void {
    const now = this.#now();
    if (this.#breaker.state(now) !== "open") return;
    this.#breaker.allowProbeNow(now);
    this.#events.breakerChanged(this);
  }

  #markRecovered(now: number): void {
    this.#recoveredAt = now;
    this.#events.breakerChanged(this);
  }
}
