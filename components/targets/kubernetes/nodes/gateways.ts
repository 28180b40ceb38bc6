/** The gateways: stateless, non-voting nodes that can scale with load. Pure. */
import type { types } from "@pulumi/kubernetes";
import { headlessName, objectName, selectorLabels } from "../../../plan/kubernetes-names.ts";
import { planObject, getNodesByRole, toQuantity, toSeconds } from "../common.ts";
import type { Layout, PlannedObject } from "../object.ts";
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
  const { minGateways, maxGateways, targetCpuUtilization, targetMemoryUtilization, scaleUp, scaleDown } =
    spec.autoscaling;
  const target = (resource: string, averageUtilization: number) => ({
    type: "Resource",
    resource: { name: resource, target: { type: "Utilization", averageUtilization } },
  });
  const rules = ({ stabilization, pods, period }: typeof scaleUp) => ({
    stabilizationWindowSeconds: toSeconds(stabilization),
    policies: [{ type: "Pods", value: pods, periodSeconds: toSeconds(period) }],
  });
  return {
    scaleTargetRef: { apiVersion: "apps/v1", kind: "StatefulSet", name },
    minReplicas: minGateways,
    maxReplicas: maxGateways,
    metrics: [target("cpu", targetCpuUtilization), target("memory", targetMemoryUtilization)],
    behavior: { scaleUp: rules(scaleUp), scaleDown: rules(scaleDown) },
  } satisfies types.input.autoscaling.v2.HorizontalPodAutoscalerSpec;
}
