/** The gateways: stateless, non-voting nodes that can scale with load. Pure. */
import type { types } from "@pulumi/kubernetes";
import {
  getScalingBehavior,
  getScalingTargets,
  isSignal,
  type ScalingMetric,
  type ScalingPolicy,
} from "@quorumkit/schema/internal/scaling-policies.ts";
import { headlessName, objectName, selectorLabels } from "../../../plan/kubernetes-names.ts";
import { planObject, getNodesByRole, toQuantity } from "../common.ts";
import type { Layout, PlannedObject } from "../object.ts";
import { externalMetricName } from "../signals.ts";
import { podDependencies, nodeSet } from "./members.ts";
import { podTemplate } from "./pod.ts";
import { dataVolume } from "./volumes.ts";

/** Plans the gateways' StatefulSet, disruption budget and autoscaler. Returns nothing if there can be no gateways. */
export function planGateways(layout: Layout): PlannedObject[] {
  const { spec } = layout;
  const [first] = getNodesByRole(layout, "gateway");
  if (first === undefined) return [];
  // Pod names must match the gateway ids in the plan.
  const head = { name: objectName(spec, "gateway"), component: "gateway" } as const;
  const selector = { matchLabels: selectorLabels(spec, "gateway") };
  const data = { name: dataVolume, emptyDir: { sizeLimit: toQuantity(spec.resources.requests.storage) } };
  // Gateways hold no data, so an unready one can always be evicted.
  const budget = {
    maxUnavailable: 1,
    selector,
    unhealthyPodEvictionPolicy: "AlwaysAllow",
  } satisfies types.input.policy.v1.PodDisruptionBudgetSpec;
  const statefulSet = {
    serviceName: headlessName(spec),
    // With autoscaling, a replica count here would reset the scale on every apply.
    ...(spec.autoscaling.enabled ? {} : { replicas: spec.gateways }),
    ...nodeSet,
    selector,
    template: podTemplate(layout, first, [data]),
  } satisfies types.input.apps.v1.StatefulSetSpec;
  const after = [...podDependencies(layout), "nodes-headless"];
  const autoscaler = {
    ...head,
    key: "gateways-scaling",
    kind: "HorizontalPodAutoscaler",
    after: ["gateways"],
  } as const;
  return [
    planObject(layout, { ...head, key: "gateways-disruption", kind: "PodDisruptionBudget" }, { spec: budget }),
    planObject(layout, { ...head, key: "gateways", kind: "StatefulSet", after }, { spec: statefulSet }),
    ...(spec.autoscaling.enabled ? [planObject(layout, autoscaler, { spec: scaling(layout, head.name) })] : []),
  ];
}

/** Scales only gateways. The spec determines the members. */
function scaling({ spec }: Layout, name: string) {
  const { autoscaling } = spec;
  const toMetric = ([metric, target]: [ScalingMetric, number]) =>
    isSignal(metric)
      ? {
          type: "External",
          external: {
            metric: { name: externalMetricName(metric), selector: { matchLabels: { cluster: spec.name } } },
            target: { type: "AverageValue", averageValue: toCanonicalQuantity(target) },
          },
        }
      : {
          type: "Resource",
          resource: {
            name: metric === "cpu_utilization" ? "cpu" : "memory",
            target: { type: "Utilization", averageUtilization: target },
          },
        };
  const rules = (action: ScalingPolicy["action"]) => {
    const { pods, periodMs, windowMs } = getScalingBehavior(autoscaling, action);
    return {
      stabilizationWindowSeconds: Math.ceil(windowMs / 1_000),
      policies: [{ type: "Pods", value: pods, periodSeconds: Math.ceil(periodMs / 1_000) }],
    };
  };
  return {
    scaleTargetRef: { apiVersion: "apps/v1", kind: "StatefulSet", name },
    minReplicas: autoscaling.minGateways,
    maxReplicas: autoscaling.maxGateways,
    metrics: [...getScalingTargets(autoscaling)].map(toMetric),
    behavior: { scaleUp: rules("scale_up"), scaleDown: rules("scale_down") },
  } satisfies types.input.autoscaling.v2.HorizontalPodAutoscalerSpec;
}

/** The API server stores 1000 as `1k`, so any other spelling would differ from the live object. */
function toCanonicalQuantity(count: number): string {
  return String(count)
    .replace(/000000$/, "M")
    .replace(/000$/, "k");
}
