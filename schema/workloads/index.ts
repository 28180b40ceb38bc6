/** The registry of workloads. To add one, create its folder and list it here. */
import type { NodeConfig } from "../node-config.ts";
import { artifactsWorkload } from "./artifacts/index.ts";
import type { WorkloadDefinition } from "./definition.ts";
import type { EngineProgram, EngineSpec } from "./engine.ts";
import { inferenceWorkload } from "./inference/index.ts";
import { tasksWorkload } from "./tasks/index.ts";
import { vectorsWorkload } from "./vectors/index.ts";
import type { Keyspace } from "./data.ts";

/** Append new workloads: the order is that of the sections in config files and reference pages. */
const registry = [tasksWorkload, inferenceWorkload, vectorsWorkload, artifactsWorkload] as const;

/** A registered workload, with the exact types of its names, options and metrics. */
export type RegisteredWorkload = (typeof registry)[number];

/** The name of a workload, which is also the name of its section. */
export type WorkloadName = RegisteredWorkload["name"];

/** The name of a system. */
export type SystemName = RegisteredWorkload["system"]["name"];

/** The role of a registered engine, for example `model-server`. */
export type EngineKind = Extract<RegisteredWorkload, { engine: unknown }>["engine"]["kind"];

/** The engine of a registered workload. */
export type Engine = EngineSpec<EngineKind>;

/** A registered workload as shared code sees it. */
export type Workload = WorkloadDefinition & { name: WorkloadName; system: { name: SystemName }; engine?: Engine };

export const workloads: readonly Workload[] = registry;

export const engines: readonly Engine[] = workloads.flatMap(({ engine }) => engine ?? []);

/** Every engine that a node may run as its child process. */
export const enginePrograms: readonly EngineProgram[] = [
  ...engines,
  ...workloads.flatMap(({ clusterEngine }) => clusterEngine ?? []),
];

/** The keyspaces of all workloads. They do not overlap, so a key belongs to at most one. */
export const keyspaces: readonly Keyspace[] = workloads.flatMap(({ data }) => data.keyspaces);

export function getWorkload(system: SystemName): Workload {
  const workload = workloads.find((candidate) => candidate.system.name === system);
  if (workload === undefined) throw new Error(`No workload is registered for system ${system}.`);
  return workload;
}

/** Whether a member with this config moves the state of a single node from SQLite to etcd. The roles of regions cannot move. */
export function canMigrateStore(config: NodeConfig): boolean {
  return config.multiRegion === undefined && getWorkload(config.system).data.offload?.isEnabled(config) === true;
}
