/** The steps of deleting a tag or manifest, which clients and garbage collection share. */
import type { Operation } from "../../store/store.ts";
import { type Deletion, keys, type ManifestRecord, put, read, readAll, type Reader, remove } from "./layout.ts";
import type { TagRecord, VersionRecord } from "./layout.ts";
import { isAttachment } from "./tags.ts";
import type { Commit } from "./transactions.ts";

/**
 * Lets garbage collection take the manifests that were pushed only for this one: its children, referrers and attachments,
 * unless they are versions. Call it before the manifest is deleted. Marking them early is harmless.
 */
export async function orphanDependents(
  store: Reader,
  commit: Commit,
  name: string,
  digest: string,
  { references }: ManifestRecord,
): Promise<void> {
  const referrers = await readAll(store, keys.referrer(name, digest));
  const attachments = [...(await readAll(store, keys.tag(name, digest.replace(":", "-")))).values()];
  const attached = attachments.filter(isAttachment).map((tag) => tag.digest);
  for (const dependent of [...references, ...referrers.keys(), ...attached]) {
    const operations = await orphan(store, name, dependent);
    if (operations.length > 0) await commit(operations);
  }
}

/** Returns the operation that marks a manifest, unless it is a version or already marked. */
export async function orphan(store: Reader, name: string, digest: string): Promise<Operation[]> {
  const record = (await read(store, keys.manifest(name, digest)))?.value;
  if (record === undefined || record.version !== undefined || record.orphaned === true) return [];
  return [put(keys.manifest(name, digest), { ...record, orphaned: true })];
}

/** Deletes a tag so that it can be undeleted. */
export function removeTag(name: string, tag: string, target: TagRecord, deletion: Deletion): Operation[] {
  return [remove(keys.tag(name, tag)), put(keys.deletedTag(name, tag), { target, deletion })];
}

/** Deletes a manifest and its version. The caller deletes its tags, and has checked that nothing refers to it. */
export function removeManifest(
  name: string,
  digest: string,
  record: ManifestRecord,
  version: VersionRecord | undefined,
  deletion: Deletion,
): Operation[] {
  return [
    remove(keys.manifest(name, digest)),
    remove(keys.untaggedAt(name, digest)),
    ...(record.version === undefined ? [] : [remove(keys.version(name, record.version))]),
    ...(record.subject === undefined ? [] : [remove(keys.referrer(name, record.subject, digest))]),
    writeTombstone(name, digest, record, version, deletion),
  ];
}

/** A tombstone has no effect while its manifest exists, so it may be written early. */
export function writeTombstone(
  name: string,
  digest: string,
  { references, ...manifest }: ManifestRecord,
  version: VersionRecord | undefined,
  deletion: Deletion,
): Operation {
  return put(keys.tombstone(name, digest), { references, manifest, version, deletion });
}
