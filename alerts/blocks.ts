/** Reusable alerts for any service: error budget burn rates, and checks of the alerting pipeline itself. */
import { decimal, type Matchers, select } from "./promql.ts";
import type { AlertDefinition } from "./rule.ts";

// Multiwindow burn-rate alerts, as in chapter 5 of Google's SRE workbook.

/** The windows for which error ratios are required. */
export const burnWindows = ["5m", "30m", "1h", "2h", "6h", "1d", "3d"] as const;
export type BurnWindow = (typeof burnWindows)[number];

/** Both windows must exceed the threshold: the long one shows significance, the short one that the burn continues. */
interface BurnRateWindow {
  severity: "critical" | "warning";
  long: BurnWindow;
  short: BurnWindow;
  /** Multiple of the error rate that the SLO allows. */
  factor: number;
  for: string;
}

/** Window pairs for a 30-day SLO. */
export const burnRateWindows = [
  { severity: "critical", long: "1h", short: "5m", factor: 14.4, for: "2m" },
  { severity: "critical", long: "6h", short: "30m", factor: 6, for: "15m" },
  { severity: "warning", long: "1d", short: "2h", factor: 3, for: "1h" },
  { severity: "warning", long: "3d", short: "6h", factor: 1, for: "3h" },
] as const satisfies readonly BurnRateWindow[];

/** Caps the threshold. With a low SLO, no error ratio could reach a burn rate of 14.4. */
const maxBurnThreshold = 0.9;

/** The alert keys of one SLO. */
export type BurnKey<Name extends string> =
  | `${Name}/critical/1h`
  | `${Name}/critical/6h`
  | `${Name}/warning/1d`
  | `${Name}/warning/3d`;

/** An SLO and the series that measure its error ratio. */
export interface Slo<Name extends string> {
  /** Name of the alerts. */
  name: Name;
  /** Required fraction of good events, for example 0.999. */
  objective: number;
  /** Returns the expression for the fraction of bad events in a window, one series per subject of the SLO. */
  errorRatio: (window: BurnWindow) => string;
  /** The problem as a sentence: "Requests to {{ $labels.cluster }} fail". */
  summary: string;
  /** Text that follows the error ratio in the description: "of requests failed". */
  bad: string;
  when?: boolean;
}

/** Returns the error ratio above which a window pair fires. */
export function burnThreshold(objective: number, factor: number): number {
  return Math.min(factor * (1 - objective), maxBurnThreshold);
}

/**
 * Four alerts for an objective over 30 days.
 *
 * @example
 * burnRateAlerts({
 *   name: "CheckoutBudgetBurn",
 *   objective: 0.999,
 *   errorRatio: (window) => `job:checkout_errors:ratio_rate${window}`,
 *   summary: "Checkouts fail",
 *   bad: "of the checkouts failed",
 * });
 */
export function burnRateAlerts<const Name extends string>(
  slo: Slo<Name>,
): Readonly<Record<BurnKey<Name>, AlertDefinition>> {
  const { name, objective, errorRatio, summary, bad, when = true } = slo;
  const alerts = burnRateWindows.map((burn): [string, AlertDefinition] => {
    const { severity, long, short, factor } = burn;
    const limit = decimal(burnThreshold(objective, factor));
    return [
      `${name}/${severity}/${long}`,
      {
        expression: `${errorRatio(long)} > ${limit} and ${errorRatio(short)} > ${limit}`,
        for: burn.for,
        labels: { window: long },
        summary: `${summary} too often`,
        description: `{{ $value | humanizePercentage }} ${bad} in the last ${long}, and the error budget is still burning. The SLO allows ${decimal((1 - objective) * 100)}% over 30 days. At a burn rate of ${factor}, the budget lasts ${formatBudgetLifetime(factor)}.`,
        when,
      },
    ];
  });
  return Object.fromEntries(alerts) as Record<BurnKey<Name>, AlertDefinition>;
}

/** Formats how long a 30-day error budget lasts at this burn rate. */
function formatBudgetLifetime(factor: number): string {
  const hours = (30 * 24) / factor;
  return hours < 72 ? `${decimal(hours)} hours` : `${decimal(hours / 24)} days`;
}

/** Returns an alert that always fires. Receiving it regularly proves that the path from rule to receiver works. */
export function watchdog(): AlertDefinition {
  return {
    expression: "vector(1)",
    summary: "The alerting pipeline is working",
    description: "This alert always fires. If it stops arriving, other alerts are not being delivered either.",
  };
}

/**
 * Returns an alert for a job without targets. A target that is down has `up == 0`; a missing one has no series.
 *
 * @example
 * absentTarget("checkout", { cluster: "shop" })
 */
export function absentTarget(job: string, matchers: Matchers = {}, when = true): AlertDefinition {
  return {
    expression: `absent(${select("up", { ...matchers, job })})`,
    for: "5m",
    // The expression also yields this label. Setting it here distinguishes the rules of different jobs.
    labels: { job },
    summary: `Job ${job} has no scrape targets`,
    description: `Prometheus has no targets for job ${job}, so its alerts cannot fire.`,
    when,
  };
}
