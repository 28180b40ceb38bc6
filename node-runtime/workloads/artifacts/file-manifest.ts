/** The manifest of a file that is uploaded through the artifact API: the one that `oras push` would create for it. */
import { hash, randomUUID } from "node:crypto";
import type { BlobRef } from "./content.ts";
import type { ArtifactContext } from "./context.ts";
import { imageManifestType, titleAnnotation } from "./input/manifest.ts";
import type { Uploads } from "./uploads.ts";

const emptyConfig = Buffer.from("{}");
const emptyDescriptor = {
  mediaType: "application/vnd.oci.empty.v1+json",
  digest: `sha256:${hash("sha256", emptyConfig)}`,
  size: emptyConfig.length,
};

/**
 * Also uploads the other blobs that the manifest refers to.
 * @throws ApiProblem, StoreError
 */
export async function createFileManifest(
  { uploads, now }: ArtifactContext & { readonly uploads: Uploads },
  name: string,
  blob: BlobRef,
  { mediaType, title }: { mediaType: string; title: string },
): Promise<Buffer> {
  const document = {
    schemaVersion: 2,
    mediaType: imageManifestType,
    artifactType: "application/vnd.quorumkit.file.v1",
    config: emptyDescriptor,
    layers: [{ mediaType, digest: blob.digest, size: blob.size, annotations: { [titleAnnotation]: title } }],
    // The ID makes each upload a version of its own, even if the content is the same.
    annotations: {
      "org.opencontainers.image.created": new Date(now()).toISOString(),
      "dev.quorumkit.upload": randomUUID(),
    },
  };
  await uploads.uploadSmall(name, emptyConfig, emptyDescriptor.digest);
  return Buffer.from(JSON.stringify(document));
}
