/** The input for rules: metric names, and selectors for the series of one cluster. */
import {
  type ClusterSpec,
  engineOf,
  hasModelServers,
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
import { increaseFromZero, type Matchers, promDuration, select } from "./promql.ts";

type Alerts = ClusterSpec["observability"]["alerts"];

/** The settings that a cluster's rules depend on, derived from its spec or written by hand. */
export interface AlertInput {
  system: SystemName;
  /** The `cluster` label. If omitted, the rules apply to every cluster of the system in one Prometheus. */
  cluster?: string;
  /** Number of voting members in the spec. */
  members: number;
  /** Minimum number of gateway nodes. */
  gateways: number;
  /** The storage engine: etcd run by the nodes, an external etcd, or SQLite in a single node. */
  engine: "managed" | "external" | "embedded";
  thresholds: Alerts["thresholds"];
  objectives: Alerts["objectives"];
  /** Custom alert rules, as in `observability.alerts.rules`. */
  customRules?: Alerts["rules"];
  /** If omitted, there are no alerts for late incremental backups. */
  backups?: BackupTargets;
  /** If omitted, there are no alerts for fault tolerance features. */
  faultTolerance?: FaultToleranceTargets;
  /**
   * For a multi-region cluster, where each region scrapes its own nodes. `here` becomes the `region` label of alerts,
   * because the cluster has the same name in every region.
   */
  regions?: { mode: NonNullable<ClusterSpec["regions"]["mode"]>; here?: string | undefined };
  /** The Prometheus scrape interval, for example `15s`. Rate windows cover at least four samples. */
  scrapeInterval: string;
  /** The supporting services that are scraped. */
  parts: { loadBalancer: boolean; nginxExporter: boolean; nodeExporter: boolean; alertmanager: boolean };
  /** Whether the target deploys model servers with GPUs. */
  modelServerGpus?: boolean;
  /** How the members' volumes should grow. If omitted, no alert advises an expansion. */
  volumeGrowth?: ClusterSpec["autoscaling"]["vertical"]["storage"];
  /** Base URL of the runbooks; `<AlertName>.md` is appended. Defaults to the runbooks in this repository. */
  runbooks?: string;
  /** Dashboard URLs by alert group, used for the `dashboard_url` annotation. */
  dashboards?: Readonly<Partial<Record<string, string>>>;
}

/** Backup targets from the config, as durations. */
export interface BackupTargets {
  /** Maximum lag of incremental backups: several of their intervals. Null if they are disabled. */
  changesAge: string | null;
  /** Maximum age of the state that a drill restores. */
  recoveryPoint: string;
  /** Maximum restore time in a drill: half of the drill's timeout. */
  recoveryTime: string;
}

/** Fault tolerance expectations from the config. */
export interface FaultToleranceTargets {
  /** Features that should be enabled, as values of the `feature` label of `fault_tolerance_enabled`. */
  features: readonly string[];
  /** Minimum confidence for a prediction to count, from 0 to 1. */
  confidence: number;
}

type CompleteInput = AlertInput & Required<Pick<AlertInput, "backups" | "faultTolerance">>;

function withDefaultTargets(input: AlertInput): CompleteInput {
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
  Partial<Pick<ClusterSpec, "backup" | "faultTolerance" | "modelServers" | "regions" | "target">>;

/** Derives the input for a cluster's rules from its spec. */
export function alertInputOf(spec: AlertSpec): AlertInput {
  const { consensus, loadBalancer, monitoring, observability, regions } = spec;
  const { runbookBaseUrl } = observability.alerts;
  const gateways = scalesGateways(spec) ? spec.autoscaling.minGateways : spec.gateways;
  // A region's spec counts only local members. A stretched cluster has at least one in each of three regions.
  const members = regions?.mode === "stretched" ? Math.max(3, spec.members) : spec.members;
  return {
    system: spec.system,
    cluster: spec.name,
    members,
    gateways,
    engine: engineOf(consensus, members, gateways) === "embedded" ? "embedded" : consensus.mode,
    thresholds: observability.alerts.thresholds,
    objectives: observability.alerts.objectives,
    customRules: observability.alerts.rules,
    ...(spec.backup === undefined ? {} : { backups: getBackupTargets(spec.backup, observability.alerts.thresholds) }),
    ...(spec.faultTolerance === undefined ? {} : { faultTolerance: getFaultToleranceTargets(spec.faultTolerance) }),
    ...(regions?.mode === undefined ? {} : { regions: { mode: regions.mode, here: regions.here } }),
    ...(runbookBaseUrl === undefined ? {} : { runbooks: runbookBaseUrl.replace(/\/*$/, "/") }),
    ...(deploysGpus(spec) ? { modelServerGpus: true } : {}),
    ...(growsVolumes(spec) ? { volumeGrowth: spec.autoscaling.vertical.storage } : {}),
    scrapeInterval: monitoring.scrapeInterval,
    parts: {
      loadBalancer: loadBalancer.enabled,
      nginxExporter: loadBalancer.enabled && observability.nginxExporter.enabled,
      nodeExporter: observability.nodeExporter.enabled,
      alertmanager: observability.alertmanager.enabled,
    },
  };
}

function growsVolumes({ autoscaling, target }: AlertSpec): boolean {
  return autoscaling.vertical.mode !== "off" && target?.kind === "kubernetes";
}

function deploysGpus({ system, target, modelServers }: AlertSpec): boolean {
  if (target === undefined || modelServers === undefined) return false;
  const { count, deviceIds } = modelServers.gpus;
  return hasModelServers({ system, target, modelServers }) && count + deviceIds.length > 0;
}

/** Allowed lag of incremental backups, in intervals and at least in ms. A single failed attempt should not alert. */
const backupLateness = { intervals: 5, atLeast: 600_000 } as const;

function getBackupTargets({ delta, drill }: ClusterSpec["backup"], { backupAge }: Alerts["thresholds"]): BackupTargets {
  const maxLag = Math.max(backupLateness.intervals * parseDuration(delta.interval), backupLateness.atLeast);
  const changesAge = delta.enabled ? promDuration(maxLag) : null;
  return {
    changesAge,
    recoveryPoint: changesAge ?? backupAge,
    recoveryTime: promDuration(parseDuration(drill.timeout) / 2),
  };
}

function getFaultToleranceTargets(faultTolerance: ClusterSpec["faultTolerance"]): FaultToleranceTargets {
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

export interface RuleContext {
  input: CompleteInput;
  metrics: SystemMetrics;
  workload: WorkloadName;
  /** Matchers for the cluster, included in every selector. */
  cluster: Matchers;
  /** Selects a series exported by the nodes; with a window, a range vector. */
  node: (metric: string, matchers?: Matchers, window?: string) => string;
  /** Returns the increase of a counter exported by the nodes. A series that started within the window counts from 0. */
  nodeIncrease: (metric: string, matchers: Matchers, window: string) => string;
  /** Selects a series exported by a supporting service. */
  service: (job: keyof typeof jobs, metric: string, matchers?: Matchers, window?: string) => string;
  /** Selects a recorded series. */
  recorded: (name: string) => string;
  /** Returns a rate window that is at least the given length and covers four samples. */
  window: (atLeast: string) => string;
}

export function createRuleContext(input: AlertInput): RuleContext {
  const cluster: Matchers = { cluster: input.cluster };
  const nodes: Matchers = { ...cluster, job: nodeJobs[input.system] };
  const minWindow = 4 * parseDuration(input.scrapeInterval);
  return {
    input: withDefaultTargets(input),
    metrics: metricsOf(input.system),
    workload: systems[input.system].workload,
    cluster,
    node: (metric, matchers, window) => select(metric, { ...nodes, ...matchers }, window),
    nodeIncrease: (metric, matchers, window) => increaseFromZero(metric, { ...nodes, ...matchers }, window),
    service: (job, metric, matchers, window) => select(metric, { ...cluster, job: jobs[job], ...matchers }, window),
    recorded: (name) => select(name, cluster),
    window: (atLeast) => promDuration(Math.max(parseDuration(atLeast), minWindow)),
  };
}
