/**
 * The registry of all metrics of nodes, engines, the load balancer and the exporters. The runtime can emit, and rules and
 * panels can use, only registered metrics.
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

/** Prometheus names by declaration key. */
export type MetricNames<Definitions> = { readonly [Key in keyof Definitions]: string };

/** The metric names available to a system's rules and panels, by group. */
export interface SystemMetrics extends WorkloadMetricNames {
  node: MetricNames<typeof nodeMetrics>;
  p2p: MetricNames<typeof p2pMetrics>;
  engine: MetricNames<typeof engineMetrics>;
  process: MetricNames<typeof processMetrics>;
  loadBalancer: MetricNames<typeof loadBalancerMetrics>;
  exporter: MetricNames<typeof exporterMetrics>;
}

/**
 * Returns the Prometheus names of a system's metrics: `metricsOf("coordinator").node.quorumOk` is
 * `coordinator_cluster_quorum_ok`.
 */
export function metricsOf(system: SystemName): SystemMetrics {
  const { metricPrefix } = systems[system];
  return {
    node: withPrefix(nodeMetrics, metricPrefix),
    p2p: withPrefix(p2pMetrics, metricPrefix),
    ...(Object.fromEntries(
      workloads.map(({ name, metrics }) => [name, withPrefix(metrics, metricPrefix)]),
    ) as WorkloadMetricNames),
    engine: withPrefix(engineMetrics, ""),
    process: withPrefix(processMetrics, ""),
    loadBalancer: withPrefix(loadBalancerMetrics, ""),
    exporter: withPrefix(exporterMetrics, ""),
  };
}

/** A metric's Prometheus name and declaration. */
export interface RegisteredMetric {
  name: string;
  definition: MetricDefinition;
  /** The program that exports it. */
  from: "node" | "load-balancer" | "exporter";
}

/** Lists all metrics of a system's cluster, including those of its workload. */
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

/** The Prometheus job name for each system's nodes. */
export const nodeJobs: Readonly<Record<SystemName, string>> = mapSystems(({ system }) => system.job);

/** The Prometheus job names of the supporting services. */
export const jobs = {
  loadBalancer: "load-balancer",
  nginx: "nginx",
  nodeExporter: "node-exporter",
  prometheus: "prometheus",
  alertmanager: "alertmanager",
} as const;

function withPrefix<const Definitions extends Readonly<Record<string, MetricDefinition>>>(
  definitions: Definitions,
  prefix: string,
): MetricNames<Definitions> {
  return Object.fromEntries(
    Object.entries(definitions).map(([key, { name }]) => [key, `${prefix}${name}`]),
  ) as MetricNames<Definitions>;
}
