/** Recording rules for shared ratios and quantiles. Their names are the same on every system. */
import { getBucketBound } from "@quorumkit/schema/internal/slo.ts";
import { burnWindows, type BurnWindow } from "./blocks.ts";
import type { RuleContext } from "./input.ts";
import { type Matchers, quantile, clusterRate } from "./promql.ts";
import {
  balancedRequests,
  bucketMatcher,
  clientRequests,
  serverErrorStatus,
  timedBalancedRequests,
  timedRequests,
} from "./requests.ts";
import type { RecordingRule, RuleGroup } from "./rule.ts";
import { mergeWorkloads, workloadAlerts } from "./workloads/index.ts";

/** Names of the recorded series. All have the `cluster` label, and `instance` if the name starts with it. */
export const records = {
  /** Client requests per second. */
  requests: "cluster:quorumkit_requests:rate5m",
  /** Fraction of requests that failed. */
  requestErrors: (window: BurnWindow) => `cluster:quorumkit_request_errors:ratio_rate${window}`,
  /** Fraction of requests slower than the latency SLO. */
  slowRequests: (window: BurnWindow) => `cluster:quorumkit_slow_requests:ratio_rate${window}`,
  /** Request latency in seconds. */
  requestSeconds: (quantile: "p50" | "p95" | "p99") => `cluster:quorumkit_request_duration_seconds:${quantile}`,
  balancerRequests: "cluster:load_balancer_requests:rate5m",
  balancerErrors: (window: BurnWindow) => `cluster:load_balancer_request_errors:ratio_rate${window}`,
  balancerSlow: (window: BurnWindow) => `cluster:load_balancer_slow_requests:ratio_rate${window}`,
  /** Retries per request. */
  balancerRetries: "cluster:load_balancer_retries:ratio_rate5m",
  /** 99th percentile, seconds. */
  fsyncSeconds: "instance:quorumkit_fsync_seconds:p99",
  /** 99th percentile, seconds. */
  commitSeconds: "instance:quorumkit_commit_seconds:p99",
  quotaUsed: "instance:quorumkit_quota_used:ratio",
  diskUsed: "instance:quorumkit_disk_used:ratio",
  memoryUsed: "instance:quorumkit_memory_used:ratio",
  machineCpuUsed: "instance:machine_cpu_used:ratio_rate5m",
  machineMemoryUsed: "instance:machine_memory_used:ratio",
  /** Fraction of self-healing attempts in the last hour that succeeded. */
  healingSuccess: "cluster:quorumkit_healing_success:ratio_increase1h",
  ...mergeWorkloads("records"),
} as const;

/** Long windows change slowly and are expensive, so they are evaluated once a minute. */
const longWindows: readonly BurnWindow[] = ["2h", "6h", "1d", "3d"];

export function recordingRules(context: RuleContext): RuleGroup[] {
  const { parts } = context.input;
  const short = burnWindows.filter((window) => !longWindows.includes(window));
  const ratios = (windows: readonly BurnWindow[]) =>
    windows.flatMap((window) => [
      ...nodeRatios(context, window),
      ...(parts.loadBalancer ? balancerRatios(context, window) : []),
    ]);
  return [
    { name: "quorumkit-ratios", rules: ratios(short) },
    { name: "quorumkit-long-ratios", interval: "1m", rules: ratios(longWindows) },
    {
      name: "quorumkit-shared",
      rules: [
        ...requestRules(context),
        ...(parts.loadBalancer ? balancerRules(context) : []),
        ...storeRules(context),
        ...hostRules(context),
        ...(workloadAlerts[context.workload]?.recordingRules?.(context) ?? []),
      ],
    },
  ];
}

const rule = (record: string, expression: string): RecordingRule => ({ record, expression });

/** The ratio is absent if there were no events, and 0 if only the numerator is absent. */
function ratio(part: string, all: string): string {
  return `(${part} or 0 * ${all}) / (${all} > 0)`;
}

function nodeRatios({ node, metrics, input, window }: RuleContext, burn: BurnWindow): RecordingRule[] {
  const range = window(burn);
  const count = (matchers: Matchers) =>
    clusterRate(node(metrics.node.requests, { ...clientRequests, ...matchers }, range));
  const timed = timedRequests(input.system);
  const duration = metrics.node.requestDuration;
  const fast = clusterRate(
    node(`${duration}_bucket`, { ...timed, le: bucketMatcher(getBucketBound(input.objectives.latency)) }, range),
  );
  return [
    rule(records.requestErrors(burn), ratio(count({ status: serverErrorStatus }), count({}))),
    rule(records.slowRequests(burn), slowRatio(fast, clusterRate(node(`${duration}_count`, timed, range)))),
  ];
}

