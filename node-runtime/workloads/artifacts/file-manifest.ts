/**
 * The manifest of a file that is uploaded through the artifact API: the one that `oras push` would create for it. An Ollama
 * model also gets the config and layers that Ollama needs. They have no title, so `oras pull` skips them.
 */
import { hash, randomUUID } from "node:crypto";
import type { BlobRef } from "./content.ts";
import type { ArtifactContext } from "./context.ts";
import { maxMetadataBytes, readGgufMetadata } from "./input/gguf.ts";
import { fileArtifactType, imageManifestType, titleAnnotation } from "./input/manifest.ts";
import { describeOllamaModel, type InlineBlob, ollamaModelType } from "./ollama-model.ts";
import type { Uploads } from "./uploads.ts";

const plainFile = { config: { mediaType: "application/vnd.oci.empty.v1+json", text: "{}" }, layers: [] };

/**
 * Also uploads the other blobs that the manifest refers to.
 * @throws ApiProblem, StoreError
 */
export async function createFileManifest(
  { uploads, content, store, now }: ArtifactContext & { readonly uploads: Uploads },
  name: string,
  blob: BlobRef,
  { mediaType, title }: { mediaType: string; title: string },
): Promise<Buffer> {
  const upload = async ({ mediaType: type, text }: InlineBlob): Promise<object> => {
    const { digest, size } = await uploads.uploadSmall(name, Buffer.from(text), `sha256:${hash("sha256", text)}`);
    return { mediaType: type, digest, size };
  };
  const isModel = mediaType.toLowerCase() === ollamaModelType;
  const range = { start: 0, end: Math.min(blob.size, maxMetadataBytes) };
  const { config, layers } = isModel
    ? describeOllamaModel(await readGgufMetadata(content.read(store, blob, range)))
    : plainFile;
  const file = { mediaType: isModel ? ollamaModelType : mediaType, digest: blob.digest, size: blob.size };
  const document = {
    schemaVersion: 2,
    mediaType: imageManifestType,
    artifactType: fileArtifactType,
    config: await upload(config),
    layers: [{ ...file, annotations: { [titleAnnotation]: title } }, ...(await Promise.all(layers.map(upload)))],
    // The ID makes each upload a version of its own, even if the content is the same.
    annotations: {
      "org.opencontainers.image.created": new Date(now()).toISOString(),
      "dev.quorumkit.upload": randomUUID(),
    },
  };
  return Buffer.from(JSON.stringify(document));
}
