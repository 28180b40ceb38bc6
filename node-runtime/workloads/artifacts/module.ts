import type { WorkloadModule } from "../module.ts";

export const artifactsModule: WorkloadModule = {
  system: "maif",
  load: async ({ artifacts }) => {
    const { createArtifactsWorkload } = await import("./index.ts");
    // The S3 SDK is large.
    const s3 = artifacts.storage.backend === "s3" ? await import("./blocks/bucket.ts") : undefined;
    return (context) => createArtifactsWorkload(context, s3?.Bucket);
  },
  apiTags: [{ name: "artifacts", description: "Files, versions and tags. The OCI distribution API is under /v2/" }],
  verifyRestore: async (restored) => (await import("./maintenance/backup.ts")).verifyRestore(restored),
  completeRestore: async (restore) => (await import("./storage/restore.ts")).completeRestore(restore),
  memoryProfile: "blobs",
};
