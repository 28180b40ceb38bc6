/**
 * Most of what a call of etcd costs is the same for one request and for twenty. Left alone, clients fall into groups that take turns,
 * each with a call of its own. So where there are many, the next call waits a moment for those who were just answered.
 */

/** Fewer than these never wait: there is little to save, and their latency is all that counts. */
const fewest = 8;
/** Milliseconds that are waited after an answer, at most. */
const returnMilliseconds = 10;
/** A call that takes longer, since members are far apart or a disk is slow, holds the next one up no more. */
const flightMilliseconds = 20;

export class Gathering {
  readonly #goOn: () => void;
  readonly #now: () => number;
  #expected = 0;
  #until = 0;
  #timer: NodeJS.Timeout | undefined;

  /** @param goOn called when those who were told to wait should ask again */
  constructor(goOn: () => void, now: () => number = () => performance.now()) {
    this.#goOn = goOn;
    this.#now = now;
  }

  /** A call has left. */
  sent(): void {
    this.#waitFor(flightMilliseconds);
  }

  /**
   * A call is back. Nobody waits more than twice as long as it has taken.
   * @param crowd the requests that it answers, and all others that are open
   */
  answered(crowd: number, milliseconds: number): void {
    this.#expected = crowd < fewest ? 0 : crowd;
    this.#waitFor(Math.min(2 * milliseconds, returnMilliseconds));
  }

  /** Whether so many go now. */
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
