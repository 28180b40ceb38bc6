/** Aggregates performance over the tracking window and detects degradation relative to a baseline. */
import type { LoadSample } from "../load/sampler.ts";
import { weightedErrorRatio, mean } from "./detection/statistics.ts";

/** The average of some load samples. A value is null if there was nothing to measure. */
interface Averages {
  readonly requestsPerSecond: number | null;
  readonly errorShare: number | null;
  readonly latencyP50Milliseconds: number | null;
  readonly latencyP95Milliseconds: number | null;
  readonly commitsPerSecond: number | null;
  readonly cpuShare: number | null;
  readonly rssBytes: number | null;
  readonly loopMeanDelayMilliseconds: number | null;
}

type PerformancePoint = Averages & Pick<LoadSample, "at">;

interface TrackedHealing {
  readonly at: number;
  readonly succeeded: boolean;
  readonly seconds: number;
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
const trackedMetrics = [
  { name: "latency_p95_ms", field: "latencyP95Milliseconds", times: 2.5, least: 50 },
  { name: "error_share", field: "errorShare", times: 3, least: 0.05 },
  { name: "event_loop_delay_ms", field: "loopMeanDelayMilliseconds", times: 5, least: 200 },
] as const;
type TrackedMetric = (typeof trackedMetrics)[number]["name"];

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
    if (fresh.length > 0) this.#points.push({ at: fresh.at(-1)?.at ?? 0, ...computeAverages(fresh) });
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

  /** Returns the averages over the window. */
  stats() {
    const points = this.#points;
    const successes = this.#healings.filter(({ succeeded }) => succeeded);
    return {
      points: points.length,
      from: points[0]?.at ?? null,
      to: points.at(-1)?.at ?? null,
      ...computeAverages(points),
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
    for (const { name } of trackedMetrics) {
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
    for (const { name, field, times, least } of trackedMetrics) {
      const now = mean(recent.map((point) => point[field]));
      if (now === null) continue;
      const baseline = this.#baseline.get(name);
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
      const latest = recent.at(-1)?.[field] ?? null;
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

function computeAverages(items: readonly Averages[]): Averages {
  const average = (field: keyof Averages): number | null => mean(items.map((item) => item[field]));
  return {
    requestsPerSecond: average("requestsPerSecond"),
    errorShare: weightedErrorRatio(items),
    latencyP50Milliseconds: average("latencyP50Milliseconds"),
    latencyP95Milliseconds: average("latencyP95Milliseconds"),
    commitsPerSecond: average("commitsPerSecond"),
    cpuShare: average("cpuShare"),
    rssBytes: average("rssBytes"),
    loopMeanDelayMilliseconds: average("loopMeanDelayMilliseconds"),
  };
}

function rounded(value: number): number {
  return Number(value.toPrecision(3));
}
