/**
 * A backend as this node sees it. There is one object for each as long as it is known, and what depends on the time is
 * worked out when it is read: the scheduler reads it for each request, so nothing here makes a promise or a copy.
 */
import { serverHash } from "../scheduling/score.ts";
import type { InferenceSettings } from "../settings.ts";
import type { AnnouncedBackend, Backend, BackendId, ModelCopy, Outcome, Runner } from "../types.ts";
import { Breaker, type BreakerState, FadingAverage } from "./breaker.ts";
import { ModelFailures } from "./model-failures.ts";
import { type Load, ModelMemory } from "./model-memory.ts";
import { Silence } from "./silence.ts";

/** How long a backend that is busy is left alone. */
const busyPauseMilliseconds = 100;
/** One whose own queue is full says so at once, and would so look best of all: its pause doubles from here. */
const overloadPauseMilliseconds = { first: 500, most: 8_000 };
/** How long it is believed what a node said of the load of its backend. */
const loadMilliseconds = 5_000;
/** A backend that comes back gets this share at least, so that it gets anything. */
const coldest = 0.1;

/** What a backend tells the fleet. */
export interface BackendEvents {
  /** Its breaker opened, closed, or can be probed. */
  breakerChanged: (backend: LiveBackend) => void;
  /** A request on it failed. */
  trouble: (backend: LiveBackend, outcome: "unreachable" | "model-failed") => void;
  /** A load has begun, or was given up. */
  loading: (backend: LiveBackend) => void;
  /** It has just answered with a model that it wasn't known to have loaded. */
  loaded: (backend: LiveBackend) => void;
  /** A place on it has become free. */
  room: (backend: LiveBackend) => void;
}

/** A request while it is on a backend. */
export interface Visit {
  readonly runner: Runner;
  readonly beganAt: number;
  /** Whether it is another node's. */
  readonly passedOn: boolean;
  /** Whether it is the probe of a half-open breaker. */
  readonly probe: boolean;
  /** What it has to wait for. */
  readonly load: Load | undefined;
  heard: boolean;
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
  via!: "direct" | "node";
  nodeUrl!: string;
  weight!: number;
  maxConcurrent!: number;
  version!: string | null;
  healthy = false;
  reason!: string | null;
  models!: readonly ModelCopy[];
  offersBlocks!: boolean;
  local!: boolean;
  draining = false;
  /** Its node has gone; it is only listed still. */
  gone = false;
  inFlight = 0;
  /** Requests of other nodes that this node passes on to it; always 0 for backends of other nodes. */
  passedOn = 0;
  /** Where round robin has got to with it. */
  turn = 0;
  /** Of the server, the same on all nodes. */
  hash = 0;
  /** Whether probes are health questions; a request may be one where they aren't. */
  askedForProbes = true;
  readonly memory = new ModelMemory();
  readonly failures = new ModelFailures();
  readonly silence = new Silence();

  readonly #settings: () => InferenceSettings;
  readonly #now: () => number;
  readonly #events: BackendEvents;
  readonly #breaker = new Breaker();
  readonly #latency = new FadingAverage();
  /** Since when its node says that it loads a model. */
  #toldLoadingAt: number | undefined;
  #wasHealthy = false;
  #cameBackAt = -Infinity;
  #othersLoad = 0;
  #othersUntil = 0;
  /** Time between two requests while it has said that it is busy, and hasn't taken one since; else 0. */
  #pause = 0;
  #busyUntil = 0;

  constructor({ announced, local, settings, now, events }: LiveBackendOptions) {
    this.#settings = settings;
    this.#now = now;
    this.#events = events;
    this.update(announced, local);
  }

