/** The backends in this node's config: polls them and builds their announcements. */
import { isLoopback } from "@quorumkit/schema";
import { Loop } from "../../../common/loop.ts";
import { passesFilter } from "../model-filter.ts";
import type { BackendSettings } from "../settings.ts";
import type { AnnouncedBackend, ModelCopy } from "../types.ts";
import type { FleetOptions } from "./fleet.ts";
import { checkApiKey, fetchBackendStatus, describeFailure } from "./health-checks.ts";

const pollTimeoutMilliseconds = 5_000;

type PolledState = Readonly<
  Pick<AnnouncedBackend, "version" | "healthy" | "reason" | "models" | "crash" | "unlistedSince">
>;

interface LocalBackendsOptions extends FleetOptions {
  /** Called after each poll that changed the state. */
  onChange: () => void;
  /** Called with the models that were loaded since the previous poll. */
  onLoads: (models: readonly string[]) => void;
}

class BackendPoller {
  settings: BackendSettings;
  state: PolledState;
  /** The key is checked only when in doubt, because each check shows up as an error in the server's log. */
  keyChecked = false;
  readonly #options: LocalBackendsOptions;
  readonly #stop = new AbortController();
  #loop: Loop | undefined;
  #running: Promise<boolean> | undefined;
  #next: Promise<boolean> | undefined;
  #timeouts = 0;

  constructor(settings: BackendSettings, options: LocalBackendsOptions) {
    this.#options = options;
    this.settings = settings;
    const reason = "it has not been checked yet";
    this.state = { version: null, healthy: false, reason, models: [], unlistedSince: options.now() };
  }

  start(): void {
    this.#loop ??= new Loop({
      round: async () => {
        await this.poll();
        const { healthCheckInterval, breaker } = this.#options.settings();
        return this.state.healthy ? healthCheckInterval : Math.min(healthCheckInterval, breaker.openFor);
      },
      // A failed poll is a result too, so nothing is thrown.
      onError: () => undefined,
    });
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    await this.#loop?.close();
    await this.#running;
  }

  /** Starts the next round now. */
  wake(): void {
    this.#loop?.wake();
  }

  /**
   * Polls now, or right after the poll in progress.
   * @returns whether the backend responded
   */
  poll(): Promise<boolean> {
    if (this.#running === undefined) {
      this.#running = this.#pollOnce().finally(() => {
        this.#running = undefined;
      });
      return this.#running;
    }
    this.#next ??= this.#running.then(() => {
      this.#next = undefined;
      return this.poll();
    });
    return this.#next;
  }

  async #pollOnce(): Promise<boolean> {
    if (this.#stopped()) return false;
    const { fetchJson } = this.#options;
    const timeout = AbortSignal.timeout(pollTimeoutMilliseconds);
    const before = this.state;
    const { url, api, apiKey } = this.settings;
    const checksKey = api === "openai" && !(this.keyChecked && before.healthy);
    this.keyChecked = true;
    let known = { models: markUnloaded(before), unlistedSince: before.unlistedSince };
    try {
      const signal = AbortSignal.any([timeout, this.#stop.signal]);
      const { version, models } = await fetchBackendStatus(fetchJson, { url, api, models: before.models }, signal);
      known = { models, unlistedSince: undefined };
      if (checksKey) await checkApiKey(fetchJson, url, signal);
      this.#timeouts = 0;
      this.#setState({ version, healthy: true, reason: null, models });
      if (before.healthy) this.#countLoads(before.models, models);
      return true;
    } catch (error) {
      if (this.#stopped()) return false;
      // A busy host can cause one timeout, so the backend is marked unhealthy only after the second.
      if (timeout.aborted && before.healthy && this.#timeouts === 0) {
        this.#timeouts += 1;
        return false;
      }
      this.#setState({
        ...before,
        ...known,
        healthy: false,
        reason: describeFailure(error, timeout.aborted, apiKey !== undefined),
      });
      // The breaker stays closed for a rejected key, so only the polls, at their shorter interval, notice the recovery.
      if (checksKey && before.healthy) this.wake();
      return false;
    }
  }

  #stopped(): boolean {
    return this.#stop.signal.aborted;
  }

  #setState(polled: PolledState): void {
    const after = { ...polled, crash: this.#options.describeCrash?.(this.settings.name) };
    if (JSON.stringify(after) === JSON.stringify(this.state)) return;
    this.state = after;
    this.#options.onChange();
  }

  #countLoads(before: readonly ModelCopy[], after: readonly ModelCopy[]): void {
    const loaded = new Set(before.filter((copy) => copy.loaded !== null).map(({ name }) => name));
    const fresh = after.filter((copy) => copy.loaded !== null && !loaded.has(copy.name)).map(({ name }) => name);
    if (fresh.length > 0) this.#options.onLoads(fresh);
  }
}

