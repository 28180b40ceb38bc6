/**
 * Decides until when each tag, manifest and blob of a repository is kept, and why. Nothing expires before something that
 * needs it. Garbage collection, its dry run, the log and the API all use this decision. Pure.
 */
import { parseDuration } from "@quorumkit/schema";
import type { UpstreamOptions } from "@quorumkit/schema/internal/workloads/artifacts/upstreams.ts";
import { matchesAny } from "../input/names.ts";
import { type ManifestRecord, type TombstoneRecord, wholeRepository } from "../layout.ts";
import { findUpstream } from "../mirror/names.ts";
import { isAttachment, selectsTag, subjectOfTag } from "../tags.ts";
import { type Expiry, getGraceEnd, getLatestUse, getWindowEnd, later, never, postpone } from "./expiry.ts";
import { applyImagePolicy } from "./image-retention.ts";
import { buildGraph, findParts, type Graph, propagate } from "./reachability.ts";
import type { Policy, RepositoryState } from "./state.ts";
import { type AppliedRule, applyTagRules, type TagUse } from "./tag-retention.ts";
import { getPushTime, measureUsage, type Usage } from "./usage.ts";

export interface Decision {
  readonly tags: ReadonlyMap<string, Expiry>;
  readonly manifests: ReadonlyMap<string, Expiry>;
  readonly links: ReadonlyMap<string, Expiry>;
  /** Until when each tombstone is needed. */
  readonly tombstones: ReadonlyMap<string, number>;
  readonly graph: Graph;
  /** See {@link findParts}. */
  readonly parts: ReadonlySet<string>;
  readonly usage: Usage;
}

interface Input extends Pick<Decision, "graph" | "parts" | "usage"> {
  readonly state: RepositoryState;
  readonly policy: Policy;
  /** Undefined unless the repository is a cache. */
  readonly cache: UpstreamOptions | undefined;
}

/** Returns until when clients may rely on a blob or manifest, whatever the rules. */
type InUse = (digest: string) => number;

const unreferenced: Expiry = { until: -Infinity, rule: "unreferenced", detail: "no image needs it" };

export function decideRetention(state: RepositoryState, policy: Policy): Decision {
  const graph = buildGraph(state.manifests, state.tags);
  const shared = { graph, parts: findParts(state.manifests, graph), usage: measureUsage(state) };
  const cache = state.record?.isCache ? findUpstream(policy.upstreams, state.name) : undefined;
  const input: Input = { ...shared, state, policy, cache };
  const tags = decideTags(input);
  const inUse = findUseByClients(input);
  const manifests = decideManifests(input, tags, inUse);
  for (const [tag, target] of state.tags) {
    const ofManifest = isAttachment(target) ? manifests.get(target.digest) : undefined;
    if (ofManifest && ofManifest.until <= (tags.get(tag)?.until ?? Infinity)) tags.set(tag, ofManifest);
  }
  return { ...shared, tags, manifests, ...decideLinks(input, manifests, inUse) };
}

/** Outside caches, it omits the tags of attachments, which only follow their manifest. */
function decideTags(input: Input): Map<string, Expiry> {
  const { state, policy, cache } = input;
  const { name, tags } = state;
  const uses = listTagUses(input);
  if (cache !== undefined) {
    const { keepPulledWithin, registry } = cache;
    return applyTagRules([{ rule: "upstreams", path: `the cache of ${registry}`, keepPulledWithin, matches: uses }]);
  }
  const own = new Map([...tags].filter(([, target]) => !isAttachment(target)));
  const isImmutable = (tag: string): boolean =>
    policy.immutableTags?.some((rule) => selectsTag(rule, name, tag)) === true;
  const mutable = uses.filter(({ tag }) => own.has(tag) && !isImmutable(tag));
  const rules = (policy.retention.tags ?? []).map((rule, index): AppliedRule => {
    const matches = mutable.filter(({ tag }) => selectsTag(rule, name, tag));
    return { ...rule, rule: "tags", path: `retention.tags[${index}]`, matches };
  });
  const matched = applyTagRules(rules);
  const expiries = new Map<string, Expiry>();
  for (const [tag, { restoredAt = -Infinity }] of own) {
    const unmatched = isImmutable(tag)
      ? never("immutable_tags", "it is immutable")
      : never("none", "no rule matches it");
    expiries.set(tag, postpone(matched.get(tag) ?? unmatched, restoredAt + policy.collection.undeleteWindow));
  }
  return expiries;
}

