/** Counts events in a sliding time window. */

export class SlidingCount {
  readonly #seconds: number;
  readonly #counts: number[];
  #sum = 0;
  #second = 0;

  /** @param seconds the window length */
  constructor(seconds: number) {
    this.#seconds = seconds;
    this.#counts = Array.from({ length: seconds }, () => 0);
  }

  add(now: number, amount = 1): void {
    this.#advance(now);
    const place = this.#second % this.#seconds;
    this.#counts[place] = (this.#counts[place] ?? 0) + amount;
    this.#sum += amount;
  }

  sum(now: number): number {
    this.#advance(now);
    return this.#sum;
  }

  /** Clears the buckets that have left the window. */
  #advance(now: number): void {
    const second = Math.floor(now / 1_000);
    const passed = Math.min(second - this.#second, this.#seconds);
    for (let step = 1; step <= passed; step += 1) {
      const place = (this.#second + step) % this.#seconds;
      this.#sum -= this.#counts[place] ?? 0;
      this.#counts[place] = 0;
    }
    // Ignore a clock that jumps backwards.
    if (second > this.#second) this.#second = second;
  }
}
