/**
 * Tells a backend that hangs by its traffic, since it goes on answering health questions: for how long it has had requests
 * without sending a byte. That adds up over clients who give up one after the other.
 */

/** After so long without a request, or without another such silence, what was seen says nothing any more. */
const forgottenMilliseconds = 10 * 60_000;

export class Silence {
  #requests = 0;
  /** When it began, moved on by the times in which nothing was asked. */
  #since = 0;
  #idleSince = -Infinity;
  #givenUp = false;
  /** Answers without a stream are silent until they are whole: the longest silence that ended well, and when. */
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

  /** @param usual false where a model had to be loaded first */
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

  /** Whether requests had better go elsewhere. Once it has had none for `limit`, one is let through as a trial. */
  keepsAway(now: number, limit: number): boolean {
    return this.#isLong(now, limit) && (this.#requests > 0 || now - this.#idleSince < limit);
  }

  /** Whether a request has ended in a silence that still lasts. */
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