function listTagUses({ state, policy, usage }: Input): TagUse[] {
  const { tags, versions, pullsSince } = state;
  const usedAt = (digest: string): number => getLatestUse(usage.touchedAt(digest), policy);
  const byVersion = [...tags].sort(([, left], [, right]) => left.version - right.version);
  return byVersion.map(([tag, { digest, taggedAt, restoredAt = 0, fallback = digest }]) => ({
    tag,
    order: taggedAt ?? versions.get(digest)?.createdAt ?? 0,
    pushedAt: Math.max(restoredAt, taggedAt ?? Math.max(pullsSince, usedAt(digest))),
    pulledAt: Math.max(pullsSince, restoredAt, taggedAt ?? 0, usedAt(digest), usedAt(fallback)),
  }));
}

function decideManifests(input: Input, tags: ReadonlyMap<string, Expiry>, inUse: InUse): Map<string, Expiry> {
  const { state, policy, graph, parts } = input;
  const lastTags = findLastTags(input, tags);
  const decideUntagged = prepareUntaggedRules(input, lastTags);
  const own = new Map<string, Expiry>();
  for (const [digest, record] of state.manifests) {
    const lastTag = lastTags.get(digest);
    const untagged = parts.has(digest) ? unreferenced : decideUntagged(digest, record);
    const expiry = lastTag?.until === Infinity ? lastTag : untagged;
    const undeleted = (record.restoredAt ?? -Infinity) + policy.collection.undeleteWindow;
    own.set(digest, postpone(expiry, lastTag?.until ?? -Infinity, inUse(digest), undeleted));
  }
  // On a tie, a part gets the reason of its image.
  const ranked = [...own].sort(
    ([left, first], [right, second]) =>
      second.until - first.until || Number(parts.has(left)) - Number(parts.has(right)),
  );
  const sources = propagate(
    ranked.map(([digest]) => digest),
    graph.dependents,
  );
  const expiries = new Map<string, Expiry>();
  for (const [digest, expiry] of own) {
    const source = sources.get(digest) ?? digest;
    const { until } = own.get(source) ?? expiry;
    const isInherited = source !== digest && (until > expiry.until || parts.has(digest));
    expiries.set(digest, isInherited ? { until, rule: "parent", detail: `it belongs to ${source}` } : expiry);
  }
  return expiries;
}

/** Returns, by digest, until when a tag keeps a manifest. */
function findLastTags({ state }: Input, tags: ReadonlyMap<string, Expiry>): Map<string, Expiry> {
  const lastTags = new Map<string, Expiry>();
  for (const [tag, target] of state.tags) {
    const { digest } = target;
    // cosign can keep signatures in a repository that never had their subject.
    const hasSubject = state.manifests.has(subjectOfTag(tag) ?? "") || state.manifests.get(digest)?.orphaned === true;
    if (isAttachment(target) && hasSubject) continue;
    const until = tags.get(tag)?.until ?? Infinity;
    lastTags.set(digest, later(lastTags.get(digest), { until, rule: "tagged", detail: `it has the tag ${tag}` }));
  }
  return lastTags;
}

/** Returns a function that decides about an image without a tag, or about the time after its last tag has expired. */
function prepareUntaggedRules(
  { state, policy, usage, cache }: Input,
  lastTags: ReadonlyMap<string, Expiry>,
): (digest: string, record: ManifestRecord) => Expiry {
  if (cache !== undefined) {
    const detail = `the cache of ${cache.registry} keeps only what was pulled within ${cache.keepPulledWithin}`;
    return () => ({ until: -Infinity, rule: "upstreams", detail });
  }
  const { name, manifests, versions, pullsSince, now } = state;
  const retention = state.record?.retention ?? policy.retention;
  const counted = [...versions.values()].filter(
    ({ digest }) => manifests.get(digest)?.orphaned !== true && (lastTags.get(digest)?.until ?? Infinity) >= now,
  );
  const oldestKept = retention.keepVersions === undefined ? undefined : counted.at(-retention.keepVersions);
  const rules = (policy.retention.tags ?? []).filter(({ repositories }) => matchesAny(repositories, name));
  const pullWindows = [retention.maxAge, ...rules.map(({ keepPulledWithin }) => keepPulledWithin)];
  const pullWindow = Math.max(...pullWindows.map((each) => (each === undefined ? -Infinity : parseDuration(each))));
  return (digest, { version, orphaned, restoredAt = 0 }) => {
    const lastTag = lastTags.get(digest);
    const usedAt = getLatestUse(usage.touchedAt(digest), policy);
    // An earlier release has not recorded when it took the tag, so that may have been just now.
    const recordedLoss = version === undefined ? -Infinity : (state.untaggedAt.get(digest) ?? now);
    const untaggedAt = lastTag === undefined ? recordedLoss : Math.max(lastTag.until, now);
    const isOlder =
      version === undefined
        ? (getPushTime(state, digest) ?? usedAt) < (oldestKept?.createdAt ?? -Infinity)
        : version < (oldestKept?.version ?? -Infinity);
    const image = {
      isVersion: version !== undefined,
      hasExpiredTag: orphaned === true || lastTag !== undefined,
      idleSince: Math.max(untaggedAt, usedAt, restoredAt, pullsSince),
      isSuperseded: isOlder,
    };
    const pulledAt = usage.pulledAt(digest);
    const lastPull = pulledAt === -Infinity ? pulledAt : Math.max(getLatestUse(pulledAt, policy), pullsSince);
    return postpone(applyImagePolicy(image, retention), lastPull + pullWindow);
  };
}