/** Returns the models of a backend that is down, with none of them loaded. */
function markUnloaded({ models }: PolledState): readonly ModelCopy[] {
  return models.some((copy) => copy.loaded !== null) ? models.map((copy) => ({ ...copy, loaded: null })) : models;
}

export class LocalBackends {
  readonly #options: LocalBackendsOptions;
  readonly #backends = new Map<string, BackendPoller>();
  #announced: readonly AnnouncedBackend[] | undefined;
  #nodeUrl = "";

  constructor(options: LocalBackendsOptions) {
    this.#options = options;
  }

  /** Adds, removes and updates backends to match the current config. */
  reconcile(): void {
    const wanted = new Map(this.#options.settings().backends.map((backend) => [backend.name, backend]));
    for (const [name, backend] of this.#backends) {
      const { url, api } = wanted.get(name) ?? {};
      if (url === backend.settings.url && api === backend.settings.api) continue;
      this.#backends.delete(name);
      void backend.stop();
    }
    for (const [name, settings] of wanted) {
      const known = this.#backends.get(name);
      if (known === undefined) this.#add(settings);
      else {
        known.keyChecked &&= known.settings.apiKey === settings.apiKey;
        known.settings = settings;
        // The interval may have changed.
        known.wake();
      }
    }
    this.#changed();
  }

  /**
   * Polls one backend now.
   * @returns whether it responded; undefined if the name is unknown
   */
  async poll(name: string): Promise<boolean | undefined> {
    return this.#backends.get(name)?.poll();
  }

  /** Makes the next poll of a backend check its key. */
  suspectKey(name: string): void {
    const backend = this.#backends.get(name);
    if (backend !== undefined) backend.keyChecked = false;
  }

  async pollAll(): Promise<void> {
    await Promise.all([...this.#backends.values()].map((backend) => backend.poll()));
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#backends.values()].map((backend) => backend.stop()));
  }

  /** Returns the announcements. The array is the same until something changes. */
  announced(): readonly AnnouncedBackend[] {
    const nodeUrl = this.#options.nodeUrl();
    if (this.#announced === undefined || nodeUrl !== this.#nodeUrl) {
      this.#nodeUrl = nodeUrl;
      this.#announced = [...this.#backends.values()].map((backend) => this.#toAnnouncement(backend, nodeUrl));
    }
    return this.#announced;
  }

  #toAnnouncement({ settings, state }: BackendPoller, nodeUrl: string): AnnouncedBackend {
    const { nodeId, gpuHistory } = this.#options;
    const { name, url, api, apiKey, tier, filter, weight, maxConcurrent, modelsDirectory } = settings;
    return {
      id: `${nodeId}/${name}`,
      nodeId,
      name,
      url,
      api,
      nodeUrl,
      tier,
      filter,
      weight,
      maxConcurrent,
      streamUsage: settings.streamUsage,
      outputLimitField: settings.outputLimitField,
      // The key never leaves this node.
      via: apiKey !== undefined || isLoopback(new URL(url).hostname) ? "node" : "direct",
      ...state,
      models: filter === undefined ? state.models : state.models.filter((copy) => passesFilter(filter, copy.name)),
      gpu: settings.gpu ?? (gpuHistory?.observe(url, state.models) === true ? true : undefined),
      offersBlocks: modelsDirectory !== null,
    };
  }

  #add(settings: BackendSettings): void {
    const backend = new BackendPoller(settings, {
      ...this.#options,
      onChange: () => {
        // A poll may finish after its backend was removed from the config.
        if (this.#backends.get(settings.name) === backend) this.#changed();
      },
    });
    this.#backends.set(settings.name, backend);
    backend.start();
  }

  #changed(): void {
    this.#announced = undefined;
    this.#options.onChange();
  }
}
