/** The typed model of a quorumkit cluster. */
export {
  type ClusterSpec,
  type ClusterSpecInput,
  clusterSpecModel,
  clusterSpecSchema,
  defaultsOf,
  readClusterArgs,
  readClusterSpec,
  scalesGateways,
  withPresets,
} from "./cluster-spec.ts";
export {
  implicitDefaults,
  /** @deprecated Use `implicitDefaults`. */
  implicitDefaults as chosenValues,
  engineOfNode,
  p2pRuns,
  quotaOf,
  usesP2p,
} from "./implicit-values.ts";
export {
  configChecksum,
  type NodeConfig,
  nodeConfigModel,
  nodeConfigSchema,
  readNodeConfig,
  restartChecksum,
} from "./node-config.ts";
export { importConfig, type ImportOptions } from "./import/import-config.ts";
export { type ImportLine, type ImportReport, reportImport } from "./import/report.ts";
export type {
  ImportResult,
  /** @deprecated Use `ImportResult`. */
  ImportResult as Imported,
  ImportFormat,
  ImportNote,
  ImportProblem,
} from "./import/types.ts";
export { failoverTimesOf, inSeconds } from "./failover.ts";
export { hostAndPortPattern, hostPattern } from "./kit/address.ts";
export { canonicalJson, checksumOf } from "./kit/canonical.ts";
export { type Change, listChanges, strongestApply, withoutHotOptions, withoutSecrets } from "./kit/changes.ts";
export { formatDuration, parseDuration } from "./kit/duration.ts";
export {
  describeJsonSyntaxError,
  /** @deprecated Use `describeJsonSyntaxError`. */
  describeJsonSyntaxError as describeJsonFault,
} from "./kit/json-syntax-error.ts";
export { type LocatedDocument, readLocated } from "./kit/locate.ts";
export { decodeText, dialectOf, type Location, type SyntaxProblem } from "./kit/read-yaml.ts";
export { valueAt } from "./kit/problems.ts";
export { documentText, writeYaml } from "./kit/write-yaml.ts";
export { fromPulumiTime } from "./kit/yaml-scalars.ts";
export {
  withoutRetiredDefaults,
  /** @deprecated Use `withoutRetiredDefaults`. */
  withoutRetiredDefaults as withoutPlannedDefaults,
} from "./kit/inactive-options.ts";
export { isMap, layer, mapAt, without } from "./kit/maps.ts";
export { camelCase, fromWire, snakeCase, toWire, wirePath } from "./kit/naming.ts";
export { defaultTlsPort, tlsPortOf } from "./concerns/api.ts";
export { defaultMinimumBackups } from "./concerns/backup.ts";
export { backupConflict, restoreFailure } from "./concerns/restore.ts";
export { defaultEnginePorts, engineOf } from "./concerns/consensus.ts";
export { isLoopback } from "./concerns/loopback.ts";
export {
  commonHostOf,
  minStopDelaySeconds,
  /** @deprecated Use `minStopDelaySeconds`. */
  minStopDelaySeconds as leastStopSeconds,
  stopPhasesSeconds,
} from "./concerns/kubernetes.ts";
export { listenPort } from "./concerns/p2p.ts";
export {
  getInitialPrimary,
  /** @deprecated Use `getInitialPrimary`. */
  getInitialPrimary as firstPrimaryOf,
  type Region,
  regionChecks,
  regionsWithData,
  roundTripBetween,
  failoverDelayMilliseconds,
  /** @deprecated Use `failoverDelayMilliseconds`. */
  failoverDelayMilliseconds as takeOverMilliseconds,
  type Timing,
  timingOf,
  votersOf,
  witnessesOf,
} from "./regions.ts";
export { type Apply, applyOrder, type OptionDetails } from "./kit/option.ts";
export { listPaths } from "./kit/paths.ts";
export { describeProblem, hidden, nearest, type Problem, show } from "./kit/problems.ts";
export { shellQuote } from "./kit/shell.ts";
export { parseSize } from "./kit/size.ts";
export { coresOf, isTime } from "./kit/string-formats.ts";
export { type Model, validate, validateWire, type Validation } from "./kit/validate.ts";
export {
  defaultOf,
  findDetails,
  listOptions,
  listSections,
  type OptionNode,
  rangeOf,
  schemaAt,
  typeOf,
} from "./kit/walk.ts";
export {
  clientTlsOf,
  type NetworkExposure,
  /** @deprecated Use `NetworkExposure`. */
  type NetworkExposure as Reach,
  getNetworkExposure,
  /** @deprecated Use `getNetworkExposure`. */
  getNetworkExposure as reachOf,
} from "./reach.ts";
export { hasCredential } from "./rules/security.ts";
export { environmentNames, environmentPresets } from "./presets/environments.ts";
export { sizeNames, sizePresets } from "./presets/sizes.ts";
export { isSystemName, type SystemName, systemNames, systemPresets, systems } from "./presets/systems.ts";
export { commitSeconds, type MetricDefinition, requestSeconds } from "./metrics/definition.ts";
export { engineMetrics } from "./metrics/engine.ts";
export { exporterMetrics } from "./metrics/exporters.ts";
export { hasModelServers } from "./workloads/inference/model-servers.ts";
export { genAiMetrics, inferenceMetrics } from "./workloads/inference/metrics.ts";
export { loadBalancerMetrics } from "./metrics/load-balancer.ts";
export { nodeMetrics } from "./metrics/node.ts";
export { p2pMetrics } from "./metrics/p2p.ts";
export { processMetrics } from "./metrics/process.ts";
export {
  jobs,
  listMetrics,
  type MetricNames,
  metricsOf,
  nodeJobs,
  type RegisteredMetric,
  type SystemMetrics,
  workloadMetrics,
} from "./metrics/registry.ts";
export { taskMetrics } from "./workloads/tasks/metrics.ts";
export { vectorMetrics } from "./workloads/vectors/metrics.ts";
