/** The event log in the store (numbered, deduplicated by id, the latest 1000) and the queue of unwritten events. */
import type { Logger } from "pino";
import { Loop } from "../../common/loop.ts";
import type { Compare, Operation, Store } from "../../store/store.ts";
import { eventIdsPrefix, eventKey, eventsPrefix, parseEventSequence } from "../keys.ts";
import { parseRecord } from "../presence/records.ts";
import { clusterEvent, type ClusterEvent, type EventType, type NumberedEvent } from "./event.ts";

/** Conditions and operations that are committed atomically with the events. */
interface ExtraTxn {
  readonly compare?: readonly Compare[];
  readonly then?: readonly Operation[];
}

export interface EventQuery {
  readonly limit: number;
  readonly types?: readonly EventType[];
  /** Returns only events before this sequence number. */
  readonly before?: number;
}

interface EventLogOptions {
  store: Pick<Store, "get" | "range" | "txn">;
  /** Number of events to retain. Default 1000. */
  limit?: number;
}

const pageSize = 200;

/** Each event needs up to six operations in a transaction. */
const maxEventsPerTransaction = 20;

export class EventLog {
  readonly #store: EventLogOptions["store"];
  readonly #limit: number;

  constructor({ store, limit = 1_000 }: EventLogOptions) {
    this.#store = store;
    this.#limit = limit;
  }

