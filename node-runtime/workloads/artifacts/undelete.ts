/**
 * Brings back a deleted image or tag, with the image's platforms, signatures and blobs. It checks everything first, and
 * writes children before their parents and tags last. If it is interrupted, the same request completes it.
 */
import { buffer } from "node:stream/consumers";
import { ApiProblem } from "../../http/problem.ts";
import type { Operation } from "../../store/store.ts";
import type { ArtifactContext } from "./context.ts";
import { type ParsedManifest, parseManifest } from "./input/manifest.ts";
import { type DeletedTagRecord, type Deletion, keys, type ManifestRecord, put } from "./layout.ts";
import { read, readAll, remove, type VersionRecord } from "./layout.ts";
import type { Links } from "./links.ts";
import { indexReferrer } from "./catalog.ts";
import { artifactProblem, manifestNotFound } from "./problems.ts";
import { getWindowEnd } from "./retention/expiry.ts";
import { buildGraph, sortTopologically, traverse } from "./retention/reachability.ts";
import { type Policy, readPolicy, readRepository, type RepositoryState, type StateDeps } from "./retention/state.ts";
import { isAttachment, noVersion } from "./tags.ts";
import { commitInBatches } from "./transactions.ts";

type Deps = ArtifactContext & StateDeps & { readonly links: Links };

export type UndeleteTarget = { readonly tag: string } | { readonly digest: string };

export interface Undeleted {
  readonly digest: string;
  readonly version: number | undefined;
  /** The tags that were brought back. */
  readonly tags: readonly string[];
  /** The image's deleted tags that now name something else. */
  readonly skippedTags: readonly string[];
}

export interface DeletedManifest {
  readonly record: ManifestRecord;
  readonly version: VersionRecord | undefined;
  readonly deletion: Deletion;
}

/** What can still be brought back. */
export interface Deleted {
  readonly manifests: ReadonlyMap<string, DeletedManifest>;
  readonly tags: ReadonlyMap<string, DeletedTagRecord>;
}

/** @throws StoreError */
export async function readDeleted(
  { store }: StateDeps,
  {
    name,
    manifests,
    tags,
    tombstones,
    now,
  }: Pick<RepositoryState, "name" | "manifests" | "tags" | "tombstones" | "now">,
  policy: Policy,
): Promise<Deleted> {
  const isRecent = (deletion: Deletion): boolean => now <= getWindowEnd(name, deletion, policy);
  const deletedManifests = new Map<string, DeletedManifest>();
  for (const [digest, { value }] of tombstones) {
    const { references, manifest, version, deletion } = value;
    if (manifest === undefined || deletion === undefined || manifests.has(digest) || !isRecent(deletion)) continue;
    deletedManifests.set(digest, { record: { ...manifest, references }, version, deletion });
  }
  const deletedTags = [...(await readAll(store, keys.deletedTag(name)))].filter(
    ([tag, { target, deletion }]) => isRecent(deletion) && tags.get(tag)?.digest !== target.digest,
  );
  return { manifests: deletedManifests, tags: new Map(deletedTags) };
}

/** @throws ApiProblem, StoreError */
export function undelete(deps: Deps, name: string, target: UndeleteTarget): Promise<Undeleted> {
  return deps.locks.update(name, async (commit) => {
    const state = await readRepository(deps, name);
    const deleted = await readDeleted(deps, state, await readPolicy(deps));
    const digest = resolveTarget(state, deleted, target);
    const selection = select(state, deleted, digest, "tag" in target ? target.tag : undefined);
    const parsed = new Map<string, ParsedManifest>();
    for (const [each, record] of selection.manifests) {
      parsed.set(each, await readComplete(deps, state, each, record, selection.manifests));
    }
    const { groups, version } = await listWrites(deps, state, deleted, selection, parsed);
    const result = { digest, version, tags: [...selection.tags.keys()], skippedTags: selection.skippedTags };
    if (groups.length === 0) return result;
    const needed = new Set([...selection.manifests].flatMap(([each, { references }]) => [each, ...references]));
    const links = [...state.links].filter(([each]) => needed.has(each));
    await deps.links.revive(commit, name, links);
    await commitInBatches(commit, groups);
    deps.log.info({ repository: name, digest, tags: result.tags }, "an image was undeleted");
    return result;
  });
}

/** @returns the image's digest */
function resolveTarget({ name, tags, manifests }: RepositoryState, deleted: Deleted, target: UndeleteTarget): string {
  const window = "within artifacts.garbage_collection.undelete_window";
  let digest = "digest" in target ? target.digest : undefined;
  if ("tag" in target) {
    const current = tags.get(target.tag)?.digest;
    digest = deleted.tags.get(target.tag)?.target.digest ?? current;
    if (digest === undefined) throw manifestNotFound(name, `tag ${target.tag} that was deleted ${window}`);
    if (digest !== (current ?? digest)) {
      const detail = `the tag ${target.tag} now names ${current}; undelete the image by its digest ${digest} instead`;
      throw new ApiProblem("conflict", detail);
    }
  }
  if (digest !== undefined && (manifests.has(digest) || deleted.manifests.has(digest))) return digest;
  throw manifestNotFound(name, `manifest ${digest} that was deleted ${window}`);
}

interface Selection {
  readonly digest: string;
  /** The image and its parts, whether they are deleted or not. Each comes after those that it refers to. */
  readonly manifests: ReadonlyMap<string, ManifestRecord>;
  readonly tags: ReadonlyMap<string, DeletedTagRecord>;
  readonly skippedTags: readonly string[];
}

