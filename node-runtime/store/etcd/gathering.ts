/**
 * An etcd call costs about the same for one request as for twenty. Without a delay, clients split into groups that
 * alternate, each with its own call. Under high concurrency, the next call therefore lingers briefly for the clients that
 * just received a response.
 */

/** Fewer requests than this never linger: there is little to save, and only their latency matters. */
const fewest = 8;
/** Maximum linger time after a response. */
const returnMilliseconds = 10;
/** A slower call (distant members, slow disk) delays the next call by no more than this. */
const flightMilliseconds = 20;

export class Gathering {
  readonly #goOn: () => void;
  readonly #now: () => number;
  #expected = 0;
  #until = 0;
  #timer: NodeJS.Timeout | undefined;

  /** @param goOn called when a deferred caller should call `shouldSend` again */
  constructor(goOn: () => void, now: () => number = () => performance.now()) {
    this.#goOn = goOn;
    this.#now = now;
  }

  sent(): void {
    this.#waitFor(flightMilliseconds);
  }

  /**
   * Lingers for at most twice the duration of the completed call. @param crowd the requests that the call completed plus all
   * other open requests
   */
  answered(crowd: number, milliseconds: number): void {
    this.#expected = crowd < fewest ? 0 : crowd;
    this.#waitFor(Math.min(2 * milliseconds, returnMilliseconds));
  }

  /** Returns whether this many waiting requests should be sent now. */
  isComplete(waiting: number): boolean {
    if (waiting >= this.#expected) return true;
    const left = this.#until - this.#now();
    if (left <= 0) return true;
    this.#timer ??= setTimeout(() => {
      this.#waitFor(0);
      this.#goOn();
    }, left);
    return false;
  }

  #waitFor(milliseconds: number): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#until = this.#now() + milliseconds;
  }
}
