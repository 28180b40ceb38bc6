/**
 * Group commit: transactions that arrive while others are in flight wait for a free slot and share one etcd transaction.
 * Transactions with conflicting keys keep their arrival order.
 */
import { setTimeout as pause } from "node:timers/promises";
import { InFlightList, type InFlightEntry } from "../../common/in-flight.ts";
import { LeaseNotFoundError, StoreClosedError } from "../errors.ts";
import type { TxnRequest, TxnResult } from "../store.ts";
import {
  BatchSize,
  decodeBatch,
  encodeBatch,
  type Footprint,
  FootprintIndex,
  footprintOf,
  isConditional,
} from "./batch.ts";
import type { EtcdClient } from "./client.ts";
import { failureKind, toStoreError, unavailable } from "./failures.ts";
import { Gathering } from "./gathering.ts";
import type { Leadership } from "./health.ts";

/** Concurrent etcd transactions. In measurements, fewer left the disks idle and more led to small batches. */
const maximumFlights = 3;
/** Maximum number of queued transactions scanned for one batch. */
const maximumScan = 512;
/** Delay before resending a transaction that never reached a leader. */
const resendMilliseconds = 20;
/** Batches in flight during a leader change are aborted after this delay, because their responses were most likely lost. */
const changeGraceMilliseconds = 300;

/** A queued or in-flight client transaction. */
interface Member {
  readonly request: TxnRequest;
  readonly bytes: number;
  readonly footprint: Footprint;
  readonly answer: PromiseWithResolvers<TxnResult>;
  /** On the monotonic clock. */
  readonly deadline: number;
  /** Its batch was rejected, so it is retried on its own. */
  alone: boolean;
  sent: boolean;
  /** Its entry in the pending list; undefined once it has settled. */
  place: InFlightEntry<Member> | undefined;
}

interface Flight {
  readonly members: readonly Member[];
  readonly abort: AbortController;
}

interface CommitterOptions {
  readonly client: EtcdClient;
  readonly leadership: Leadership;
  readonly maximumBatch: number;
  readonly requestTimeoutMilliseconds: number;
  /** Called for each committed etcd transaction. */
  readonly committed: (revision: number, milliseconds: number) => void;
  /** Called for each failure that was not caused by a single request. */
  readonly failed: (error: unknown) => void;
}

