/**
 * Keeps the models of `inference.preload` loaded on this node's own backends that have them, whoever runs those backends:
 * a load without a prompt and with `keep_alive: -1`, which holds until a request says otherwise, and again when the model
 * was unloaded. A model that leaves the list gets `inference.keep_alive` again.
 *
 * How long other models stay loaded is up to their server: the gateway doesn't change what clients ask. A server that the
 * node runs gets `inference.keep_alive` as OLLAMA_KEEP_ALIVE when it starts; one that somebody else runs has its own.
 */
import type { Logger } from "pino";
import { modelKey } from "../model-name.ts";
import type { InferenceSettings } from "../settings.ts";
import type { Fleet, ModelCopy } from "../types.ts";
import { FleetLoop, type OwnBackend } from "./fleet-watch.ts";
import type { KeepAlive, ModelOperations } from "./operations.ts";

interface PreloaderOptions {
  settings: () => Pick<InferenceSettings, "preload" | "keepAlive" | "healthCheckInterval">;
  own: () => readonly OwnBackend[];
  fleet: Fleet;
  log: Logger;
  /** Milliseconds since the epoch. */
  now: () => number;
  load: ModelOperations["load"];
  pauseMilliseconds?: number;
}

/** A model that is to be unloaded later than this is loaded for good. */
const longMilliseconds = 24 * 3_600_000;
const retryMilliseconds = { first: 1_000, most: 60_000 };

export class Preloader {
  readonly #options: PreloaderOptions;
  /** What this node has loaded for good: `<backend>\0<model>`. */
  readonly #kept = new Set<string>();
  readonly #loop: FleetLoop;

  constructor(options: PreloaderOptions) {
    this.#options = options;
    const onError = (error: unknown, row: number): void => {
      options.log.warn({ reason: (error as Error).message, row }, "a model of inference.preload could not be loaded");
    };
    const round = (signal: AbortSignal): Promise<number> => this.#round(signal);
    const loop = { round, onError, backoffMilliseconds: retryMilliseconds };
    this.#loop = new FleetLoop(options.fleet, loop, options.pauseMilliseconds);
  }

  start(): void {
    this.#loop.start();
  }

  /** Looks at once, as after a change of the config. */
  wake(): void {
    this.#loop.wake();
  }

  stop(): Promise<void> {
    return this.#loop.stop();
  }

  async #round(signal: AbortSignal): Promise<number> {
    const { settings, own, fleet } = this.#options;
    const { preload, keepAlive, healthCheckInterval } = settings();
    const failures: string[] = [];
    for (const backend of own()) {
      const seen = fleet.find(backend.id);
      if (seen?.healthy !== true) continue;
      let changed = false;
      for (const copy of seen.models) {
        const wish = this.#wishFor(`${backend.id}\0${copy.name}`, copy, { preload, keepAlive });
        if (wish === undefined || signal.aborted) continue;
        try {
          await this.#load(backend, copy.name, wish, signal);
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

  /** What the server is to be told; undefined where all is well. */
  #wishFor(
    key: string,
    { name, loaded }: ModelCopy,
    { preload, keepAlive }: { preload: readonly string[]; keepAlive: number },
  ): KeepAlive | undefined {
    if (!preload.includes(modelKey(name))) {
      // One that somebody else loaded for good is none of ours.
      return this.#kept.has(key) ? keepAlive / 1_000 : undefined;
    }
    const lasting = loaded !== null && Date.parse(loaded.expiresAt) - this.#options.now() > longMilliseconds;
    if (!lasting) return "forever";
    this.#kept.add(key);
    return undefined;
  }

  async #load({ id, url }: OwnBackend, model: string, keepAlive: KeepAlive, signal: AbortSignal): Promise<void> {
    await this.#options.load(url, model, keepAlive, signal);
    const key = `${id}\0${model}`;
    if (keepAlive === "forever") this.#kept.add(key);
    else this.#kept.delete(key);
    this.#options.log.info({ backend: id, model, keep_alive: keepAlive }, "how long a model stays loaded is set");
  }
}
