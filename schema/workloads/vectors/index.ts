import type { TypedWorkload } from "../definition.ts";
import { vectorMetrics } from "./metrics.ts";
import { vectors } from "./options.ts";
import { clusterRules, rules } from "./rules.ts";
import { system } from "./system.ts";
import { noData } from "../data.ts";

const shape = { name: "vectors", system, options: vectors, metrics: vectorMetrics } as const;

/** The `vectors` workload: vector search. */
export const vectorsWorkload: TypedWorkload<typeof shape> = {
  ...shape,
  data: noData,
  routes: { plannedPrefixes: ["/api/v1/collections", "/api/v1/documents", "/api/v1/vectors", "/api/v1/search"] },
  rules,
  clusterRules,
  implicitValues: { "vectors.replicationFactor": ({ members }) => Math.min(3, members) },
};
