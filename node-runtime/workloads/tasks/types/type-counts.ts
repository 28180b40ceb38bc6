/** Counts the tasks of each type on every node, from a scan and a watch of the index keys, whose values have the types. */
import { EventEmitter, once } from "node:events";
import { setImmediate } from "node:timers/promises";
import { logFirstFailure, Loop } from "../../../common/loop.ts";
import { StoreClosedError, StoreUnavailableError } from "../../../store/errors.ts";
import type { Entry, WatchEvent } from "../../../store/store.ts";
import { getEventKey, getEventRevision } from "../../../store/watcher.ts";
import type { TaskContext } from "../context.ts";
import {
  claimPrefix,
  duePrefix,
  getPrefixEnd,
  indexInterval,
  ledgerPrefix,
  overheadBytes,
  parseIndexValue,
  queuePrefix,
} from "../layout.ts";
import { decodeClaim } from "../task-codec.ts";
import type { TaskStatus } from "../task.ts";
import { type TypeUsage, Usage } from "./usage.ts";

/** In scan order. Format 2 has the types of its running tasks in an index of their own. */
const indexes: readonly (readonly [TaskStatus, string])[] = [
  ["running", duePrefix("expiry")],
  ["running", claimPrefix],
  ["pending", queuePrefix],
  ["scheduled", duePrefix("retry")],
  ["failed", duePrefix("failed")],
  ["cancelled", duePrefix("cancelled")],
  ["completed", duePrefix("completed")],
];

const keysPerPage = 1_000;

/** Keys whose changes up to `revision` are covered by the scan. The revision is Infinity until they have been read. */
interface ScanRange {
  readonly start: string;
  readonly end: string;
  readonly revision: number;
}

export class TypeCounts extends EventEmitter<{ progress: [] }> {
  readonly #deps: Pick<TaskContext, "localStore" | "log" | "settings">;
  #usage = new Usage();
  /** How many indexes have been read to their end. */
  #scanned = 0;
  #ranges: ScanRange[] = [];
  #pageRead: Promise<unknown> | undefined;
  #revision = 0;
  #loop: Loop | undefined;

  constructor(deps: Pick<TaskContext, "localStore" | "log" | "settings">) {
    super();
    this.setMaxListeners(0);
    this.#deps = deps;
  }

  start(): void {
    this.#loop ??= new Loop({
      round: (signal) => this.#follow(signal),
      onError: logFirstFailure(this.#deps.log, "the watch of the task queue failed; restarting it"),
    });
  }

  async stop(): Promise<void> {
    await this.#loop?.close();
  }

  /** False until the first scan has ended. */
  get isComplete(): boolean {
    return this.#scanned === indexes.length;
  }

  /**
   * Returns the counts by type, once they include every change that was acknowledged before the call. The map is live, so
   * read it before the next `await`.
   * @param needed the last status in scan order that the caller reads; default: all
   * @param timeout default: as long as a request may take, because the first scan grows with the number of tasks
   * @throws StoreUnavailableError
   */
  async current(
    needed?: TaskStatus,
    timeout = this.#deps.settings().requestTimeout,
  ): Promise<ReadonlyMap<string, TypeUsage>> {
    this.start();
    const isScanned = (): boolean => this.#scanned > indexes.findLastIndex(([status]) => status === (needed ?? status));
    await this.#waitFor(isScanned, timeout);
    // Every change of a status writes a ledger.
    const { entries } = await this.#deps.localStore.range({ prefix: ledgerPrefix, keysOnly: true });
    const revision = Math.max(0, ...entries.map(({ modRevision }) => modRevision));
    await this.#waitFor(() => isScanned() && this.#revision >= revision, timeout);
    return this.#usage.byType;
  }

  async #waitFor(isReached: () => boolean, timeout: number): Promise<void> {
    if (isReached()) return;
    const signal = AbortSignal.timeout(timeout);
    while (!isReached()) {
      await once(this, "progress", { signal }).catch(() => {
        throw new StoreUnavailableError("the node is still counting the tasks of each type", "not-applied");
      });
    }
  }

  async #follow(stop: AbortSignal): Promise<number> {
    const failed = new AbortController();
    const signal = AbortSignal.any([stop, failed.signal]);
    let scan: Promise<void> | undefined;
    try {
      const watch = this.#deps.localStore.watch({ ...indexInterval, previousValue: true, joined: true, signal });
      for await (const { revision, events } of watch) {
        // The first batch signals that the watch has started.
        scan ??= this.#scan(signal).catch((error: unknown) => {
          failed.abort(error);
        });
        // Whether a page contains an event is known only once it has been read.
        while (this.#pageRead !== undefined) await this.#pageRead;
        this.#apply(revision, events);
      }
      failed.signal.throwIfAborted();
      return 0;
    } catch (error) {
      if (error instanceof StoreClosedError) return Infinity;
      throw error;
    } finally {
      failed.abort();
      await scan;
      this.#scanned = 0;
    }
  }

  async #scan(signal: AbortSignal): Promise<void> {
    this.#usage = new Usage();
    this.#ranges = indexes.map(([, prefix]) => ({ start: prefix, end: getPrefixEnd(prefix), revision: Infinity }));
    for (const [status, prefix] of indexes) {
      for (let start: string | undefined = prefix; start !== undefined;) {
        // Yields to requests and to the watch.
        await setImmediate(undefined, { signal });
        const reading: Promise<string | undefined> = this.#readPage(status, start, getPrefixEnd(prefix));
        this.#pageRead = reading;
        start = await reading.finally(() => (this.#pageRead = undefined));
      }
      this.#scanned += 1;
      this.emit("progress");
    }
  }

  /** @returns the start of the next page */
  async #readPage(status: TaskStatus, start: string, end: string): Promise<string | undefined> {
    const { entries, more, revision } = await this.#deps.localStore.range({ start, end, limit: keysPerPage });
    for (const entry of entries) this.#add(entry, status, 1);
    const next = more ? `${entries.at(-1)?.key ?? ""}\u0000` : undefined;
    this.#ranges = this.#ranges.filter((range) => range.start !== start);
    this.#ranges.push({ start, end: next ?? end, revision });
    if (next !== undefined) this.#ranges.push({ start: next, end, revision: Infinity });
    return next;
  }

  #apply(revision: number, events: readonly WatchEvent[]): void {
    for (const event of events) {
      const key = getEventKey(event);
      const status = indexes.find(([, prefix]) => key.startsWith(prefix))?.[0];
      if (status === undefined) continue;
      // etcd omits a previous value that has been compacted. The error causes a new scan.
      if (event.previous === null && (event.type === "delete" || event.entry.version > 1))
        throw new Error(`the watch did not report the previous value of ${key}`);
      const at = getEventRevision(event);
      if (this.#ranges.some((range) => at <= range.revision && key >= range.start && key < range.end)) continue;
      if (event.previous !== null) this.#add(event.previous, status, -1);
      if (event.type === "put") this.#add(event.entry, status, 1);
    }
    this.#revision = revision;
    if (this.#ranges.length > 0) this.#ranges = this.#ranges.filter((range) => range.revision > revision);
    this.emit("progress");
  }

  #add(entry: Entry, status: TaskStatus, amount: 1 | -1): void {
    const summary = entry.key.startsWith(claimPrefix) ? decodeClaim(entry) : parseIndexValue(entry.value);
    const { type, bytes = overheadBytes, source } = summary;
    if (type !== undefined) this.#usage.add({ type, bytes, source }, status, amount);
  }
}
