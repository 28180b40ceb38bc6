/**
 * Maps `autoscaling.policies` to a HorizontalPodAutoscaler (HPA). An HPA tracks one target per metric, and has one step size
 * and one stabilization window per direction, so several options can compete for the same field.
 */
import type { ClusterSpec } from "./cluster-spec.ts";
import { parseDuration } from "./kit/duration.ts";

type Autoscaling = ClusterSpec["autoscaling"];

export type ScalingPolicy = Autoscaling["policies"][number];

export type ScalingMetric = ScalingPolicy["metric"];

/** A metric of the nodes, which reaches the HPA through Prometheus and the external metrics API. */
export type ScalingSignal = Exclude<ScalingMetric, `${string}_utilization`>;

export function isSignal(metric: ScalingMetric): metric is ScalingSignal {
  return !metric.endsWith("_utilization");
}

/** Returns the target of each metric. The HPA follows the metric that needs the most replicas, so the lowest target applies. */
export function getScalingTargets(autoscaling: Autoscaling): Map<ScalingMetric, number> {
  const targets = new Map<ScalingMetric, number>([
    ["cpu_utilization", autoscaling.targetCpuUtilization],
    ["memory_utilization", autoscaling.targetMemoryUtilization],
  ]);
  for (const { action, metric, threshold } of autoscaling.policies) {
    if (action === "scale_up") targets.set(metric, Math.min(threshold, targets.get(metric) ?? threshold));
  }
  return targets;
}

/** The longest stabilization window that Kubernetes accepts. */
const maxWindowMs = 3_600_000;

export interface ScalingBehavior {
  /** The maximum number of gateways per step. */
  pods: number;
  periodMs: number;
  windowMs: number;
}

/** Returns the behavior of one direction: the largest step and the longest window among its section and its policies. */
export function getScalingBehavior(autoscaling: Autoscaling, action: ScalingPolicy["action"]): ScalingBehavior {
  const { pods, period, stabilization } = action === "scale_up" ? autoscaling.scaleUp : autoscaling.scaleDown;
  const policies = autoscaling.policies.filter((policy) => policy.action === action);
  const windows = [stabilization, ...policies.map(({ duration }) => duration)].map(parseDuration);
  return {
    pods: Math.max(pods, ...policies.map(({ adjustment }) => adjustment)),
    periodMs: parseDuration(period),
    windowMs: Math.min(Math.max(...windows), maxWindowMs),
  };
}
