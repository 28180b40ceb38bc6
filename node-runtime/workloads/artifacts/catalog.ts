/** Changes the manifests, versions and tags of repositories. Outside caches, no manifest refers to something that is missing. */
import { forEachConcurrently } from "../../common/concurrently.ts";
import { ApiProblem } from "../../http/problem.ts";
import type { Operation } from "../../store/store.ts";
import type { ArtifactContext } from "./context.ts";
import type { BlobRef } from "./content.ts";
import type { ParsedManifest, Reference } from "./input/manifest.ts";
import { algorithmOf, matchesAny } from "./input/names.ts";
import { decode, keys, put, read, readAll, remove, removeAll, scan, wholeRepository } from "./layout.ts";
import type { Deletion, ManifestRecord, Reader, Reason, RetentionPolicy, TagRecord, VersionRecord } from "./layout.ts";
import type { Links } from "./links.ts";
import type { PushLeases } from "./maintenance/push-leases.ts";
import { orphan, orphanDependents, removeManifest, removeTag, writeTombstone } from "./manifest-removal.ts";
import { artifactProblem, blobNotFound, manifestNotFound, repositoryNotFound } from "./problems.ts";
import { reviveDeleted, updateDeletedUsage } from "./retention/deleted-usage.ts";
import { attaches, isAttachment, isCosignTag, noVersion, selectsTag, subjectOfTag } from "./tags.ts";
import { type Commit, commitInBatches, maxBatchOperations } from "./transactions.ts";
import { digestOf, type Uploads } from "./uploads.ts";

interface CatalogDeps extends ArtifactContext {
  readonly links: Links;
  readonly uploads: Uploads;
  readonly pushes: PushLeases;
}

/** The headers of a conditional request. They apply to the version of a tag, or without one to the newest version. */
export interface Condition {
  readonly ifMatch: string | undefined;
  readonly ifNoneMatch: string | undefined;
  readonly tag: string | undefined;
}

export function isConditional({ ifMatch, ifNoneMatch }: Condition): boolean {
  return ifMatch !== undefined || ifNoneMatch !== undefined;
}

export interface ManifestPush {
  readonly bytes: Buffer;
  readonly manifest: ParsedManifest;
  /** The digest that the client has named. */
  readonly digest: string | undefined;
  readonly tags: readonly string[];
  readonly condition: Condition;
  readonly author: string | null;
  /** See `RepositoryRecord.isCache`. */
  readonly isCache?: true;
  /** See `TagRecord.fallback`. */
  readonly fallback?: string | undefined;
  /** See `VersionRecord.request`. */
  readonly request?: string | undefined;
  /** If it finds the result of an earlier attempt, nothing is changed. */
  readonly findEarlier?: () => Promise<Pushed | undefined>;
}

export interface Pushed {
  readonly digest: string;
  readonly record: ManifestRecord;
  /** Undefined unless the push has created one. */
  readonly version: VersionRecord | undefined;
}

export const maxTagsPerTransaction: number = maxBatchOperations;
const concurrentReads = 32;
const requested: Reason = { rule: "request", detail: "a client has deleted it" };

export async function findNewestVersion(store: Reader, name: string): Promise<VersionRecord | undefined> {
  const [entry] = (await store.range({ prefix: keys.version(name), order: "descending", limit: 1 })).entries;
  return entry && decode<VersionRecord>(entry).value;
}

/** Returns the operation that lists a manifest in the referrers API, if it has a subject. */
export function indexReferrer(
  name: string,
  digest: string,
  { mediaType, artifactType, size, subject }: ManifestRecord,
  annotations: ParsedManifest["annotations"],
): Operation[] {
  const descriptor = { mediaType, digest, size, annotations, ...(artifactType && { artifactType }) };
  return subject === undefined ? [] : [put(keys.referrer(name, subject, digest), descriptor)];
}

export class Catalog {
  readonly #deps: CatalogDeps;

  constructor(deps: CatalogDeps) {
    this.#deps = deps;
  }

