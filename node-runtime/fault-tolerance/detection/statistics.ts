/** Statistics for time series, and the detectors' input and output types. Pure. */
import type { SignalName } from "../types.ts";

/** A value and its monotonic time in seconds. */
export interface Point {
  readonly time: number;
  readonly value: number;
}

interface LineFit {
  readonly slope: number;
  /** Spread of the points around the line. */
  readonly residual: number;
  /** The slope divided by its standard error. */
  readonly certainty: number;
  /** Fraction of the variance that the line explains, from 0 to 1. */
  readonly explained: number;
}

/** Least-squares fit. Needs at least three points with different times. */
export function fitLine(points: readonly Point[]): LineFit {
  const count = points.length;
  const meanTime = points.reduce((sum, { time }) => sum + time, 0) / count;
  const meanValue = points.reduce((sum, { value }) => sum + value, 0) / count;
  let times = 0;
  let values = 0;
  let both = 0;
  for (const { time, value } of points) {
    times += (time - meanTime) ** 2;
    values += (value - meanValue) ** 2;
    both += (time - meanTime) * (value - meanValue);
  }
  const slope = times === 0 ? 0 : both / times;
  const left = Math.max(0, values - slope * both);
  const residual = Math.sqrt(left / Math.max(1, count - 2));
  const error = residual / Math.sqrt(times);
  return {
    slope,
    residual,
    certainty: error > 0 ? slope / error : slope === 0 ? 0 : Infinity,
    explained: values === 0 ? 0 : 1 - left / values,
  };
}

/** Approximates the standard normal CDF to within 1%. */
export function normalCdf(deviations: number): number {
  return 1 / (1 + Math.exp(-deviations * (1.5976 + 0.070566 * deviations * deviations)));
}

export function median(values: readonly number[]): number {
  const sorted = values.toSorted((left, right) => left - right);
  const middle = Math.floor(sorted.length / 2);
  const upper = sorted[middle] ?? Number.NaN;
  return sorted.length % 2 === 1 ? upper : ((sorted[middle - 1] ?? upper) + upper) / 2;
}

/** Applies a three-point running median, which removes single spikes and delays a step by one point. */
export function withoutSpikes(points: readonly Point[]): Point[] {
  return points.map(({ time }, index) => ({
    time,
    value: median(points.slice(Math.max(0, index - 2), index + 1).map(({ value }) => value)),
  }));
}

/** Returns the error ratio weighted by request rate, or null if there were no requests. */
export function weightedErrorRatio(
  items: readonly { requestsPerSecond: number | null; errorShare: number | null }[],
): number | null {
  const rates = items.map(({ errorShare, requestsPerSecond }) => (errorShare === null ? 0 : (requestsPerSecond ?? 0)));
  const total = rates.reduce((sum, rate) => sum + rate, 0);
  if (total === 0) return null;
  return items.reduce((sum, item) => sum + (item.errorShare ?? 0) * (item.requestsPerSecond ?? 0), 0) / total;
}

/** Ignores nulls. Returns null if there are no values. */
export function mean(values: readonly (number | null)[]): number | null {
  const known = values.filter((value) => value !== null);
  return known.length === 0 ? null : known.reduce((sum, value) => sum + value, 0) / known.length;
}

/** One window of a signal, as input for the detectors. */
export interface Series {
  readonly signal: SignalName;
  /** Oldest first. */
  readonly points: readonly Point[];
  /** Values at or above this indicate a problem. */
  readonly limit: number;
  /** In seconds. Also the maximum prediction horizon. */
  readonly window: number;
}

export interface DetectorFinding {
  /** From 0 to 1, before any threshold is applied. */
  readonly confidence: number;
  /** Seconds until the limit is reached; null if the anomaly is already present. */
  readonly secondsLeft: number | null;
  /** One sentence with numbers. */
  readonly reason: string;
}

/** Detectors need at least this many points. */
export const minPoints = 8;
