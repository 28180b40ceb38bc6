/** The SLO dashboard: targets, attainment and error budget burn rates. */
import { units, type DashboardDefinition, type DashboardContext, type Row, type Threshold } from "../definition.ts";
import { bars, gauge, stat, table, timeSeries } from "../kit/panel-kinds.ts";
import { orZero, rate, sum } from "../kit/query.ts";
import { bucketMatcher, clientRequests, serverErrorStatus, timedRequests } from "../kit/requests.ts";
import { badBelow, badFrom } from "../kit/thresholds.ts";

/** The SLO window. */
const period = "30d";

/** The windows of the burn-rate alerts. */
const burnWindows = ["5m", "30m", "1h", "6h", "1d", "3d"] as const;

interface Slo {
  title: string;
  /** Required fraction of good requests. */
  target: number;
  good: string;
  /** Returns the expression for the fraction of bad requests in a window. */
  errorRatio: (window: string) => string;
  alerts: readonly string[];
}

export function sloDashboard(context: DashboardContext): DashboardDefinition {
  const objectives = [availability(context), latency(context)];
  return {
    name: "slo",
    title: "SLOs",
    description: "Availability and latency SLOs over 30 days, with error budgets and burn rates.",
    rows: [...objectives.map(sloRow), detailRow(context)],
  };
}

function availability({ metrics: { node }, select: { nodes }, alerts: { objectives } }: DashboardContext): Slo {
  const count = (window: string, status?: typeof serverErrorStatus): string =>
    sum(rate(nodes(node.requests, { ...clientRequests, ...(status === undefined ? {} : { status }) }), window));
  return {
    title: "Availability",
    target: objectives.availability,
    good: "served without a server error (5xx)",
    errorRatio: (window) => `${orZero(count(window, serverErrorStatus), count(window))} / ${count(window)}`,
    alerts: ["AvailabilityBudgetBurn"],
  };
}

function latency({ system, metrics: { node }, select: { nodes }, alerts: { objectives } }: DashboardContext): Slo {
  const timed = timedRequests(system);
  const all = (window: string): string => sum(rate(nodes(`${node.requestDuration}_count`, timed), window));
  const fast = (window: string): string =>
    sum(rate(nodes(`${node.requestDuration}_bucket`, { ...timed, le: bucketMatcher(objectives.latency) }), window));
  return {
    title: "Latency",
    target: objectives.fast,
    good: `served within ${objectives.latency}`,
    errorRatio: (window) => `1 - ${fast(window)} / ${all(window)}`,
    alerts: ["LatencyBudgetBurn"],
  };
}

function sloRow({ title, target, good, errorRatio, alerts }: Slo): Row {
  const budget = round(1 - target);
  const remaining = `1 - (${errorRatio(period)}) / ${budget}`;
  return {
    title: `${title}: ${percent(target)} of requests ${good}`,
    panels: [
      stat(`${title}: SLI (30d)`, {
        description: `Percentage of requests that were ${good} in the last 30 days, or in as much of that time as has data.`,
        unit: units.share,
        decimals: 3,
        height: 8,
        queries: [{ expression: `1 - (${errorRatio(period)})`, legend: "SLI" }],
        thresholds: badBelow(target),
      }),
      gauge(`${title}: error budget left`, {
        description: `Remaining error budget for 30 days. At 0, the SLO of ${percent(target)} is violated.`,
        height: 8,
        queries: [{ expression: `clamp_min(${remaining}, 0)`, legend: "left" }],
        thresholds: badBelow(0.5, 0.2),
        alerts,
      }),
      bars(`${title}: burn rates`, {
        description:
          "At a burn rate of 1, the budget lasts exactly 30 days. Alerts fire above 14.4 (1h, 5m), 6 (6h, 30m), 3 (1d) and 1 (3d).",
        decimals: 2,
        maximum: 15,
        width: 7,
        queries: burnWindows.map((window) => ({ expression: burn(window), legend: window })),
        thresholds: burnThresholds,
        alerts,
      }),
      timeSeries(`${title}: burn rates over time`, {
        description: "How fast the error budget is consumed, as a multiple of the rate that the SLO allows.",
        decimals: 2,
        width: 9,
        queries: ["5m", "1h", "6h"].map((window) => ({ expression: burn(window), legend: window })),
        thresholds: burnThresholds,
        alerts,
      }),
    ],
  };

  function burn(window: string): string {
    return `(${errorRatio(window)}) / ${budget}`;
  }
}

const burnThresholds: readonly Threshold[] = [
  { from: null, color: "green" },
  { from: 1, color: "yellow" },
  { from: 6, color: "orange" },
  { from: 14.4, color: "red" },
];

function detailRow({ metrics: { node }, select: { nodes }, alerts: { objectives } }: DashboardContext): Row {
  const byRoute = ["method", "route"] as const;
  const all = sum(rate(nodes(node.requests, clientRequests), "1h"), ...byRoute);
  const failures = sum(rate(nodes(node.requests, { ...clientRequests, status: serverErrorStatus }), "1h"), ...byRoute);
  const errors = sum(rate(nodes(node.requests, { ...clientRequests, status: serverErrorStatus })));
  const requests = sum(rate(nodes(node.requests, clientRequests)));
  return {
    title: "Error budget consumption",
    panels: [
      timeSeries("Client requests", {
        description: "Requests per second that count toward the SLOs. Probes are excluded.",
        unit: units.requestsPerSecond,
        queries: [{ expression: requests, legend: "requests" }],
      }),
      timeSeries("Error rate", {
        description: "Percentage of requests that failed. The line marks the rate that the SLO allows.",
        unit: units.share,
        decimals: 3,
        queries: [{ expression: `${orZero(errors, requests)} / ${requests}`, legend: "failed" }],
        thresholds: badFrom(round(1 - objectives.availability)),
      }),
      table("Errors by route", {
        description: "Percentage of requests that failed in the last hour.",
        width: 8,
        labels: [
          { name: "method", title: "Method" },
          { name: "route", title: "Route" },
        ],
        columns: [
          {
            title: "Failed",
            expression: `topk(10, ${orZero(failures, all)} / ${all})`,
            unit: units.share,
            decimals: 3,
            thresholds: badFrom(round(1 - objectives.availability)),
          },
        ],
        sortBy: "Failed",
      }),
    ],
  };
}

/** Removes floating-point noise, so that 1 - 0.999 is 0.001. */
function round(value: number): number {
  return Number(value.toPrecision(10));
}

function percent(share: number): string {
  return `${round(share * 100)}%`;
}