/** Returns the end of a link's grace period, which a running push extends. */
function getProtectionEnd({ state, policy }: Input, touchedAt = -Infinity): number {
  const end = getGraceEnd(touchedAt, policy);
  return end >= state.collectionTime ? Math.max(end, state.now) : end;
}

/** Returns until when a client that was given a deleted manifest may still fetch what it refers to. */
function getPullEnd(input: Input, digest: string, { deletion }: TombstoneRecord): number {
  const { links, tombstones } = input.state;
  if (digest !== wholeRepository) return getProtectionEnd(input, links.get(digest)?.value.touchedAt);
  const deletedIn = tombstones.get(digest)?.revision ?? 0;
  let touchedAt = -Infinity;
  for (const { value, revision } of links.values()) {
    const isOlder = deletion === undefined ? revision < deletedIn : value.touchedAt <= deletion.deletedAt;
    if (isOlder) touchedAt = Math.max(touchedAt, value.touchedAt);
  }
  return getProtectionEnd(input, touchedAt);
}

function findUseByClients(input: Input): InUse {
  const { state, policy, cache } = input;
  const held = new Map<string, number>();
  for (const [digest, { value }] of state.tombstones) {
    const end = getPullEnd(input, digest, value);
    for (const each of [digest, ...value.references]) held.set(each, Math.max(held.get(each) ?? end, end));
  }
  const cacheWindow = cache === undefined ? -Infinity : parseDuration(cache.keepPulledWithin);
  return (digest) => {
    const touchedAt = state.links.get(digest)?.value.touchedAt ?? -Infinity;
    const heldUntil = Math.max(held.get(digest) ?? -Infinity, held.get(wholeRepository) ?? -Infinity);
    return Math.max(getProtectionEnd(input, touchedAt), getLatestUse(touchedAt, policy) + cacheWindow, heldUntil);
  };
}

/** A blob stays while a manifest has it, and then for the undelete window. */
function decideLinks(
  input: Input,
  manifests: ReadonlyMap<string, Expiry>,
  inUse: InUse,
): Pick<Decision, "links" | "tombstones"> {
  const { state, policy, graph } = input;
  const links = new Map([...state.links.keys()].map((digest) => [digest, postpone(unreferenced, inUse(digest))]));
  const hold = (manifest: string, references: readonly string[], until: number): void => {
    const expiry: Expiry = { until, rule: "parent", detail: `it belongs to ${manifest}` };
    for (const digest of [manifest, ...references]) {
      if (links.has(digest)) links.set(digest, later(links.get(digest), expiry));
    }
  };
  for (const [digest, { until }] of manifests) {
    const windowEnd = getWindowEnd(state.name, { deletedAt: Math.max(until, state.now) }, policy);
    hold(digest, graph.references(digest), Math.max(until, windowEnd));
  }
  const tombstones = new Map<string, number>();
  for (const [digest, { value }] of state.tombstones) {
    const windowEnd = value.deletion === undefined ? -Infinity : getWindowEnd(state.name, value.deletion, policy);
    hold(digest, value.references, windowEnd);
    tombstones.set(digest, Math.max(windowEnd, getPullEnd(input, digest, value)));
  }
  return { links, tombstones };
}
