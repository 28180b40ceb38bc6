/** Aggregates performance over the tracking window and detects degradation relative to a baseline. */
import type { LoadSample } from "../load/sampler.ts";
import { weightedErrorRatio, mean } from "./detection/statistics.ts";

/** One data point. A field is null if there was nothing to measure. */
interface PerformancePoint {
  /** Milliseconds since the epoch. */
  readonly at: number;
  readonly requestsPerSecond: number;
  readonly errorShare: number | null;
  readonly latencyP50: number | null;
  readonly latencyP95: number | null;
  readonly commitsPerSecond: number | null;
  readonly cpuShare: number;
  readonly rssBytes: number;
  readonly loopDelay: number;
}

interface TrackedHealing {
  readonly at: number;
  readonly target: string;
  readonly succeeded: boolean;
  readonly seconds: number;
}

/** Averages over the window; null if there was no measurement. */
interface PerformanceStats extends Readonly<Record<Exclude<keyof PerformancePoint, "at">, number | null>> {
  readonly points: number;
  readonly from: number | null;
  readonly to: number | null;
  readonly healing: { readonly attempts: number; readonly successes: number; readonly meanSeconds: number | null };
  readonly degraded: readonly string[];
}

const pointsPerWindow = 120;
const minIntervalMilliseconds = 5_000;
/** The current value is the average of this many points. */
const recentPoints = 4;
/** Number of points needed before the baseline is used. */
const minBaselinePoints = 12;
/** Weight of a new point in the baseline. A tenth of this applies while performance is degraded. */
const weight = 0.05;

/** A metric is degraded if it exceeds `times` its baseline and is more than `least` above it. */
const limits = {
  latency_p95_ms: { times: 2.5, least: 50 },
  error_share: { times: 3, least: 0.05 },
  event_loop_delay_ms: { times: 5, least: 200 },
} as const;
type TrackedMetric = keyof typeof limits;

const trackedMetrics: readonly TrackedMetric[] = ["latency_p95_ms", "error_share", "event_loop_delay_ms"];

/** Returns the interval between points, in milliseconds. */
export function pointInterval(windowMilliseconds: number): number {
  return Math.max(minIntervalMilliseconds, windowMilliseconds / pointsPerWindow);
}

export class PerformanceTracker {
  readonly #baseline = new Map<TrackedMetric, { value: number; points: number }>();
  #points: PerformancePoint[] = [];
  #healings: TrackedHealing[] = [];
  #degraded = new Map<TrackedMetric, string>();
  #latest: LoadSample | undefined;

  /**
   * Adds the samples since the previous point and drops expired points.
   * @returns the newly degraded metrics, and whether all have recovered
   */
  add(
    samples: readonly LoadSample[],
    now: number,
    windowMilliseconds: number,
  ): { newlyDegraded: string[]; recovered: boolean } {
    const known = this.#latest === undefined ? -1 : samples.lastIndexOf(this.#latest);
    const fresh = samples.slice(known + 1);
    this.#latest = samples.at(-1);
    const oldest = now - windowMilliseconds;
    if (fresh.length > 0) this.#points.push(toPoint(fresh));
    this.#points = this.#points.filter(({ at }) => at > oldest);
    this.#healings = this.#healings.filter(({ at }) => at > oldest);
    return fresh.length > 0 ? this.#evaluate() : { newlyDegraded: [], recovered: false };
  }

  recordHealing(healing: TrackedHealing): void {
    this.#healings.push(healing);
  }

  /** Healing success rate in the window; null if there was no attempt. */
  get successRate(): number | null {
    const { length } = this.#healings;
    return length === 0 ? null : this.#healings.filter(({ succeeded }) => succeeded).length / length;
  }

  get degraded(): boolean {
    return this.#degraded.size > 0;
  }

