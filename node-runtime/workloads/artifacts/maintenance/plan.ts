/** Reads a repository, and decides what garbage collection removes from it. It changes nothing. */
import { parseDuration } from "@quorumkit/schema";
import type { TagRule } from "@quorumkit/schema/internal/workloads/artifacts/tag-options.ts";
import type { ArtifactContext } from "../context.ts";
import { type Key, keys, type LinkRecord, type ManifestRecord, read, readAll, scan } from "../layout.ts";
import type { Stored, TagRecord, VersionRecord } from "../layout.ts";
import type { Links } from "../links.ts";
import { findUpstream } from "../mirror/names.ts";
import { isAttachment, noVersion, selectsTag, subjectOfTag } from "../tags.ts";
import type { PushLeases } from "./push-leases.ts";
import { findUnreachable } from "./reachability.ts";
import { findExpiredTags, type TagUse } from "./tag-retention.ts";

type PlanDeps = ArtifactContext & { readonly links: Links; readonly pushes: PushLeases };

/** Its parts must be applied in this order. */
export interface Plan {
  /** `isLast`: the manifest has no tag afterwards. */
  readonly expiredTags: readonly { tag: string; digest: string; isLast: boolean }[];
  /** With the tags that attach them to a subject. */
  readonly manifests: readonly { digest: string; record: ManifestRecord; tags: readonly string[] }[];
  readonly tombstones: readonly string[];
  readonly links: readonly string[];
  /** All links, as they were read. */
  readonly storedLinks: ReadonlyMap<string, Stored<LinkRecord>>;
}

interface Repository {
  readonly name: string;
  readonly links: ReadonlyMap<string, Stored<LinkRecord>>;
  readonly manifests: ReadonlyMap<string, ManifestRecord>;
  readonly versions: readonly VersionRecord[];
  readonly tags: ReadonlyMap<string, TagRecord>;
}

/** @throws StoreError */
export async function planCollection(deps: PlanDeps, name: string, rules: readonly TagRule[]): Promise<Plan> {
  const { store, settings, now } = deps;
  const links = await readStored(deps, keys.link(name));
  const [record, manifests, versions, tags, pullsSince, collectionTime] = await Promise.all([
    read(store, keys.repository(name)),
    readAll(store, keys.manifest(name)),
    readAll(store, keys.version(name)),
    readAll(store, keys.tag(name)),
    read(store, keys.pullsSince),
    deps.pushes.getCollectionTime(name),
  ]);
  const repository = { name, links, manifests, versions: [...versions.values()], tags };
  const uses = listTagUses(deps, repository, pullsSince?.value ?? now());
  const immutable = settings().immutableTags ?? [];
  const mutable = uses.filter(
    ({ tag, isAttached }) => !isAttached && !immutable.some((rule) => selectsTag(rule, name, tag)),
  );
  const cache = record?.value.isCache ? findUpstream(settings().upstreams, name) : undefined;
  const expired = findExpiredTags(
    cache === undefined
      ? rules.map((rule) => ({ ...rule, matches: mutable.filter(({ tag }) => selectsTag(rule, name, tag)) }))
      : [{ keepPulledWithin: cache.keepPulledWithin, matches: uses }],
    now(),
  );
  const cachedSince = cache === undefined ? Infinity : now() - parseDuration(cache.keepPulledWithin);
  const isInUse = (link: LinkRecord): boolean =>
    deps.links.isProtected(link, collectionTime) || deps.links.getLatestUse(link) >= cachedSince;
  const remaining = [...tags].filter(([tag]) => !expired.has(tag));
  const tagged = new Set(remaining.flatMap(([, tag]) => (isAttachment(tag) ? [] : [tag.digest])));
  const attachments = remaining.flatMap(([tag, target]) =>
    isAttachment(target) ? [{ tag, digest: target.digest, subject: subjectOfTag(tag) ?? "" }] : [],
  );
  const expiring = [...tags].flatMap(([tag, { digest }]) => (expired.has(tag) ? [{ tag, digest }] : []));
  const lastTags = new Map(expiring.flatMap(({ tag, digest }) => (tagged.has(digest) ? [] : [[digest, tag]])));
  const { held, tombstones } = await readTombstones(deps, repository, collectionTime);
  const unreachable = findUnreachable(
    {
      manifests: new Map(
        [...manifests].map(([digest, each]) => [digest, lastTags.has(digest) ? { ...each, orphaned: true } : each]),
      ),
      versions: repository.versions,
      tagged,
      attachments,
      links: new Map([...links].map(([digest, { value }]) => [digest, held(digest) || isInUse(value)])),
      retention: cache === undefined ? (record?.value.retention ?? settings().retention) : { maxAge: "0s" },
    },
    now(),
  );
  const attachedBy = Map.groupBy(attachments, ({ digest }) => digest);
  return {
    expiredTags: expiring.map((each) => ({ ...each, isLast: lastTags.get(each.digest) === each.tag })),
    manifests: unreachable.manifests.flatMap((digest) => {
      const [manifest, own = []] = [manifests.get(digest), attachedBy.get(digest)];
      return manifest === undefined ? [] : [{ digest, record: manifest, tags: own.map(({ tag }) => tag) }];
    }),
    tombstones,
    links: unreachable.links,
    storedLinks: links,
  };
}

async function readStored<Value>({ store }: PlanDeps, prefix: Key<Value>): Promise<Map<string, Stored<Value>>> {
  const records = new Map<string, Stored<Value>>();
  for await (const record of scan(store, prefix)) records.set(record.suffix, record);
  return records;
}

/** @param pullsSince the time before which pulls are unknown */
function listTagUses(
  deps: PlanDeps,
  { links, manifests, versions, tags }: Repository,
  pullsSince: number,
): (TagUse & { isAttached: boolean })[] {
  const createdAt = new Map(versions.map((version) => [version.version, version.createdAt]));
  const usedAt = (digest: string): number => {
    const link = links.get(digest);
    return link === undefined ? 0 : deps.links.getLatestUse(link.value);
  };
  const byVersion = [...tags].sort(([, left], [, right]) => left.version - right.version);
  return byVersion.map(([tag, { digest, version, taggedAt }]) => {
    // A deployment may pin one platform of an index.
    const children = manifests.get(digest)?.references.filter((child) => manifests.has(child)) ?? [];
    return {
      tag,
      isAttached: version === noVersion,
      order: taggedAt ?? createdAt.get(version) ?? 0,
      pushedAt: taggedAt ?? Math.max(pullsSince, usedAt(digest)),
      pulledAt: Math.max(pullsSince, taggedAt ?? 0, ...[digest, ...children].map(usedAt)),
    };
  });
}

/** @returns whether a client that was given a deleted manifest may still fetch a blob, and the keys that no longer matter */
async function readTombstones(
  deps: PlanDeps,
  { name, links }: Repository,
  collectionTime: number,
): Promise<{ held: (digest: string) => boolean; tombstones: string[] }> {
  const inUse = new Map([...links].filter(([, { value }]) => deps.links.isProtected(value, collectionTime)));
  const [references, tombstones] = [new Set<string>(), [] as string[]];
  let holdsAll = false;
  for (const [digest, { key, value, revision }] of await readStored(deps, keys.tombstone(name))) {
    const isRepository = key === keys.tombstone(name, "*");
    if (isRepository ? ![...inUse.values()].some((link) => link.revision < revision) : !inUse.has(digest)) {
      tombstones.push(key);
    } else if (isRepository) holdsAll = true;
    else for (const reference of value.references) references.add(reference);
  }
  return { held: (digest) => holdsAll || references.has(digest), tombstones };
}
