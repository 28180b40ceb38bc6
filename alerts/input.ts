/** What rules are written with: the names of metrics, and selectors that find those of one cluster. */
import {
  type ClusterSpec,
  engineOf,
  jobs,
  metricsOf,
  nodeJobs,
  parseDuration,
  scalesGateways,
  type SystemMetrics,
  type SystemName,
  systems,
} from "@quorumkit/schema";
import type { WorkloadName } from "@quorumkit/schema/internal/workloads.ts";
import { type Matchers, promDuration, select } from "./promql.ts";

type Alerts = ClusterSpec["observability"]["alerts"];

/** What the rules of a cluster depend on: part of its spec, or written by hand. */
export interface AlertInput {
  system: SystemName;
  /** Label `cluster` of its series. Without it the rules hold for every cluster of the system in one Prometheus. */
  cluster?: string;
  /** Nodes that vote, as the spec has them. */
  members: number;
  /** Nodes beside them that are always there. */
  gateways: number;
  /** The store beneath: an etcd that the nodes run, one that is run elsewhere, or SQLite in a lone node. */
  engine: "managed" | "external" | "embedded";
  thresholds: Alerts["thresholds"];
  objectives: Alerts["objectives"];
  /** Without them there are no alerts for changes that are backed up late. */
  backups?: BackupPromises;
  /** Without them there are no alerts for parts of fault tolerance. */
  faultTolerance?: FaultTolerancePromises;
  /**
   * Of a cluster over several regions, each of which collects from its own nodes. `here` becomes the label `region` of
   * alerts, since the cluster has one name everywhere.
   */
  regions?: { mode: NonNullable<ClusterSpec["regions"]["mode"]>; here?: string | undefined };
  /** How often Prometheus collects the metrics, for example `15s`: windows of rates hold at least four values. */
  scrapeInterval: string;
  /** What stands around the nodes and is collected from. */
  parts: { loadBalancer: boolean; nginxExporter: boolean; nodeExporter: boolean; alertmanager: boolean };
  /** Start of the addresses of runbooks, to which `<AlertName>.md` is added. Default: those of this repository. */
  runbooks?: string;
  /** Addresses of dashboards by group of alerts; an alert of such a group has it as `dashboard_url`. */
  dashboards?: Readonly<Partial<Record<string, string>>>;
}

/** What the config promises about backups, as durations. */
export interface BackupPromises {
  /** How far behind the backed-up changes may be: some intervals of them. Null where changes aren't backed up. */
  changesAge: string | null;
  /** How old the state may be that a drill gives back. */
  recoveryPoint: string;
  /** How long a restore may take in a drill: half of the time after which it would have failed. */
  recoveryTime: string;
}

/** What the config promises about fault tolerance. */
export interface FaultTolerancePromises {
  /** Parts that are to be on, as label `feature` of `fault_tolerance_enabled` has them. */
  features: readonly string[];
  /** Confidence from which on a prediction counts, 0 to 1. */
  confidence: number;
}

/** An input with its promises. */
type CompleteInput = AlertInput & Required<Pick<AlertInput, "backups" | "faultTolerance">>;

/** An input that promises nothing of its own gets what holds for every cluster. */
function withPromises(input: AlertInput): CompleteInput {
  return {
    backups: { changesAge: null, recoveryPoint: input.thresholds.backupAge, recoveryTime: "15m" },
    faultTolerance: { features: [], confidence: 1 },
    ...input,
  };
}

/** The parts of a cluster's spec that its rules depend on. */
export type AlertSpec = Pick<
  ClusterSpec,
  | "name"
  | "system"
  | "members"
  | "gateways"
  | "autoscaling"
  | "consensus"
  | "loadBalancer"
  | "monitoring"
  | "observability"
> &
  Partial<Pick<ClusterSpec, "backup" | "faultTolerance" | "regions" | "target">>;