  /**
   * Writes the events whose ids are new, in one transaction. Concurrent writers retry on conflict. Accepts at most {@link
   * maxEventsPerTransaction} events.
   * @returns the number written, or undefined if a condition of `extraTxn` failed and nothing was written
   */
  async append(events: readonly ClusterEvent[], extraTxn: ExtraTxn = {}): Promise<number | undefined> {
    for (;;) {
      const fresh = await this.#filterUnwritten(events);
      const { compare = [], then = [] } = extraTxn;
      if (fresh.length === 0 && compare.length + then.length === 0) return 0;
      const last = await this.#lastSequence();
      const sequences = fresh.map((_event, index) => last + 1 + index);
      const { succeeded } = await this.#store.txn({
        compare: [...fresh.flatMap((event, index) => createAbsenceCompares(event, last + 1 + index)), ...compare],
        then: [
          ...fresh.flatMap((event, index) => createPutOperations(event, last + 1 + index)),
          ...(await this.#getEvictionOperations(sequences)),
          ...then,
        ],
      });
      if (succeeded) return fresh.length;
      if (compare.length > 0) return undefined;
    }
  }

  /**
   * Writes any number of events in order, in batches. A retry after a failure skips those already written.
   * @param extraTxn its conditions guard every batch, and its operations are committed with the last one
   */
  async appendAll(events: readonly ClusterEvent[], extraTxn: ExtraTxn = {}): Promise<void> {
    let rest = events;
    while (rest.length > maxEventsPerTransaction) {
      const written = await this.append(rest.slice(0, maxEventsPerTransaction), { ...extraTxn, then: [] });
      if (written === undefined) return;
      rest = rest.slice(maxEventsPerTransaction);
    }
    await this.append(rest, extraTxn);
  }

  /** Lists events, newest first, from this node's possibly stale data. */
  async list({ limit, types, before }: EventQuery): Promise<NumberedEvent[]> {
    const wanted = types === undefined ? undefined : new Set(types);
    const found: NumberedEvent[] = [];
    let end = before === undefined ? `${eventsPrefix.slice(0, -1)}0` : eventKey(before);
    for (;;) {
      const { entries, more } = await this.#store.range({
        start: eventsPrefix,
        end,
        limit: pageSize,
        order: "descending",
        consistency: "stale",
      });
      for (const { key, value } of entries) {
        end = key;
        const event = parseRecord(clusterEvent, value);
        if (event === undefined || wanted?.has(event.type) === false) continue;
        found.push({ sequence: parseEventSequence(key), event });
        if (found.length === limit) return found;
      }
      if (!more) return found;
    }
  }

  async #filterUnwritten(events: readonly ClusterEvent[]): Promise<ClusterEvent[]> {
    const marks = await Promise.all(events.map(({ id }) => this.#store.get(eventIdsPrefix + id)));
    const ids = events.map(({ id }) => id);
    return events.filter(({ id }, index) => marks[index] === null && ids.indexOf(id) === index);
  }

  async #lastSequence(): Promise<number> {
    const { entries } = await this.#store.range({
      prefix: eventsPrefix,
      limit: 1,
      order: "descending",
      keysOnly: true,
    });
    return entries[0] === undefined ? 0 : parseEventSequence(entries[0].key);
  }

  /** Returns the deletes for the events, and their id markers, that these sequence numbers push out of the log. */
  async #getEvictionOperations(sequences: readonly number[]): Promise<Operation[]> {
    const old = sequences.map((sequence) => sequence - this.#limit).filter((sequence) => sequence > 0);
    const entries = await Promise.all(old.map((sequence) => this.#store.get(eventKey(sequence))));
    return entries.flatMap((entry): Operation[] => {
      if (entry === null) return [];
      const event = parseRecord(clusterEvent, entry.value);
      return [
        { operation: "delete", key: entry.key },
        ...(event === undefined ? [] : ([{ operation: "delete", key: eventIdsPrefix + event.id }] as const)),
      ];
    });
  }
}

function createAbsenceCompares(event: ClusterEvent, sequence: number): Compare[] {
  return [eventKey(sequence), eventIdsPrefix + event.id].map((key) => ({
    key,
    target: "createRevision",
    operator: "=",
    value: 0,
  }));
}

function createPutOperations(event: ClusterEvent, sequence: number): Operation[] {
  return [
    { operation: "put", key: eventKey(sequence), value: JSON.stringify(event) },
    { operation: "put", key: eventIdsPrefix + event.id, value: String(sequence) },
  ];
}

export interface PendingEvent {
  /** The event's id. A second event with the same id is dropped. */
  readonly id: string;
  /** Builds the event at write time, because some fields are not known earlier. Returns undefined to write nothing. */
  readonly build: () => Promise<{ event: ClusterEvent; extraTxn?: Omit<ExtraTxn, "compare"> } | undefined>;
}

interface EventRecorderOptions {
  log: Pick<EventLog, "append">;
  logger: Pick<Logger, "warn">;
  /** Whether this node is the primary writer of cluster events. */
  isEventWriter: () => boolean;
  /** How long other nodes wait before writing on the event writer's behalf. */
  graceMilliseconds: number;
}

/** The oldest events are dropped beyond this. */
const maxQueueLength = 1_000;

/** Queues events and writes them: immediately on the event writer, after a grace period on other nodes. */
export class EventRecorder {
  readonly #options: EventRecorderOptions;
  readonly #loop: Loop;
  readonly #queue = new Map<string, { pending: PendingEvent; due: number }>();

  constructor(options: EventRecorderOptions) {
    this.#options = options;
    this.#loop = new Loop({
      round: () => this.#round(),
      onError: (error, consecutiveFailures) => {
        if (consecutiveFailures === 1)
          options.logger.warn({ err: error }, "cannot write cluster events; they remain queued");
      },
    });
  }

  /** Queues an event. One node writes it as soon as possible. */
  enqueue(pending: PendingEvent): void {
    if (this.#queue.has(pending.id)) return;
    const { isEventWriter, graceMilliseconds } = this.#options;
    this.#queue.set(pending.id, { pending, due: performance.now() + (isEventWriter() ? 0 : graceMilliseconds) });
    const [oldest] = this.#queue.keys();
    if (this.#queue.size > maxQueueLength && oldest !== undefined) this.#queue.delete(oldest);
    this.#loop.wake();
  }

  /** Events that are still queued are left to the other nodes. */
  async close(): Promise<void> {
    await this.#loop.close();
  }

  async #round(): Promise<number> {
    let next = Infinity;
    for (const [id, { pending, due }] of [...this.#queue]) {
      const wait = due - performance.now();
      if (wait > 0) {
        next = Math.min(next, wait);
        continue;
      }
      const built = await pending.build();
      if (built !== undefined) await this.#options.log.append([built.event], built.extraTxn);
      this.#queue.delete(id);
    }
    return next;
  }
}
