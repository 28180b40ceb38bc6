/** Validation rules for autoscaling. */
import type { ClusterSpec } from "../cluster-spec.ts";
import { formatDuration, parseDuration } from "../kit/duration.ts";
import { parseSize } from "../kit/size.ts";
import { coresOf } from "../kit/string-formats.ts";
import { getScalingBehavior, getScalingTargets, isSignal, type ScalingPolicy } from "../scaling-policies.ts";
import { getWorkload } from "../workloads/index.ts";
import { type Rule, type Violation, violationIf } from "./rule.ts";

const base = "autoscaling";

export const autoscalingRules: readonly Rule<ClusterSpec>[] = [
  {
    id: "min-gateways-at-most-max",
    severity: "error",
    description: "autoscaling.min_gateways must not exceed max_gateways.",
    reads: [`${base}.minGateways`, `${base}.maxGateways`],
    check: ({ autoscaling: { minGateways, maxGateways } }) =>
      violationIf(minGateways > maxGateways, {
        path: `${base}.minGateways`,
        message: "min_gateways must be at most max_gateways",
        want: `at most ${maxGateways} (autoscaling.max_gateways)`,
      }),
    counterexample: { autoscaling: { min_gateways: 11 } },
  },
  {
    id: "scaling-policies-leave-a-gap",
    severity: "error",
    description:
      "A scale_down threshold must be below the scale_up thresholds of the same metric, or the number of gateways oscillates.",
    reads: [`${base}.policies`],
    check: ({ autoscaling: { policies } }) =>
      policies.flatMap((down, index) => {
        if (down.action !== "scale_down") return [];
        const ups = policies.filter(({ action, metric }) => action === "scale_up" && metric === down.metric);
        const lowest = Math.min(...ups.map(({ threshold }) => threshold));
        return violationIf(down.threshold >= lowest, {
          path: `${base}.policies.${index}.threshold`,
          message: "the scale_down threshold must be below the scale_up threshold of the same metric",
          want: `below ${lowest}`,
        });
      }),
    counterexample: {
      autoscaling: {
        policies: [
          { name: "cpu_scaling", metric: "cpu_utilization", threshold: 50, action: "scale_up" },
          { name: "low_usage_scaling", metric: "cpu_utilization", threshold: 60, action: "scale_down" },
        ],
      },
    },
  },
  {
    id: "vertical-min-at-most-max",
    severity: "error",
    description: "In autoscaling.vertical, min must not exceed max for CPU, memory or storage.",
    reads: ["cpu", "memory", "storage"].flatMap((name) => [
      `${base}.vertical.${name}.min`,
      `${base}.vertical.${name}.max`,
    ]),
    check: ({ autoscaling: { vertical } }) =>
      (["cpu", "memory", "storage"] as const).flatMap((name) => {
        const { min, max } = vertical[name];
        const parse = name === "cpu" ? coresOf : parseSize;
        return violationIf(parse(min) > parse(max), {
          path: `${base}.vertical.${name}.min`,
          message: "min must be at most max",
          want: `at most ${max} (autoscaling.vertical.${name}.max)`,
        });
      }),
    counterexample: { autoscaling: { vertical: { memory: { min: "128Gi" } } } },
  },
  {
    id: "utilization-threshold-is-a-percentage",
    severity: "error",
    description: "The threshold of a scaling policy for CPU or memory must not exceed 100.",
    reads: [`${base}.policies`],
    check: ({ autoscaling: { policies } }) =>
      policies.flatMap(({ metric, threshold }, index) =>
        violationIf(!isSignal(metric) && threshold > 100, {
          path: `${base}.policies.${index}.threshold`,
          message: `the threshold of ${metric} is a percentage`,
          want: "1 to 100",
        }),
      ),
    counterexample: withPolicy({ metric: "cpu_utilization", threshold: 101 }),
  },
  {
    id: "scaling-signal-exists",
    severity: "error",
    description:
      "Scaling on requests_in_flight or queue_depth needs Prometheus, and queue_depth needs a system with a queue.",
    reads: [`${base}.policies`, "system", "monitoring.enabled", "observability.prometheus.enabled"],
    check: ({ autoscaling: { policies }, system, monitoring, observability }) =>
      policies.flatMap(({ metric }, index) => {
        const path = `${base}.policies.${index}.metric`;
        return [
          ...violationIf(metric === "queue_depth" && getWorkload(system).queue === undefined, {
            path,
            message: `system ${system} has no queue`,
            want: "requests_in_flight, cpu_utilization or memory_utilization",
          }),
          ...violationIf(isSignal(metric) && !(monitoring.enabled && observability.prometheus.enabled), {
            path,
            message: `${metric} comes from Prometheus, which needs monitoring.enabled and observability.prometheus.enabled`,
            want: "cpu_utilization or memory_utilization",
          }),
        ];
      }),
    counterexample: { system: "maif", ...withPolicy({ metric: "queue_depth" }) },
  },
  {
    id: "scaling-policy-fits-the-hpa",
    severity: "warning",
    description:
      "A HorizontalPodAutoscaler has one target per metric, one step size and one window per direction, and no scale_down threshold.",
    reads: ["enabled", "policies", "targetCpuUtilization", "targetMemoryUtilization", "scaleUp", "scaleDown"].map(
      (name) => `${base}.${name}`,
    ),
    check: ({ autoscaling }) =>
      autoscaling.enabled
        ? autoscaling.policies.flatMap((each, index) => findUnusedValues(autoscaling, each, index))
        : [],
    counterexample: withPolicy({ metric: "cpu_utilization", action: "scale_down" }, { enabled: true }),
  },
];

function withPolicy(policy: object, others: object = {}): Record<string, unknown> {
  return { autoscaling: { ...others, policies: [{ name: "load", threshold: 30, action: "scale_up", ...policy }] } };
}

/** Finds the values of a policy that do not reach the HPA as they are. An adjustment of 1 and a duration of 0s are defaults. */
function findUnusedValues(autoscaling: ClusterSpec["autoscaling"], policy: ScalingPolicy, index: number): Violation[] {
  const { name, metric, threshold, action, adjustment } = policy;
  const path = `${base}.policies.${index}`;
  const target = getScalingTargets(autoscaling).get(metric) ?? threshold;
  const { pods, windowMs } = getScalingBehavior(autoscaling, action);
  const durationMs = parseDuration(policy.duration);
  return [
    ...violationIf(action === "scale_down", {
      path: `${path}.threshold`,
      message: `the threshold of policy ${name} has no effect: an HPA removes a gateway as soon as the others can keep every metric at its target`,
      want: `${base}.scale_down instead of this policy`,
    }),
    ...violationIf(action === "scale_up" && threshold > target, {
      path: `${path}.threshold`,
      message: `the threshold of policy ${name} has no effect: an HPA has one target per metric, and ${metric} has the lower target ${target}`,
      want: `at most ${target}`,
    }),
    ...violationIf(adjustment > 1 && adjustment < pods, {
      path: `${path}.adjustment`,
      message: `the adjustment of policy ${name} has no effect: an HPA has one step size per direction, and ${action} has the larger step ${pods}`,
      want: `at least ${pods}`,
    }),
    ...violationIf(durationMs > 0 && durationMs !== windowMs, {
      path: `${path}.duration`,
      message: `policy ${name} waits for ${formatDuration(windowMs)}: an HPA has one stabilization window per direction, of at most 1h`,
      want: formatDuration(windowMs),
    }),
  ];
}
