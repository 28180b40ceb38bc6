import { capRequestsToLimits } from "../../resource-requests.ts";
import type { TypedWorkload } from "../definition.ts";
import { ollama } from "./engine.ts";
import { genAiMetrics, inferenceMetrics } from "./metrics.ts";
import { modelServers } from "./model-servers.ts";
import { inference } from "./options.ts";
import { optionUse } from "./option-use.ts";
import { routes } from "./routes.ts";
import { clusterRules, rules } from "./rules.ts";
import { system } from "./system.ts";
import { data } from "./data.ts";

const shape = {
  name: "inference",
  system,
  options: inference,
  clusterOptions: { modelServers },
  metrics: inferenceMetrics,
  engine: ollama,
} as const;

/** The `inference` workload: LLM inference on Ollama model servers. */
export const inferenceWorkload: TypedWorkload<typeof shape> = {
  ...shape,
  data,
  routes,
  rules,
  optionUse,
  clusterRules,
  clusterDefaults: (spec) => ({ modelServers: capRequestsToLimits(spec.modelServers) }),
  queue: { metric: inferenceMetrics.queued, scope: "node" },
  standardMetrics: genAiMetrics,
};
