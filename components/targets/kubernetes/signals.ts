/**
 * The nodes' own autoscaling signals. Prometheus records them, and the user's prometheus-adapter serves them to the HPA with
 * one rule for all clusters (docs/autoscaling.md). Pure.
 */
import { promDuration, type RuleGroup, select } from "@quorumkit/alerts";
import { type ClusterSpec, metricsOf, nodeJobs, parseDuration, scalesGateways, systems } from "@quorumkit/schema";
import { getScalingTargets, isSignal, type ScalingSignal } from "@quorumkit/schema/internal/scaling-policies.ts";
import { getWorkload } from "@quorumkit/schema/internal/workloads.ts";
import { getNamespace, objectName } from "../../plan/kubernetes-names.ts";
import type { Layout } from "./object.ts";

/** Returns the signals that the gateways scale on. */
export function listSignals(spec: ClusterSpec): ScalingSignal[] {
  return scalesGateways(spec) ? [...getScalingTargets(spec.autoscaling).keys()].filter(isSignal) : [];
}

/** Returns a signal's name in the external metrics API. */
export function externalMetricName(signal: ScalingSignal): string {
  return `quorumkit_${signal}`;
}

/** The gauges are momentary values, so this many samples are averaged. */
const averagedSamples = 4;

/** Plans a recording rule for each signal. It records the total, which the HPA divides by the number of gateways. */
export function planSignalRules(layout: Layout): RuleGroup[] {
  const { spec } = layout;
  const intervalMs = parseDuration(spec.monitoring.scrapeInterval);
  const interval = promDuration(intervalMs);
  const rules = listSignals(spec).map((signal) => ({
    record: `quorumkit:autoscaling:${signal}`,
    expression: `avg_over_time(${totalOf(layout, signal)}[${promDuration(averagedSamples * intervalMs)}:${interval}])`,
    // The adapter selects by the HPA's namespace, and the HPA by cluster.
    labels: { namespace: getNamespace(spec), cluster: spec.name },
  }));
  return rules.length === 0 ? [] : [{ name: "quorumkit-autoscaling", interval, rules }];
}

function totalOf({ spec, monitoring }: Layout, signal: ScalingSignal): string {
  // A shared Prometheus may scrape clusters of the same name in several namespaces.
  const namespace = monitoring === "operator" ? getNamespace(spec) : undefined;
  const nodes = { cluster: spec.name, job: nodeJobs[spec.system], namespace };
  if (signal === "requests_in_flight") {
    const instance = { matches: `${objectName(spec, "gateway")}-[0-9]+` };
    return `sum(${select(metricsOf(spec.system).node.requestsInFlight, { ...nodes, instance })})`;
  }
  const { queue } = getWorkload(spec.system);
  if (queue === undefined) throw new Error(`system ${spec.system} has no queue`);
  const depth = select(`${systems[spec.system].metricPrefix}${queue.metric.name}`, { ...nodes, ...queue.labels });
  return `${queue.scope === "cluster" ? "max" : "sum"}(${depth})`;
}
