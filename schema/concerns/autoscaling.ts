/** Options for autoscaling. Only gateways scale, because members vote and must change one at a time. */
import { z } from "zod";
import { duration } from "../kit/duration.ts";
import { option, section } from "../kit/option.ts";
import { size } from "../kit/size.ts";
import { cpuQuantity } from "../kit/string-formats.ts";

const percent = () => z.int().min(1).max(100);

const direction = (title: string, values: { window: string; pods: number }) =>
  section(
    { title, description: "How fast gateways are added or taken away." },
    {
      stabilization: option(duration({ min: "0s", max: "1h" }).default(values.window), {
        description: "How long the need must last before a step.",
        apply: "hot",
      }),
      pods: option(z.int().min(1).max(50).default(values.pods), {
        description: "Gateways in one step.",
        unit: "nodes",
        apply: "hot",
      }),
      period: option(duration({ min: "1s", max: "30m" }).default("60s"), {
        description: "Time between two steps.",
        apply: "hot",
      }),
    },
  );

const policy = section(
  { title: "Scaling policy", description: "A step that is taken when a threshold is passed." },
  {
    name: option(
      z.string().regex(/^[a-z][a-z0-9_-]{0,62}$/, "a lower-case name: a letter, then up to 62 letters, digits and _ -"),
      {
        description: "Name of the policy.",
        apply: "hot",
        example: "cpu_scaling",
      },
    ),
    metric: option(z.enum(["cpu_utilization", "memory_utilization"]), {
      description: "What is measured, as the mean of all gateways.",
      apply: "hot",
      example: "cpu_utilization",
    }),
    threshold: option(percent(), {
      description: "Value above which (scale_up) or below which (scale_down) the step is taken.",
      unit: "percent",
      apply: "hot",
      example: 80,
    }),
    action: option(z.enum(["scale_up", "scale_down"]), {
      description: "Direction of the step.",
      apply: "hot",
      example: "scale_up",
    }),
    adjustment: option(z.int().min(1).max(50).default(1), {
      description: "Gateways added or taken away; the direction is that of the action.",
      unit: "nodes",
      apply: "hot",
    }),
    duration: option(duration({ min: "0s", max: "24h" }).default("0s"), {
      description: "How long the threshold must be passed.",
      apply: "hot",
    }),
  },
);

const scalingFactor = (defaultValue: number) =>
  option(z.number().min(1.01).max(10).default(defaultValue), {
    description: "Factor of one step up.",
    planned: true,
    apply: "hot",
  });
const utilization = (defaultValue: number, description: string) =>
  option(percent().default(defaultValue), { description, unit: "percent", apply: "hot" });
const targetUtilization = (defaultValue: number) =>
  option(percent().default(defaultValue), {
    description: "Use that the request is fitted to.",
    unit: "percent",
    apply: "hot",
    planned: true,
  });

const vertical = section(
  {
    title: "Vertical autoscaling",
    description: "Fits CPU, memory and storage of the nodes to their use.",
  },
  {
    mode: option(z.enum(["off", "recommend", "auto"]).default("off"), {
      description: "Nothing; only recommends; or applies, one node at a time, the leader last.",
      apply: "hot",
    }),
    interval: option(duration({ min: "1m", max: "24h" }).default("5m"), {
      description: "Time between two adjustments.",
      apply: "hot",
      planned: true,
    }),
    safetyMargin: option(z.number().min(0).max(1).default(0.2), {
      description: "Share that is added to what a node was seen to need.",
      apply: "hot",
      planned: true,
    }),
    cpu: section(
      { title: "CPU of a node", description: "Bounds of its request." },
      {
        min: option(cpuQuantity().default("1"), {
          description: "At least.",
          unit: "cores",
          apply: "hot",
        }),
        max: option(cpuQuantity().default("16"), {
          description: "At most.",
          unit: "cores",
          apply: "hot",
        }),
        targetUtilization: targetUtilization(70),
        scalingFactor: scalingFactor(1.5),
      },
    ).prefault({}),
    memory: section(
      { title: "Memory of a node", description: "Bounds of its request." },
      {
        min: option(size({ min: "64Mi", max: "16Ti" }).default("4Gi"), {
          description: "At least.",
          apply: "hot",
        }),
        max: option(size({ min: "64Mi", max: "16Ti" }).default("64Gi"), {
          description: "At most.",
          apply: "hot",
        }),
        targetUtilization: targetUtilization(80),
        scalingFactor: scalingFactor(1.3),
      },
    ).prefault({}),
    storage: section(
      {
        title: "Storage of a node",
        description: "Bounds of its volume. A volume grows, it never shrinks.",
        planned: true,
      },
      {
        min: option(size({ min: "1Gi", max: "1024Ti" }).default("100Gi"), {
          description: "At least.",
          apply: "hot",
        }),
        max: option(size({ min: "1Gi", max: "1024Ti" }).default("10Ti"), {
          description: "At most.",
          apply: "hot",
        }),
        growthThreshold: utilization(85, "Use from which the volume grows."),
        scalingFactor: scalingFactor(2),
      },
    ).prefault({}),
  },
);

export const autoscaling = section(
  {
    title: "Autoscaling",
    description: "Adds and takes away gateways by load. Members change only by the spec, one at a time.",
    decides: ["kubernetes"],
    onlyOn: "kubernetes",
  },
  {
    enabled: option(z.boolean().default(false), {
      description: "Scales gateways by load.",
      apply: "hot",
    }),
    minGateways: option(z.int().min(0).max(100).default(3), {
      description: "Gateways at least.",
      unit: "nodes",
      apply: "hot",
    }),
    maxGateways: option(z.int().min(1).max(100).default(10), {
      description: "Gateways at most.",
      unit: "nodes",
      apply: "hot",
    }),
    targetCpuUtilization: utilization(70, "CPU use, of what is requested, that the number of gateways is fitted to."),
    targetMemoryUtilization: utilization(
      80,
      "Memory use, of what is requested, that the number of gateways is fitted to.",
    ),
    scaleUp: direction("Scale up", { window: "5m", pods: 2 }).prefault({}),
    scaleDown: direction("Scale down", { window: "5m", pods: 1 }).prefault({}),
    policies: option(z.array(policy).max(32).default([]), {
      description:
        "Steps beside the targets, for targets that know them. A Kubernetes HPA takes the targets and the steps above alone.",
      apply: "hot",
      planned: true,
    }),
    vertical: vertical.prefault({}),
  },
);
