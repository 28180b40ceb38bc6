import type { WorkloadModule } from "../module.ts";

export const vectorsModule: WorkloadModule = {
  system: "grape",
  load: async () => (await import("./index.ts")).createVectorsWorkload,
  loadAdminRoutes: async () => (await import("./routes/shards.ts")).shardRoutes,
  apiTags: [{ name: "vectors", description: "Collections, documents and search" }],
};
