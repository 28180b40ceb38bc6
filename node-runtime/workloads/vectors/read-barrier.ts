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

/** After this many reads of the same revision, the next one will probably be the same too. */
const minUnchangedReads = 3;
/** The longer a read of the revision is put off, the more likely it includes a write that the searches did not need. */
const maxDeferMilliseconds = 10;

/** One read of the store's revision, for all requests that arrive before it is sent. */
interface SharedRead {
  readonly revision: Promise<number>;
  /** Sends it as soon as the previous read has ended. */
  readonly send: () => void;
  /** The searches that share it and are still running. */
  searches: number;
}

export class ReadBarrier {
  readonly #store: WorkloadContext["localStore"];
  readonly #engine: VectorEngine;
  readonly #settings: () => VectorSettings;
  #acknowledged = 0;
  #running: Promise<unknown> = Promise.resolve();
  #next: SharedRead | undefined;
  #lastRevision = 0;
  #unchangedReads = 0;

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
    if (settings.isOnlyWriter) return this.#engine.reach(this.#acknowledged, signal);
    const shared = this.#join();
    shared.send();
    return raceAbort(shared.revision, signal).then((revision) => this.#engine.reach(revision, signal));
  }

  /**
   * Like {@link pass} followed by `search`. While the store does not change, the search runs first, so that all searches
   * that overlap with it share one read of the revision. Its outcome counts only if the index already had that revision
   * when it began. Otherwise it runs again.
   */
  async run<Result>(
    level: ConsistencyLevel | undefined,
    createSignal: () => AbortSignal,
    search: () => Promise<Result>,
  ): Promise<Result> {
    if (this.#unchangedReads < minUnchangedReads || allowsStale(level, this.#settings())) {
      await this.pass(level, createSignal);
      return search();
    }
    const indexed = this.#engine.revision;
    const shared = this.#join();
    shared.searches += 1;
    const outcome = search();
    await outcome.catch(() => undefined);
    shared.searches -= 1;
    if (shared.searches === 0) shared.send();
    const signal = createSignal();
    const revision = await raceAbort(shared.revision, signal);
    if (revision <= indexed) return outcome;
    await this.#engine.reach(revision, signal);
    return search();
  }

  /** A request never shares a read that was sent before it arrived. */
  #join(): SharedRead {
    if (this.#next !== undefined) return this.#next;
    const due: PromiseWithResolvers<void> = Promise.withResolvers();
    const send = due.resolve;
    const timer = setTimeout(send, maxDeferMilliseconds);
    const revision = Promise.all([this.#running, due.promise]).then(() => {
      clearTimeout(timer);
      this.#next = undefined;
      return this.#readRevision();
    });
    this.#running = revision.catch(() => undefined);
    return (this.#next = { revision, send, searches: 0 });
  }

  async #readRevision(): Promise<number> {
    try {
      const revision = await readStoreRevision(this.#store);
      this.#unchangedReads = revision === this.#lastRevision ? this.#unchangedReads + 1 : 0;
      return (this.#lastRevision = revision);
    } catch (error) {
      // Without a quorum, searches would run in vain.
      this.#unchangedReads = 0;
      throw error;
    }
  }
}
