/**
 * Detects a hung backend from its traffic, because it still passes health checks. Measures how long the backend has had
 * requests without sending a byte. The time accumulates across clients that give up one after another.
 */

/** Observations are discarded after this long without a request, or without an equally long silence. */
const staleAfterMilliseconds = 10 * 60_000;

export class StallDetector {
  #requests = 0;
  /** Start of the silence, shifted forward by idle periods. */
  #since = 0;
  #idleSince = -Infinity;
  #abandoned = false;
  /** The longest silence that ended with a response, and when. Non-streaming responses are silent until complete. */
  #longest = 0;
  #longestAt = -Infinity;

  begin(now: number): void {
    if (this.#requests === 0) {
      const length = this.#silentFor(now);
      this.#since = now - length;
      this.#abandoned &&= length > 0;
    }
    this.#requests += 1;
  }

  /** @param typical false if a model had to be loaded first */
  recordChunk(now: number, typical: boolean): void {
    const length = now - this.#since;
    if (typical && !this.#abandoned && (length >= this.#longest || now - this.#longestAt > staleAfterMilliseconds)) {
      this.#longest = length;
      this.#longestAt = now;
    }
    this.#since = now;
    this.#abandoned = false;
  }

  end(now: number, limit: number): void {
    this.#abandoned ||= this.#isStalled(now, limit);
    this.#requests -= 1;
    if (this.#requests === 0) this.#idleSince = now;
  }

  /** Returns whether requests should go elsewhere. After `limit` without requests, one is let through as a trial. */
  shouldAvoid(now: number, limit: number): boolean {
    return this.#isStalled(now, limit) && (this.#requests > 0 || now - this.#idleSince < limit);
  }

  /** Returns whether a request ended during a stall that is still ongoing. */
  isHung(now: number, limit: number): boolean {
    return this.#abandoned && this.#isStalled(now, limit);
  }

  #isStalled(now: number, limit: number): boolean {
    return this.#silentFor(now) > Math.max(limit, 2 * this.#longest);
  }

  #silentFor(now: number): number {
    if (this.#requests > 0) return now - this.#since;
    return now - this.#idleSince > staleAfterMilliseconds ? 0 : this.#idleSince - this.#since;
  }
}
