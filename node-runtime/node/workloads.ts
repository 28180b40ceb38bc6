/** Which workloads this release has, by the name that the system gives. */
import { getWorkload, type NodeConfig } from "@quorumkit/schema";
import type { WorkloadSlot } from "../api/deps.ts";
import type { Workload, WorkloadContext } from "../workloads/workload.ts";

type Factory = (context: WorkloadContext) => Workload;

/** A node loads its own one: the others would cost it memory, and a tenth of its start. */
const factories: Readonly<Record<string, () => Promise<Factory>>> = {
  inference: async () => (await import("../workloads/inference/index.ts")).createInferenceWorkload,
  tasks: async () => (await import("../workloads/tasks/index.ts")).createTasksWorkload,
};

/** Loads the workload of the config's system. @returns what makes it */
export async function loadWorkload(config: NodeConfig): Promise<(context: () => WorkloadContext) => WorkloadSlot> {
  const { name, routes } = getWorkload(config.system);
  const factory = await factories[name]?.();
  if (factory !== undefined) return (context) => ({ available: true, workload: factory(context()) });
  const reason = `workload ${name} is not available in this release; the node serves everything else`;
  return () => ({ available: false, name, prefixes: routes?.plannedPrefixes ?? [], reason });
}
