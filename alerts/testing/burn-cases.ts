/** Test cases for burn-rate alerts: each window pair just above its threshold, just below it, and after recovery. */
import { burnRateWindows, burnThreshold, type BurnKey } from "../blocks.ts";
import type { AlertCase, FiringCase, RuleCases } from "./case.ts";
import type { SeriesValues } from "./sample.ts";
import { parseDuration } from "@quorumkit/schema";

/** Events between two samples. */
const events = 1_000_000;

/** Sample intervals, chosen so that the short window of each pair contains several samples. */
const intervals = { "1h": "1m", "6h": "5m", "1d": "10m", "3d": "30m" } as const;

/** Event counters in promtool's series notation. */
export interface EventSeries {
  good: string;
  bad: string;
  all: string;
}

export function burnCases<const Name extends string>(
  name: Name,
  objective: number,
  series: (events: EventSeries) => SeriesValues,
): Record<BurnKey<Name>, RuleCases> {
  const cases = burnRateWindows.map((burn): [string, RuleCases] => {
    const limit = burnThreshold(objective, burn.factor);
    const interval = intervals[burn.long];
    const step = parseDuration(interval);
    const long = Math.ceil((parseDuration(burn.long) + parseDuration(burn.for)) / step) + 2;
    const short = Math.ceil(parseDuration(burn.short) / step) + 2;
    const steady = (about: string, bad: number): AlertCase => ({
      about,
      series: series(toEventSeries([{ bad, times: long }])),
      interval,
      at: `${(long * step) / 60_000}m`,
    });
    const above = Math.min(1, limit * 1.1);
    const fires: FiringCase = {
      ...steady("a tenth above the limit all the time", above),
      alerts: [{ value: `${Number((above * 100).toPrecision(4))}%` }],
    };
    const recovered: AlertCase = {
      about: "it was above the limit, and is over",
      series: series(
        toEventSeries([
          { bad: above, times: long },
          { bad: 0, times: short },
        ]),
      ),
      interval,
      at: `${((long + short) * step) / 60_000}m`,
    };
    return [
      `${name}/${burn.severity}/${burn.long}`,
      { fires: [fires], silent: [steady("a twentieth below the limit all the time", limit * 0.95), recovered] },
    ];
  });
  return Object.fromEntries(cases) as Record<BurnKey<Name>, RuleCases>;
}

/** Returns counters that increase at a constant rate within each phase. */
function toEventSeries(phases: readonly { bad: number; times: number }[]): EventSeries {
  const write = (fraction: (bad: number) => number): string => {
    let from = 0;
    const parts = phases.map(({ bad, times }) => {
      const step = Math.round(fraction(bad) * events);
      const text = `${from}+${step}x${times}`;
      // The next phase starts one step later.
      from += step * (times + 1);
      return text;
    });
    return parts.join(" ");
  };
  return { good: write((bad) => 1 - bad), bad: write((bad) => bad), all: write(() => 1) };
}
