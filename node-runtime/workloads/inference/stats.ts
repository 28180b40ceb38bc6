/** This node's request stats for the last minute, for the status page. The metrics have the full history. */
import { LatencyHistogram } from "../../common/series.ts";
import type { InferenceMetrics } from "./metrics.ts";
import { SlidingWindowCounter } from "../../common/sliding-count.ts";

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

export interface RecentStats {
  requestsPerSecond: number;
  tokensPerSecond: number;
  timeToFirstTokenMilliseconds: { p50: number | null; p95: number | null };
  overheadMilliseconds: { p50: number | null; p99: number | null };
  cutStreams: number;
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
  recordRequest(): void {
    this.#requests.add(this.#now());
  }

  recordTokens(count: number): void {
    this.#tokens.add(this.#now(), count);
  }

  /** Records the time from the request to the first chunk of its response. */
  recordFirstToken(milliseconds: number): void {
    this.#firstToken.record(milliseconds, this.#now());
  }

  /** Records the latency that the gateway added. */
  recordOverhead(milliseconds: number): void {
    this.#overhead.record(milliseconds, this.#now());
  }

  recordInterruption(): void {
    this.#cutStreams.add(this.#now());
  }

  read(): RecentStats {
    const now = this.#now();
    return {
      requestsPerSecond: this.#requests.sum(now) / windowSeconds,
      tokensPerSecond: this.#tokens.sum(now) / windowSeconds,
      timeToFirstTokenMilliseconds: {
        p50: this.#firstToken.percentile(0.5, now),
        p95: this.#firstToken.percentile(0.95, now),
      },
      overheadMilliseconds: { p50: this.#overhead.percentile(0.5, now), p99: this.#overhead.percentile(0.99, now) },
      cutStreams: this.#cutStreams.sum(now),
    };
  }
}

/**
 * Records each request when it finishes.
 * @returns an unsubscribe function
 */
export function trackRequests(
  stats: RequestStats,
  requests: Pick<InferenceMetrics, "onFinished" | "onInterrupted">,
): () => void {
  const unsubscribers = [
    requests.onFinished(({ outputTokens, firstTokenMilliseconds, overheadMilliseconds }) => {
      stats.recordRequest();
      if (outputTokens > 0) stats.recordTokens(outputTokens);
      if (firstTokenMilliseconds !== null) stats.recordFirstToken(firstTokenMilliseconds);
      if (overheadMilliseconds !== null) stats.recordOverhead(overheadMilliseconds);
    }),
    requests.onInterrupted(() => {
      stats.recordInterruption();
    }),
  ];
  return () => {
    for (const unsubscribe of unsubscribers) unsubscribe();
  };
}
