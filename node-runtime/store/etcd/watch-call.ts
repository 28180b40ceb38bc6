/** Individual etcd watches: one that follows keys, and one that finds the compact revision. */
import type { EtcdClient } from "./client.ts";
import { absentKey } from "./convert.ts";
import { isCompacted, isFutureRevision } from "./failures.ts";
import type { WatchRequest, WatchResponse } from "./generated/messages.ts";
import { type RevisionEvents, RevisionJoiner } from "./revisions.ts";

interface WatchCallEvents {
  created?(): void;
  revisions(revisions: readonly RevisionEvents[]): void;
  /** Everything up to this revision has been delivered. */
  progress?(revision: number): void;
  /** The requested revisions have been compacted. The call has ended. */
  compacted(compactRevision: number): void;
  /** The call has ended for another reason. Resume with a new call from the first undelivered revision. */
  lost(error: unknown): void;
}

type CreateRequest = NonNullable<WatchRequest["create_request"]>;

const watchId = 1;

/** One etcd watch on its own stream. Emits no events after it has ended or been closed. */
export class WatchCall {
  readonly #stream: ReturnType<EtcdClient["watch"]>;
  readonly #client: EtcdClient;
  readonly #endpoint: string;
  readonly #events: WatchCallEvents;
  readonly #joiner = new RevisionJoiner();
  #closed = false;

  constructor(client: EtcdClient, request: CreateRequest, events: WatchCallEvents) {
    this.#client = client;
    this.#endpoint = client.endpoint;
    this.#events = events;
    this.#stream = client.watch();
    this.#stream.on("data", (response: WatchResponse) => {
      this.#receive(response);
    });
    this.#stream.on("error", (error) => {
      this.#fail(error);
    });
    this.#stream.on("end", () => {
      this.#fail(new Error("etcd closed the watch"));
    });
    this.#stream.write({ create_request: { ...request, watch_id: watchId, fragment: true } });
  }

  requestProgress(): void {
    if (!this.#closed) this.#stream.write({ progress_request: {} });
  }

  pause(): void {
    this.#stream.pause();
  }

  resume(): void {
    this.#stream.resume();
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#stream.cancel();
  }

  #receive(response: WatchResponse): void {
    if (this.#closed) return;
    if (response.canceled) {
      const compactRevision = Number(response.compact_revision);
      this.close();
      if (compactRevision > 0) this.#events.compacted(compactRevision);
      else this.#events.lost(new Error(`etcd closed the watch: ${response.cancel_reason}`));
      return;
    }
    if (response.created) this.#events.created?.();
    else if (response.events.length > 0) this.#events.revisions(this.#joiner.add(response));
    else this.#events.progress?.(Number(response.header.revision));
  }

  #fail(error: unknown): void {
    if (this.#closed) return;
    this.close();
    if (this.#client.endpoint === this.#endpoint) this.#client.rotate();
    this.#events.lost(error);
  }
}

/** Exponential backoff between consecutive failed attempts. */
export class Backoff {
  #milliseconds = 0;

  reset(): void {
    this.#milliseconds = 0;
  }

  next(): number {
    this.#milliseconds = Math.min(1000, Math.max(50, this.#milliseconds * 2));
    return this.#milliseconds;
  }
}

/** Determines the endpoint's compact revision, which etcd does not expose directly. */
export class CompactionProbe {
  readonly #client: EtcdClient;
  readonly #timeoutMilliseconds: number;
  /** The highest known compact revision. */
  #known = 0;

  constructor(client: EtcdClient, timeoutMilliseconds: number) {
    this.#client = client;
    this.#timeoutMilliseconds = timeoutMilliseconds;
  }

  /**
   * Returns the oldest revision from which a watch can start, or 0 before the first compaction.
   * @throws GrpcError
   */
  async compactRevision(): Promise<number> {
    // Read once: a concurrent caller may advance it, and a watch from the new value would never be rejected.
    const revision = Math.max(1, this.#known);
    if (!(await this.isCompacted(revision))) return this.#known;
    const learned = await this.#queryCompactRevision(revision);
    this.#known = Math.max(this.#known, learned);
    return this.#known;
  }

  async isCompacted(revision: number): Promise<boolean> {
    if (revision < this.#known) return true;
    try {
      // etcd rejects a read at a revision if and only if it rejects a watch from it.
      const options = { timeoutMilliseconds: this.#timeoutMilliseconds };
      await this.#client.range({ key: absentKey, revision, serializable: true }, options);
      return false;
    } catch (error) {
      if (isCompacted(error)) return true;
      if (isFutureRevision(error)) return false;
      throw error;
    }
  }

  /** etcd rejects a watch from a compacted revision and includes the compact revision in the response. */
  #queryCompactRevision(compacted: number): Promise<number> {
    return new Promise((resolve, reject) => {
      const events = {
        revisions: () => undefined,
        compacted: (revision: number) => {
          clearTimeout(timer);
          resolve(revision);
        },
        lost: (error: unknown) => {
          clearTimeout(timer);
          reject(error instanceof Error ? error : new Error("etcd closed the watch", { cause: error }));
        },
      };
      const call = new WatchCall(this.#client, { key: absentKey, start_revision: compacted }, events);
      const timer = setTimeout(() => {
        call.close();
        events.lost(new Error("etcd did not report its compacted revision in time"));
      }, this.#timeoutMilliseconds);
    });
  }
}