/** @param requestedTag if it is set, the image's other tags stay deleted */
function select(state: RepositoryState, deleted: Deleted, digest: string, requestedTag: string | undefined): Selection {
  const deletedAt = deleted.manifests.get(digest)?.deletion.deletedAt;
  // A tag or signature that a client has deleted separately was meant to go.
  const wentWithImage = ({ deletion }: { deletion: Deletion }): boolean =>
    deletion.rule !== "request" || deletion.deletedAt === deletedAt;
  const candidates = [...deleted.tags].filter(([, each]) => wentWithImage(each));
  const free = candidates.filter(([tag]) => !state.tags.has(tag));
  const all = new Map([
    ...state.manifests,
    ...[...deleted.manifests].map(([each, { record }]) => [each, record] as const),
  ]);
  const graph = buildGraph(all, [...state.tags, ...free.map(([tag, { target }]) => [tag, target] as const)]);
  const follows = (follower: string): boolean => {
    const found = deleted.manifests.get(follower);
    return found === undefined || wentWithImage(found);
  };
  const reached = traverse([digest], (each) => [...graph.references(each), ...graph.followers(each).filter(follows)]);
  const manifests = new Map<string, ManifestRecord>();
  for (const each of sortTopologically([...reached], graph.references).reverse()) {
    const record = all.get(each);
    if (record !== undefined) manifests.set(each, record);
  }
  const isOwn = ([tag, { target }]: [string, DeletedTagRecord]): boolean =>
    requestedTag === undefined ? target.digest === digest : tag === requestedTag;
  const own = (requestedTag === undefined ? candidates : [...deleted.tags]).filter(isOwn);
  const attachments = free.filter(([, { target }]) => isAttachment(target) && manifests.has(target.digest));
  return {
    digest,
    manifests,
    tags: new Map([...attachments, ...own.filter(([tag]) => !state.tags.has(tag))]),
    skippedTags: own.map(([tag]) => tag).filter((tag) => state.tags.has(tag)),
  };
}

/**
 * Only a manifest's bytes say which of its references are foreign layers, which the repository never had.
 * @throws ApiProblem if the manifest or something that it refers to has been deleted permanently
 */
async function readComplete(
  { store, content }: Deps,
  { name, links }: RepositoryState,
  digest: string,
  record: ManifestRecord,
  manifests: ReadonlyMap<string, unknown>,
): Promise<ParsedManifest> {
  const gone = (missing: string): ApiProblem =>
    artifactProblem("content-deleted", `${missing} has been permanently deleted from ${name}; push the image again`);
  if (!links.has(digest)) throw gone(digest);
  const bytes = await buffer(content.read(store, { ...record, digest }, { start: 0, end: record.size }));
  const manifest = parseManifest(bytes, record.mediaType);
  for (const { digest: reference, kind } of manifest.references) {
    if (kind !== "foreign" && !(kind === "manifest" ? manifests : links).has(reference)) throw gone(reference);
  }
  return manifest;
}

/** @returns groups of operations that must not be split, and the image's version */
async function listWrites(
  { store }: Deps,
  state: RepositoryState,
  deleted: Deleted,
  { digest: image, manifests, tags }: Selection,
  parsed: ReadonlyMap<string, ParsedManifest>,
): Promise<{ groups: Operation[][]; version: number | undefined }> {
  const { name, now } = state;
  const repository = state.record ?? (await read(store, keys.deletedRepository(name)))?.value.repository;
  const numbers = new Set([...state.versions.values()].map(({ version }) => version));
  const tagged = new Set([...tags.values()].flatMap(({ target }) => (isAttachment(target) ? [] : [target.digest])));
  const versions = new Map<string, number | undefined>();
  const groups: Operation[][] = [];
  let lastVersion = repository?.lastVersion ?? 0;
  for (const [digest, record] of manifests) {
    const found = deleted.manifests.get(digest);
    let { version } = record;
    // A repository that was deleted and created again reuses version numbers.
    const isTaken = found !== undefined && version !== undefined && numbers.has(version);
    if (isTaken || (version === undefined && tagged.has(digest))) version = lastVersion + 1;
    versions.set(digest, version);
    if (found === undefined && record.orphaned !== true && version === record.version) continue;
    const group = [put(keys.manifest(name, digest), { ...record, version, orphaned: undefined, restoredAt: now })];
    if (version !== undefined && !state.versions.has(digest)) {
      const origin = found?.version ?? { digest, createdAt: now, createdBy: null };
      group.push(put(keys.version(name, version), { ...origin, version }), put(keys.untaggedAt(name, digest), now));
      numbers.add(version);
      lastVersion = Math.max(lastVersion, version);
    }
    groups.push([...group, ...indexReferrer(name, digest, record, parsed.get(digest)?.annotations)]);
  }
  for (const [tag, { target }] of tags) {
    const restored = { ...target, version: versions.get(target.digest) ?? noVersion, restoredAt: now };
    groups.push([put(keys.tag(name, tag), restored), remove(keys.deletedTag(name, tag))]);
  }
  if (groups.length > 0) {
    const record = { updatedAt: now, ...repository, lastVersion };
    groups.unshift([put(keys.repository(name), record), remove(keys.deletedRepository(name))]);
  }
  return { groups, version: versions.get(image) };
}
