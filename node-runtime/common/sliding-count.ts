/** Counts events in a sliding time window. */

export class SlidingWindowCounter {
  readonly #seconds: number;
  readonly #counts: number[];
  #sum = 0;
  #second = 0;

  constructor(seconds: number) {
    this.#seconds = seconds;
    this.#counts = Array.from({ length: seconds }, () => 0);
  }

  add(now: number, amount = 1): void {
    this.#advance(now);
    const bucket = this.#second % this.#seconds;
    this.#counts[bucket] = (this.#counts[bucket] ?? 0) + amount;
    this.#sum += amount;
  }

  sum(now: number): number {
    this.#advance(now);
    return this.#sum;
  }

  /** Clears the buckets that have left the window. */
  #advance(now: number): void {
    const second = Math.floor(now / 1_000);
    const elapsed = Math.min(second - this.#second, this.#seconds);
    for (let step = 1; step <= elapsed; step += 1) {
      const bucket = (this.#second + step) % this.#seconds;
      this.#sum -= this.#counts[bucket] ?? 0;
      this.#counts[bucket] = 0;
    }
    // Ignore a clock that jumps backwards.
    if (second > this.#second) this.#second = second;
  }
}
