import type { WorkloadModule } from "../module.ts";

export const artifactsModule: WorkloadModule = {
  system: "maif",
  load: async () => (await import("./index.ts")).createArtifactsWorkload,
  apiTags: [{ name: "artifacts", description: "Files, versions and tags. The OCI distribution API is under /v2/" }],
  verifyRestore: async (restored) => (await import("./maintenance/backup.ts")).verifyRestore(restored),
  largeBodies: true,
};
