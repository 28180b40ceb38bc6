/** Which workloads this release has, by the name that the system gives. */
import { getWorkload, type NodeConfig } from "@quorumkit/schema";
import type { WorkloadSlot } from "../api/deps.ts";
import { EngineSupervisor } from "../process/engine-supervisor.ts";
import type { Workload, WorkloadContext } from "../workloads/workload.ts";

type Factory = (context: WorkloadContext) => Workload;

/** A node loads its own one: the others would cost it memory, and a tenth of its start. */
const factories: Readonly<Record<string, () => Promise<Factory>>> = {
  inference: async () => (await import("../workloads/inference/index.ts")).createInferenceWorkload,
  tasks: async () => (await import("../workloads/tasks/index.ts")).createTasksWorkload,
};

/** Loads the workload of the config's system. @returns what makes it */
export async function loadWorkload(
  config: NodeConfig,
): Promise<(context: () => Omit<WorkloadContext, "engine">) => WorkloadSlot> {
  const { name, routes, engine: declared } = getWorkload(config.system);
  const factory = await factories[name]?.();
  if (factory !== undefined) {
    return (createContext) => {
      const context = createContext();
      const engine =
        declared?.settings(config).managed === true
          ? new EngineSupervisor({
              engine: declared,
              config: context.config,
              log: context.log,
              environment: process.env,
            })
          : undefined;
      return { available: true, engine, workload: factory({ ...context, engine }) };
    };
  }
  const reason = `workload ${name} is not available in this release; the node serves everything else`;
  return () => ({ available: false, name, prefixes: routes?.plannedPrefixes ?? [], reason });
}
