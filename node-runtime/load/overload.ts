/**
 * Decides whether a node is overloaded: its event loop lags, and requests queue on it. Lag alone also comes from startup, a
 * heap snapshot or a stalled host, and then rejecting requests frees nothing.
 */

/** Mean delay of the event loop, in milliseconds, above which it lags. */
export const maximumDelay = 1_000;

/** With fewer requests in a sample, there is no queue to shorten. */
const minimumRequests = 8;

/** A single stall, such as loading a module, is over when it is measured. */
const minimumSamples = 2;

export class OverloadDetector {
  /** The requests that have been in progress at any time since the latest sample. */
  #requests = 0;
  #overloadedSamples = 0;

  get isOverloaded(): boolean {
    return this.#overloadedSamples >= minimumSamples;
  }

  /** Counts a request that may be shed, whether or not it is. */
  recordRequest(): void {
    this.#requests += 1;
  }

  /**
   * @param delay the mean delay of the event loop since the previous sample, in milliseconds
   * @param unfinished the number of requests that continue into the next sample
   */
  recordSample(delay: number, unfinished: number): void {
    const isOverloaded = delay > maximumDelay && this.#requests >= minimumRequests;
    this.#overloadedSamples = isOverloaded ? this.#overloadedSamples + 1 : 0;
    this.#requests = unfinished;
  }
}
