/** Options for autoscaling. Only gateways scale, because members vote and must change one at a time. */
import { z } from "zod";
import { duration } from "../kit/duration.ts";
import { option, section } from "../kit/option.ts";
import { size } from "../kit/size.ts";
import { cpuQuantity } from "../kit/string-formats.ts";

const percent = () => z.int().min(1).max(100);

const direction = (title: string, values: { window: string; pods: number }) =>
  section(
    { title, description: "Limits how fast the autoscaler adds or removes gateways." },
    {
      stabilization: option(duration({ min: "0s", max: "1h" }).default(values.window), {
        description:
          "Stabilization window: how long the load must call for a scaling step before the autoscaler takes it.",
        apply: "hot",
      }),
      pods: option(z.int().min(1).max(50).default(values.pods), {
        description: "Maximum number of gateways to add or remove in one scaling step.",
        unit: "nodes",
        apply: "hot",
      }),
      period: option(duration({ min: "1s", max: "30m" }).default("60s"), {
        description: "Minimum time between two scaling steps.",
        apply: "hot",
      }),
    },
  );

const policy = section(
  { title: "Scaling policy", description: "A scaling step that is triggered when a metric crosses a threshold." },
  {
    name: option(
      z.string().regex(/^[a-z][a-z0-9_-]{0,62}$/, "a lower-case name: a letter, then up to 62 letters, digits and _ -"),
      {
        description: "Name of the scaling policy.",
        apply: "hot",
        example: "cpu_scaling",
      },
    ),
    metric: option(z.enum(["cpu_utilization", "memory_utilization"]), {
      description: "Metric that triggers the policy, averaged over all gateways.",
      apply: "hot",
      example: "cpu_utilization",
    }),
    threshold: option(percent(), {
      description: "Metric value above which a scale_up policy triggers, or below which a scale_down policy triggers.",
      unit: "percent",
      apply: "hot",
      example: 80,
    }),
    action: option(z.enum(["scale_up", "scale_down"]), {
      description: "Whether the policy adds or removes gateways.",
      apply: "hot",
      example: "scale_up",
    }),
    adjustment: option(z.int().min(1).max(50).default(1), {
      description: "Number of gateways that the policy adds or removes.",
      unit: "nodes",
      apply: "hot",
    }),
    duration: option(duration({ min: "0s", max: "24h" }).default("0s"), {
      description: "How long the metric must stay beyond the threshold before the policy triggers.",
      apply: "hot",
    }),
  },
);

const scalingFactor = (defaultValue: number) =>
  option(z.number().min(1.01).max(10).default(defaultValue), {
    description: "Factor by which one scale-up step increases the resource.",
    planned: true,
    apply: "hot",
  });
const utilization = (defaultValue: number, description: string) =>
  option(percent().default(defaultValue), { description, unit: "percent", apply: "hot" });
const targetUtilization = (defaultValue: number) =>
  option(percent().default(defaultValue), {
    description: "Utilization of the resource request that the vertical autoscaler aims for.",
    unit: "percent",
    apply: "hot",
    planned: true,
  });

const vertical = section(
  {
    title: "Vertical autoscaling",
    description: "Adjusts the CPU, memory and storage of the nodes to their usage.",
  },
  {
    mode: option(z.enum(["off", "recommend", "auto"]).default("off"), {
      description:
        "Mode of vertical autoscaling: `recommend` only publishes recommendations, and `auto` applies them to one node at a time, the leader last.",
      apply: "hot",
    }),
    interval: option(duration({ min: "1m", max: "24h" }).default("5m"), {
      description: "Time between two resource adjustments.",
      apply: "hot",
      planned: true,
    }),
    safetyMargin: option(z.number().min(0).max(1).default(0.2), {
      description: "Fraction that is added to a node's observed usage as headroom.",
      apply: "hot",
      planned: true,
    }),
    cpu: section(
      { title: "CPU autoscaling", description: "Bounds for a node's resource request." },
      {
        min: option(cpuQuantity().default("1"), {
          description: "Minimum that the vertical autoscaler may request for a node.",
          unit: "cores",
          apply: "hot",
        }),
        max: option(cpuQuantity().default("16"), {
          description: "Maximum that the vertical autoscaler may request for a node.",
          unit: "cores",
          apply: "hot",
        }),
        targetUtilization: targetUtilization(70),
        scalingFactor: scalingFactor(1.5),
      },
    ).prefault({}),
    memory: section(
      { title: "Memory autoscaling", description: "Bounds for a node's resource request." },
      {
        min: option(size({ min: "64Mi", max: "16Ti" }).default("4Gi"), {
          description: "Minimum that the vertical autoscaler may request for a node.",
          apply: "hot",
        }),
        max: option(size({ min: "64Mi", max: "16Ti" }).default("64Gi"), {
          description: "Maximum that the vertical autoscaler may request for a node.",
          apply: "hot",
        }),
        targetUtilization: targetUtilization(80),
        scalingFactor: scalingFactor(1.3),
      },
    ).prefault({}),
    storage: section(
      {
        title: "Storage autoscaling",
        description: "Bounds for the size of a node's volume. Volumes can grow but never shrink.",
        planned: true,
      },
      {
        min: option(size({ min: "1Gi", max: "1024Ti" }).default("100Gi"), {
          description: "Minimum that the vertical autoscaler may request for a node.",
          apply: "hot",
        }),
        max: option(size({ min: "1Gi", max: "1024Ti" }).default("10Ti"), {
          description: "Maximum that the vertical autoscaler may request for a node.",
          apply: "hot",
        }),
        growthThreshold: utilization(85, "Disk usage at which the volume is expanded."),
        scalingFactor: scalingFactor(2),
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
    }),
    minGateways: option(z.int().min(0).max(100).default(3), {
      description: "Minimum number of gateways.",
      unit: "nodes",
      apply: "hot",
    }),
    maxGateways: option(z.int().min(1).max(100).default(10), {
      description: "Maximum number of gateways.",
      unit: "nodes",
      apply: "hot",
    }),
    targetCpuUtilization: utilization(70, "Target CPU utilization of the gateways, relative to their CPU request."),
    targetMemoryUtilization: utilization(
      80,
      "Target memory utilization of the gateways, relative to their memory request.",
    ),
    scaleUp: direction("Scale up", { window: "5m", pods: 2 }).prefault({}),
    scaleDown: direction("Scale down", { window: "5m", pods: 1 }).prefault({}),
    policies: option(z.array(policy).max(32).default([]), {
      description:
        "Threshold-based scaling steps in addition to the utilization targets. A Kubernetes HPA uses only the utilization targets, scale_up and scale_down.",
      apply: "hot",
      planned: true,
    }),
    vertical: vertical.prefault({}),
  },
);
