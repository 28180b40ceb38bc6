/** Runs the search index: starts its thread, makes it follow the store, and restarts or rebuilds it after a failure. */
import { readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { Worker } from "node:worker_threads";
import type { Logger } from "pino";
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import type { JsonParts } from "../../http/send-json.ts";
import { Loop } from "../../common/loop.ts";
import { countMemory } from "../../common/progress.ts";
import { isCorruption } from "../../common/sqlite-errors.ts";
import { workerUrl } from "../../common/worker-url.ts";
import { ApiProblem } from "../../http/problem.ts";
import { RevisionCompactedError, StoreError } from "../../store/errors.ts";
import type { Store } from "../../store/store.ts";
import { Watermark } from "../../common/watermark.ts";
import { WorkerClient } from "../../common/worker-rpc.ts";
import type { IndexedCollection, VectorEngine } from "./engine.ts";
import type { LocalIndex } from "./local-index/local-index.ts";
import {
  type CountQuery,
  type IndexQuery,
  type IndexStats,
  type IndexTotals,
  type ListQuery,
  queriesPerThread,
} from "./local-index/protocol.ts";
import { indexUnavailable, vectorProblem } from "./problems.ts";
import { type ReconcileResult, Replicator } from "./replicator.ts";
import type { VectorSettings } from "./settings.ts";
import type { DocumentView } from "./types.ts";

export interface FollowerDeps {
  readonly store: Pick<Store, "range" | "watch">;
  readonly log: Logger;
  readonly settings: () => VectorSettings;
  readonly onDropped: () => void;
}

export class IndexFollower implements VectorEngine {
  readonly name = "usearch";
  failure: string | null = "the index is loading";
  readonly #deps: FollowerDeps;
  /** The index contains all changes up to this revision. */
  readonly #indexed = new Watermark();
  #replicator: Replicator | undefined;
  /** Whether the open index has been compared with the store. */
  #isReconciled = false;
  #loop: Loop | undefined;
  #round = new AbortController();
  #corrupted = false;
  #repair: PromiseWithResolvers<ReconcileResult> | undefined;

  constructor(deps: FollowerDeps) {
    this.#deps = deps;
  }

  get isOpen(): boolean {
    return this.#isReconciled && this.#replicator?.index.exited.aborted === false;
  }

  get revision(): number {
    return this.#indexed.value;
  }

  get collections(): ReadonlyMap<string, IndexedCollection> {
    return this.#current.collections;
  }

  get aliases(): ReadonlyMap<string, string> {
    return this.#current.aliases;
  }

  get totals(): IndexTotals {
    return this.#current.totals;
  }

  /**
   * An open index can be behind the store; see {@link reach}.
   * @throws ApiProblem `index-unavailable`
   */
  get #current(): Replicator {
    if (this.#replicator === undefined || !this.isOpen) throw this.#unavailable();
    return this.#replicator;
  }

  /**
   * Resolves when the index has caught up, or has failed and will be retried.
   * @throws store errors
   */
  async start(): Promise<void> {
    const failure = Promise.withResolvers<unknown>();
    const caughtUp = this.#indexed.reach(1).catch(() => failure.promise);
    this.#loop = new Loop({
      round: (signal) => this.#follow(signal),
      onError: (error) => {
        failure.resolve(error);
        this.#fail(error);
      },
      backoffMilliseconds: { initial: 200, max: 5_000 },
    });
    const error = await countMemory("MiB in memory", () => process.memoryUsage.rss(), caughtUp);
    if (!(error instanceof StoreError)) return;
    await this.#loop.close();
    throw error;
  }

  async stop(): Promise<void> {
    await this.#loop?.close();
    this.#rejectWaiters("the node is shutting down");
    const index = this.#replicator?.index;
    this.#replicator = undefined;
    await index?.call("close").catch(() => undefined);
    await index?.terminate();
  }

  configure(): void {
    this.#replicator?.index.call("configure", this.#deps.settings().index).catch(() => undefined);
  }

  /**
   * Resolves when the index contains this revision.
   * @throws ApiProblem `index-unavailable`, or the signal's reason
   */
  async reach(revision: number, signal?: AbortSignal): Promise<void> {
    if (revision <= this.revision) return;
    if (this.failure !== null) throw this.#unavailable();
    await this.#indexed.reach(revision, signal);
  }

  /** The write is durable even if the index has failed. Reads then fail rather than miss it. */
  awaitIndexed(revision: number): Promise<void> {
    return this.reach(revision).catch(() => undefined);
  }

  search(query: IndexQuery): Promise<JsonParts> {
    return this.#current.index.call("search", query).catch(this.#inspect);
  }

  list(query: ListQuery, view: DocumentView): Promise<{ documents: JsonParts; last: string | null }> {
    return this.#current.index.call("list", query, view).catch(this.#inspect);
  }

  listRevisions(query: ListQuery): Promise<{ id: string; revision: number }[]> {
    return this.#current.index.call("listRevisions", query).catch(this.#inspect);
  }

  count(query: CountQuery): Promise<number> {
    return this.#current.index.call("count", query).catch(this.#inspect);
  }

  countExisting(uid: string, ids: readonly string[]): Promise<number> {
    return this.#current.index.call("countExisting", uid, ids);
  }

  stats(): Promise<IndexStats> {
    return this.#current.index.call("stats");
  }

  /** Rebuilds the index from the store if the error of a read shows that its file is corrupted. */
  readonly #inspect = (error: unknown): never => {
    if (!isCorruption(error)) throw error;
    this.#round.abort(error);
    throw vectorProblem("index-unavailable", "the search index is corrupted, and the node is rebuilding it");
  };

  /** Compares every indexed document with the store, corrects it, and then rebuilds the graphs in the background. */
  repair(): Promise<ReconcileResult> {
    if (this.#repair === undefined) {
      this.#repair = Promise.withResolvers();
      this.#round.abort(null);
    }
    return this.#repair.promise;
  }

  async #follow(stop: AbortSignal): Promise<number> {
    const { store, log } = this.#deps;
    const round = (this.#round = new AbortController());
    const repair = this.#repair;
    const isRebuild = this.#corrupted;
    try {
      const replicator = await this.#open();
      const signal = AbortSignal.any([stop, round.signal, replicator.index.exited]);
      const { revision, ...result } = await replicator.reconcile(repair === undefined ? "digest" : "nothing", signal);
      log.info(
        { documents: result.checked, updated: result.repaired },
        "the search index has caught up with the store",
      );
      await replicator.index.call("startMaintenance");
      if (repair !== undefined) {
        await replicator.index.call("rebuildGraphs");
        this.#repair = undefined;
        repair.resolve(result);
      }
      this.#isReconciled = true;
      this.failure = null;
      this.#indexed.advance(revision);
      // Watching all keys keeps `revision` at the store's, so a reader can wait for any revision that it has seen.
      for await (const batch of store.watch({ prefix: "", fromRevision: revision + 1, joined: true, signal })) {
        await replicator.apply(batch.events, signal);
        this.#indexed.advance(batch.revision);
      }
      signal.throwIfAborted();
    } catch (error) {
      // A repair interrupts the round with the reason null.
      if (error === null || error instanceof RevisionCompactedError) return 0;
      // If a rebuilt index is corrupted again, the loop's backoff applies.
      if (isRebuild || !isCorruption(error)) throw error;
      this.#corrupted = true;
      this.failure = "the index was corrupted, and is being rebuilt";
    }
    return 0;
  }

  async #open(): Promise<Replicator> {
    const { store, log, settings, onDropped } = this.#deps;
    if (this.#replicator !== undefined && this.isOpen && !this.#corrupted) return this.#replicator;
    this.#isReconciled = false;
    await this.#replicator?.index.terminate();
    const { indexDirectory: directory, index: indexSettings } = settings();
    if (this.#corrupted) {
      log.warn({ directory }, "the search index is corrupted, so it is rebuilt from the store");
      for (const file of await readdir(directory)) await rm(join(directory, file), { recursive: true });
      this.#corrupted = false;
    }
    const workerData = { directory, settings: indexSettings };
    const worker = new Worker(workerUrl("./local-index/worker", import.meta.url), { workerData });
    const index = new WorkerClient<LocalIndex>(worker, {
      callsPerMessage: () => queriesPerThread * settings().index.searchThreads,
      errorClasses: { ApiProblem },
    });
    this.#replicator = new Replicator(store, index, onDropped);
    await this.#replicator.open();
    return this.#replicator;
  }

  #fail(error: unknown): void {
    const reason = getErrorMessage(error);
    if (reason !== this.failure) this.#deps.log.error({ err: error }, "the search index cannot follow the store");
    this.#corrupted ||= isCorruption(error);
    this.#rejectWaiters(reason);
  }

  #rejectWaiters(reason: string): void {
    this.failure = reason;
    this.#indexed.rejectWaiters(this.#unavailable());
    this.#repair?.reject(this.#unavailable());
    this.#repair = undefined;
  }

  #unavailable(): ApiProblem {
    return indexUnavailable(`the search index does not follow the store: ${this.failure ?? "its thread has stopped"}`);
  }
}
