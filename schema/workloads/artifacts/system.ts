import type { SystemDefinition } from "../definition.ts";

/** The system that runs the workload. */
export const system: SystemDefinition<"maif"> = {
  name: "maif",
  title: "MAIF",
  summary: "artifact store and OCI registry",
  movesFiles: true,
  metricPrefix: "maif_",
  job: "maif",
  paths: { api: "/api/v1", health: "/api/v1/health", admin: "/api/v1/cluster" },
  ports: { api: 8080, metrics: 9090, p2p: 4001 },
  preset: { storage: { data_dir: "/var/lib/maif" } },
};
