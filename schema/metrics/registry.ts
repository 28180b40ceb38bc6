/**
 * The one registry of metrics: what a node, its engine, the load balancer and the exporters around them emit. The runtime
 * can only emit what stands here, rules and panels can only name it.
 */
import { mapSystems, systems } from "../presets/systems.ts";
import { getWorkload, type RegisteredWorkload, type SystemName, workloads } from "../workloads/index.ts";
import type { MetricDefinition } from "./definition.ts";
import { engineMetrics } from "./engine.ts";
import { exporterMetrics } from "./exporters.ts";
import { loadBalancerMetrics } from "./load-balancer.ts";
import { nodeMetrics } from "./node.ts";
import { p2pMetrics } from "./p2p.ts";
import { processMetrics } from "./process.ts";

type WorkloadMetrics = { readonly [Each in RegisteredWorkload as Each["name"]]: Each["metrics"] };

type WorkloadMetricNames = { [Name in keyof WorkloadMetrics]: MetricNames<WorkloadMetrics[Name]> };

/** The metrics of each workload. */
export const workloadMetrics = Object.fromEntries(
  workloads.map(({ name, metrics }) => [name, metrics]),
) as WorkloadMetrics;

/** Names in Prometheus, by the keys of the declarations. */
export type MetricNames<Definitions> = { readonly [Key in keyof Definitions]: string };

/** Every name that rules and panels of a system may use, in groups. */
export interface SystemMetrics extends WorkloadMetricNames {
  node: MetricNames<typeof nodeMetrics>;
  p2p: MetricNames<typeof p2pMetrics>;
  engine: MetricNames<typeof engineMetrics>;
  process: MetricNames<typeof processMetrics>;
  loadBalancer: MetricNames<typeof loadBalancerMetrics>;
  exporter: MetricNames<typeof exporterMetrics>;
}

/** The names in Prometheus of a system's metrics: `metricsOf("coordinator").node.quorumOk` is `coordinator_cluster_quorum_ok`. */
export function metricsOf(system: SystemName): SystemMetrics {
  const { metricPrefix } = systems[system];
  return {
    node: named(nodeMetrics, metricPrefix),
    p2p: named(p2pMetrics, metricPrefix),
    ...(Object.fromEntries(
      workloads.map(({ name, metrics }) => [name, named(metrics, metricPrefix)]),
    ) as WorkloadMetricNames),
    engine: named(engineMetrics, ""),
    process: named(processMetrics, ""),
    loadBalancer: named(loadBalancerMetrics, ""),
    exporter: named(exporterMetrics, ""),
  };
}

/** A metric that a cluster of a system has: its name in Prometheus and its declaration. */
export interface RegisteredMetric {
  name: string;
  definition: MetricDefinition;
  /** Which of the programs gives it. */
  from: "node" | "load-balancer" | "exporter";
}

/** Every metric that a cluster of a system has, with those of its own workload. */
export function listMetrics(system: SystemName): RegisteredMetric[] {
  const { metricPrefix } = systems[system];
  const { metrics, standardMetrics = {} } = getWorkload(system);
  const list = (
    definitions: Readonly<Record<string, MetricDefinition>>,
    prefix: string,
    from: RegisteredMetric["from"],
  ): RegisteredMetric[] =>
    Object.values(definitions).map((definition) => ({ name: `${prefix}${definition.name}`, definition, from }));
  return [
    ...list(nodeMetrics, metricPrefix, "node"),
    ...list(p2pMetrics, metricPrefix, "node"),
    ...list(metrics, metricPrefix, "node"),
    ...list(standardMetrics, "", "node"),
    ...list(engineMetrics, "", "node"),
    ...list(processMetrics, "", "node"),
    ...list(loadBalancerMetrics, "", "load-balancer"),
    ...list(exporterMetrics, "", "exporter"),
  ];
}

/** The name of the job under which Prometheus collects from the nodes of a system. */
export const nodeJobs: Readonly<Record<SystemName, string>> = mapSystems(({ system }) => system.job);

/** The names of the jobs of everything around the nodes. */
export const jobs = {
  loadBalancer: "load-balancer",
  nginx: "nginx",
  nodeExporter: "node-exporter",
  prometheus: "prometheus",
  alertmanager: "alertmanager",
} as const;

function named<const Definitions extends Readonly<Record<string, MetricDefinition>>>(
  definitions: Definitions,
  prefix: string,
): MetricNames<Definitions> {
  return Object.fromEntries(
    Object.entries(definitions).map(([key, { name }]) => [key, `${prefix}${name}`]),
  ) as MetricNames<Definitions>;
}