/** What the rules of a cluster depend on, taken out of its spec. */
export function alertInputOf(spec: AlertSpec): AlertInput {
  const { consensus, loadBalancer, monitoring, observability, regions } = spec;
  const gateways = scalesGateways(spec) ? spec.autoscaling.minGateways : spec.gateways;
  // The spec of a region has the members that stand there; a stretched cluster has one in each of three at least.
  const members = regions?.mode === "stretched" ? Math.max(3, spec.members) : spec.members;
  return {
    system: spec.system,
    cluster: spec.name,
    members,
    gateways,
    engine: engineOf(consensus, members, gateways) === "embedded" ? "embedded" : consensus.mode,
    thresholds: observability.alerts.thresholds,
    objectives: observability.alerts.objectives,
    ...(spec.backup === undefined ? {} : { backups: backupPromises(spec.backup, observability.alerts.thresholds) }),
    ...(spec.faultTolerance === undefined ? {} : { faultTolerance: faultTolerancePromises(spec.faultTolerance) }),
    ...(regions?.mode === undefined ? {} : { regions: { mode: regions.mode, here: regions.here } }),
    scrapeInterval: monitoring.scrapeInterval,
    parts: {
      loadBalancer: loadBalancer.enabled,
      nginxExporter: loadBalancer.enabled && observability.nginxExporter.enabled,
      nodeExporter: observability.nodeExporter.enabled,
      alertmanager: observability.alertmanager.enabled,
    },
  };
}

/** Intervals by which changes may be late, and the least time: a try that fails once is nothing to tell. */
const late = { intervals: 5, atLeast: 600_000 } as const;

function backupPromises({ delta, drill }: ClusterSpec["backup"], { backupAge }: Alerts["thresholds"]): BackupPromises {
  const behind = Math.max(late.intervals * parseDuration(delta.interval), late.atLeast);
  const changesAge = delta.enabled ? promDuration(behind) : null;
  return {
    changesAge,
    recoveryPoint: changesAge ?? backupAge,
    recoveryTime: promDuration(parseDuration(drill.timeout) / 2),
  };
}

function faultTolerancePromises(faultTolerance: ClusterSpec["faultTolerance"]): FaultTolerancePromises {
  const parts = {
    circuit_breaker: faultTolerance.circuitBreakerEnabled,
    predictive_detection: faultTolerance.predictiveDetection.enabled,
    self_healing: faultTolerance.selfHealing.enabled,
    redundancy: faultTolerance.redundancy.enabled,
    performance_tracking: faultTolerance.performanceTracking.enabled,
    config_adaptation: faultTolerance.configAdaptation.enabled,
  };
  return {
    features: faultTolerance.enabled ? Object.entries(parts).flatMap(([name, on]) => (on ? [name] : [])) : [],
    confidence: faultTolerance.predictiveDetection.confidenceThreshold,
  };
}

/** What rules are written with. */
export interface RuleContext {
  input: CompleteInput;
  metrics: SystemMetrics;
  workload: WorkloadName;
  /** Matchers that every selector has: those of the cluster. */
  cluster: Matchers;
  /** A series that nodes give; with a window, its values within that. */
  node: (metric: string, matchers?: Matchers, window?: string) => string;
  /** A series of what stands around the nodes. */
  around: (job: keyof typeof jobs, metric: string, matchers?: Matchers, window?: string) => string;
  /** A series that a recording rule keeps. */
  recorded: (name: string) => string;
  /** A window for rates: as long as is asked for, and long enough for four values. */
  window: (atLeast: string) => string;
}

/** Makes the context of a cluster's rules. */
export function ruleContext(input: AlertInput): RuleContext {
  const cluster: Matchers = { cluster: input.cluster };
  const smallest = 4 * parseDuration(input.scrapeInterval);
  return {
    input: withPromises(input),
    metrics: metricsOf(input.system),
    workload: systems[input.system].workload,
    cluster,
    node: (metric, matchers, window) =>
      select(metric, { ...cluster, job: nodeJobs[input.system], ...matchers }, window),
    around: (job, metric, matchers, window) => select(metric, { ...cluster, job: jobs[job], ...matchers }, window),
    recorded: (name) => select(name, cluster),
    window: (atLeast) => promDuration(Math.max(parseDuration(atLeast), smallest)),
  };
}