  /** Takes over what its node announces. @returns whether its health has changed */
  update(announced: AnnouncedBackend, local: boolean): boolean {
    const before = this.healthy;
    const { models, runners } = announced;
    const now = this.#now();
    if (models !== (this.models as typeof models | undefined)) this.memory.list(models, now);
    if (runners !== undefined) this.memory.tell(runners.loadOptions, now, this.#believedLoaded);
    this.#toldLoadingAt = runners?.loading === true ? (this.#toldLoadingAt ?? now) : undefined;
    const { id, nodeId, name, url, via, nodeUrl, weight, maxConcurrent, version, healthy, reason, offersBlocks } =
      announced;
    Object.assign(this, { id, nodeId, name, url, via, nodeUrl, weight, maxConcurrent, version, healthy, reason });
    this.models = models;
    this.hash = serverHash(announced);
    this.offersBlocks = offersBlocks;
    this.local = local;
    if (healthy && !before && this.#wasHealthy) {
      this.#cameBackAt = now;
      this.failures.clear();
    }
    this.#wasHealthy ||= healthy;
    return healthy !== before;
  }

  get breaker(): BreakerState {
    return this.#settings().breaker.enabled ? this.#breaker.state(this.#now()) : "closed";
  }

  /** When the first probe may come; 0 while the breaker is closed. */
  get probeAt(): number {
    return this.#breaker.probeAt;
  }

  get load(): number {
    return this.loadAt(this.#now());
  }

  /** {@link load}, where the time is at hand. */
  loadAt(now: number): number {
    return this.inFlight + this.passedOn + (now < this.#othersUntil ? this.#othersLoad : 0);
  }

  get latencyMilliseconds(): number | null {
    return this.#latency.mean;
  }

  /** The latency while it says something about now; null before the first answer and long after the last one. */
  recentLatency(now: number, halfLife: number): number | null {
    return this.#latency.current(now, halfLife);
  }

  get warmth(): number {
    return this.warmthAt(this.#now(), this.#settings().breaker.slowStart);
  }

  /** {@link warmth}, where time and settings are at hand. */
  warmthAt(now: number, slowStart: number): number {
    const since = now - this.#cameBackAt;
    return since >= slowStart ? 1 : Math.max(coldest, since / slowStart);
  }

  /** Until when its node's word that it is busy keeps requests away. */
  get busyUntil(): number {
    return this.#busyUntil;
  }

  /** Whether it works on as many requests as it can, as far as this node knows for sure. */
  get full(): boolean {
    return this.inFlight + this.passedOn >= this.maxConcurrent;
  }

  copyOf(model: string): ModelCopy | undefined {
    return this.memory.copyOf(model);
  }

  /** Whether it loads a model. Its node's word counts only as long as a load may take: without a quorum it can't be taken back. */
  isLoading(now: number): boolean {
    const told = this.#toldLoadingAt;
    return this.memory.loading || (told !== undefined && now - told < this.#settings().firstTokenTimeout);
  }

  /** Whether it answers health questions, and no requests. */
  get hangs(): boolean {
    return this.silence.hangs(this.#now(), this.#settings().breaker.silence);
  }

  /** Models that keep failing there. */
  get failing(): Runner[] {
    return this.failures.list(this.#now());
  }

  /** Until when a model that keeps failing there isn't asked. */
  refusedUntil(runner: Runner): number {
    const until = this.failures.refusedUntil(runner);
    return until > 0 && this.#settings().breaker.enabled ? until : 0;
  }

  /** Whether a health question is about to tell if it is there. */
  isProbed(now: number): boolean {
    return this.askedForProbes && this.#breaker.state(now) === "half-open" && this.#settings().breaker.enabled;
  }

  /** Whether the breaker lets a request through. */
  admits(now: number): boolean {
    const state = this.#breaker.state(now);
    if (state === "closed" || !this.#settings().breaker.enabled) return true;
    return state === "half-open" && !this.askedForProbes && this.#breaker.mayProbe(now);
  }

  /** A request of this node goes there. */
  begin(runner: Runner): Visit {
    const now = this.#now();
    this.inFlight += 1;
    if (this.#pause > 0) this.#busyUntil = now + this.#pause;
    this.failures.begin(runner, now, this.#settings().breaker);
    return this.#visit(runner, now, false);
  }

  /** A request that another node passes on goes there. @returns undefined where it has to wait */
  enter(runner: Runner): Visit | undefined {
    const now = this.#now();
    if (this.full || this.memory.mustWait(runner, now)) return undefined;
    this.passedOn += 1;
    return this.#visit(runner, now, true);
  }

  #visit(runner: Runner, now: number, passedOn: boolean): Visit {
    this.silence.begin(now);
    const load = this.memory.enter(runner, now);
    if (load !== undefined) this.#events.loading(this);
    return { runner, beganAt: now, passedOn, probe: !passedOn && this.#breaker.beginProbe(now), load, heard: false };
  }

  /** A part of a good answer has come. */
  hear(visit: Visit): void {
    const now = this.#now();
    this.silence.heard(now, visit.heard || visit.load === undefined);
    if (visit.heard) return;
    visit.heard = true;
    this.memory.answered(visit.runner, now, this.#believedLoaded);
    if (visit.load === undefined) return;
    // Its node's word that the load is over comes later than the answer.
    if (this.#toldLoadingAt !== undefined) this.#toldLoadingAt = -Infinity;
    this.#events.loaded(this);
    this.#events.room(this);
  }

  end(outcome: Outcome, visit: Visit): void {
    if (outcome.kind === "answered" && !visit.heard) this.hear(visit);
    if (visit.passedOn) this.passedOn -= 1;
    else this.inFlight -= 1;
    if (visit.load !== undefined) {
      this.memory.leave(visit.load);
      this.#events.loading(this);
    }
    this.#learn(outcome, visit);
    this.#events.room(this);
  }

  #learn(outcome: Outcome, { runner, beganAt, probe }: Visit): void {
    const { breaker, latency } = this.#settings();
    const now = this.#now();
    this.silence.end(now, breaker.silence);
    switch (outcome.kind) {
      case "answered":
        this.#pauseFor(0, 0);
        if (outcome.firstTokenMilliseconds !== null) {
          this.#latency.observe(outcome.firstTokenMilliseconds, now, latency.halfLife);
        }
        this.failures.succeed(runner);
        if (this.#breaker.succeed(probe)) this.#cameBack(now);
        return;
      case "unreachable":
      case "dropped": {
        if (outcome.kind === "dropped") this.failures.fail(runner, beganAt, now, breaker);
        // Those that were under way when it opened tell nothing new.
        if (!this.#breaker.trip(now, probe, breaker) && breaker.enabled) return;
        // One connection says little: a probe tells at once whether the server has gone with it.
        if (outcome.kind === "dropped" && this.askedForProbes) this.#breaker.hurry(now);
        this.#events.breakerChanged(this);
        this.#events.trouble(this, "unreachable");
        return;
      }
      case "model-failed":
        this.failures.fail(runner, beganAt, now, breaker);
        this.#events.trouble(this, "model-failed");
        break;
      case "doubtful":
        this.failures.doubt(runner, now, breaker);
        break;
      case "overloaded": {
        const { first, most } = overloadPauseMilliseconds;
        this.#pauseFor(Math.min(most, Math.max(first, 2 * this.#pause)), now);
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

  /** How long a model that has answered counts as loaded: until the next health question would have told. */
  get #believedLoaded(): number {
    const { keepAlive, healthCheckInterval } = this.#settings();
    return Math.min(keepAlive, healthCheckInterval);
  }

  /** Its node said how many requests of all nodes it works on. */
  reportLoad(total: number): void {
    const now = this.#now();
    this.#othersLoad = Math.max(0, total - this.inFlight);
    this.#othersUntil = now + loadMilliseconds;
    // Others have filled it up: it would only say that it is busy.
    if (this.#othersLoad > 0 && total >= this.maxConcurrent) this.#busyUntil = now + busyPauseMilliseconds;
  }

  /** A health question begins as the probe of a half-open breaker. @returns whether there is one to be made */
  beginProbe(): boolean {
    return this.#settings().breaker.enabled && this.#breaker.beginProbe(this.#now());
  }

  /** The health question was answered or not. */
  endProbe(answered: boolean): void {
    const now = this.#now();
    if (answered) {
      if (this.#breaker.succeed(true)) this.#cameBack(now);
    } else if (this.#breaker.trip(now, true, this.#settings().breaker)) {
      this.#events.breakerChanged(this);
    }
  }

  /** Something else on its way failed, such as its node: nothing goes there until a probe, which comes at once, has told. */
  suspect(): void {
    if (this.#breaker.trip(this.#now(), false, this.#settings().breaker)) this.hurryProbe();
  }

  /** It is said to be back: the breaker takes a probe now. */
  hurryProbe(): void {
    const now = this.#now();
    if (this.#breaker.state(now) !== "open") return;
    this.#breaker.hurry(now);
    this.#events.breakerChanged(this);
  }

  #cameBack(now: number): void {
    this.#cameBackAt = now;
    this.#events.breakerChanged(this);
  }
}
