/** Validation rules for autoscaling. */
import type { ClusterSpec } from "../cluster-spec.ts";
import { parseSize } from "../kit/size.ts";
import { coresOf } from "../kit/string-formats.ts";
import { type Rule, violationIf } from "./rule.ts";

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
    reads: [`${base}.vertical`],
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
    id: "horizontal-and-vertical-fight",
    severity: "warning",
    description:
      "Horizontal and automatic vertical autoscaling should not be combined, because both react to CPU and memory usage.",
    reads: [`${base}.enabled`, `${base}.vertical.mode`],
    check: ({ autoscaling: { enabled, vertical } }) =>
      violationIf(enabled && vertical.mode === "auto", {
        path: `${base}.vertical.mode`,
        message: "horizontal and vertical autoscaling both react to CPU and memory usage and counteract each other",
        want: "recommend or off",
      }),
    counterexample: { autoscaling: { enabled: true, vertical: { mode: "auto" } } },
  },
];
