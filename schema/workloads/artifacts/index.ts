import type { TypedWorkload } from "../definition.ts";
import { artifacts } from "./options.ts";
import { clusterRules, rules } from "./rules.ts";
import { system } from "./system.ts";
import { noData } from "../data.ts";

const shape = { name: "artifacts", system, options: artifacts, metrics: {} } as const;

/** The `artifacts` workload: replicated blob storage. */
export const artifactsWorkload: TypedWorkload<typeof shape> = {
  ...shape,
  data: noData,
  routes: { plannedPrefixes: ["/api/v1/artifacts"] },
  rules,
  clusterRules,
  regionOptions: ["artifacts.placement.specificRegions"],
  implicitValues: {
    "artifacts.replicationFactor": ({ members }) => Math.min(3, members),
    "artifacts.storage.directory": ({ dataDir }) => `${dataDir}/artifacts`,
  },
};
