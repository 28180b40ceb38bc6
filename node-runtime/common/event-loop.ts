/** Measures event loop delay. A node with a blocked loop cannot respond in time although its process is alive. */
import { monitorEventLoopDelay } from "node:perf_hooks";
import { Loop } from "./loop.ts";

/** Delay in the latest window, in milliseconds. */
export interface LoopDelay {
  meanMilliseconds: number;
  maximumMilliseconds: number;
}

const resolutionMilliseconds = 20;
const sampleMilliseconds = 1_000;
const windowMilliseconds = 5_000;

/** The loop counts as stuck if a window's mean delay reaches this value. Probes time out sooner than that. */
export const stuckMilliseconds = 3_000;

export class EventLoopMonitor {
  readonly #histogram = monitorEventLoopDelay({ resolution: resolutionMilliseconds });
  readonly #loop: Loop;
  #latest: LoopDelay = { meanMilliseconds: 0, maximumMilliseconds: 0 };
  readonly #listeners: ((meanMilliseconds: number) => void)[] = [];
  #windowStartedAt = performance.now();
  #sampledAt = performance.now();
  /** The histogram's iteration count at the last sample. */
  #iterations = 0;

  constructor() {
    this.#histogram.enable();
    this.#loop = Loop.every(sampleMilliseconds, () => {
      this.#sample();
    });
  }

  get delay(): LoopDelay {
    return this.#latest;
  }

  get stuck(): boolean {
    return this.#latest.meanMilliseconds >= stuckMilliseconds;
  }

  /** Calls the listener about once a second, with the mean delay since the previous call. */
  onSample(listener: (meanMilliseconds: number) => void): void {
    this.#listeners.push(listener);
  }

  stop(): void {
    void this.#loop.close();
    this.#histogram.disable();
  }

  #sample(): void {
    const now = performance.now();
    const iterations = this.#histogram.count;
    const delay = meanDelay(now - this.#sampledAt, iterations - this.#iterations);
    for (const listener of this.#listeners) listener(delay);
    this.#sampledAt = now;
    this.#iterations = iterations;
    if (now - this.#windowStartedAt < windowMilliseconds - sampleMilliseconds / 2) return;
    this.#closeWindow(now - this.#windowStartedAt);
    this.#windowStartedAt = now;
    this.#iterations = 0;
  }

  #closeWindow(milliseconds: number): void {
    const { count, mean, max } = this.#histogram;
    // The histogram omits both the iteration in which it was reset and the current one. Either may have stalled.
    const unrecorded = milliseconds - (count === 0 ? 0 : (count * mean) / 1e6) - resolutionMilliseconds;
    this.#latest = {
      meanMilliseconds: meanDelay(milliseconds, count + 1),
      maximumMilliseconds: computeDelay(Math.max(max / 1e6, unrecorded)),
    };
    this.#histogram.reset();
  }
}

function computeDelay(milliseconds: number): number {
  return Math.max(0, milliseconds - resolutionMilliseconds);
}

function meanDelay(milliseconds: number, iterations: number): number {
  return computeDelay(milliseconds / Math.max(1, iterations));
}
