/**
 * Tracks which models a backend has loaded or is loading. Ollama lists the loaded models, but their load options and loads
 * in progress can only be inferred from the requests.
 */
import { modelKey } from "../model-name.ts";
import type { ModelCopy, Runner } from "../types.ts";

/** A model that responded within this time counts as in use. */
const inUseMilliseconds = 30_000;

interface ModelUse {
  loadOptions: string;
  at: number;
  /** Until when it counts as loaded although it is not listed as loaded. */
  until: number;
}

/** A model load. It lasts only while requests wait for it, because Ollama aborts it when the last one leaves. */
export interface ModelLoad extends Runner {
  waiting: number;
}

export class LoadedModels {
  /** Set for OpenAI-compatible servers, which do not report loads. Their models count as loaded at all times. */
  alwaysLoaded = false;
  #copies: ReadonlyMap<string, ModelCopy> = new Map();
  /** These three are keyed by build, because names with the same digest share a runner. */
  #listed: ReadonlySet<string> = new Set();
  #announced: Readonly<Record<string, string>> = {};
  readonly #uses = new Map<string, ModelUse>();
  #load: ModelLoad | undefined;

  get loading(): boolean {
    return this.#load !== undefined;
  }

  /** Load options by build, to announce to other nodes. */
  get loadOptions(): Record<string, string> {
    return Object.fromEntries([...this.#uses].map(([build, { loadOptions }]) => [build, loadOptions]));
  }

  findCopy(model: string): ModelCopy | undefined {
    return this.#copies.get(model) ?? this.#copies.get(modelKey(model));
  }

  /** Applies the backend's model list. A newly listed model has its memory, so its load no longer blocks other requests. */
  applyListing(models: readonly ModelCopy[], now: number): void {
    const before = this.#listed;
    this.#copies = new Map(models.map((copy) => [modelKey(copy.name), copy]));
    this.#listed = new Set(models.filter(({ loaded }) => loaded !== null).map(({ name }) => this.#getBuild(name)));
    for (const [build, use] of this.#uses) {
      if (this.#listed.has(build)) use.until = 0;
      else if (use.until <= now) this.#uses.delete(build);
    }
    if (this.#load === undefined) return;
    const build = this.#getBuild(this.#load.model);
    if (this.#listed.has(build) && !before.has(build)) this.markLoaded(this.#load, now, 0);
  }

  /** Applies changes in the {@link loadOptions} that the backend's own node announces. */
  applyAnnounced(announced: Readonly<Record<string, string>>, now: number, ttl: number): void {
    for (const [build, loadOptions] of Object.entries(announced)) {
      if (this.#announced[build] !== loadOptions) this.#recordUse(build, loadOptions, now, ttl);
    }
    this.#announced = announced;
  }

  /** Returns whether the backend can respond without loading the model. */
  isLoaded({ model, loadOptions }: Runner, now: number): boolean {
    if (this.alwaysLoaded) return true;
    const build = this.#getBuild(model);
    const use = this.#uses.get(build);
    return (this.#listed.has(build) || (use?.until ?? 0) > now) && (use?.loadOptions ?? "") === loadOptions;
  }

  isLoading({ model, loadOptions }: Runner): boolean {
    return this.#load?.model === model && this.#load.loadOptions === loadOptions;
  }

  /** Returns whether the request would start a second concurrent load. */
  mustWait(runner: Runner, now: number): boolean {
    return this.loading && !this.isLoading(runner) && !this.isLoaded(runner, now);
  }

  /** Returns whether the model is in use with other load options, so that clients would force reloads on each other. */
  displaces({ model, loadOptions }: Runner, now: number): boolean {
    const use = this.#uses.get(this.#getBuild(model));
    return use !== undefined && use.loadOptions !== loadOptions && now - use.at < inUseMilliseconds;
  }

  /** Whether a load might evict another model. */
  get occupied(): boolean {
    return this.#listed.size > 0 || this.#uses.size > 0;
  }

  /**
   * Records the start of a request.
   * @returns the load that it waits for, to pass to {@link leave}
   */
  joinLoad(runner: Runner, now: number): ModelLoad | undefined {
    if (this.isLoaded(runner, now)) return undefined;
    this.#load ??= { model: runner.model, loadOptions: runner.loadOptions, waiting: 0 };
    this.#load.waiting += 1;
    return this.#load;
  }

  leaveLoad(load: ModelLoad): void {
    load.waiting -= 1;
    if (load.waiting === 0 && load === this.#load) this.#load = undefined;
  }

  /**
   * Records that a model has started to respond, so it is in memory.
   * @param ttl how long to assume that while it is not listed
   */
  markLoaded(runner: Runner, now: number, ttl: number): void {
    if (this.alwaysLoaded) return;
    this.#recordUse(this.#getBuild(runner.model), runner.loadOptions, now, ttl);
    if (this.isLoading(runner)) this.#load = undefined;
  }

  #recordUse(build: string, loadOptions: string, at: number, ttl: number): void {
    this.#uses.set(build, { loadOptions, at, until: this.#listed.has(build) ? 0 : at + ttl });
  }

  #getBuild(model: string): string {
    const digest = this.findCopy(model)?.digest ?? "";
    return digest === "" ? modelKey(model) : digest;
  }
}
