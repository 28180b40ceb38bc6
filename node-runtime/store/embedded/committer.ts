/** Group commit: batches concurrent writes into one commit and responds to each write after that commit. */
import { setTimeout as delay } from "node:timers/promises";
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import type { StoreFailure } from "../store.ts";
import {
  LeaseNotFoundError,
  RevisionCompactedError,
  RevisionInFutureError,
  StoreClosedError,
  StoreFullError,
  StoreUnavailableError,
  type StoreError,
  type WriteOutcome,
} from "../errors.ts";
import { LatencyRecorder } from "../latency.ts";
import {
  type CommitChanges,
  type CommittedState,
  type FromWorker,
  type OpenedState,
  startWriteThread,
  type WorkerSettings,
  type WriteResponse,
  type WriteRejection,
  type WriteRequest,
  type WriteThreadHandle,
} from "./write-thread.ts";

/** Maximum number of requests per commit. */
const maximumBatchRequests = 128;
/** A batch is closed at this many bytes of keys and values, to keep commits short. */
const maximumBatchBytes = 4 * 1024 * 1024;
const probeIntervalMilliseconds = 1000;

type AcceptedResponse = Exclude<WriteResponse, WriteRejection>;

interface PendingWrite {
  readonly request: WriteRequest;
  readonly bytes: number;
  readonly resolve: (response: WriteResponse) => void;
  readonly reject: (error: Error) => void;
}

interface CommitterEvents {
  /** Called after each commit, before its requests are resolved. */
  committed(state: CommittedState, changes: CommitChanges): void;
  /** Called when writes work again after a failure. Cached state may be outdated. */
  recovered(state: OpenedState): void;
  healthChanged(healthy: boolean, error: StoreFailure | null): void;
}

function toRejectionError(response: WriteRejection): StoreError {
  switch (response.kind) {
    case "full":
      return new StoreFullError(response.maximumBytes);
    case "lease-not-found":
      return new LeaseNotFoundError(response.lease);
    case "compacted":
      return new RevisionCompactedError(response.revision, response.compactRevision);
    case "in-future":
      return new RevisionInFutureError(response.revision, response.currentRevision);
  }
}

export class Committer {
  readonly #settings: () => WorkerSettings;
  readonly #events: CommitterEvents;
  readonly latency = new LatencyRecorder();
  #thread: WriteThreadHandle | null = null;
  #queue: PendingWrite[] = [];
  /**
   * The batch being committed. Only one at a time: a second in-flight batch was no faster in measurements, and on a slow
   * disk it would halve the number of writes per fsync.
   */
  #inFlight: readonly PendingWrite[] = [];
  #flushScheduled = false;
  /** The reason why writes are currently rejected; null if they are accepted. */
  #failure: StoreFailure | null = null;
  #lastFailure: StoreFailure | null = null;
  #draining = false;
  #drained: (() => void) | null = null;
  readonly #stopProbing = new AbortController();
  #probeInFlight = false;

  constructor(settings: () => WorkerSettings, events: CommitterEvents) {
    this.#settings = settings;
    this.#events = events;
  }

  get healthy(): boolean {
    return this.#failure === null;
  }

  get lastFailure(): StoreFailure | null {
    return this.#lastFailure;
  }

