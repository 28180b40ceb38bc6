import type { SystemDefinition } from "../definition.ts";

/** The system that runs the workload. */
export const system: SystemDefinition<"coordinator"> = {
  name: "coordinator",
  title: "Coordinator",
  summary: "replicated task queue",
  movesFiles: false,
  metricPrefix: "coordinator_",
  job: "coordinator",
  paths: { api: "/api", health: "/api/health", admin: "/api/maintenance" },
  ports: { api: 8080, metrics: 9090, p2p: 4001 },
  preset: {
    // Tuned for a LAN.
    consensus: { election_timeout: "300ms", heartbeat_interval: "50ms" },
    storage: { data_dir: "/var/lib/coordinator" },
  },
};
