/** Notifies when tasks become pending on any node. */
import { setTimeout as delay } from "node:timers/promises";
import type { Logger } from "pino";
import { StoreClosedError } from "../../store/errors.ts";
import type { Store } from "../../store/store.ts";
import { queuePrefix } from "./layout.ts";

/** Delay before restarting a failed watch. */
const retryDelayMilliseconds = 1_000;

type OnQueued = (types?: readonly string[]) => void;

export class QueueWatch {
  readonly #store: Store;
  readonly #log: Logger;
  readonly #onQueued: OnQueued;
  readonly #stop = new AbortController();
  #done: Promise<void> | null = null;

  /** @param onQueued called with the type of each queued task, or without types if some may have been missed */
  constructor(store: Store, log: Logger, onQueued: OnQueued) {
    this.#store = store;
    this.#log = log;
    this.#onQueued = onQueued;
  }

  start(): void {
    this.#done ??= this.#run();
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    await this.#done;
  }

  async #run(): Promise<void> {
    const { signal } = this.#stop;
    while (!signal.aborted) {
      try {
        await this.#follow(signal);
      } catch (error) {
        if (error instanceof StoreClosedError) return;
        this.#log.warn({ err: error }, "the watch of the task queue failed; restarting it");
        await delay(retryDelayMilliseconds, undefined, { signal }).catch(() => undefined);
      }
    }
  }

  async #follow(signal: AbortSignal): Promise<void> {
    let started = false;
    for await (const { events } of this.#store.watch({ prefix: queuePrefix, signal })) {
      const types = events.flatMap((event) => (event.type === "put" ? [event.entry.value] : []));
      // The first batch signals that the watch has started. Check for tasks that were queued before it.
      if (!started) this.#onQueued();
      else if (types.length > 0) this.#onQueued(types);
      started = true;
    }
  }
}
