/** The `adaptive` strategy: rates each node by its latency, and derives the strategy and the weights for reads. */
import { createHistogram, type RecordableHistogram } from "node:perf_hooks";
import { parseDuration } from "@quorumkit/schema";
import type { AdaptiveConfig } from "./config.ts";
import type { Attempt } from "./requests.ts";

/**
 * Latency levels by node address. Level n means a p95 of at most `switch_threshold` × 2ⁿ, so a node is slow above level 0.
 * Levels are coarse because each change of a weight reloads nginx. A node without recent requests has no level.
 */
export type LatencyLevels = ReadonlyMap<string, number>;

/** Differences below half of the threshold are not worth a reload. */
const minLevel = -1;
const maxLevel = 3;
const failingLevel = Infinity;

/** A node keeps at least 1/2³ of its weight, so that its recovery can be measured. */
const maxPenalty = 3;

const minSamples = 20;
const maxFailureRatio = 0.05;

/** Hysteresis: a node returns to a better level only if it is this far below the limit. */
const recoveryMargin = 0.8;

/** The number of intervals without a measurement after which a node loses its level. */
const maxIdleIntervals = 10;

interface NodeLatency {
  /** Latencies of the successful attempts since the last measurement, in microseconds. */
  histogram: RecordableHistogram;
  failures: number;
  idleIntervals: number;
  /** The result of the last measurement, which the next one has to confirm. */
  measured?: number;
  level?: number;
}

export class LatencyTracker {
  readonly #nodes = new Map<string, NodeLatency>();

  get levels(): LatencyLevels {
    return new Map([...this.#nodes].flatMap(([address, { level }]) => (level === undefined ? [] : [[address, level]])));
  }

  record({ address, seconds, failed }: Attempt): void {
    let node = this.#nodes.get(address);
    if (node === undefined) {
      node = { histogram: createHistogram({ figures: 2 }), failures: 0, idleIntervals: 0 };
      this.#nodes.set(address, node);
    }
    if (failed) node.failures += 1;
    else node.histogram.record(Math.max(1, Math.round(seconds * 1e6)));
  }

  /** Ends an interval. Only this changes {@link levels}. */
  evaluate({ switchThreshold }: Pick<AdaptiveConfig, "switchThreshold">): void {
    const threshold = parseDuration(switchThreshold) * 1_000;
    for (const [address, node] of this.#nodes) {
      if (node.histogram.count + node.failures < minSamples) {
        node.idleIntervals += 1;
        if (node.idleIntervals >= maxIdleIntervals) this.#nodes.delete(address);
        continue;
      }
      const current = node.level ?? minLevel;
      const measured = clamp(current, measureLevel(node, threshold, 1), measureLevel(node, threshold, recoveryMargin));
      // The level moves only as far as two consecutive measurements agree, so one spike changes nothing.
      if (node.measured !== undefined) node.level = clamp(current, node.measured, measured);
      node.measured = measured;
      node.histogram.reset();
      node.failures = 0;
      node.idleIntervals = 0;
    }
  }
}

/** @param margin the factor by which all limits are tightened */
function measureLevel({ histogram, failures }: NodeLatency, threshold: number, margin: number): number {
  if (failures > (histogram.count + failures) * maxFailureRatio * margin) return failingLevel;
  return clamp(Math.ceil(Math.log2(histogram.percentile(95) / (threshold * margin))), minLevel, maxLevel);
}

/** Limits `value` to the range between two bounds, which may be in any order. */
function clamp(value: number, a: number, b: number): number {
  return Math.min(Math.max(value, Math.min(a, b)), Math.max(a, b));
}

export interface Adaptation {
  /** The configured primary or fallback strategy. */
  strategy: AdaptiveConfig["primary"];
  /** How nginx picks a node. */
  method: AdaptiveConfig["fallback"];
  /** The fraction of its configured weight that each node keeps. */
  factors: readonly number[];
}

/** @param levels of the nodes that serve reads */
export function adapt(levels: readonly (number | undefined)[], { primary, fallback }: AdaptiveConfig): Adaptation {
  const neutral = levels.map(() => 1);
  const best = Math.min(...levels.map((level) => level ?? 0));
  const someFail = levels.includes(failingLevel) && best !== failingLevel;
  if (levels.length > 0 && best > 0 && !someFail) return { strategy: fallback, method: fallback, factors: neutral };
  if (primary !== "latency_aware") return { strategy: primary, method: primary, factors: neutral };
  return {
    strategy: primary,
    // A node that fails fast always has the fewest connections, so it would attract requests at any weight.
    method: someFail ? "round_robin" : "least_connections",
    factors: levels.map((level) => (level === undefined ? 1 : 2 ** -Math.min(level - best, maxPenalty))),
  };
}
