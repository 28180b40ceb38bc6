/** Alerts for the store and etcd. */
import { usableQuotaShare } from "@quorumkit/schema/internal/quota.ts";
import { decimal, toPromDuration, seconds } from "../promql.ts";
import { records } from "../recordings.ts";
import type { RuleContext } from "../input.ts";
import type { AlertDefinitions } from "../rule.ts";
import { criticalThreshold } from "./resources.ts";

export function storeAlerts({ node, recorded, metrics, input, window }: RuleContext) {
  const { thresholds, engine } = input;
  const when = engine === "managed";
  const full = when && thresholds.quotaUsage < usableQuotaShare ? usableQuotaShare : 1;
  const quota = {
    for: "5m",
    summary: "The database of {{ $labels.instance }} is near its quota",
    description:
      "The database of {{ $labels.instance }} is using {{ $value | humanizePercentage }} of its quota. New data is rejected at 85% on etcd, and at 100% on SQLite.",
    when: engine !== "external",
  };
  return {
    "StoreUnhealthy/critical": {
      expression: `${node(metrics.node.storeHealthy)} == 0`,
      for: "1m",
      summary: "Node {{ $labels.instance }} is rejecting writes",
      description: "The store of node {{ $labels.instance }} has rejected writes for more than a minute.",
    },
    "EngineDown/critical": {
      expression: `${node(metrics.engine.up)} == 0`,
      for: "1m",
      summary: "etcd on {{ $labels.instance }} is not responding",
      description: "Node {{ $labels.instance }} is running, but its etcd has not responded for more than a minute.",
      when,
    },
    "EngineRestarting/warning": {
      expression: `increase(${node(metrics.engine.restarts, {}, window("1h"))}) >= 3`,
      keepFiringFor: "10m",
      summary: "etcd on {{ $labels.instance }} keeps restarting",
      description: `Node {{ $labels.instance }} restarted its etcd {{ $value | printf "%.0f" }} times in the last hour.`,
      when,
    },
    "SlowFsync/warning": {
      expression: `${recorded(records.fsyncSeconds)} > ${seconds(thresholds.fsync)}`,
      for: "10m",
      keepFiringFor: "5m",
      summary: "WAL fsync on {{ $labels.instance }} is slow",
      description: `The p99 latency of etcd's WAL fsync on {{ $labels.instance }} is {{ $value | humanizeDuration }} (threshold ${toPromDuration(thresholds.fsync)}).`,
      when,
    },
    "SlowCommit/warning": {
      expression: `${recorded(records.commitSeconds)} > ${seconds(thresholds.commit)}`,
      for: "10m",
      keepFiringFor: "5m",
      summary: "Database commits on {{ $labels.instance }} are slow",
      description: `The p99 latency of database commits on {{ $labels.instance }} is {{ $value | humanizeDuration }} (threshold ${toPromDuration(thresholds.commit)}).`,
      when: engine !== "external",
    },
    "QuotaUsage/warning": {
      ...quota,
      expression: `${recorded(records.quotaUsed)} > ${decimal(thresholds.quotaUsage)}`,
    },
    "QuotaUsage/critical": {
      ...quota,
      expression: `${recorded(records.quotaUsed)} > ${decimal(criticalThreshold(thresholds.quotaUsage, full))}`,
    },
  } satisfies AlertDefinitions;
}
