/** The anomaly, trend and pattern detectors. Pure. */
import { formatSignalValue, formatSeconds } from "./limits.ts";
import {
  type DetectorFinding,
  fitLine,
  minPoints,
  median,
  normalCdf,
  type Point,
  type Series,
  withoutSpikes,
} from "./statistics.ts";

/** Weight of a point in the moving mean and variance. */
const weight = 0.1;

/** The latest points are tested against a baseline that excludes them. */
const testedPoints = 4;

/** Lower bound of the spread as a fraction of the limit, because a constant series has no deviation. */
const minSpreadRatio = 0.01;

/**
 * Detects a signal that is far from its baseline and approaching its limit (enable_statistical), using a z-score against an
 * exponentially weighted mean and variance. An unusual value alone is not enough, because a load step also causes that.
 * Confidence grows with the progress towards the limit: 0.65 at a third, 0.9 at three quarters.
 * @param threshold predictive_detection.threshold: 0 means 2 standard deviations, 1 means 8
 */
export function detectAnomaly({ signal, points, limit }: Series, threshold: number): DetectorFinding | undefined {
  if (points.length < minPoints + testedPoints) return undefined;
  const smooth = withoutSpikes(points).map(({ value }) => value);
  const { mean, spread } = computeBaseline(smooth.slice(0, -testedPoints), minSpreadRatio * limit);
  const latest = Math.min(...smooth.slice(-testedPoints));
  if (latest <= mean || mean >= limit) return undefined;
  const deviations = (latest - mean) / spread;
  const progress = (latest - mean) / (limit - mean);
  const unusual = normalCdf(deviations - (2 + 6 * threshold));
  const confidence = unusual * (1 - Math.exp(-3.1 * progress));
  const by = `${Number(deviations.toPrecision(2))} standard deviations`;
  return {
    confidence,
    secondsLeft: null,
    reason: `${signal} is ${formatSignalValue(signal, latest)}, ${by} above its baseline of ${formatSignalValue(signal, mean)}; its limit is ${formatSignalValue(signal, limit)}`,
  };
}

function computeBaseline(values: readonly number[], minSpread: number): { mean: number; spread: number } {
  let mean = values[0] ?? 0;
  let variance = minSpread * minSpread;
  for (const value of values.slice(1)) {
    const spread = Math.max(Math.sqrt(variance), minSpread);
    // Clamp the error so that a single outlier does not shift the baseline.
    const error = Math.max(-3 * spread, Math.min(3 * spread, value - mean));
    mean += weight * error;
    variance += weight * (error * error - variance);
  }
  return { mean, spread: Math.max(Math.sqrt(variance), minSpread) };
}

interface HoltTrend {
  /** The smoothed current value. */
  readonly level: number;
  /** Change per second. */
  readonly slope: number;
  /** Spread of the one-step forecast errors, weighted towards recent points. */
  readonly residual: number;
}

const levelWeight = 0.4;
const slopeWeight = 0.15;

/** Holt's linear trend (double exponential smoothing). Needs at least one point; spacing may be uneven. */
export function holt(points: readonly Point[]): HoltTrend {
  const [first] = points;
  if (first === undefined) throw new RangeError("holt requires at least one point");
  let { time, value: level } = first;
  let slope = 0;
  let variance = 0;
  for (const point of points.slice(1)) {
    const step = point.time - time;
    if (step <= 0) continue;
    const forecast = level + slope * step;
    const error = point.value - forecast;
    const before = level;
    level = forecast + levelWeight * error;
    slope += slopeWeight * ((level - before) / step - slope);
    variance += slopeWeight * (error * error - variance);
    time = point.time;
  }
  return { level, slope, residual: Math.sqrt(variance) };
}

/** A slope of this many standard errors has a 50% chance of being real, because consecutive points are correlated. */
const neutralCertainty = 4;

/**
 * Predicts when a rising signal will reach its limit (enable_ml_detection). Confidence depends on how far the rise is
 * extrapolated: 0.8 for the observed duration, 0.92 for half of it and 0.57 for twice as long. A linear fit distinguishes a
 * steady rise from a step.
 */
export function detectTrend({ signal, points, limit, window }: Series): DetectorFinding | undefined {
  if (points.length < minPoints) return undefined;
  const smooth = withoutSpikes(points);
  const { level, slope, residual } = holt(smooth);
  if (slope <= 0 || level >= limit) return undefined;
  const rise = findCurrentRise(smooth);
  const last = smooth.at(-1);
  const first = rise[0];
  if (rise.length < minPoints || first === undefined || last === undefined) return undefined;
  const line = fitLine(rise);
  const duration = last.time - first.time;
  const risen = level - first.value;
  // A line explains little of a step.
  if (line.slope * duration < 0.6 * risen || risen < 3 * residual) return undefined;
  const secondsLeft = (limit - level) / Math.min(slope, 1.25 * line.slope);
  if (secondsLeft > window) return undefined;
  const real = normalCdf((line.certainty - neutralCertainty) / 1.5);
  const near = 1 / (1 + 0.25 * (secondsLeft / duration) ** 1.6);
  const straight = Math.min(1, line.explained / 0.7);
  const confidence = real * near * straight;
  const from = formatSignalValue(signal, first.value);
  return {
    confidence,
    secondsLeft,
    reason: `${signal} rose from ${from} to ${formatSignalValue(signal, level)} in ${formatSeconds(duration)} and will reach ${formatSignalValue(signal, limit)} in about ${formatSeconds(secondsLeft)}`,
  };
}

