/** Makes reads from the search index linearizable: a read waits until the index has every write acknowledged before it. */
import { raceAbort } from "../../common/race-abort.ts";
import type { Store } from "../../store/store.ts";
import type { WorkloadContext } from "../workload.ts";
import type { VectorEngine } from "./engine.ts";
import { collectionsPrefix } from "./layout.ts";
import type { VectorSettings } from "./settings.ts";

/** `stale` is the key-value API's name for `one`. */
export const consistencyLevels = ["one", "quorum", "all", "stale"] as const;
export type ConsistencyLevel = (typeof consistencyLevels)[number];

export function allowsStale(level: ConsistencyLevel | undefined, settings: VectorSettings): boolean {
  const chosen = level ?? settings.readConsistency;
  return chosen === "one" || chosen === "stale";
}

/** Returns the store's revision, through a linearizable read of an empty range. */
export async function readStoreRevision(store: Pick<Store, "range">): Promise<number> {
  const { revision } = await store.range({ start: collectionsPrefix, end: `${collectionsPrefix}\0` });
  return revision;
}

export class ReadBarrier {
  readonly #store: WorkloadContext["localStore"];
  readonly #engine: VectorEngine;
  readonly #settings: () => VectorSettings;
  #acknowledged = 0;
  #running: Promise<unknown> = Promise.resolve();
  #next: Promise<number> | undefined;

  constructor(store: WorkloadContext["localStore"], engine: VectorEngine, settings: () => VectorSettings) {
    this.#store = store;
    this.#engine = engine;
    this.#settings = settings;
  }

  /** Must be called before a write is acknowledged. It waits for the index, which slows down writers that outrun it. */
  async acknowledge(committed: number): Promise<void> {
    const revision = committed - this.#store.revisionShift();
    await this.#engine.awaitIndexed(revision);
    this.#acknowledged = Math.max(this.#acknowledged, revision);
  }

  /**
   * Returns undefined if there is nothing to wait for.
   * @param createSignal called only if the read has to wait
   */
  pass(level: ConsistencyLevel | undefined, createSignal?: () => AbortSignal): Promise<void> | undefined {
    const settings = this.#settings();
    if (allowsStale(level, settings)) return undefined;
    if (settings.isOnlyWriter && this.#acknowledged <= this.#engine.revision) return undefined;
    const signal = createSignal?.();
    const latest = settings.isOnlyWriter ? Promise.resolve(this.#acknowledged) : this.#readRevision();
    return raceAbort(latest, signal).then((revision) => this.#engine.reach(revision, signal));
  }

  /** Concurrent callers share a read, but never one that started before they arrived. */
  #readRevision(): Promise<number> {
    if (this.#next !== undefined) return this.#next;
    const next = this.#running.then(() => {
      this.#next = undefined;
      return readStoreRevision(this.#store);
    });
    this.#running = next.catch(() => undefined);
    return (this.#next = next);
  }
}
