import type { WorkloadModule } from "../module.ts";

export const vectorsModule: WorkloadModule = {
  system: "grape",
  load: async () => (await import("./index.ts")).createVectorsWorkload,
  apiTags: [{ name: "vectors", description: "Collections, documents and search" }],
};