  stats(): PerformanceStats {
    const points = this.#points;
    const successes = this.#healings.filter(({ succeeded }) => succeeded);
    return {
      points: points.length,
      from: points[0]?.at ?? null,
      to: points.at(-1)?.at ?? null,
      requestsPerSecond: mean(points.map((point) => point.requestsPerSecond)),
      errorShare: weightedErrorRatio(points),
      latencyP50: mean(points.map((point) => point.latencyP50)),
      latencyP95: mean(points.map((point) => point.latencyP95)),
      commitsPerSecond: mean(points.map((point) => point.commitsPerSecond)),
      cpuShare: mean(points.map((point) => point.cpuShare)),
      rssBytes: mean(points.map((point) => point.rssBytes)),
      loopDelay: mean(points.map((point) => point.loopDelay)),
      healing: {
        attempts: this.#healings.length,
        successes: successes.length,
        meanSeconds: mean(successes.map(({ seconds }) => seconds)),
      },
      degraded: [...this.#degraded.values()],
    };
  }

  /** For the checkpoint. */
  get baseline(): Readonly<Record<string, number>> {
    return Object.fromEntries([...this.#baseline].map(([name, { value }]) => [name, value]));
  }

  restoreBaseline(values: Readonly<Record<string, number>>): void {
    for (const name of trackedMetrics) {
      const value = values[name];
      if (value !== undefined) this.#baseline.set(name, { value, points: minBaselinePoints });
    }
  }

  clear(): void {
    this.#points = [];
    this.#healings = [];
    this.#degraded.clear();
    this.#baseline.clear();
    this.#latest = undefined;
  }

  #evaluate(): { newlyDegraded: string[]; recovered: boolean } {
    const recent = this.#points.slice(-recentPoints);
    const before = this.#degraded;
    const degraded = new Map<TrackedMetric, string>();
    const newlyDegraded: string[] = [];
    for (const name of trackedMetrics) {
      const now = mean(recent.map((point) => getMetric(point, name)));
      if (now === null) continue;
      const baseline = this.#baseline.get(name);
      const { times, least } = limits[name];
      const isDegraded =
        recent.length === recentPoints &&
        baseline !== undefined &&
        baseline.points >= minBaselinePoints &&
        now > Math.max(baseline.value * times, baseline.value + least);
      if (isDegraded) {
        const reason = `${name} is ${rounded(now)}, usually ${rounded(baseline.value)}`;
        degraded.set(name, reason);
        if (!before.has(name)) newlyDegraded.push(reason);
      }
      const latest = getMetric(recent.at(-1), name);
      if (latest !== null) this.#learn(name, latest, isDegraded ? weight / 10 : weight);
    }
    this.#degraded = degraded;
    return { newlyDegraded, recovered: before.size > 0 && degraded.size === 0 };
  }

  #learn(name: TrackedMetric, value: number, share: number): void {
    const known = this.#baseline.get(name);
    if (known === undefined) this.#baseline.set(name, { value, points: 1 });
    else this.#baseline.set(name, { value: known.value + share * (value - known.value), points: known.points + 1 });
  }
}

function getMetric(point: PerformancePoint | undefined, name: TrackedMetric): number | null {
  if (point === undefined) return null;
  if (name === "latency_p95_ms") return point.latencyP95;
  return name === "error_share" ? point.errorShare : point.loopDelay;
}

function toPoint(samples: readonly LoadSample[]): PerformancePoint {
  const average = (value: (sample: LoadSample) => number | null): number | null => mean(samples.map(value));
  return {
    at: samples.at(-1)?.at ?? 0,
    requestsPerSecond: average((sample) => sample.requestsPerSecond) ?? 0,
    errorShare: weightedErrorRatio(samples),
    latencyP50: average((sample) => sample.latencyP50Milliseconds),
    latencyP95: average((sample) => sample.latencyP95Milliseconds),
    commitsPerSecond: average((sample) => sample.commitsPerSecond),
    cpuShare: average((sample) => sample.cpuShare) ?? 0,
    rssBytes: average((sample) => sample.rssBytes) ?? 0,
    loopDelay: average((sample) => sample.loopMeanDelayMilliseconds) ?? 0,
  };
}

function rounded(value: number): number {
  return Number(value.toPrecision(3));
}
