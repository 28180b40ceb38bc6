/** How the manifests of a repository depend on each other. Pure. */
import type { ManifestRecord, TagRecord } from "../layout.ts";
import { isAttachment, subjectOfTag } from "../tags.ts";

export type Edges = (digest: string) => readonly string[];

export interface Graph {
  /** The blobs and manifests that a manifest lists. */
  readonly references: Edges;
  /** The referrers and attachments of a subject, which need not exist. */
  readonly followers: Edges;
  /** What stays as long as a manifest does: its references and followers. */
  readonly dependents: Edges;
}

type Manifests = ReadonlyMap<string, Pick<ManifestRecord, "references" | "subject" | "version" | "orphaned">>;

export function buildGraph(manifests: Manifests, tags: Iterable<readonly [string, TagRecord]>): Graph {
  const referrers = [...manifests].map(([digest, { subject }]) => ({ digest, subject }));
  const attachments = [...tags]
    .filter(([, target]) => isAttachment(target))
    .map(([tag, { digest }]) => ({ digest, subject: subjectOfTag(tag) }));
  const bySubject = Map.groupBy([...referrers, ...attachments], ({ subject }) => subject);
  const references: Edges = (digest) => manifests.get(digest)?.references ?? [];
  const followers: Edges = (digest) => (bySubject.get(digest) ?? []).map((each) => each.digest);
  const dependents: Edges = (digest) => (manifests.has(digest) ? [...references(digest), ...followers(digest)] : []);
  return { references, followers, dependents };
}

export function traverse(roots: Iterable<string>, edges: Edges): Set<string> {
  const reached = new Set(roots);
  // A set's iterator also visits the items that are added meanwhile.
  for (const digest of reached) for (const next of edges(digest)) reached.add(next);
  return reached;
}

/**
 * Returns the manifests that exist only for another one: platforms, referrers and signatures, unless they are versions.
 * A referrer can also list its subject. If nothing else leads to such a cycle, that referrer is the image.
 */
export function findParts(manifests: Manifests, { dependents }: Graph): Set<string> {
  const hasParent = new Set([...manifests.keys()].flatMap(dependents));
  const heads = [...manifests].flatMap(([digest, { version, orphaned }]) =>
    version !== undefined || orphaned === true || !hasParent.has(digest) ? [digest] : [],
  );
  const reached = traverse(heads, dependents);
  const cycleHeads = new Set(
    [...manifests].flatMap(([digest, { subject = "", references }]) =>
      !reached.has(digest) && references.includes(subject) ? [digest] : [],
    ),
  );
  const owned = traverse([...reached, ...cycleHeads], dependents);
  const parts = [...manifests].filter(
    ([digest, { version, orphaned }]) =>
      version === undefined && owned.has(digest) && !cycleHeads.has(digest) && (orphaned ?? hasParent.has(digest)),
  );
  return new Set(parts.map(([digest]) => digest));
}

/**
 * Gives each digest the best value among its own and those of the digests that lead to it.
 * @param ranked the digests that have a value of their own, best first
 * @returns for each digest, the one whose value it gets
 */
export function propagate(ranked: readonly string[], edges: Edges): Map<string, string> {
  const sources = new Map<string, string>();
  for (const source of ranked) {
    if (sources.has(source)) continue;
    const unvisited: Edges = (digest) => edges(digest).filter((next) => !sources.has(next));
    for (const digest of traverse([source], unvisited)) sources.set(digest, source);
  }
  return sources;
}

/** In this order, an interrupted deletion leaves no manifest without its children. */
export function sortParentsFirst(digests: readonly string[], { references, dependents }: Graph): string[] {
  // A signature must outlast its subject, which a pull can still save. But a referrer can also list its subject.
  const ordered = new Set(sortTopologically(digests, dependents));
  const inCycles = digests.filter((digest) => !ordered.has(digest));
  return [...ordered, ...sortTopologically(inCycles, references)];
}

/** Omits the digests in and after a cycle. */
export function sortTopologically(digests: readonly string[], edges: Edges): string[] {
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
