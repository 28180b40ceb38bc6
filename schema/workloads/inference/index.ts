import type { TypedWorkload } from "../definition.ts";
import { ollama } from "./engine.ts";
import { genAiMetrics, inferenceMetrics } from "./metrics.ts";
import { modelServers } from "./model-servers.ts";
import { inference } from "./options.ts";
import { system } from "./system.ts";

const shape = {
  name: "inference",
  system,
  options: inference,
  clusterOptions: { modelServers },
  metrics: inferenceMetrics,
  engine: ollama,
} as const;

/** The workload `inference`: LLM inference on Ollama model servers. */
export const inferenceWorkload: TypedWorkload<typeof shape> = {
  ...shape,
  standardMetrics: genAiMetrics,
};
