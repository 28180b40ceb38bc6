import type { SystemDefinition } from "../definition.ts";

/** The system that runs the workload. */
export const system: SystemDefinition<"ollamamax"> = {
  name: "ollamamax",
  title: "OllamaMax",
  summary: "inference gateway for Ollama",
  listedFirst: true,
  movesFiles: true,
  metricPrefix: "ollama_",
  job: "ollama-distributed",
  paths: { api: "/api/v1", health: "/api/v1/health", admin: "/api/v1/cluster" },
  ports: { api: 8080, metrics: 9090, p2p: 4001 },
  preset: { storage: { data_dir: "/var/lib/ollama-distributed/data" } },
};
