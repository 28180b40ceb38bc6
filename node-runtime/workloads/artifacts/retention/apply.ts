/** Turns a plan into changes of the store. It logs each deletion with its rule. */
import type { Compare } from "../../../store/store.ts";
import type { ArtifactContext } from "../context.ts";
import { keys, put, remove, unchanged } from "../layout.ts";
import type { Links } from "../links.ts";
import { orphanDependents, removeManifest, removeTag } from "../manifest-removal.ts";
import { type Commit, commitInBatches } from "../transactions.ts";
import type { CollectionReport } from "../maintenance/collection-report.ts";
import type { Plan, PlannedManifest, PlannedTag } from "./plan.ts";
import type { RepositoryState } from "./state.ts";

/** Runs under the repository's lock. */
export type Step = (commit: Commit) => Promise<unknown>;

export function listSteps(
  { store, links, log, now }: ArtifactContext & { readonly links: Links },
  state: RepositoryState,
  plan: Plan,
  report: CollectionReport,
): Step[] {
  const { name: repository } = state;
  // A pull renews the link without the lock.
  const notPulled = (digest: string): Compare[] => [unchanged(keys.link(repository, digest), state.links.get(digest))];
  const deleteTag = async (commit: Commit, { tag, target, reason }: PlannedTag, isLast = false): Promise<void> => {
    const { digest } = target;
    const manifest = isLast ? state.manifests.get(digest) : undefined;
    const operations = removeTag(repository, tag, target, { ...reason, deletedAt: now() });
    if (manifest !== undefined) {
      operations.push(put(keys.manifest(repository, digest), { ...manifest, orphaned: true }));
      operations.push(put(keys.untaggedAt(repository, digest), now()));
    }
    await commit(operations, notPulled(digest));
    log.info({ repository, tag, digest, rule: reason.rule, reason: reason.detail }, "a tag has expired");
    report.expired_tags += 1;
  };
  const deleteManifest = async (commit: Commit, { digest, record, reason, tags }: PlannedManifest): Promise<void> => {
    await orphanDependents(store, commit, repository, digest, record);
    for (const tag of tags) await deleteTag(commit, tag);
    const deletion = { ...reason, deletedAt: now() };
    await commit(removeManifest(repository, digest, record, state.versions.get(digest), deletion), notPulled(digest));
    const { version } = record;
    log.info({ repository, digest, version, rule: reason.rule, reason: reason.detail }, "a manifest has expired");
    report.deleted_manifests += 1;
  };
  const bookkeeping = [
    ...plan.missingTagLosses.map((digest) => [put(keys.untaggedAt(repository, digest), state.now)]),
    ...plan.obsoleteTagLosses.map((digest) => [remove(keys.untaggedAt(repository, digest))]),
  ];
  return [
    ...(bookkeeping.length === 0 ? [] : [(commit: Commit) => commitInBatches(commit, bookkeeping)]),
    ...plan.tags.map((tag) => (commit: Commit) => deleteTag(commit, tag, tag.isLast)),
    ...plan.manifests.map((manifest) => (commit: Commit) => deleteManifest(commit, manifest)),
    ...plan.tombstones.map((digest) => (commit: Commit) => commit([remove(keys.tombstone(repository, digest))])),
    ...plan.links.map(({ digest, link, reason }) => async (commit: Commit) => {
      await links.unlink(commit, digest, link);
      log.info({ repository, digest, rule: reason.rule, reason: reason.detail }, "a blob has expired");
      report.unlinked_blobs += 1;
    }),
  ];
}
