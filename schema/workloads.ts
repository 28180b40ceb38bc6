/** The workload declarations, for the other workspaces. They are not public API, so index.ts does not export them. */
export { localBackend, modelsVolume, ollama } from "./workloads/inference/engine.ts";
export { type Dataset, hasReplicatedData, type ReplicatedKeyspace } from "./workloads/data.ts";
export type { RegistrySpec, WorkloadDefinition } from "./workloads/definition.ts";
export {
  containerDataDirectory,
  type EngineDeployment,
  type EngineLocation,
  engineProblem,
  type EngineProgram,
  type EngineSpec,
  engineTitle,
  engineUrl,
  engineVariable,
  isDeployed,
  volumePath,
  type VolumeSpec,
} from "./workloads/engine.ts";
export {
  canMigrateStore,
  type Engine,
  type EngineKind,
  enginePrograms,
  engines,
  getWorkload,
  keyspaces,
  type WorkloadName,
  workloads,
} from "./workloads/index.ts";
export type { RouteClass, RouteTable } from "./workloads/routes.ts";
export { getRouteClasses, getRouteTable, getUntimedRoutes, globalRouteTables, uncountedRoutes } from "./routes.ts";
