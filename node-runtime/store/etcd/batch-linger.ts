/**
 * An etcd call costs about the same for one request as for twenty. Without a delay, clients split into groups that
 * alternate, each with its own call. Under high concurrency, the next call therefore lingers briefly for the clients that
 * just received a response.
 */

/** Fewer requests than this never linger: there is little to save, and only their latency matters. */
const minRequestsToLinger = 8;
/** Maximum linger time after a response. */
const maxLingerMilliseconds = 10;
/** A slower call (distant members, slow disk) delays the next call by no more than this. */
const maxInFlightWaitMilliseconds = 20;

export class BatchLinger {
  readonly #onTimeout: () => void;
  readonly #now: () => number;
  #expected = 0;
  #until = 0;
  #timer: NodeJS.Timeout | undefined;

  /** @param onTimeout called when a deferred caller should call `shouldSend` again */
  constructor(onTimeout: () => void, now: () => number = () => performance.now()) {
    this.#onTimeout = onTimeout;
    this.#now = now;
  }

  recordSend(): void {
    this.#waitFor(maxInFlightWaitMilliseconds);
  }

  /**
   * Lingers for at most twice the duration of the completed call.
   * @param openRequests the requests that the call completed plus all other open requests
   */
  recordResponse(openRequests: number, milliseconds: number): void {
    this.#expected = openRequests < minRequestsToLinger ? 0 : openRequests;
    this.#waitFor(Math.min(2 * milliseconds, maxLingerMilliseconds));
  }

  /** Returns whether this many waiting requests should be sent now. */
  shouldSend(waiting: number): boolean {
    if (waiting >= this.#expected) return true;
    const remaining = this.#until - this.#now();
    if (remaining <= 0) return true;
    this.#timer ??= setTimeout(() => {
      this.#waitFor(0);
      this.#onTimeout();
    }, remaining);
    return false;
  }

  #waitFor(milliseconds: number): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#until = this.#now() + milliseconds;
  }
}
