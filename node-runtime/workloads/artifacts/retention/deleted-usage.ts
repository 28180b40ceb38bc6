/**
 * Takes deleted content out of the storage quotas, although its links stay for the undelete window. It sets
 * `LinkRecord.isDeleted`, which nothing but the quotas reads, so a wrong mark never deletes anything.
 */
import { forEachConcurrently } from "../../../common/concurrently.ts";
import type { ArtifactContext } from "../context.ts";
import type { Reference } from "../input/manifest.ts";
import { matchesAny } from "../input/names.ts";
import { keys, type LinkRecord, read, type Stored } from "../layout.ts";
import { type Links, toggleDeleted } from "../links.ts";
import { isAttachment } from "../tags.ts";
import type { Commit } from "../transactions.ts";
import { getGraceEnd, getWindowEnd } from "./expiry.ts";
import { buildGraph, findParts, traverse } from "./reachability.ts";
import { type Policy, readRepository, type RepositoryState, type StateDeps } from "./state.ts";

type Deps = ArtifactContext & StateDeps & { readonly links: Links };

const concurrentReads = 32;

/** Returns the digests that only recently deleted images have. Pure. */
function findDeletedContent(state: RepositoryState, policy: Policy): Set<string> {
  const { name, manifests, tags, tombstones, now } = state;
  const graph = buildGraph(manifests, tags);
  const parts = findParts(manifests, graph);
  const tagged = [...tags.values()].filter((tag) => !isAttachment(tag)).map(({ digest }) => digest);
  const images = [...manifests.keys()].filter((digest) => !parts.has(digest));
  const deleted = [...tombstones].flatMap(([digest, { value }]) => {
    if (value.deletion === undefined) return [];
    // Content that clients keep in use for longer counts again.
    const end = Math.max(getWindowEnd(name, value.deletion, policy), getGraceEnd(value.deletion.deletedAt, policy));
    return end < now ? [] : [digest, ...value.references, ...graph.followers(digest)];
  });
  const needed = traverse([...tagged, ...images], graph.dependents);
  return new Set([...traverse(deleted, graph.dependents)].filter((digest) => !needed.has(digest)));
}

function hasQuota({ settings }: Deps, name: string): boolean {
  return settings().quotas?.some(({ repositories }) => matchesAny(repositories, name)) === true;
}

export function findWrongMarks(deps: Deps, state: RepositoryState): Stored<LinkRecord>[] {
  if (!hasQuota(deps, state.name)) return [];
  const deleted = findDeletedContent(state, deps.settings());
  return [...state.links].flatMap(([digest, link]) =>
    deleted.has(digest) === (link.value.isDeleted ?? false) ? [] : [link],
  );
}

/**
 * Runs after each deletion. If that is interrupted, garbage collection completes it.
 * @throws ApiProblem, StoreError
 */
export async function updateDeletedUsage(deps: Deps, name: string): Promise<void> {
  if (!hasQuota(deps, name)) return;
  await deps.locks.update(name, async (commit) => {
    await toggleDeleted(commit, findWrongMarks(deps, await readRepository(deps, name)));
  });
}

/**
 * Counts the deleted content that a new manifest refers to again. A client does not upload what the repository still has.
 * @param commit of the repository's lock
 * @throws ApiProblem if it does not fit into a quota, StoreError
 */
export async function reviveDeleted(
  deps: Deps,
  commit: Commit,
  name: string,
  references: readonly Reference[],
): Promise<void> {
  if (!hasQuota(deps, name)) return;
  const { store, links } = deps;
  const digests = new Set(references.map(({ digest }) => digest));
  // The platforms of a deleted index remain for the grace period.
  if (references.some(({ kind }) => kind === "manifest")) {
    for (const digest of digests) {
      for (const child of (await read(store, keys.manifest(name, digest)))?.value.references ?? []) digests.add(child);
    }
  }
  const found = new Map<string, Stored<LinkRecord>>();
  await forEachConcurrently(digests, concurrentReads, async (digest) => {
    const link = await read(store, keys.link(name, digest));
    if (link !== undefined) found.set(digest, link);
  });
  await links.revive(commit, name, found);
}