export class Committer {
  readonly #options: CommitterOptions;
  #queue: Member[] = [];
  /** All unsettled transactions, in deadline order. */
  readonly #unanswered = new InFlightList<Member>();
  readonly #inFlight = new FootprintIndex();
  /** The batches that count towards the concurrency limit. */
  readonly #flights = new InFlightList<Flight>();
  readonly #gathering = new Gathering(() => {
    this.#scheduleDispatch();
  });
  /** The last batch left transactions in the queue, so the next one does not linger. */
  #backlog = false;
  #dispatching: NodeJS.Immediate | undefined;
  #deadlineTimer: NodeJS.Timeout | undefined;
  /** Set while sending is paused for a leadership transfer. */
  #holding: NodeJS.Timeout | undefined;
  #closed = false;
  #drained: (() => void) | undefined;
  readonly #unsubscribe: () => void;

  constructor(options: CommitterOptions) {
    this.#options = options;
    this.#unsubscribe = options.leadership.subscribe({
      changed: () => {
        this.#abandonFlights();
        this.#release();
      },
      lost: () => {
        // A leadership transfer briefly has no leader.
        if (this.#holding === undefined) this.#refuseQueue();
      },
    });
  }

  /** The caller must validate the request first. @throws the other errors of `Store.txn` */
  submit(request: TxnRequest, bytes: number): Promise<TxnResult> {
    if (this.#closed) throw new StoreClosedError();
    if (this.#holding === undefined) this.#options.leadership.check();
    const member: Member = {
      request,
      bytes,
      footprint: footprintOf(request),
      answer: Promise.withResolvers(),
      deadline: performance.now() + this.#options.requestTimeoutMilliseconds,
      alone: false,
      sent: false,
      place: undefined,
    };
    member.place = this.#unanswered.add(member);
    this.#queue.push(member);
    this.#armDeadline();
    this.#scheduleDispatch();
    return member.answer.promise;
  }

  /** Pauses sending until there is a new leader, for at most half the request timeout. */
  hold(): void {
    this.#holding ??= setTimeout(() => {
      this.#release();
    }, this.#options.requestTimeoutMilliseconds / 2).unref();
  }

  /** Rejects new transactions and waits for the pending ones. */
  async close(): Promise<void> {
    this.#closed = true;
    if (this.#unanswered.size > 0) {
      await new Promise<void>((resolve) => {
        this.#drained = resolve;
      });
    }
    this.#unsubscribe();
    clearTimeout(this.#deadlineTimer);
    for (const { abort } of this.#flights.items) abort.abort();
  }

  #release(): void {
    clearTimeout(this.#holding);
    this.#holding = undefined;
    this.#refuseQueue();
    this.#scheduleDispatch();
  }

  /** Defers dispatch to the end of this event loop iteration, so that all its transactions are sent together. */
  #scheduleDispatch(): void {
    if (this.#dispatching !== undefined) return;
    this.#dispatching = setImmediate(() => {
      this.#dispatching = undefined;
      while (this.#holding === undefined && this.#queue.length > 0 && this.#flights.size < maximumFlights) {
        const isFull = this.#backlog || this.#queue.length >= this.#options.maximumBatch;
        if (!isFull && !this.#gathering.isComplete(this.#queue.length)) return;
        const members = this.#takeBatch();
        this.#backlog = this.#queue.length > 0;
        if (members.length === 0) return;
        void this.#fly(members);
      }
    });
  }

  /** Takes the transactions that can be sent now. Those that conflict with an earlier one keep their position in the queue. */
  #takeBatch(): Member[] {
    const batch: Member[] = [];
    const left: Member[] = [];
    const waiting = new FootprintIndex();
    // etcd does not count the writes of nested transactions against its quota.
    const nests = !this.#options.leadership.isNearlyFull;
    const size = new BatchSize(this.#options.maximumBatch);
    let position = 0;
    for (; position < this.#queue.length && position < maximumScan; position += 1) {
      const member = this.#queue[position];
      if (member === undefined || size.full) break;
      if (member.place === undefined) continue;
      const mayGo = !this.#inFlight.conflicts(member.footprint) && !waiting.conflicts(member.footprint);
      const alone = member.alone || (!nests && isConditional(member.request));
      if (!mayGo || (alone && batch.length > 0)) {
        waiting.add(member.footprint);
        left.push(member);
        continue;
      }
      if (!size.add(member)) break;
      this.#inFlight.add(member.footprint);
      batch.push(member);
      if (alone) {
        position += 1;
        break;
      }
    }
    this.#queue = left.concat(this.#queue.slice(position));
    return batch;
  }

  async #fly(members: readonly Member[]): Promise<void> {
    const flight: Flight = { members, abort: new AbortController() };
    const place = this.#flights.add(flight);
    for (const member of members) member.sent = true;
    this.#gathering.sent();
    const requests = members.map(({ request }) => request);
    const started = performance.now();
    const full = this.#options.leadership.isFull;
    try {
      const response = await this.#options.client.txn(encodeBatch(requests), {
        timeoutMilliseconds: this.#options.requestTimeoutMilliseconds,
        signal: flight.abort.signal,
      });
      const results = decodeBatch(requests, response);
      const took = performance.now() - started;
      this.#options.committed(Number(response.header.revision), took);
      this.#gathering.answered(this.#unanswered.size, took);
      for (const [index, member] of members.entries()) {
        const result = results[index];
        if (result !== undefined) this.#resolve(member, result);
      }
    } catch (error) {
      this.#flightFailed(members, error, full);
    } finally {
      this.#flights.remove(place);
      this.#scheduleDispatch();
    }
  }

  #flightFailed(members: readonly Member[], error: unknown, full: boolean): void {
    const kind = failureKind(error, full);
    if (kind === "unsent") {
      void this.#resend(members, error);
      return;
    }
    if (kind !== "unknown" && members.length > 1) {
      this.#requeue(members, true);
      return;
    }
    if (kind !== "lease") this.#options.failed(error);
    for (const member of members)
      this.#reject(member, kind === "lease" ? leaseError(member) : toStoreError(error, full));
  }

  /** The batch had no effect, so resend it as long as there is a leader and its deadlines allow. */
  async #resend(members: readonly Member[], error: unknown): Promise<void> {
    await Promise.all([this.#options.leadership.look(), pause(resendMilliseconds)]);
    if (this.#options.leadership.problem() === undefined) {
      this.#requeue(members, false);
      return;
    }
    this.#options.failed(error);
    for (const member of members) this.#reject(member, this.#options.leadership.problem() ?? toStoreError(error));
  }

  #requeue(members: readonly Member[], alone: boolean): void {
    const unanswered = members.filter(({ place }) => place !== undefined);
    for (const member of unanswered) {
      this.#inFlight.remove(member.footprint);
      member.sent = false;
      member.alone ||= alone;
    }
    this.#queue.unshift(...unanswered);
    this.#scheduleDispatch();
  }

  /** Lets new transactions overtake the batches that were most likely lost in the leader change. */
  #abandonFlights(): void {
    for (let place = this.#flights.oldest; place !== undefined; place = this.#flights.oldest) {
      const { abort } = place.item;
      this.#flights.remove(place);
      setTimeout(() => {
        abort.abort();
      }, changeGraceMilliseconds).unref();
    }
    this.#scheduleDispatch();
  }

  #refuseQueue(): void {
    const problem = this.#options.leadership.problem();
    if (problem === undefined) return;
    for (const member of this.#queue.splice(0)) this.#reject(member, problem);
  }

  #armDeadline(): void {
    const { oldest } = this.#unanswered;
    if (this.#deadlineTimer !== undefined || oldest === undefined) return;
    this.#deadlineTimer = setTimeout(
      () => {
        this.#deadlineTimer = undefined;
        this.#endOverdue();
        this.#armDeadline();
      },
      Math.max(1, oldest.item.deadline - performance.now()),
    );
  }

  #endOverdue(): void {
    const now = performance.now();
    for (let place = this.#unanswered.oldest; place !== undefined; place = this.#unanswered.oldest) {
      const member = place.item;
      if (member.deadline > now) break;
      const error = unavailable("etcd didn't answer in time", member.sent ? "unknown" : "not-applied");
      this.#options.failed(error);
      this.#reject(member, error);
    }
  }

  #resolve(member: Member, result: TxnResult): void {
    if (this.#settle(member)) member.answer.resolve(result);
  }

  #reject(member: Member, error: Error): void {
    if (this.#settle(member)) member.answer.reject(error);
  }

  #settle(member: Member): boolean {
    if (member.place === undefined) return false;
    this.#unanswered.remove(member.place);
    member.place = undefined;
    if (member.sent) this.#inFlight.remove(member.footprint);
    if (this.#unanswered.size === 0) {
      clearTimeout(this.#deadlineTimer);
      this.#deadlineTimer = undefined;
      this.#drained?.();
    }
    return true;
  }
}

/** etcd does not report which lease is missing, so the error names the transaction's first lease. */
function leaseError({ request }: Member): LeaseNotFoundError {
  const operations = [...(request.then ?? []), ...(request.else ?? [])];
  const lease = operations.map((operation) => (operation.operation === "put" ? operation.lease : undefined));
  return new LeaseNotFoundError(lease.find((id) => id !== undefined) ?? "0");
}
