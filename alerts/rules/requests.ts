/** Client-facing alerts: latency and SLO error budgets. */
import { getBucketBound } from "@quorumkit/schema/internal/slo.ts";
import { burnRateAlerts } from "../blocks.ts";
import { toPromDuration, seconds } from "../promql.ts";
import { records } from "../recordings.ts";
import type { RuleContext } from "../input.ts";
import type { AlertDefinitions } from "../rule.ts";

export function requestAlerts({ recorded, input }: RuleContext) {
  const { thresholds, objectives, parts } = input;
  const slow = `took longer than ${getBucketBound(objectives.latency)}s`;
  return {
    "HighLatency/warning": {
      expression: `${recorded(records.requestSeconds("p95"))} > ${seconds(thresholds.requestLatency)}`,
      for: "5m",
      keepFiringFor: "5m",
      summary: "Requests to {{ $labels.cluster }} are slow",
      description: `The p95 request latency is {{ $value | humanizeDuration }} (threshold ${toPromDuration(thresholds.requestLatency)}).`,
    },
    ...burnRateAlerts({
      name: "AvailabilityBudgetBurn",
      objective: objectives.availability,
      errorRatio: (window) => recorded(records.requestErrors(window)),
      summary: "Requests to {{ $labels.cluster }} fail",
      bad: "of requests to the nodes failed",
    }),
    ...burnRateAlerts({
      name: "LatencyBudgetBurn",
      objective: objectives.fast,
      errorRatio: (window) => recorded(records.slowRequests(window)),
      summary: "Requests to {{ $labels.cluster }} are slow",
      bad: `of requests to the nodes ${slow}`,
    }),
    ...burnRateAlerts({
      name: "BalancerAvailabilityBudgetBurn",
      objective: objectives.availability,
      errorRatio: (window) => recorded(records.balancerErrors(window)),
      summary: "Requests through the load balancer of {{ $labels.cluster }} fail",
      bad: "of requests through the load balancer failed",
      when: parts.loadBalancer,
    }),
    ...burnRateAlerts({
      name: "BalancerLatencyBudgetBurn",
      objective: objectives.fast,
      errorRatio: (window) => recorded(records.balancerSlow(window)),
      summary: "Reads through the load balancer of {{ $labels.cluster }} are slow",
      bad: `of reads through the load balancer ${slow}`,
      when: parts.loadBalancer,
    }),
  } satisfies AlertDefinitions;
}
