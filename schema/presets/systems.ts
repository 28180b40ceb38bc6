/** The systems and their defaults, derived from the workload registry. */
import type { SystemDefinition } from "../workloads/definition.ts";
import { getWorkload, type SystemName, type Workload, type WorkloadName, workloads } from "../workloads/index.ts";

export type { SystemName };

/** The names of all systems. */
export const systemNames: readonly SystemName[] = [...workloads]
  .sort((a, b) => Number(b.system.listedFirst ?? false) - Number(a.system.listedFirst ?? false))
  .map(({ system }) => system.name);

/** Builds a record with one entry for each system. */
export function mapSystems<Value>(select: (workload: Workload) => Value): Readonly<Record<SystemName, Value>> {
  return Object.fromEntries(systemNames.map((name) => [name, select(getWorkload(name))])) as Record<SystemName, Value>;
}

/** Each system, with the name of the workload that its nodes run. */
export const systems: Readonly<Record<SystemName, SystemDefinition & { workload: WorkloadName }>> = mapSystems(
  ({ name, system }) => ({ ...system, workload: name }),
);

/** The defaults of each system, which override those of the options. */
export const systemPresets: Readonly<Record<SystemName, SystemDefinition["preset"]>> = mapSystems(
  ({ system }) => system.preset,
);

/** True for the name of a system. */
export function isSystemName(value: unknown): value is SystemName {
  return systemNames.some((name) => name === value);
}
