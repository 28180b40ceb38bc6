/** This node's request stats for the last minute, for the status page. The metrics have the full history. */
import { LatencyHistogram } from "../../common/series.ts";
import { SlidingWindowCounter } from "../../common/sliding-count.ts";
import type { FinishedRequest } from "./metrics.ts";

const windowSeconds = 60;
const histograms = 6;
const stepMilliseconds = (windowSeconds * 1_000) / histograms;

/** Percentiles over the last 50 to 60 seconds. Each histogram covers one step. */
class RollingLatency {
  readonly #histograms = Array.from({ length: histograms }, () => new LatencyHistogram());
  #step = 0;

  record(milliseconds: number, now: number): void {
    this.#advance(now);
    this.#histograms[this.#step % histograms]?.record(milliseconds);
  }

  percentile(quantile: number, now: number): number | null {
    this.#advance(now);
    const merged = new LatencyHistogram();
    for (const histogram of this.#histograms) merged.merge(histogram);
    return merged.percentile(quantile);
  }

  #advance(now: number): void {
    const step = Math.floor(now / stepMilliseconds);
    const passed = Math.min(step - this.#step, histograms);
    for (let each = 0; each < passed; each += 1) this.#histograms[(step - each) % histograms]?.clear();
    if (step > this.#step) this.#step = step;
  }
}

/** Called for every request. It is on the hot path, so it does not allocate. */
export class RequestStats {
  readonly #now: () => number;
  readonly #requests = new SlidingWindowCounter(windowSeconds);
  readonly #tokens = new SlidingWindowCounter(windowSeconds);
  readonly #cutStreams = new SlidingWindowCounter(windowSeconds);
  readonly #firstToken = new RollingLatency();
  readonly #overhead = new RollingLatency();

  constructor(now: () => number) {
    this.#now = now;
  }

  /** Counts a finished request, regardless of its outcome. */
  recordRequest({ outputTokens, firstTokenMilliseconds, overheadMilliseconds }: FinishedRequest): void {
    const now = this.#now();
    this.#requests.add(now);
    if (outputTokens > 0) this.#tokens.add(now, outputTokens);
    if (firstTokenMilliseconds !== null) this.#firstToken.record(firstTokenMilliseconds, now);
    if (overheadMilliseconds !== null) this.#overhead.record(overheadMilliseconds, now);
  }

  recordInterruption(): void {
    this.#cutStreams.add(this.#now());
  }

  /** Returns the stats as the API reports them. */
  read() {
    const now = this.#now();
    return {
      requests_per_second: this.#requests.sum(now) / windowSeconds,
      tokens_per_second: this.#tokens.sum(now) / windowSeconds,
      time_to_first_token_ms: {
        p50: this.#firstToken.percentile(0.5, now),
        p95: this.#firstToken.percentile(0.95, now),
      },
      overhead_ms: { p50: this.#overhead.percentile(0.5, now), p99: this.#overhead.percentile(0.99, now) },
      cut_streams: this.#cutStreams.sum(now),
    };
  }
}
