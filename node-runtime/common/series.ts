/** Fixed-memory series: a ring buffer of recent values and a latency histogram for percentiles. */

/** Holds the most recent `capacity` items. */
export class RingBuffer<Item> {
  readonly capacity: number;
  readonly #items: Item[] = [];
  /** Index of the oldest item once the buffer is full. */
  #oldest = 0;

  /** @throws RangeError unless `capacity` is a positive integer */
  constructor(capacity: number) {
    if (!Number.isInteger(capacity) || capacity < 1) {
      throw new RangeError(`capacity must be a positive integer, got ${capacity}`);
    }
    this.capacity = capacity;
  }

  /** Adds an item, evicting the oldest if the buffer is full. */
  push(item: Item): void {
    if (this.#items.length < this.capacity) {
      this.#items.push(item);
      return;
    }
    this.#items[this.#oldest] = item;
    this.#oldest = (this.#oldest + 1) % this.capacity;
  }

  /** The item that the next push evicts; undefined until the buffer is full. */
  get nextEvicted(): Item | undefined {
    return this.#items.length < this.capacity ? undefined : this.#items[this.#oldest];
  }

  /** Returns a copy, oldest first. */
  items(): Item[] {
    return [...this.#items.slice(this.#oldest), ...this.#items.slice(0, this.#oldest)];
  }
}

const binsPerOctave = 16;
/** Bins start at 1 µs. The last bin counts everything above about 18 minutes. */
const minMilliseconds = 0.001;
const binCount = 30 * binsPerOctave;

/** A histogram with logarithmic bins. Percentiles are accurate to 2.2 %, in fixed memory and without sorting. */
export class LatencyHistogram {
  readonly #bins = new Uint32Array(binCount);
  #count = 0;

  /** Number of durations recorded since creation or the last {@link clear}. */
  get count(): number {
    return this.#count;
  }

  /** Records a duration without allocating, because this is on the hot path. */
  record(milliseconds: number): void {
    const bin = Math.floor(Math.log2(Math.max(milliseconds, minMilliseconds) / minMilliseconds) * binsPerOctave);
    const index = Math.min(bin, binCount - 1);
    this.#bins[index] = (this.#bins[index] ?? 0) + 1;
    this.#count += 1;
  }

  /**
   * Returns the duration at the given quantile (nearest rank), in milliseconds.
   * @param quantile above 0, at most 1
   * @returns null if nothing was recorded
   */
  percentile(quantile: number): number | null {
    if (this.#count === 0) return null;
    const rank = Math.ceil(this.#count * quantile);
    let cumulative = 0;
    const bin = this.#bins.findIndex((count) => {
      cumulative += count;
      return cumulative >= rank;
    });
    // The geometric midpoint of the bin is within 2.2 % of every duration in it.
    return minMilliseconds * 2 ** ((bin + 0.5) / binsPerOctave);
  }

  /** Adds the durations of another histogram. */
  merge(other: LatencyHistogram): void {
    for (const [index, count] of other.#bins.entries()) this.#bins[index] = (this.#bins[index] ?? 0) + count;
    this.#count += other.#count;
  }

  clear(): void {
    this.#bins.fill(0);
    this.#count = 0;
  }
}
