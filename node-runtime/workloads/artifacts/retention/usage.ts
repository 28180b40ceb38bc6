/** When the manifests of a repository were pushed and pulled. Pure. */
import { type Edges, propagate } from "./reachability.ts";
import type { RepositoryState } from "./state.ts";

/** A deployment may pin one platform of an index, so both times include the manifests below, at any depth. */
export interface Usage {
  /** The last recorded push, pull or `HEAD`. -Infinity if there is none. */
  readonly touchedAt: (digest: string) => number;
  /** The last recorded pull. -Infinity if there is none. */
  readonly pulledAt: (digest: string) => number;
}

/** Undefined if an earlier release has stored the manifest without a version. */
export function getPushTime({ manifests, versions }: RepositoryState, digest: string): number | undefined {
  return manifests.get(digest)?.pushedAt ?? versions.get(digest)?.createdAt;
}

export function measureUsage(state: RepositoryState): Usage {
  const { manifests, links } = state;
  const edges = [...manifests].flatMap(([parent, { references }]) =>
    references.flatMap((child) => (manifests.has(child) ? [{ parent, child }] : [])),
  );
  const byChild = Map.groupBy(edges, ({ child }) => child);
  const parents: Edges = (digest) => (byChild.get(digest) ?? []).map(({ parent }) => parent);
  const includeChildren = (readOwn: (digest: string) => number): ((digest: string) => number) => {
    const used = [...manifests.keys()].filter((digest) => readOwn(digest) > -Infinity);
    const latestFirst = used.sort((left, right) => readOwn(right) - readOwn(left));
    const sources = propagate(latestFirst, parents);
    return (digest) => readOwn(sources.get(digest) ?? digest);
  };
  const readTouch = (digest: string): number => links.get(digest)?.value.touchedAt ?? -Infinity;
  const readPull = (digest: string): number => {
    // Earlier releases record a pull only in `touchedAt`.
    const impliedPull = readTouch(digest) > (getPushTime(state, digest) ?? 0) ? readTouch(digest) : -Infinity;
    return Math.max(impliedPull, links.get(digest)?.value.pulledAt ?? -Infinity);
  };
  return { touchedAt: includeChildren(readTouch), pulledAt: includeChildren(readPull) };
}