  /** @throws ApiProblem `precondition-failed` */
  async check(name: string, condition: Condition): Promise<void> {
    if (!isConditional(condition)) return;
    const { ifMatch, ifNoneMatch, tag } = condition;
    const { store } = this.#deps;
    const current =
      tag === undefined ? await findNewestVersion(store, name) : (await read(store, keys.tag(name, tag)))?.value;
    if ((ifMatch === undefined || matches(ifMatch, current)) && !matches(ifNoneMatch ?? "", current)) return;
    const subject = tag === undefined ? `the newest version of ${name}` : `the tag ${tag}`;
    const state = current === undefined ? "does not exist" : `is version ${current.version} (${current.digest})`;
    throw new ApiProblem("precondition-failed", `${subject} ${state}`, {
      members: { version: current?.version ?? null },
    });
  }

  /**
   * Stores the manifest and moves its tags in one transaction. The caller holds a push lease.
   * @throws ApiProblem, StoreError
   */
  async push(name: string, push: ManifestPush): Promise<Pushed> {
    const { store, locks, uploads, metrics, now } = this.#deps;
    const { bytes, manifest, tags, condition } = push;
    const digest = await digestOf([bytes], algorithmOf(push.digest));
    if (digest !== (push.digest ?? digest)) {
      throw artifactProblem("invalid-digest", `the manifest has the digest ${digest}, not ${push.digest}`);
    }
    const earlier = await push.findEarlier?.();
    if (earlier !== undefined) return earlier;
    // Checked twice, so that a rejected manifest is not stored.
    const references = push.isCache ? [] : manifest.references;
    const checkTags = (): Promise<void> => this.#checkMove(name, tags, digest, condition);
    await Promise.all([checkTags(), this.#requireAll(name, references), this.#renewAll(name, references)]);
    await uploads.copyInherited(
      name,
      manifest.references.map((reference) => reference.digest),
    );
    const blob = await uploads.uploadSmall(name, bytes, digest);
    return locks.update(name, async (commit) => {
      const concurrent = await push.findEarlier?.();
      if (concurrent !== undefined) return concurrent;
      const [existing, tagLosses] = await Promise.all([
        read(store, keys.manifest(name, digest)),
        this.#recordTagLosses(name, tags, digest),
        checkTags(),
        this.#requireAll(name, [...references, { ...blob, kind: "blob" }]),
      ]);
      const record = { ...(existing?.value ?? toRecord(manifest, blob)), orphaned: undefined, pushedAt: now() };
      const named = await this.#name(
        name,
        { digest, createdAt: now(), createdBy: push.author, request: push.request },
        record,
        push,
      );
      await reviveDeleted(this.#deps, commit, name, references);
      // Recording a loss too early is harmless while the tag remains.
      if (tagLosses.length + tags.length > maxTagsPerTransaction) await commit(tagLosses.splice(0));
      await commit([...named.operations, ...tagLosses, ...indexReferrer(name, digest, record, manifest.annotations)]);
      metrics.pushes.inc();
      return { digest, record, version: named.created };
    });
  }

  /** @throws ApiProblem, StoreError */
  setTag(name: string, version: number, condition: Condition & { tag: string }): Promise<TagRecord> {
    const { store, locks, now } = this.#deps;
    return locks.update(name, async (commit) => {
      const digest = (await read(store, keys.version(name, version)))?.value.digest;
      const manifest = digest === undefined ? undefined : await read(store, keys.manifest(name, digest));
      if (digest === undefined || manifest === undefined) throw manifestNotFound(name, `version ${version}`);
      await this.#checkMove(name, [condition.tag], digest, condition);
      const record = { digest, version, taggedAt: now() };
      const revived = manifest.value.orphaned ? [put(manifest.key, { ...manifest.value, orphaned: undefined })] : [];
      const tagLosses = await this.#recordTagLosses(name, [condition.tag], digest);
      await commit([put(keys.tag(name, condition.tag), record), ...revived, ...tagLosses]);
      return record;
    });
  }

  /**
   * Forgets a cached tag's fallback, unless the tag has moved on from `digest`.
   * @throws ApiProblem, StoreError
   */
  dropFallback(name: string, tag: string, digest: string): Promise<void> {
    const { store, locks } = this.#deps;
    return locks.update(name, async (commit) => {
      const current = await read(store, keys.tag(name, tag));
      if (current?.value.digest === digest) await commit([put(current.key, { ...current.value, fallback: undefined })]);
    });
  }

  /** @throws ApiProblem, StoreError */
  deleteTag(name: string, condition: Condition & { tag: string }, reason = requested): Promise<void> {
    const { store, locks, now } = this.#deps;
    const { tag } = condition;
    return locks.update(name, async (commit) => {
      const target = await read(store, keys.tag(name, tag));
      if (target === undefined) throw manifestNotFound(name, `tag ${tag}`);
      await this.#requireMutable(name, tag);
      await this.check(name, condition);
      const removal = removeTag(name, tag, target.value, { ...reason, deletedAt: now() });
      await commit([...removal, put(keys.untaggedAt(name, target.value.digest), now())]);
    });
  }

  /**
   * Deletes a manifest with its tags and version.
   * @throws ApiProblem, StoreError
   */
  deleteManifest(name: string, digest: string): Promise<void> {
    const { store, reverseIndex } = this.#deps;
    return this.#deleteContent(name, async (commit, deletion) => {
      const manifest = (await read(store, keys.manifest(name, digest)))?.value;
      if (manifest === undefined) throw manifestNotFound(name, `manifest ${digest}`);
      await this.#requireUnreferenced(name, digest);
      const tags = await (await reverseIndex.open(store, keys.tag(name)))(digest);
      for (const tag of tags) await this.#requireMutable(name, tag);
      await orphanDependents(store, commit, name, digest, manifest);
      const removals: Operation[][] = [];
      for (const tag of tags) {
        const target = await read(store, keys.tag(name, tag));
        if (target !== undefined) removals.push(removeTag(name, tag, target.value, deletion));
      }
      const version = await read(store, keys.version(name, manifest.version ?? noVersion));
      await commitInBatches(commit, [...removals, removeManifest(name, digest, manifest, version?.value, deletion)]);
    });
  }

