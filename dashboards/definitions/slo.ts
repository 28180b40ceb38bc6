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
    title: "Objectives",
    description: "What the cluster promises over 30 days, what it kept, and how fast it uses its error budget up.",
    rows: [...objectives.map(sloRow), detailRow(context)],
  };
}

function availability({ metrics: { node }, select: { nodes }, alerts: { objectives } }: DashboardContext): Slo {
  const count = (window: string, status?: typeof serverErrorStatus): string =>
    sum(rate(nodes(node.requests, { ...clientRequests, ...(status === undefined ? {} : { status }) }), window));
  return {
    title: "Availability",
    target: objectives.availability,
    good: "answered without a fault of the cluster (5xx)",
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
    good: `answered within ${objectives.latency}`,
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
      stat(`${title}: kept`, {
        description: `Share of requests of 30 days that were ${good}; or of as long as there is data.`,
        unit: units.share,
        decimals: 3,
        height: 8,
        queries: [{ expression: `1 - (${errorRatio(period)})`, legend: "kept" }],
        thresholds: badBelow(target),
      }),
      gauge(`${title}: budget left`, {
        description: `Share of the error budget of 30 days that is left. At 0 the objective of ${percent(target)} is broken.`,
        height: 8,
        queries: [{ expression: `clamp_min(${remaining}, 0)`, legend: "left" }],
        thresholds: badBelow(0.5, 0.2),
        alerts,
      }),
      bars(`${title}: burn rates`, {
        description:
          "1: the budget lasts exactly 30 days. Alerts fire from 14.4 (1h, 5m), 6 (6h, 30m), 3 (1d), 1 (3d) on.",
        decimals: 2,
        maximum: 15,
        width: 7,
        queries: burnWindows.map((window) => ({ expression: burn(window), legend: window })),
        thresholds: burnThresholds,
        alerts,
      }),
      timeSeries(`${title}: burn rates over time`, {
        description: "How many times faster than planned the budget is used up.",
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
    title: "Where the budget goes",
    panels: [
      timeSeries("Requests of clients", {
        description: "Requests per second that count for the objectives: probes are left out.",
        unit: units.requestsPerSecond,
        queries: [{ expression: requests, legend: "requests" }],
      }),
      timeSeries("Share of failed requests", {
        description: "The line is what the objective allows.",
        unit: units.share,
        decimals: 3,
        queries: [{ expression: `${orZero(errors, requests)} / ${requests}`, legend: "failed" }],
        thresholds: badFrom(round(1 - objectives.availability)),
      }),
      table("Failures by route", {
        description: "Share of the requests of the last hour that failed.",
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
  return `${round(share * 100)} %`;
}
