/**
 * Keeps the models in `inference.preload` loaded on the local backends that have them, managed or not. It sends a request
 * without a prompt and with `keep_alive: -1`, which applies until another request overrides it, and repeats this if the
 * model was unloaded. A model that is removed from the list gets `inference.keep_alive` again. The server decides how long
 * other models stay loaded, because the gateway does not modify client requests. A managed server gets
 * `inference.keep_alive` as OLLAMA_KEEP_ALIVE at startup; an external server uses its own setting.
 */
import { Loop } from "../../../common/loop.ts";
import { modelKey } from "../model-name.ts";
import type { InferenceContext, ModelCopy } from "../types.ts";
import type { LocalBackend } from "./fleet-watch.ts";
import type { KeepAlive, ModelOperations } from "./operations.ts";

interface PreloaderOptions extends Pick<InferenceContext, "settings" | "fleet" | "log" | "now"> {
  localBackends: () => readonly LocalBackend[];
  load: ModelOperations["load"];
}

/** A model that expires later than this counts as pinned in memory. */
const pinnedThresholdMilliseconds = 24 * 3_600_000;
const retryMilliseconds = { initial: 1_000, max: 60_000 };

export class Preloader {
  readonly #options: PreloaderOptions;
  /** The models that this node has pinned: `<backend>\0<model>`. */
  readonly #pinned = new Set<string>();
  #loop: Loop | undefined;

  constructor(options: PreloaderOptions) {
    this.#options = options;
  }

  start(): void {
    const onError = (error: unknown, consecutiveFailures: number): void => {
      this.#options.log.warn(
        { reason: (error as Error).message, row: consecutiveFailures },
        "cannot load a model listed in inference.preload",
      );
    };
    this.#loop = new Loop({ round: (signal) => this.#round(signal), onError, backoffMilliseconds: retryMilliseconds });
  }

  /** Reconciles now, for example after a config change. */
  wake(): void {
    this.#loop?.wake();
  }

  async stop(): Promise<void> {
    await this.#loop?.close();
  }

  async #round(signal: AbortSignal): Promise<number> {
    const { settings, localBackends, fleet } = this.#options;
    const { preload, keepAlive, healthCheckInterval } = settings();
    const failures: string[] = [];
    for (const backend of localBackends()) {
      const seen = fleet.find(backend.id);
      if (seen?.healthy !== true) continue;
      let changed = false;
      for (const copy of seen.models) {
        const desired = this.#desiredKeepAlive(`${backend.id}\0${copy.name}`, copy, { preload, keepAlive });
        if (desired === undefined || signal.aborted) continue;
        try {
          await this.#load(backend, copy.name, desired, signal);
          changed = true;
        } catch (error) {
          failures.push(`${copy.name} on ${backend.id}: ${(error as Error).message}`);
        }
      }
      if (changed) await fleet.refresh(backend.name).catch(() => undefined);
    }
    if (failures.length > 0 && !signal.aborted) throw new Error(failures.join("; "));
    return healthCheckInterval;
  }

  /** Returns the keep-alive to set, or undefined if no change is needed. */
  #desiredKeepAlive(
    key: string,
    { name, loaded }: ModelCopy,
    { preload, keepAlive }: { preload: readonly string[]; keepAlive: number },
  ): KeepAlive | undefined {
    if (!preload.includes(modelKey(name))) {
      // Leave a model alone if another client pinned it.
      return this.#pinned.has(key) ? keepAlive / 1_000 : undefined;
    }
    const isPinned =
      loaded !== null && Date.parse(loaded.expiresAt) - this.#options.now() > pinnedThresholdMilliseconds;
    if (!isPinned) return "forever";
    this.#pinned.add(key);
    return undefined;
  }

  async #load({ id, url }: LocalBackend, model: string, keepAlive: KeepAlive, signal: AbortSignal): Promise<void> {
    await this.#options.load(url, model, keepAlive, signal);
    const key = `${id}\0${model}`;
    if (keepAlive === "forever") this.#pinned.add(key);
    else this.#pinned.delete(key);
    this.#options.log.info({ backend: id, model, keep_alive: keepAlive }, "set the keep-alive time of a model");
  }
}
