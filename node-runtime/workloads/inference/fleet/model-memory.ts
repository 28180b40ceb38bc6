/**
 * What a backend has in memory, and what it is loading. Ollama lists the models; with which options it runs them, and that
 * a load is under way, can only be told from the requests that went there.
 */
import { modelKey } from "../model-name.ts";
import type { ModelCopy, Runner } from "../types.ts";

/** A model that answered within this time is somebody's. */
const inUseMilliseconds = 30_000;

interface Use {
  loadOptions: string;
  at: number;
  /** Until when it counts as loaded though it isn't listed so. */
  until: number;
}

/** A load, for as long as requests wait for it: Ollama drops it when the last one leaves. */
export interface Load extends Runner {
  waiting: number;
}

export class ModelMemory {
  #copies: ReadonlyMap<string, ModelCopy> = new Map();
  /** These three go by builds: names of one digest share a runner. */
  #listed: ReadonlySet<string> = new Set();
  #told: Readonly<Record<string, string>> = {};
  readonly #uses = new Map<string, Use>();
  #load: Load | undefined;

  get loading(): boolean {
    return this.#load !== undefined;
  }

  /** The load options of builds, for other nodes. */
  get loadOptions(): Record<string, string> {
    return Object.fromEntries([...this.#uses].map(([build, { loadOptions }]) => [build, loadOptions]));
  }

  copyOf(model: string): ModelCopy | undefined {
    return this.#copies.get(model) ?? this.#copies.get(modelKey(model));
  }

  /** Takes over what the backend lists. A model that is newly listed has its room, so its load keeps nobody out any more. */
  list(models: readonly ModelCopy[], now: number): void {
    const before = this.#listed;
    this.#copies = new Map(models.map((copy) => [modelKey(copy.name), copy]));
    this.#listed = new Set(models.filter(({ loaded }) => loaded !== null).map(({ name }) => this.#buildOf(name)));
    for (const [build, use] of this.#uses) {
      if (this.#listed.has(build)) use.until = 0;
      else if (use.until <= now) this.#uses.delete(build);
    }
    if (this.#load === undefined) return;
    const build = this.#buildOf(this.#load.model);
    if (this.#listed.has(build) && !before.has(build)) this.answered(this.#load, now, 0);
  }

  /** Takes over what is new among the {@link loadOptions} that the backend's own node knows. */
  tell(told: Readonly<Record<string, string>>, now: number, lasts: number): void {
    for (const [build, loadOptions] of Object.entries(told)) {
      if (this.#told[build] !== loadOptions) this.#use(build, loadOptions, now, lasts);
    }
    this.#told = told;
  }

  /** Whether it can answer without a load. */
  holds({ model, loadOptions }: Runner, now: number): boolean {
    const build = this.#buildOf(model);
    const use = this.#uses.get(build);
    return (this.#listed.has(build) || (use?.until ?? 0) > now) && (use?.loadOptions ?? "") === loadOptions;
  }

  isLoading({ model, loadOptions }: Runner): boolean {
    return this.#load?.model === model && this.#load.loadOptions === loadOptions;
  }

  /** Whether it would be a second load at the same time. */
  mustWait(runner: Runner, now: number): boolean {
    return this.loading && !this.isLoading(runner) && !this.holds(runner, now);
  }

  /** Whether others use the model with other options, so that each would reload it for the other. */
  displaces({ model, loadOptions }: Runner, now: number): boolean {
    const use = this.#uses.get(this.#buildOf(model));
    return use !== undefined && use.loadOptions !== loadOptions && now - use.at < inUseMilliseconds;
  }

  /** Whether a load may push something out. */
  get occupied(): boolean {
    return this.#listed.size > 0 || this.#uses.size > 0;
  }

  /** A request goes there. @returns the load that it waits for, to be given to {@link leave} */
  enter(runner: Runner, now: number): Load | undefined {
    if (this.holds(runner, now)) return undefined;
    this.#load ??= { model: runner.model, loadOptions: runner.loadOptions, waiting: 0 };
    this.#load.waiting += 1;
    return this.#load;
  }

  leave(load: Load): void {
    load.waiting -= 1;
    if (load.waiting === 0 && load === this.#load) this.#load = undefined;
  }

  /** What has begun to answer is in memory. @param lasts how long that is believed while it isn't listed */
  answered(runner: Runner, now: number, lasts: number): void {
    this.#use(this.#buildOf(runner.model), runner.loadOptions, now, lasts);
    if (this.isLoading(runner)) this.#load = undefined;
  }

  #use(build: string, loadOptions: string, at: number, lasts: number): void {
    this.#uses.set(build, { loadOptions, at, until: this.#listed.has(build) ? 0 : at + lasts });
  }

  #buildOf(model: string): string {
    const digest = this.copyOf(model)?.digest ?? "";
    return digest === "" ? modelKey(model) : digest;
  }
}
