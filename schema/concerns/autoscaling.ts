/** Options for autoscaling. Only gateways scale, because members vote and must change one at a time. */
import * as z from "zod";
import { duration } from "../kit/duration.ts";
import { option, section } from "../kit/option.ts";
import { size } from "../kit/size.ts";
import { cpuQuantity, lowerCaseName } from "../kit/string-formats.ts";

const percent = () => z.int().min(1).max(100);

const direction = (title: string, values: { window: string; pods: number }) =>
  section(
    { title, description: "Limits how fast the autoscaler adds or removes gateways." },
    {
      stabilization: option(duration({ min: "0s", max: "1h" }).default(values.window), {
        description:
          "Stabilization window: how long the load must call for a scaling step before the autoscaler takes it.",
        apply: "hot",
        impact: "none",
      }),
      pods: option(z.int().min(1).max(50).default(values.pods), {
        description: "Maximum number of gateways to add or remove in one scaling step.",
        unit: "nodes",
        apply: "hot",
        impact: "none",
      }),
      period: option(duration({ min: "1s", max: "30m" }).default("60s"), {
        description: "Minimum time between two scaling steps.",
        apply: "hot",
        impact: "none",
      }),
    },
  );

const policy = section(
  {
    title: "Scaling policy",
    description: "Adds a metric to the HorizontalPodAutoscaler (HPA), or tunes how it scales.",
  },
  {
    name: option(lowerCaseName(), {
      description: "Name of the policy in warnings.",
      apply: "hot",
      impact: "none",
      onlyChecked: true,
      example: "cpu_scaling",
    }),
    metric: option(z.enum(["cpu_utilization", "memory_utilization", "requests_in_flight", "queue_depth"]), {
      description:
        "Metric of the policy, per gateway. `queue_depth` counts pending tasks (coordinator) or requests that wait for a model server (ollamamax). It and `requests_in_flight` need prometheus-adapter.",
      apply: "hot",
      impact: "none",
      example: "cpu_utilization",
    }),
    threshold: option(z.int().min(1).max(1_000_000), {
      description:
        "Target that the HPA keeps the metric at or below: a percentage of the request for CPU and memory, and otherwise a count per gateway. The lowest target of a metric applies. An HPA has no scale_down threshold.",
      apply: "hot",
      impact: "none",
      example: 80,
    }),
    action: option(z.enum(["scale_up", "scale_down"]), {
      description: "Direction that the policy's adjustment and duration apply to. Only scale_up sets a target.",
      apply: "hot",
      impact: "none",
      example: "scale_up",
    }),
    adjustment: option(z.int().min(1).max(50).default(1), {
      description: "Raises the maximum step of the direction (`pods`) to this number of gateways, for all metrics.",
      unit: "nodes",
      apply: "hot",
      impact: "none",
    }),
    duration: option(duration({ min: "0s", max: "24h" }).default("0s"), {
      description: "Extends the stabilization window of the direction to this duration (at most 1h), for all metrics.",
      apply: "hot",
      impact: "none",
    }),
  },
);

const factor = (defaultValue: number) => z.number().min(1.01).max(10).default(defaultValue);
const scalingFactor = (defaultValue: number, replacement: string) =>
  option(factor(defaultValue), {
    description: "Factor by which one scale-up step increases the resource.",
    retired: { reason: "a VerticalPodAutoscaler derives requests from usage and does not scale in steps", replacement },
    apply: "hot",
    impact: "none",
  });
const utilization = (defaultValue: number, description: string) =>
  option(percent().default(defaultValue), { description, unit: "percent", apply: "hot", impact: "none" });
const targetUtilization = (defaultValue: number, resource: string) =>
  option(percent().default(defaultValue), {
    description: "Utilization of the resource request that the vertical autoscaler aims for.",
    unit: "percent",
    apply: "hot",
    impact: "none",
    retired: {
      reason: "a VerticalPodAutoscaler has no utilization target",
      replacement: `the VPA recommender's flags --target-${resource}-percentile and --recommendation-margin-fraction`,
    },
  });