function balancerRatios({ service, metrics, input, window }: RuleContext, burn: BurnWindow): RecordingRule[] {
  const range = window(burn);
  const { requests, requestDuration } = metrics.loadBalancer;
  const count = (matchers: Matchers) =>
    clusterRate(service("loadBalancer", requests, { ...balancedRequests, ...matchers }, range));
  const timed = (suffix: string, matchers: Matchers) =>
    clusterRate(
      service("loadBalancer", `${requestDuration}${suffix}`, { ...timedBalancedRequests, ...matchers }, range),
    );
  const fast = timed("_bucket", { le: bucketMatcher(getBucketBound(input.objectives.latency)) });
  return [
    rule(records.balancerErrors(burn), ratio(count({ status: serverErrorStatus }), count({}))),
    rule(records.balancerSlow(burn), slowRatio(fast, timed("_count", {}))),
  ];
}

const slowRatio = (fast: string, all: string) => `1 - ${fast} / (${all} > 0)`;

function requestRules({ node, metrics, input, window }: RuleContext): RecordingRule[] {
  const hourly = (metric: string) => `sum by (cluster) (increase(${node(metric, {}, window("1h"))}))`;
  const range = window("5m");
  const buckets = node(`${metrics.node.requestDuration}_bucket`, timedRequests(input.system), range);
  return [
    rule(records.requests, clusterRate(node(metrics.node.requests, clientRequests, range))),
    rule(records.requestSeconds("p50"), quantile(0.5, "cluster", buckets)),
    rule(records.requestSeconds("p95"), quantile(0.95, "cluster", buckets)),
    rule(records.requestSeconds("p99"), quantile(0.99, "cluster", buckets)),
    rule(records.healingSuccess, ratio(hourly(metrics.node.healingSuccesses), hourly(metrics.node.healingAttempts))),
  ];
}

function balancerRules({ service, metrics, window }: RuleContext): RecordingRule[] {
  const { requests, upstreamTries } = metrics.loadBalancer;
  const all = clusterRate(service("loadBalancer", requests, balancedRequests, window("5m")));
  const tries = clusterRate(service("loadBalancer", upstreamTries, {}, window("5m")));
  return [rule(records.balancerRequests, all), rule(records.balancerRetries, ratio(tries, all))];
}

function storeRules({ node, metrics, input, window }: RuleContext): RecordingRule[] {
  const { engine, node: own } = metrics;
  const used = (free: string, all: string) => `1 - ${node(free)} / ${node(all)}`;
  const buckets = (metric: string) => node(`${metric}_bucket`, {}, window("5m"));
  const each = "cluster, instance";
  const stores: Record<typeof input.engine, RecordingRule[]> = {
    managed: [
      rule(records.fsyncSeconds, quantile(0.99, each, buckets(engine.fsync))),
      rule(records.commitSeconds, quantile(0.99, each, buckets(engine.commit))),
      rule(records.quotaUsed, `${node(engine.databaseSize)} / ${node(engine.quota)}`),
    ],
    embedded: [
      rule(records.commitSeconds, `max by (${each}) (${node(own.commitDuration, { quantile: "0.99" })})`),
      rule(records.quotaUsed, node(own.storeUsed)),
    ],
    external: [],
  };
  return [
    ...stores[input.engine],
    rule(records.diskUsed, used(own.diskFree, own.diskTotal)),
    rule(records.memoryUsed, `${node(own.memoryUsage)} / ${node(own.memoryLimit)}`),
  ];
}

function hostRules({ service, metrics, input, window }: RuleContext): RecordingRule[] {
  if (!input.parts.nodeExporter) return [];
  const { machineCpu, machineMemory, machineMemoryFree } = metrics.exporter;
  return [
    rule(
      records.machineCpuUsed,
      `1 - avg by (cluster, instance) (rate(${service("nodeExporter", machineCpu, { mode: "idle" }, window("5m"))}))`,
    ),
    rule(
      records.machineMemoryUsed,
      `1 - ${service("nodeExporter", machineMemoryFree)} / ${service("nodeExporter", machineMemory)}`,
    ),
  ];
}
