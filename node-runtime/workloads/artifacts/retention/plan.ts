/** Lists the changes that the retention decision requires by a given time. Pure. */
import type { LinkRecord, ManifestRecord, Reason, Stored, TagRecord } from "../layout.ts";
import { isAttachment } from "../tags.ts";
import { decideRetention } from "./decision.ts";
import type { Expiry } from "./expiry.ts";
import { sortParentsFirst } from "./reachability.ts";
import type { Policy, RepositoryState } from "./state.ts";

export interface PlannedTag {
  readonly tag: string;
  readonly target: TagRecord;
  readonly reason: Reason;
}

export interface PlannedManifest {
  readonly digest: string;
  readonly record: ManifestRecord;
  readonly reason: Reason;
  /** The tags that attach it to a subject. */
  readonly tags: readonly PlannedTag[];
}

/** Its parts must be applied in this order. */
export interface Plan {
  /** Versions that an earlier release has left without a tag, and whose age starts now. */
  readonly missingTagLosses: readonly string[];
  /** The keys of `untaggedAt` whose manifest has a tag, or no longer exists. */
  readonly obsoleteTagLosses: readonly string[];
  /** `isLast`: the manifest has no tag afterwards. */
  readonly tags: readonly (PlannedTag & { readonly isLast: boolean })[];
  readonly manifests: readonly PlannedManifest[];
  readonly tombstones: readonly string[];
  readonly links: readonly { digest: string; link: Stored<LinkRecord>; reason: Reason }[];
}

/** @param at later than `state.now` only in a dry run */
export function planCollection(state: RepositoryState, policy: Policy, at = state.now): Plan {
  const decision = decideRetention(state, policy);
  const findDue = (expiry: Expiry | undefined): Reason | undefined =>
    expiry !== undefined && expiry.until < at ? { rule: expiry.rule, detail: expiry.detail } : undefined;
  const dueTags = [...state.tags].flatMap(([tag, target]) => {
    const reason = findDue(decision.tags.get(tag));
    return reason === undefined ? [] : [{ tag, target, reason }];
  });
  const dueManifests = [...state.manifests.keys()].filter((digest) => findDue(decision.manifests.get(digest)));
  const isDeleted = new Set(dueManifests);
  // An attachment keeps its tag until its subject has been deleted.
  const goesWithManifest = ({ target }: PlannedTag): boolean => isAttachment(target) && isDeleted.has(target.digest);
  const attached = Map.groupBy(dueTags.filter(goesWithManifest), ({ target }) => target.digest);
  const tags = dueTags.filter((each) => !goesWithManifest(each));
  const allTags = Map.groupBy(state.tags.values(), ({ digest }) => digest);
  const lastTags = new Set<PlannedTag | undefined>();
  for (const [digest, expired] of Map.groupBy(tags, ({ target }) => target.digest)) {
    if (expired.length === allTags.get(digest)?.length) lastTags.add(expired.at(-1));
  }
  const isUntagged = (digest: string): boolean => state.versions.has(digest) && !allTags.has(digest);
  const hasMaxAge = (state.record?.retention ?? policy.retention).maxAge !== undefined;
  const untagged = hasMaxAge ? [...state.versions.keys()].filter(isUntagged) : [];
  return {
    missingTagLosses: untagged.filter((digest) => !state.untaggedAt.has(digest)),
    obsoleteTagLosses: [...state.untaggedAt.keys()].filter((digest) => !isUntagged(digest)),
    tags: tags.map((each) => ({ ...each, isLast: lastTags.has(each) })),
    manifests: sortParentsFirst(dueManifests, decision.graph).flatMap((digest) => {
      const record = state.manifests.get(digest);
      const reason = findDue(decision.manifests.get(digest));
      return record && reason ? [{ digest, record, reason, tags: attached.get(digest) ?? [] }] : [];
    }),
    // The deletion of a manifest that was pushed again replaces its tombstone.
    tombstones: [...decision.tombstones].flatMap(([digest, until]) =>
      until < at && !isDeleted.has(digest) ? [digest] : [],
    ),
    links: [...state.links].flatMap(([digest, link]) => {
      const reason = findDue(decision.links.get(digest));
      return reason === undefined ? [] : [{ digest, link, reason }];
    }),
  };
}