const vertical = section(
  {
    title: "Vertical autoscaling",
    description: "Adjusts the CPU and memory requests and the data volumes of the members to their usage.",
  },
  {
    mode: option(z.enum(["off", "recommend", "auto"]).default("off"), {
      description:
        "Mode `recommend` creates a VerticalPodAutoscaler (VPA) that only publishes recommendations, and an alert for volumes that should grow. With `auto`, a member gets the recommended requests when its pod is recreated, and `pulumi up` expands the volumes.",
      apply: "hot",
      impact: "none",
    }),
    interval: option(duration({ min: "1m", max: "24h" }).default("5m"), {
      description: "Time between two resource adjustments.",
      apply: "hot",
      impact: "none",
      retired: {
        reason: "a VerticalPodAutoscaler has no interval of its own, and requests change only when a pod is recreated",
        replacement: "the VPA recommender's flag --recommender-interval",
      },
    }),
    safetyMargin: option(z.number().min(0).max(1).default(0.2), {
      description: "Fraction that is added to a node's observed usage as headroom.",
      apply: "hot",
      impact: "none",
      retired: {
        reason: "all VerticalPodAutoscalers of a recommender share one margin",
        replacement: "the VPA recommender's flag --recommendation-margin-fraction",
      },
    }),
    cpu: section(
      { title: "CPU autoscaling", description: "Bounds for a node's resource request." },
      {
        min: option(cpuQuantity().default("1"), {
          description: "Minimum that the vertical autoscaler may request for a node.",
          unit: "cores",
          apply: "hot",
          impact: "none",
        }),
        max: option(cpuQuantity().default("16"), {
          description: "Maximum that the vertical autoscaler may request for a node.",
          unit: "cores",
          apply: "hot",
          impact: "none",
        }),
        targetUtilization: targetUtilization(70, "cpu"),
        scalingFactor: scalingFactor(1.5, "autoscaling.vertical.cpu.min and max"),
      },
    ).prefault({}),
    memory: section(
      { title: "Memory autoscaling", description: "Bounds for a node's resource request." },
      {
        min: option(size({ min: "64Mi", max: "16Ti" }).default("4Gi"), {
          description: "Minimum that the vertical autoscaler may request for a node.",
          apply: "hot",
          impact: "none",
        }),
        max: option(size({ min: "64Mi", max: "16Ti" }).default("64Gi"), {
          description: "Maximum that the vertical autoscaler may request for a node.",
          apply: "hot",
          impact: "none",
        }),
        targetUtilization: targetUtilization(80, "memory"),
        scalingFactor: scalingFactor(1.3, "the VPA recommender's flag --oom-bump-up-ratio"),
      },
    ).prefault({}),
    storage: section(
      {
        title: "Storage autoscaling",
        description: "Growth of the members' data volumes. Volumes never shrink.",
      },
      {
        min: option(size({ min: "1Gi", max: "1024Ti" }).default("100Gi"), {
          description: "Minimum size after an expansion. A smaller volume grows only if it exceeds growth_threshold.",
          apply: "hot",
          impact: "none",
        }),
        max: option(size({ min: "1Gi", max: "1024Ti" }).default("10Ti"), {
          description: "Maximum size after an expansion.",
          apply: "hot",
          impact: "none",
        }),
        growthThreshold: utilization(85, "Disk usage of any member above which the volumes grow."),
        scalingFactor: option(factor(2), {
          description: "Factor by which one expansion multiplies the size. The result is rounded up to a whole Gi.",
          apply: "hot",
          impact: "none",
        }),
      },
    ).prefault({}),
  },
);

export const autoscaling = section(
  {
    title: "Autoscaling",
    description:
      "Scales the number of gateways with the load. Members are not autoscaled: they change only with the spec, one at a time.",
    decides: ["kubernetes"],
    onlyOn: "kubernetes",
  },
  {
    enabled: option(z.boolean().default(false), {
      description: "Scales the gateways with a HorizontalPodAutoscaler (HPA).",
      apply: "hot",
      impact: "none",
    }),
    minGateways: option(z.int().min(0).max(100).default(3), {
      description: "Minimum number of gateways.",
      unit: "nodes",
      apply: "hot",
      impact: "none",
    }),
    maxGateways: option(z.int().min(1).max(100).default(10), {
      description: "Maximum number of gateways.",
      unit: "nodes",
      apply: "hot",
      impact: "none",
    }),
    targetCpuUtilization: utilization(70, "Target CPU utilization of the gateways, relative to their CPU request."),
    targetMemoryUtilization: utilization(
      80,
      "Target memory utilization of the gateways, relative to their memory request.",
    ),
    scaleUp: direction("Scale up", { window: "5m", pods: 2 }).prefault({}),
    scaleDown: direction("Scale down", { window: "5m", pods: 1 }).prefault({}),
    policies: option(z.array(policy).max(32).default([]), {
      description: "Metrics and behavior of the HPA, in addition to the utilization targets, scale_up and scale_down.",
      apply: "hot",
      impact: "none",
    }),
    vertical: vertical.prefault({}),
  },
);
