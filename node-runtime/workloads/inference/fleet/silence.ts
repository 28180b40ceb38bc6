/**
 * Detects a hung backend from its traffic, because it still passes health checks. Measures how long the backend has had
 * requests without sending a byte. The time accumulates across clients that give up one after another.
 */

/** Observations are discarded after this long without a request, or without an equally long silence. */
const forgottenMilliseconds = 10 * 60_000;

export class Silence {
  #requests = 0;
  /** Start of the silence, shifted forward by idle periods. */
  #since = 0;
  #idleSince = -Infinity;
  #givenUp = false;
  /** The longest silence that ended with a response, and when. Non-streaming responses are silent until complete. */
  #longest = 0;
  #longestAt = -Infinity;

  begin(now: number): void {
    if (this.#requests === 0) {
      const length = this.#length(now);
      this.#since = now - length;
      this.#givenUp &&= length > 0;
    }
    this.#requests += 1;
  }

  /** @param usual false if a model had to be loaded first */
  heard(now: number, usual: boolean): void {
    const length = now - this.#since;
    if (usual && !this.#givenUp && (length >= this.#longest || now - this.#longestAt > forgottenMilliseconds)) {
      this.#longest = length;
      this.#longestAt = now;
    }
    this.#since = now;
    this.#givenUp = false;
  }

  end(now: number, limit: number): void {
    this.#givenUp ||= this.#isLong(now, limit);
    this.#requests -= 1;
    if (this.#requests === 0) this.#idleSince = now;
  }

  /** Returns whether requests should go elsewhere. After `limit` without requests, one is let through as a trial. */
  keepsAway(now: number, limit: number): boolean {
    return this.#isLong(now, limit) && (this.#requests > 0 || now - this.#idleSince < limit);
  }

  /** Returns whether a request ended during a stall that is still ongoing. */
  hangs(now: number, limit: number): boolean {
    return this.#givenUp && this.#isLong(now, limit);
  }

  #isLong(now: number, limit: number): boolean {
    return this.#length(now) > Math.max(limit, 2 * this.#longest);
  }

  #length(now: number): number {
    if (this.#requests > 0) return now - this.#since;
    return now - this.#idleSince > forgottenMilliseconds ? 0 : this.#idleSince - this.#since;
  }
}