  /** @throws ApiProblem, StoreError */
  deleteBlob(name: string, digest: string): Promise<void> {
    const { store, locks, links } = this.#deps;
    return locks.update(name, async (commit) => {
      const link = await read(store, keys.link(name, digest));
      if (link === undefined) throw blobNotFound(name, digest);
      if ((await store.get(keys.manifest(name, digest))) !== null)
        throw artifactProblem("still-referenced", `${digest} is a manifest; delete it as one`);
      await this.#requireUnreferenced(name, digest);
      await links.unlink(commit, digest, link);
    });
  }

  /**
   * Garbage collection removes its blobs later.
   * @throws ApiProblem, StoreError
   */
  deleteRepository(name: string): Promise<void> {
    const { store, settings } = this.#deps;
    return this.#deleteContent(name, async (commit, deletion) => {
      const repository = (await read(store, keys.repository(name)))?.value;
      if (repository === undefined) throw repositoryNotFound(name);
      const tags = await readAll(store, keys.tag(name));
      if (settings().immutableTags?.some(({ repositories }) => matchesAny(repositories, name)) === true) {
        for (const tag of tags.keys()) await this.#requireMutable(name, tag);
      }
      const versions = new Map<string, VersionRecord>();
      for await (const { value } of scan(store, keys.version(name))) versions.set(value.digest, value);
      // These records have no effect until the last transaction has removed the names.
      const records = [...tags].map(([tag, target]) => [put(keys.deletedTag(name, tag), { target, deletion })]);
      for await (const { suffix: digest, value } of scan(store, keys.manifest(name))) {
        records.push([writeTombstone(name, digest, value, versions.get(digest), deletion)]);
      }
      const prefixes = [keys.tag, keys.version, keys.manifest, keys.referrer, keys.untaggedAt];
      const removal = [
        remove(keys.repository(name)),
        ...prefixes.map((prefix) => removeAll(prefix(name))),
        put(keys.tombstone(name, wholeRepository), { references: [], deletion }),
        put(keys.deletedRepository(name), { repository, deletion }),
      ];
      await commitInBatches(commit, [...records, removal]);
    });
  }

  async #deleteContent(name: string, work: (commit: Commit, deletion: Deletion) => Promise<void>): Promise<void> {
    const { locks, log, now } = this.#deps;
    await locks.update(name, (commit) => work(commit, { ...requested, deletedAt: now() }));
    await updateDeletedUsage(this.#deps, name).catch((error: unknown) => {
      log.warn({ err: error, repository: name }, "deleted content counts towards its quota until garbage collection");
    });
  }

  /**
   * @param retention undefined for the default policy
   * @throws ApiProblem, StoreError
   */
  setRetention(name: string, retention: RetentionPolicy | undefined): Promise<void> {
    const { store, locks } = this.#deps;
    return locks.update(name, async (commit) => {
      const repository = await read(store, keys.repository(name));
      if (repository === undefined) throw repositoryNotFound(name);
      await commit([put(repository.key, { ...repository.value, retention })]);
    });
  }

  async isImmutable(name: string, tag: string): Promise<boolean> {
    const { store, settings } = this.#deps;
    if (settings().immutableTags?.some((rule) => selectsTag(rule, name, tag)) !== true) return false;
    const [repository, current] = await Promise.all([
      read(store, keys.repository(name)),
      read(store, keys.tag(name, tag)),
    ]);
    return repository?.value.isCache !== true && (current === undefined || !isAttachment(current.value));
  }

  async #requireMutable(name: string, tag: string): Promise<void> {
    if (!(await this.isImmutable(name, tag))) return;
    const detail = `the tag ${name}:${tag} is immutable (artifacts.immutable_tags), so it cannot be moved or deleted`;
    throw artifactProblem("immutable-tag", detail);
  }

  /** A request that is repeated finds its tag at the digest already, and succeeds whatever its condition (RFC 9110). */
  async #checkMove(name: string, tags: readonly string[], digest: string, condition: Condition): Promise<void> {
    for (const tag of tags) {
      if (!isConditional(condition) && !(await this.isImmutable(name, tag))) continue;
      const current = (await read(this.#deps.store, keys.tag(name, tag)))?.value.digest;
      if (current === digest) continue;
      await this.check(name, condition);
      if (current !== undefined) await this.#requireMutable(name, tag);
    }
  }

  /** Returns the operations that store a manifest, give it a version if it is tagged, and move the tags. */
  async #name(
    name: string,
    origin: Omit<VersionRecord, "version">,
    record: ManifestRecord,
    { tags, isCache, fallback }: ManifestPush,
  ): Promise<{ operations: Operation[]; created: VersionRecord | undefined }> {
    const { store } = this.#deps;
    const { digest, createdAt } = origin;
    const repository = (await read(store, keys.repository(name)))?.value ?? { lastVersion: 0, isCache };
    if (isCache && !repository.isCache) throw new ApiProblem("conflict", `${name} was pushed to, so it is not a cache`);
    const mayListReferrers = tags.some((tag) => subjectOfTag(tag) !== undefined && !isCosignTag(tag));
    const children: (ManifestRecord | undefined)[] = [];
    for (const child of mayListReferrers ? record.references : []) {
      children.push((await read(store, keys.manifest(name, child)))?.value);
    }
    const isNewVersion = record.version === undefined && tags.some((tag) => !attaches(tag, children));
    const lastVersion = repository.lastVersion + Number(isNewVersion);
    const version = isNewVersion ? lastVersion : record.version;
    const operations = [
      put(keys.repository(name), { ...repository, lastVersion, updatedAt: createdAt, isCache }),
      put(keys.manifest(name, digest), { ...record, version }),
    ];
    const created = isNewVersion ? { ...origin, version: lastVersion } : undefined;
    if (created !== undefined) operations.push(put(keys.version(name, lastVersion), created));
    operations.push(...(await this.#orphanReplaced(name, tags[0] ?? "", digest)));
    for (const tag of new Set(tags)) {
      operations.push(
        put(keys.tag(name, tag), { digest, version: version ?? noVersion, taggedAt: createdAt, fallback }),
      );
    }
    return { operations, created };
  }

  /** Returns the operations that start the age of the manifests that lose these tags to `digest`. */
  async #recordTagLosses(name: string, tags: readonly string[], digest: string): Promise<Operation[]> {
    const { store, now } = this.#deps;
    const targets = await Promise.all(tags.map((tag) => read(store, keys.tag(name, tag))));
    const losers = new Set(targets.map((target) => target?.value.digest ?? digest));
    losers.delete(digest);
    return [...losers].map((loser) => put(keys.untaggedAt(name, loser), now()));
  }

  /** To add a signature, cosign replaces the manifest with one that has another layer. */
  async #orphanReplaced(name: string, tag: string, digest: string): Promise<Operation[]> {
    const { store, reverseIndex } = this.#deps;
    const replaced =
      subjectOfTag(tag) === undefined ? undefined : (await read(store, keys.tag(name, tag)))?.value.digest;
    if (replaced === undefined || replaced === digest) return [];
    const findTags = await reverseIndex.open(store, keys.tag(name));
    return (await findTags(replaced, 2)).length > 1 ? [] : orphan(store, name, replaced);
  }

  async #requireUnreferenced(name: string, digest: string): Promise<void> {
    const findParents = await this.#deps.reverseIndex.open(this.#deps.store, keys.manifest(name));
    const [parent] = await findParents(digest, 1);
    if (parent === undefined) return;
    throw artifactProblem("still-referenced", `the manifest ${parent} refers to ${digest}; delete that manifest first`);
  }

  async #requireAll(name: string, references: readonly Reference[]): Promise<void> {
    const require = async ({ digest, size, kind }: Reference): Promise<void> => {
      if (kind === "foreign") return;
      const key = kind === "manifest" ? keys.manifest(name, digest) : keys.link(name, digest);
      const found = (await read<{ size: number }>(this.#deps.store, key))?.value;
      if (found === undefined) {
        throw artifactProblem("manifest-blob-not-found", `repository ${name} has no ${kind} ${digest}; push it first`);
      }
      if (found.size !== size)
        throw artifactProblem("invalid-manifest", `${digest} has ${found.size} bytes, not ${size}`);
    };
    await forEachConcurrently(references, concurrentReads, require);
  }

  /** A push lease does not protect a link whose grace period has already ended. */
  async #renewAll(name: string, references: readonly Reference[]): Promise<void> {
    const { store, links } = this.#deps;
    await forEachConcurrently(references, concurrentReads, async ({ digest }) => {
      const link = await read(store, keys.link(name, digest));
      if (link !== undefined) await links.renew(link);
    });
  }
}

function toRecord(
  { mediaType, artifactType, references, subject, file }: ParsedManifest,
  blob: BlobRef,
): ManifestRecord {
  return {
    mediaType,
    artifactType,
    subject,
    file,
    size: blob.size,
    class: blob.class,
    contentSize: references.reduce((sum, { size }) => sum + size, 0),
    references: [...new Set(references.map(({ digest }) => digest))],
  };
}

/** @param header a list of entity tags, each a manifest's digest or a version number */
function matches(header: string, current: TagRecord | undefined): boolean {
  if (current === undefined) return false;
  const accepted = ["*", current.digest, String(current.version)];
  return header.split(",").some((tag) => accepted.includes(tag.trim().replace(/^"(.*)"$/, "$1")));
}
