/** Keeps the node's recent load in memory, so that the status page works without Prometheus. */
import type { LoopDelay } from "../common/event-loop.ts";
import { Loop } from "../common/loop.ts";
import { withTimeout } from "../common/phases.ts";
import { LatencyHistogram, RingBuffer } from "../common/series.ts";

export const intervalSeconds = 5;

/** How long samples are retained. */
export const windowSeconds = 15 * 60;

/** A source that takes longer is omitted from the sample. */
const sourceLimitMilliseconds = 2_000;

/** The sampled sources other than requests. */
export interface LoadSources {
  /** Durable store commits since the process started; undefined while the store is not open. */
  commits: () => Promise<number | undefined>;
  /** The workload's activity. Its `counts` are its items by state. */
  activity: () => Promise<Record<string, unknown>>;
  /** Event loop delay in the latest window. */
  loopDelay: () => LoopDelay;
  /** CPU time of the process since it started, in microseconds. */
  cpuMicroseconds: () => number;
  rssBytes: () => number;
  /** Milliseconds since the epoch. */
  now: () => number;
  /** Milliseconds on a monotonic clock. */
  elapsed: () => number;
}

/** The load since the previous sample. Null means unknown, or that there was nothing to measure. */
export interface LoadSample {
  /** End of the sampled interval, in milliseconds since the epoch. */
  at: number;
  /** Responses sent, including those for the status page. */
  requestsPerSecond: number;
  /** Fraction of responses with status 500 or above, 0 to 1. */
  errorShare: number | null;
  latencyP50Milliseconds: number | null;
  latencyP95Milliseconds: number | null;
  commitsPerSecond: number | null;
  /** CPU usage; 1 is one fully used core. */
  cpuShare: number;
  rssBytes: number;
  loopMeanDelayMilliseconds: number;
  loopMaximumDelayMilliseconds: number;
  /** The workload's items by state; null if it has none. */
  counts: Readonly<Record<string, number>> | null;
}

/** Cumulative counters from which the next sample's rates are computed. */
interface CounterSnapshot {
  elapsed: number;
  cpuMicroseconds: number;
  commits: number | null;
}

export class LoadSampler {
  readonly #sources: LoadSources;
  readonly #samples = new RingBuffer<LoadSample>(windowSeconds / intervalSeconds);
  readonly #latency = new LatencyHistogram();
  #responses = 0;
  #errors = 0;
  #lastSnapshot: CounterSnapshot;
  #loop: Loop | undefined;

  constructor(sources: LoadSources) {
    this.#sources = sources;
    this.#lastSnapshot = { elapsed: sources.elapsed(), cpuMicroseconds: sources.cpuMicroseconds(), commits: null };
  }

  start(): void {
    this.#loop ??= Loop.every(intervalSeconds * 1000, () => this.sample());
  }

  stop(): void {
    void this.#loop?.close();
    this.#loop = undefined;
  }

  /**
   * Counts a response without allocating (hot path).
   * @param milliseconds undefined for streams and long polls, whose duration does not reflect the node's latency
   */
  recordResponse(status: number, milliseconds: number | undefined): void {
    this.#responses += 1;
    if (status >= 500) this.#errors += 1;
    if (milliseconds !== undefined) this.#latency.record(milliseconds);
  }

  /** Returns the samples, oldest first. */
  samples(): LoadSample[] {
    return this.#samples.items();
  }

  /** Takes one sample. A source that fails or hangs yields null instead of an error. */
  async sample(): Promise<void> {
    const { now, elapsed, cpuMicroseconds, rssBytes, loopDelay } = this.#sources;
    const before = this.#lastSnapshot;
    const snapshot: CounterSnapshot = { elapsed: elapsed(), cpuMicroseconds: cpuMicroseconds(), commits: null };
    this.#lastSnapshot = snapshot;
    const milliseconds = Math.max(1, snapshot.elapsed - before.elapsed);
    const delay = loopDelay();
    const sample: LoadSample = {
      at: now(),
      requestsPerSecond: (this.#responses / milliseconds) * 1000,
      errorShare: this.#responses === 0 ? null : this.#errors / this.#responses,
      latencyP50Milliseconds: this.#latency.percentile(0.5),
      latencyP95Milliseconds: this.#latency.percentile(0.95),
      commitsPerSecond: null,
      cpuShare: (snapshot.cpuMicroseconds - before.cpuMicroseconds) / 1000 / milliseconds,
      rssBytes: rssBytes(),
      loopMeanDelayMilliseconds: delay.meanMilliseconds,
      loopMaximumDelayMilliseconds: delay.maximumMilliseconds,
      counts: null,
    };
    this.#responses = 0;
    this.#errors = 0;
    this.#latency.clear();
    const [commits, activity] = await Promise.all([this.#readSource("commits"), this.#readSource("activity")]);
    snapshot.commits = commits ?? null;
    if (snapshot.commits !== null && before.commits !== null) {
      sample.commitsPerSecond = Math.max(0, ((snapshot.commits - before.commits) / milliseconds) * 1000);
    }
    sample.counts = parseCounts(activity?.["counts"]);
    this.#samples.push(sample);
  }

  async #readSource<Name extends "commits" | "activity">(
    name: Name,
  ): Promise<Awaited<ReturnType<LoadSources[Name]>> | undefined> {
    try {
      const pending = this.#sources[name]() as Promise<Awaited<ReturnType<LoadSources[Name]>>>;
      return await withTimeout(pending, sourceLimitMilliseconds);
    } catch {
      // The health checks already report an unresponsive store or workload.
      return undefined;
    }
  }
}

export function startLoadSampler(
  sources: Pick<LoadSources, "commits" | "activity" | "loopDelay" | "now">,
): LoadSampler {
  const sampler = new LoadSampler({
    ...sources,
    cpuMicroseconds: () => {
      const { user, system } = process.cpuUsage();
      return user + system;
    },
    rssBytes: () => process.memoryUsage.rss(),
    elapsed: () => performance.now(),
  });
  sampler.start();
  return sampler;
}

function parseCounts(counts: unknown): Record<string, number> | null {
  if (typeof counts !== "object" || counts === null) return null;
  const entries = Object.entries(counts).filter(
    (entry): entry is [string, number] => typeof entry[1] === "number" && Number.isFinite(entry[1]),
  );
  return entries.length === 0 ? null : Object.fromEntries(entries);
}