  /** @throws StoreCorruptError, StoreFormatError, StoreUnavailableError */
  async open(): Promise<OpenedState> {
    const { thread, state } = await startWriteThread(this.#settings(), {
      message: (message) => {
        this.#receive(message);
      },
      died: (reason) => {
        this.#thread = null;
        this.#probeInFlight = false;
        this.#fail("unknown", "store_unavailable", `the write thread exited: ${reason}`);
      },
    });
    this.#thread = thread;
    return state;
  }

  /** @throws the request's rejection error; StoreUnavailableError; StoreClosedError */
  async submit<Kind extends AcceptedResponse["kind"]>(
    request: WriteRequest & { readonly kind: Kind },
    bytes = 0,
  ): Promise<Extract<AcceptedResponse, { readonly kind: Kind }>> {
    if (this.#draining) throw new StoreClosedError();
    if (this.#failure !== null) throw this.#createUnavailableError(this.#failure, "not-applied");
    const response = await new Promise<WriteResponse>((resolve, reject) => {
      this.#queue.push({ request, bytes, resolve, reject });
      this.#scheduleFlush();
    });
    if (response.kind === request.kind) return response as Extract<AcceptedResponse, { readonly kind: Kind }>;
    throw toRejectionError(response as WriteRejection);
  }

  /** Rejects new requests and waits for the accepted ones. */
  async drain(): Promise<void> {
    this.#draining = true;
    this.#stopProbing.abort();
    if (this.#queue.length === 0 && this.#inFlight.length === 0) return;
    await new Promise<void>((resolve) => {
      this.#drained = resolve;
    });
  }

  /** Stops the write thread. Call it after `drain`. The last connection to close checkpoints the WAL into the database file. */
  async close(): Promise<void> {
    await this.#thread?.close();
  }

  /** Defers the flush to the end of this event loop iteration, so that all its writes share a commit. */
  #scheduleFlush(): void {
    if (this.#flushScheduled || this.#inFlight.length > 0) return;
    this.#flushScheduled = true;
    setImmediate(() => {
      this.#flushScheduled = false;
      this.#flush();
    });
  }

  #flush(): void {
    const thread = this.#thread;
    if (thread === null || this.#failure !== null || this.#queue.length === 0) return;
    let bytes = 0;
    let count = 0;
    for (const pending of this.#queue) {
      if (count === maximumBatchRequests || bytes > maximumBatchBytes) break;
      bytes += pending.bytes;
      count += 1;
    }
    const batch = this.#queue.slice(0, count);
    this.#queue = this.#queue.slice(count);
    this.#inFlight = batch;
    const requests = JSON.stringify(batch.map((pending) => pending.request));
    thread.send({ kind: "batch", requests, maximumBytes: this.#settings().maximumBytes });
  }

  #receive(message: FromWorker): void {
    switch (message.kind) {
      case "committed": {
        const batch = this.#inFlight;
        this.#inFlight = [];
        if (message.commitMilliseconds !== null) this.latency.record(message.commitMilliseconds);
        const responses = JSON.parse(message.responses) as WriteResponse[];
        this.#events.committed(message.state, message.changes);
        batch.forEach((pending, index) => {
          const response = responses[index];
          if (response !== undefined) pending.resolve(response);
        });
        if (this.#queue.length > 0) this.#scheduleFlush();
        this.#notifyIfDrained();
        return;
      }
      case "failed":
        this.#probeInFlight = false;
        this.#fail(message.outcome, message.corrupt ? "store_corrupt" : "store_unavailable", message.message);
        return;
      case "opened":
        this.#recover(message.state);
        return;
      case "checkpoint-failed":
        this.#lastFailure = { code: "store_checkpoint", message: message.message, at: new Date() };
        return;
      case "refused":
      case "closed":
    }
  }

  #createUnavailableError(failure: StoreFailure, outcome: WriteOutcome): StoreUnavailableError {
    const certainty = outcome === "unknown" ? "it is not known whether this write was stored" : "nothing was written";
    return new StoreUnavailableError(`the store cannot write (${failure.message}); ${certainty}`, outcome);
  }

  /** Fails closed: rejects all pending writes, and all new ones until a probe commits. */
  #fail(outcome: WriteOutcome, code: string, message: string): void {
    const failure = { code, message, at: new Date() };
    const wasHealthy = this.#failure === null;
    this.#failure = failure;
    this.#lastFailure = failure;
    const failed = this.#inFlight;
    this.#inFlight = [];
    const queued = this.#queue;
    this.#queue = [];
    for (const pending of failed) pending.reject(this.#createUnavailableError(failure, outcome));
    for (const pending of queued) pending.reject(this.#createUnavailableError(failure, "not-applied"));
    if (wasHealthy) {
      this.#events.healthChanged(false, failure);
      if (code !== "store_corrupt") void this.#probeUntilRecovered();
    }
    this.#notifyIfDrained();
  }

  async #probeUntilRecovered(): Promise<void> {
    const signal = this.#stopProbing.signal;
    for (;;) {
      await delay(probeIntervalMilliseconds, undefined, { signal }).catch(() => undefined);
      if (signal.aborted || this.#failure === null || this.#failure.code === "store_corrupt") return;
      if (this.#thread === null) {
        await this.#restart();
      } else if (!this.#probeInFlight) {
        this.#probeInFlight = true;
        this.#thread.send({ kind: "probe" });
      }
    }
  }

  async #restart(): Promise<void> {
    try {
      this.#recover(await this.open());
    } catch (error) {
      const message = getErrorMessage(error);
      this.#lastFailure = { code: "store_unavailable", message, at: new Date() };
    }
  }

  #recover(state: OpenedState): void {
    this.#probeInFlight = false;
    this.#failure = null;
    this.#events.recovered(state);
    this.#events.healthChanged(true, this.#lastFailure);
  }

  #notifyIfDrained(): void {
    if (this.#queue.length === 0 && this.#inFlight.length === 0) this.#drained?.();
  }
}
