/** Decides which manifests and blobs of a repository are no longer needed. Pure. */
import { parseDuration } from "@quorumkit/schema";
import type { ManifestRecord, RetentionPolicy, VersionRecord } from "../layout.ts";

export interface RepositoryState {
  readonly manifests: ReadonlyMap<string, Pick<ManifestRecord, "references" | "subject" | "orphaned">>;
  /** Oldest first. */
  readonly versions: readonly Pick<VersionRecord, "digest" | "createdAt">[];
  /** The digests that tags point at, except for the tags of attachments. */
  readonly tagged: ReadonlySet<string>;
  readonly attachments: readonly { readonly digest: string; readonly subject: string }[];
  /** The digest of each link, and whether a client may still rely on it. */
  readonly links: ReadonlyMap<string, boolean>;
  readonly retention: RetentionPolicy;
}

type Edges = (digest: string) => readonly string[];

/** @returns the manifests to delete, each before those that it refers to, and the links to remove afterwards */
export function findUnreachable(state: RepositoryState, now: number): { manifests: string[]; links: string[] } {
  const { manifests, attachments, links } = state;
  const followers = Map.groupBy(
    [...[...manifests].map(([digest, { subject }]) => ({ digest, subject })), ...attachments],
    ({ subject }) => subject,
  );
  const references: Edges = (digest) => manifests.get(digest)?.references ?? [];
  const dependents: Edges = (digest) =>
    manifests.has(digest) ? [...references(digest), ...(followers.get(digest) ?? []).map((each) => each.digest)] : [];
  const reached = traverse(findRoots(state, dependents, now), dependents);
  const unreachable = [...manifests.keys()].filter((digest) => !reached.has(digest));
  // A signature must outlast its subject, which a pull can still save. But a referrer can also list its subject.
  const ordered = new Set(parentsFirst(unreachable, dependents));
  const inCycles = unreachable.filter((digest) => !ordered.has(digest));
  return {
    manifests: [...ordered, ...parentsFirst(inCycles, references)],
    links: [...links.keys()].filter((link) => !reached.has(link)),
  };
}

function traverse(roots: Iterable<string>, edges: Edges): Set<string> {
  const reached = new Set(roots);
  // A set's iterator also visits the items that are added meanwhile.
  for (const digest of reached) for (const next of edges(digest)) reached.add(next);
  return reached;
}

function findRoots(state: RepositoryState, dependents: Edges, now: number): string[] {
  const { manifests, tagged, attachments, links, retention } = state;
  const { keepVersions, maxAge } = retention;
  const isOrphaned = (digest: string): boolean => manifests.get(digest)?.orphaned === true;
  const versions = state.versions.filter(({ digest }) => !isOrphaned(digest));
  const oldest = maxAge === undefined ? -Infinity : now - parseDuration(maxAge);
  const kept = versions.slice(-(keepVersions ?? versions.length)).filter(({ createdAt }) => createdAt >= oldest);
  const roots = [
    ...tagged,
    ...kept.map(({ digest }) => digest),
    ...[...links].flatMap(([digest, isProtected]) => (isProtected ? [digest] : [])),
    // cosign can keep signatures in a repository that never had their subject.
    ...attachments.flatMap(({ digest, subject }) => (manifests.has(subject) || isOrphaned(digest) ? [] : [digest])),
  ];
  if (keepVersions !== undefined || maxAge !== undefined) return roots;
  const keptVersions = new Set(kept.map(({ digest }) => digest));
  const abandoned = traverse([...manifests.keys()].filter(isOrphaned), (digest) =>
    keptVersions.has(digest) ? [] : dependents(digest),
  );
  return [...roots, ...[...manifests.keys()].filter((digest) => !abandoned.has(digest))];
}

/** In this order, an interrupted run leaves no manifest without its children. It omits the digests in and after a cycle. */
function parentsFirst(digests: readonly string[], edges: Edges): string[] {
  const parents = new Map(digests.map((digest) => [digest, 0]));
  const childrenOf = (digest: string): string[] => edges(digest).filter((child) => parents.has(child));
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
