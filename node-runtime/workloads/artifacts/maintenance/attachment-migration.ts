/** Earlier releases made a version of each signature in cosign's tag format. This turns those into attachments. */
import type { ArtifactContext } from "../context.ts";
import { keys, type ManifestRecord, put, readAll, remove, scan } from "../layout.ts";
import { attaches, isAttachment, noVersion, subjectOfTag } from "../tags.ts";
import type { Commit } from "../transactions.ts";

const signatureType = "application/vnd.dev.cosign.simplesigning.v1+json";

/**
 * It deletes no manifest and no tag. Idempotent.
 * @throws ApiProblem, StoreError
 */
export async function migrateAttachments(deps: ArtifactContext, signal: AbortSignal): Promise<void> {
  const { store, locks } = deps;
  for await (const { suffix: name } of scan(store, keys.repository())) {
    signal.throwIfAborted();
    const candidates = [...(await readAll(store, keys.tag(name, "sha256-")))];
    if (candidates.every(([rest, tag]) => isAttachment(tag) || subjectOfTag(`sha256-${rest}`) === undefined)) continue;
    await locks.update(name, (commit) => migrateRepository(deps, name, commit));
  }
}

async function migrateRepository({ store }: ArtifactContext, name: string, commit: Commit): Promise<void> {
  const tagsOf = Map.groupBy(await readAll(store, keys.tag(name)), ([, { digest }]) => digest);
  const manifests = await readAll(store, keys.manifest(name));
  const removeVersion = (digest: string, { version, ...record }: ManifestRecord): Promise<number> =>
    commit([put(keys.manifest(name, digest), record), remove(keys.version(name, version ?? noVersion))]);
  const attachments = [...tagsOf].filter(([digest, tags]) => {
    const children = manifests.get(digest)?.references.map((child) => manifests.get(child)) ?? [];
    return tags.every(([tag]) => attaches(tag, children));
  });
  // To add a signature, cosign pushes a manifest with one more layer. The first reference is the config.
  const signatureLayers = new Set(
    attachments.flatMap(([digest, tags]) =>
      tags.some(([tag]) => tag.endsWith(".sbom")) ? [] : (manifests.get(digest)?.references.slice(1) ?? []),
    ),
  );
  for (const [digest, record] of manifests) {
    const layers = record.references.slice(1);
    const isReplaced =
      record.file?.mediaType === signatureType ||
      (record.artifactType === "application/vnd.oci.image.config.v1+json" &&
        layers.length > 0 &&
        layers.every((layer) => signatureLayers.has(layer)));
    if (isReplaced && record.version !== undefined && !tagsOf.has(digest)) await removeVersion(digest, record);
  }
  // The tags come last, because they are what makes an interrupted migration run again.
  for (const [digest, tags] of attachments) {
    const record = manifests.get(digest);
    if (record?.version !== undefined) await removeVersion(digest, record);
    for (const [tag, target] of tags) {
      if (!isAttachment(target)) await commit([put(keys.tag(name, tag), { ...target, version: noVersion })]);
    }
  }
}
