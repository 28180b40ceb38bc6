import { defaultReplicationFactor } from "../../redundancy.ts";
import type { TypedWorkload } from "../definition.ts";
import { data } from "./data.ts";
import { weaviate } from "./engine.ts";
import { vectorMetrics } from "./metrics.ts";
import { vectors } from "./options.ts";
import { optionUse } from "./option-use.ts";
import { routes } from "./routes.ts";
import { clusterRules, rules } from "./rules.ts";
import { system } from "./system.ts";

const shape = { name: "vectors", system, options: vectors, metrics: vectorMetrics } as const;

/** The `vectors` workload: vector search. */
export const vectorsWorkload: TypedWorkload<typeof shape> = {
  ...shape,
  data,
  clusterEngine: weaviate,
  // The prebuilt usearch addon needs it.
  minimumGlibc: "2.34",
  routes,
  rules,
  optionUse,
  clusterRules,
  implicitValues: { "vectors.replicationFactor": ({ members }) => Math.min(defaultReplicationFactor, members) },
};
