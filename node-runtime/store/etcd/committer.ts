/**
 * Group commit: transactions that arrive while others are in flight wait for a free slot and share one etcd transaction.
 * Transactions with conflicting keys keep their arrival order.
 */
import { setTimeout as pause } from "node:timers/promises";
import { InFlightList, type InFlightEntry } from "../../common/in-flight.ts";
import { activeSpan, runInSharedSpan, type Span } from "../../common/spans.ts";
import { LeaseNotFoundError, StoreClosedError } from "../errors.ts";
import type { TxnRequest, TxnResult } from "../store.ts";
import {
  BatchSize,
  decodeBatch,
  encodeBatch,
  type Footprint,
  FootprintIndex,
  computeFootprint,
  isConditional,
} from "./batch.ts";
import { classifyFailure, toStoreError, createUnavailableError } from "./failures.ts";
import { BatchLinger } from "./batch-linger.ts";
import type { EtcdContext } from "./health.ts";

/** Concurrent etcd transactions. In measurements, fewer left the disks idle and more led to small batches. */
const maxInFlightBatches = 3;
/** Maximum number of queued transactions scanned for one batch. */
const maximumScan = 512;
/** Delay before resending a transaction that never reached a leader. */
const resendMilliseconds = 20;
/** Batches in flight during a leader change are aborted after this delay, because their responses were most likely lost. */
const leaderChangeGraceMilliseconds = 300;

interface PendingTxn {
  readonly request: TxnRequest;
  readonly bytes: number;
  readonly footprint: Footprint;
  readonly span: Span | undefined;
  readonly result: PromiseWithResolvers<TxnResult>;
  /** On the monotonic clock. */
  readonly deadline: number;
  /** Its batch was rejected, so it is retried on its own. */
  alone: boolean;
  sent: boolean;
  /** Its entry in the pending list; undefined once it has settled. */
  listEntry: InFlightEntry<PendingTxn> | undefined;
}

interface InFlightBatch {
  readonly members: readonly PendingTxn[];
  readonly abort: AbortController;
}

interface CommitterOptions extends EtcdContext {
  readonly maximumBatch: number;
  /** Called for each committed etcd transaction. */
  readonly committed: (revision: number, milliseconds: number) => void;
}