/** Returns the points of the current rise, starting where the series was last near its minimum. */
function findCurrentRise(points: readonly Point[]): readonly Point[] {
  const last = points.at(-1);
  if (last === undefined) return [];
  const lowest = Math.min(...points.map(({ value }) => value));
  const bound = lowest + 0.1 * (last.value - lowest);
  const begin = points.findLastIndex(({ value }) => value <= bound);
  return points.slice(Math.max(0, begin));
}

/** An excursion rises above the upper fraction of the headroom and falls back below the lower one. */
const upperRatio = 0.6;
const lowerRatio = 0.3;

interface Excursion {
  /** Seconds. */
  readonly begin: number;
  readonly peak: number;
  /** Time from the preceding minimum to the peak, and from the peak back down. */
  readonly rise: number;
  readonly fall: number;
}

/** Detects recurring problems: flapping, sawtooth patterns and repeated restarts (enable_pattern_recognition). */
export function detectPattern(series: Series): DetectorFinding | undefined {
  return series.signal === "restarts" ? detectRepeatedRestarts(series) : detectFlapping(series);
}

/**
 * Confidence is 0.58 for two excursions, 0.73 for three and 0.88 for five. It is lower if they peak well below the limit or
 * occur at irregular intervals, which suggests chance.
 */
function detectFlapping({ signal, points, limit, window }: Series): DetectorFinding | undefined {
  if (points.length < minPoints) return undefined;
  // A single high value is noise, not an excursion.
  const smooth = withoutSpikes(points);
  const base = lowQuartile(smooth);
  const headroom = limit - base;
  if (headroom <= 0) return undefined;
  const excursions = findExcursions(smooth, base + upperRatio * headroom, base + lowerRatio * headroom);
  if (excursions.length < 2) return undefined;
  const peaks = excursions.map(({ peak }) => peak);
  const begins = excursions.map(({ begin }) => begin);
  const gaps = begins.slice(1).map((begin, index) => begin - (begins[index] ?? begin));
  const progress = Math.min(1, (Math.max(...peaks) - base) / headroom);
  const confidence = (1 - 0.65 ** excursions.length) * (0.4 + 0.6 * progress) * (1 - 0.5 * unevenness(gaps));
  const sawTooth = median(excursions.map(({ rise, fall }) => rise / Math.max(fall, 1e-9))) >= 3;
  const next = (begins.at(-1) ?? 0) + median(gaps) - (points.at(-1)?.time ?? 0);
  const words = sawTooth ? "rose and dropped sharply" : "spiked";
  return {
    confidence,
    secondsLeft: Math.min(Math.max(0, next), window),
    reason: `${signal} ${words} ${excursions.length} times in ${formatSeconds(window)}, up to ${formatSignalValue(signal, Math.max(...peaks))} of ${formatSignalValue(signal, limit)}, every ${formatSeconds(median(gaps))}`,
  };
}

/** Each point is the number of restarts in the window. After two, a third is expected at the same interval. */
function detectRepeatedRestarts({ signal, points, limit, window }: Series): DetectorFinding | undefined {
  const latest = points.at(-1);
  if (latest === undefined || latest.value < 2 || latest.value >= limit) return undefined;
  const times = points.flatMap(({ time, value }, index) => (value > (points[index - 1]?.value ?? value) ? [time] : []));
  const [before, last] = times.slice(-2);
  if (before === undefined || last === undefined) return undefined;
  const gap = last - before;
  // Restarts that are further apart are less likely to be related.
  const confidence = 0.95 - 0.3 * Math.min(1, gap / window);
  return {
    confidence,
    secondsLeft: Math.max(0, Math.min(last + gap - latest.time, window)),
    reason: `the engine restarted ${latest.value} times in ${formatSeconds(window)}, the last two ${formatSeconds(gap)} apart; the limit is ${formatSignalValue(signal, limit)}`,
  };
}

function findExcursions(points: readonly Point[], upper: number, lower: number): Excursion[] {
  const excursions: Excursion[] = [];
  let lowest = points[0];
  let highest: Point | undefined;
  for (const point of points) {
    if (highest === undefined) {
      if (lowest === undefined || point.value <= lowest.value) lowest = point;
      // A series that starts high has no observed rise.
      if (point.value >= upper && lowest.value < lower) highest = point;
      continue;
    }
    if (point.value > highest.value) highest = point;
    if (point.value > lower) continue;
    const begin = lowest?.time ?? point.time;
    excursions.push({ begin, peak: highest.value, rise: highest.time - begin, fall: point.time - highest.time });
    highest = undefined;
    lowest = point;
  }
  return excursions;
}

/** Returns 0 for equal gaps, and 1 if they vary by as much as their length. */
function unevenness(gaps: readonly number[]): number {
  const middle = median(gaps);
  return middle <= 0 ? 1 : Math.min(1, median(gaps.map((gap) => Math.abs(gap - middle))) / middle);
}

function lowQuartile(points: readonly Point[]): number {
  const sorted = points.map(({ value }) => value).sort((left, right) => left - right);
  return sorted[Math.floor(sorted.length / 4)] ?? 0;
}
