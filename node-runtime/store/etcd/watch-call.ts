/** Single watches of etcd: one that follows the keys, and one that finds where the history begins. */
import type { EtcdClient } from "./client.ts";
import { absentKey } from "./convert.ts";
import { isCompacted, isFutureRevision } from "./failures.ts";
import type { WatchRequest, WatchResponse } from "./generated/messages.ts";
import { type RevisionEvents, RevisionJoiner } from "./revisions.ts";

interface WatchCallEvents {
  /** etcd follows the keys from now on. */
  created?(): void;
  revisions(revisions: readonly RevisionEvents[]): void;
  /** Everything up to this revision has been delivered. */
  progress?(revision: number): void;
  /** The wanted revisions are gone; the call is over. */
  compacted(compactRevision: number): void;
  /** The call is over for another reason. Go on with a new one from the first revision that did not come. */
  lost(error: unknown): void;
}

type CreateRequest = NonNullable<WatchRequest["create_request"]>;

const watchId = 1;

/** One watch of etcd on a stream of its own. After it is over, or closed, nothing more is told. */
export class WatchCall {
  readonly #stream: ReturnType<EtcdClient["watch"]>;
  readonly #client: EtcdClient;
  readonly #endpoint: string;
  readonly #events: WatchCallEvents;
  readonly #joiner = new RevisionJoiner();
  #over = false;

  constructor(client: EtcdClient, request: CreateRequest, events: WatchCallEvents) {
    this.#client = client;
    this.#endpoint = client.endpoint;
    this.#events = events;
    this.#stream = client.watch();
    this.#stream.on("data", (response: WatchResponse) => {
      this.#receive(response);
    });
    this.#stream.on("error", (error) => {
      this.#lose(error);
    });
    this.#stream.on("end", () => {
      this.#lose(new Error("etcd ended the watch"));
    });
    this.#stream.write({ create_request: { ...request, watch_id: watchId, fragment: true } });
  }

  requestProgress(): void {
    if (!this.#over) this.#stream.write({ progress_request: {} });
  }

  pause(): void {
    this.#stream.pause();
  }

  resume(): void {
    this.#stream.resume();
  }

  close(): void {
    if (this.#over) return;
    this.#over = true;
    this.#stream.cancel();
  }

  #receive(response: WatchResponse): void {
    if (this.#over) return;
    if (response.canceled) {
      const compactRevision = Number(response.compact_revision);
      this.close();
      if (compactRevision > 0) this.#events.compacted(compactRevision);
      else this.#events.lost(new Error(`etcd ended the watch: ${response.cancel_reason}`));
      return;
    }
    if (response.created) this.#events.created?.();
    else if (response.events.length > 0) this.#events.revisions(this.#joiner.add(response));
    else this.#events.progress?.(Number(response.header.revision));
  }

  #lose(error: unknown): void {
    if (this.#over) return;
    this.close();
    if (this.#client.endpoint === this.#endpoint) this.#client.rotate();
    this.#events.lost(error);
  }
}

/** Pauses between attempts that fail one after the other. */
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

/** Finds out from which revision on the endpoint still has the history, which etcd doesn't tell when asked. */
export class CompactionProbe {
  readonly #client: EtcdClient;
  readonly #timeoutMilliseconds: number;
  /** Compactions known of. */
  #known = 0;

  constructor(client: EtcdClient, timeoutMilliseconds: number) {
    this.#client = client;
    this.#timeoutMilliseconds = timeoutMilliseconds;
  }

  /** The oldest revision that watches can start from; 0 before the first compaction. @throws EtcdCallError */
  async compactRevision(): Promise<number> {
    // Taken once: another caller may learn more meanwhile, and a watch from there would never be refused.
    const revision = Math.max(1, this.#known);
    if (!(await this.isCompacted(revision))) return this.#known;
    const learned = await this.#learn(revision);
    this.#known = Math.max(this.#known, learned);
    return this.#known;
  }

  /** Whether the history of a revision is gone. */
  async isCompacted(revision: number): Promise<boolean> {
    if (revision < this.#known) return true;
    try {
      // Reading at a revision is refused exactly where watching from it is.
      const options = { timeoutMilliseconds: this.#timeoutMilliseconds };
      await this.#client.range({ key: absentKey, revision, serializable: true }, options);
      return false;
    } catch (error) {
      if (isCompacted(error)) return true;
      if (isFutureRevision(error)) return false;
      throw error;
    }
  }

  /** A watch that can't begin is told why, with the revision. */
  #learn(compacted: number): Promise<number> {
    return new Promise((resolve, reject) => {
      const events = {
        revisions: () => undefined,
        compacted: (revision: number) => {
          clearTimeout(timer);
          resolve(revision);
        },
        lost: (error: unknown) => {
          clearTimeout(timer);
          reject(error instanceof Error ? error : new Error("etcd ended the watch", { cause: error }));
        },
      };
      const call = new WatchCall(this.#client, { key: absentKey, start_revision: compacted }, events);
      const timer = setTimeout(() => {
        call.close();
        events.lost(new Error("etcd didn't tell its compacted revision in time"));
      }, this.#timeoutMilliseconds);
    });
  }
}