export class Committer {
  readonly #options: CommitterOptions;
  #queue: PendingTxn[] = [];
  /** All unsettled transactions, in deadline order. */
  readonly #pending = new InFlightList<PendingTxn>();
  readonly #inFlightFootprints = new FootprintIndex();
  /** The batches that count towards the concurrency limit. */
  readonly #inFlightBatches = new InFlightList<InFlightBatch>();
  readonly #linger = new BatchLinger(() => {
    this.#scheduleDispatch();
  });
  /** The last batch left transactions in the queue, so the next one does not linger. */
  #backlog = false;
  #dispatching: NodeJS.Immediate | undefined;
  #deadlineTimer: NodeJS.Timeout | undefined;
  /** Set while sending is paused for a leadership transfer. */
  #holdTimer: NodeJS.Timeout | undefined;
  #closed = false;
  #drained: (() => void) | undefined;
  readonly #unsubscribe: () => void;

  constructor(options: CommitterOptions) {
    this.#options = options;
    this.#unsubscribe = options.leadership.subscribe({
      changed: () => {
        this.#abandonBatches();
        this.#release();
      },
      lost: () => {
        // A leadership transfer briefly has no leader.
        if (this.#holdTimer === undefined) this.#rejectQueueIfUnavailable();
      },
    });
  }

  /**
   * The caller must validate the request first.
   * @throws the other errors of `Store.txn`
   */
  submit(request: TxnRequest, bytes: number): Promise<TxnResult> {
    if (this.#closed) throw new StoreClosedError();
    if (this.#holdTimer === undefined) this.#options.leadership.assertAvailable();
    const txn: PendingTxn = {
      request,
      bytes,
      footprint: computeFootprint(request),
      span: activeSpan(),
      result: Promise.withResolvers(),
      deadline: performance.now() + this.#options.requestTimeoutMilliseconds,
      alone: false,
      sent: false,
      listEntry: undefined,
    };
    txn.listEntry = this.#pending.add(txn);
    this.#queue.push(txn);
    this.#armDeadline();
    this.#scheduleDispatch();
    return txn.result.promise;
  }

  /** Pauses sending until there is a new leader, for at most half the request timeout. */
  hold(): void {
    this.#holdTimer ??= setTimeout(() => {
      this.#release();
    }, this.#options.requestTimeoutMilliseconds / 2).unref();
  }

  /** Rejects new transactions and waits for the pending ones. */
  async close(): Promise<void> {
    this.#closed = true;
    if (this.#pending.size > 0) {
      await new Promise<void>((resolve) => {
        this.#drained = resolve;
      });
    }
    this.#unsubscribe();
    clearTimeout(this.#deadlineTimer);
    for (const { abort } of this.#inFlightBatches.items) abort.abort();
  }

  #release(): void {
    clearTimeout(this.#holdTimer);
    this.#holdTimer = undefined;
    this.#rejectQueueIfUnavailable();
    this.#scheduleDispatch();
  }

  /** Defers dispatch to the end of this event loop iteration, so that all its transactions are sent together. */
  #scheduleDispatch(): void {
    if (this.#dispatching !== undefined) return;
    this.#dispatching = setImmediate(() => {
      this.#dispatching = undefined;
      while (
        this.#holdTimer === undefined &&
        this.#queue.length > 0 &&
        this.#inFlightBatches.size < maxInFlightBatches
      ) {
        const isFull = this.#backlog || this.#queue.length >= this.#options.maximumBatch;
        if (!isFull && !this.#linger.shouldSend(this.#queue.length)) return;
        const txns = this.#takeBatch();
        this.#backlog = this.#queue.length > 0;
        if (txns.length === 0) return;
        void runInSharedSpan(txns, () => this.#sendBatch(txns));
      }
    });
  }

  /** Takes the transactions that can be sent now. Those that conflict with an earlier one keep their position in the queue. */
  #takeBatch(): PendingTxn[] {
    const batch: PendingTxn[] = [];
    const deferred: PendingTxn[] = [];
    const waiting = new FootprintIndex();
    // etcd does not count the writes of nested transactions against its quota.
    const canNest = !this.#options.leadership.isNearlyFull;
    const size = new BatchSize(this.#options.maximumBatch);
    let position = 0;
    for (; position < this.#queue.length && position < maximumScan; position += 1) {
      const txn = this.#queue[position];
      if (txn === undefined || size.full) break;
      if (txn.listEntry === undefined) continue;
      const isConflictFree = !this.#inFlightFootprints.conflicts(txn.footprint) && !waiting.conflicts(txn.footprint);
      const alone = txn.alone || (!canNest && isConditional(txn.request));
      if (!isConflictFree || (alone && batch.length > 0)) {
        waiting.add(txn.footprint);
        deferred.push(txn);
        continue;
      }
      if (!size.add(txn)) break;
      this.#inFlightFootprints.add(txn.footprint);
      batch.push(txn);
      if (alone) {
        position += 1;
        break;
      }
    }
    this.#queue = deferred.concat(this.#queue.slice(position));
    return batch;
  }

  async #sendBatch(txns: readonly PendingTxn[]): Promise<void> {
    const inFlightBatch: InFlightBatch = { members: txns, abort: new AbortController() };
    const entry = this.#inFlightBatches.add(inFlightBatch);
    for (const txn of txns) txn.sent = true;
    this.#linger.recordSend();
    const requests = txns.map(({ request }) => request);
    const started = performance.now();
    const full = this.#options.leadership.isFull;
    try {
      const response = await this.#options.client.txn(encodeBatch(requests), {
        timeoutMilliseconds: this.#options.requestTimeoutMilliseconds,
        signal: inFlightBatch.abort.signal,
      });
      const results = decodeBatch(requests, response);
      const took = performance.now() - started;
      this.#options.committed(Number(response.header.revision), took);
      this.#linger.recordResponse(this.#pending.size, took);
      for (const [index, txn] of txns.entries()) {
        const result = results[index];
        if (result !== undefined) this.#resolve(txn, result);
      }
    } catch (error) {
      this.#handleBatchFailure(txns, error, full);
    } finally {
      this.#inFlightBatches.remove(entry);
      this.#scheduleDispatch();
    }
  }

  #handleBatchFailure(txns: readonly PendingTxn[], error: unknown, full: boolean): void {
    const kind = classifyFailure(error, full);
    if (kind === "unsent") {
      void this.#resend(txns, error);
      return;
    }
    if (kind !== "unknown" && txns.length > 1) {
      this.#requeue(txns, true);
      return;
    }
    if (kind !== "lease") this.#options.failed(error);
    for (const txn of txns) this.#reject(txn, kind === "lease" ? createLeaseError(txn) : toStoreError(error, full));
  }

  /** The batch had no effect, so resend it as long as there is a leader and its deadlines allow. */
  async #resend(txns: readonly PendingTxn[], error: unknown): Promise<void> {
    await Promise.all([this.#options.leadership.refresh(), pause(resendMilliseconds)]);
    if (this.#options.leadership.getError() === undefined) {
      this.#requeue(txns, false);
      return;
    }
    this.#options.failed(error);
    for (const txn of txns) this.#reject(txn, this.#options.leadership.getError() ?? toStoreError(error));
  }

  #requeue(txns: readonly PendingTxn[], alone: boolean): void {
    const stillPending = txns.filter(({ listEntry }) => listEntry !== undefined);
    for (const txn of stillPending) {
      this.#inFlightFootprints.remove(txn.footprint);
      txn.sent = false;
      txn.alone ||= alone;
    }
    this.#queue.unshift(...stillPending);
    this.#scheduleDispatch();
  }

  /** Lets new transactions overtake the batches that were most likely lost in the leader change. */
  #abandonBatches(): void {
    for (let entry = this.#inFlightBatches.oldest; entry !== undefined; entry = this.#inFlightBatches.oldest) {
      const { abort } = entry.item;
      this.#inFlightBatches.remove(entry);
      setTimeout(() => {
        abort.abort();
      }, leaderChangeGraceMilliseconds).unref();
    }
    this.#scheduleDispatch();
  }

  #rejectQueueIfUnavailable(): void {
    const problem = this.#options.leadership.getError();
    if (problem === undefined) return;
    for (const txn of this.#queue.splice(0)) this.#reject(txn, problem);
  }

  #armDeadline(): void {
    const { oldest } = this.#pending;
    if (this.#deadlineTimer !== undefined || oldest === undefined) return;
    this.#deadlineTimer = setTimeout(
      () => {
        this.#deadlineTimer = undefined;
        this.#rejectOverdue();
        this.#armDeadline();
      },
      Math.max(1, oldest.item.deadline - performance.now()),
    );
  }

  #rejectOverdue(): void {
    const now = performance.now();
    for (let entry = this.#pending.oldest; entry !== undefined; entry = this.#pending.oldest) {
      const txn = entry.item;
      if (txn.deadline > now) break;
      const error = createUnavailableError("etcd did not respond in time", txn.sent ? "unknown" : "not-applied");
      this.#options.failed(error);
      this.#reject(txn, error);
    }
  }

  #resolve(txn: PendingTxn, result: TxnResult): void {
    if (this.#settle(txn)) txn.result.resolve(result);
  }

  #reject(txn: PendingTxn, error: Error): void {
    if (this.#settle(txn)) txn.result.reject(error);
  }

  #settle(txn: PendingTxn): boolean {
    if (txn.listEntry === undefined) return false;
    this.#pending.remove(txn.listEntry);
    txn.listEntry = undefined;
    if (txn.sent) this.#inFlightFootprints.remove(txn.footprint);
    if (this.#pending.size === 0) {
      clearTimeout(this.#deadlineTimer);
      this.#deadlineTimer = undefined;
      this.#drained?.();
    }
    return true;
  }
}

/** etcd does not report which lease is missing, so the error names the transaction's first lease. */
function createLeaseError({ request }: PendingTxn): LeaseNotFoundError {
  const operations = [...(request.then ?? []), ...(request.else ?? [])];
  const lease = operations.map((operation) => (operation.operation === "put" ? operation.lease : undefined));
  return new LeaseNotFoundError(lease.find((id) => id !== undefined) ?? "0");
}
