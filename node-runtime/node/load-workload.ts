import type { NodeConfig } from "@quorumkit/schema";
import { getWorkload } from "@quorumkit/schema/internal/workloads.ts";
import type { WorkloadSlot } from "../api/deps.ts";
import { EngineSupervisor } from "../process/engine-supervisor.ts";
import type { WorkloadContext } from "../workloads/workload.ts";
import { workloadModules } from "../workloads/registry.ts";

/**
 * Loads the workload of the config's system.
 * @returns a function that creates it
 */
export async function loadWorkload(
  config: NodeConfig,
): Promise<(context: () => Omit<WorkloadContext, "engine">) => WorkloadSlot> {
  const { engine: declared } = getWorkload(config.system);
  const factory = await workloadModules.find(({ system }) => system === config.system)?.load(config);
  if (factory === undefined) throw new Error(`System ${config.system} has no module in workloads/registry.ts.`);
  return (createContext) => {
    const context = createContext();
    const engine =
      declared?.settings(config).managed === true
        ? new EngineSupervisor({ engine: declared, config: context.config, log: context.log, environment: process.env })
        : undefined;
    return { engine, workload: factory({ ...context, engine }) };
  };
}
