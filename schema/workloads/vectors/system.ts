import type { SystemDefinition } from "../definition.ts";

/** The system that runs the workload. */
export const system: SystemDefinition<"grape"> = {
  name: "grape",
  title: "Grape Vector Database",
  summary: "vector database",
  movesFiles: false,
  metricPrefix: "grape_",
  job: "grape-cluster",
  paths: { api: "/api/v1", health: "/health", admin: "/admin" },
  ports: { api: 8080, metrics: 9091, p2p: 4001, consensusPeer: 9000 },
  preset: {
    storage: { data_dir: "/var/lib/grape-vector-db" },
    monitoring: { metrics_port: 9091, scrape_interval: "5s" },
    security: {
      rbac: {
        roles: [
          { name: "admin", permissions: ["cluster:*", "data:*", "metrics:read"] },
          { name: "writer", permissions: ["data:write", "data:read", "search:execute"] },
          { name: "reader", permissions: ["data:read", "search:execute"] },
          { name: "searcher", permissions: ["search:execute"] },
        ],
      },
    },
  },
};
