/** The registry of the workloads that have alerts. */
import type { WorkloadName } from "@quorumkit/schema/internal/workloads.ts";
import { artifacts } from "./artifacts/index.ts";
import type { WorkloadAlerts } from "./definition.ts";
import { inference } from "./inference/index.ts";
import { tasks } from "./tasks/index.ts";
import { vectors } from "./vectors/index.ts";

const registry = { inference, tasks, vectors, artifacts };

export const workloadAlerts: Readonly<Partial<Record<WorkloadName, WorkloadAlerts>>> = registry;

type Intersection<Union> = (Union extends unknown ? (each: Union) => void : never) extends (all: infer All) => void
  ? All
  : never;

type Merged<Part extends "groups" | "records"> = Intersection<
  NonNullable<(typeof registry)[keyof typeof registry][Part]>
>;

/** Merges one part of all workloads into one object. */
export function mergeWorkloads<Part extends "groups" | "records">(part: Part): Merged<Part> {
  return Object.assign({}, ...Object.values(workloadAlerts).map((workload) => workload[part])) as Merged<Part>;
}
