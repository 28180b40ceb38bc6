/** Decides which manifests and blobs of a repository are no longer needed. Pure. */
import { parseDuration } from "@quorumkit/schema";
import type { ManifestRecord, RetentionPolicy, VersionRecord } from "../layout.ts";

export interface RepositoryState {
  readonly manifests: ReadonlyMap<string, Pick<ManifestRecord, "references" | "subject" | "orphaned">>;
  /** Oldest first. */
  readonly versions: readonly Pick<VersionRecord, "digest" | "createdAt">[];
  /** The digests that tags point at. */
  readonly tagged: ReadonlySet<string>;
  /** The digest of each link, and whether it is within the grace period. */
  readonly links: ReadonlyMap<string, boolean>;
  readonly retention: RetentionPolicy;
}

/** @returns the manifests to delete, each before those that it refers to, and the links to remove afterwards */
export function findUnreachable(state: RepositoryState, now: number): { manifests: string[]; links: string[] } {
  const { manifests, links } = state;
  const referrers = Map.groupBy(manifests.keys(), (digest) => manifests.get(digest)?.subject);
  const reached = new Set(findRoots(state, now));
  // A set's iterator also visits the items that are added meanwhile.
  for (const digest of reached) {
    const manifest = manifests.get(digest);
    if (manifest === undefined) continue;
    for (const next of [...manifest.references, ...(referrers.get(digest) ?? [])]) reached.add(next);
  }
  const unreachable = [...manifests.keys()].filter((digest) => !reached.has(digest));
  return { manifests: parentsFirst(unreachable, state), links: [...links.keys()].filter((link) => !reached.has(link)) };
}

function findRoots({ manifests, versions, tagged, links, retention }: RepositoryState, now: number): string[] {
  const { keepVersions, maxAge } = retention;
  const oldest = maxAge === undefined ? -Infinity : now - parseDuration(maxAge);
  const kept = versions.slice(-(keepVersions ?? versions.length)).filter(({ createdAt }) => createdAt >= oldest);
  const hasPolicy = keepVersions !== undefined || maxAge !== undefined;
  return [
    ...tagged,
    ...kept.map(({ digest }) => digest),
    ...[...links].flatMap(([digest, isProtected]) => (isProtected ? [digest] : [])),
    ...(hasPolicy ? [] : [...manifests].flatMap(([digest, { orphaned }]) => (orphaned === true ? [] : [digest]))),
  ];
}

/** Digests cannot form a cycle. In this order, an interrupted run leaves no manifest without its children. */
function parentsFirst(digests: readonly string[], { manifests }: RepositoryState): string[] {
  const parents = new Map(digests.map((digest) => [digest, 0]));
  const childrenOf = (digest: string): string[] =>
    manifests.get(digest)?.references.filter((child) => parents.has(child)) ?? [];
  for (const child of digests.flatMap(childrenOf)) parents.set(child, (parents.get(child) ?? 0) + 1);
  const ordered = digests.filter((digest) => parents.get(digest) === 0);
  for (const digest of ordered) {
    for (const child of childrenOf(digest)) {
      parents.set(child, (parents.get(child) ?? 0) - 1);
      if (parents.get(child) === 0) ordered.push(child);
    }
  }
  return ordered;
}
