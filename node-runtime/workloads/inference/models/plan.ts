/** From what the fleet is to what this node has to do for copies of models. Pure. */
import { createHash } from "node:crypto";
import { copiesByModel, type Held, newestOf, servedOf } from "../fleet/catalog.ts";
import { registryOf } from "../model-name.ts";
import type { Backend, BackendId, ModelCopy } from "../types.ts";
import type { CopySource } from "./copy-by-blocks.ts";
import type { OwnBackend } from "./fleet-watch.ts";

// Which backends should have a copy of a model. Every node computes it for itself from the same facts, and so comes to
// the same answer without asking anybody.
//
// Taken into account, in this order:
// 1. copies that are there: they are kept where they are, and count first. None is ever taken away, however many;
// 2. backends that are healthy, not draining, and have disk space for the model;
// 3. different nodes before a second copy on one node;
// 4. memory: what its loaded models take, in steps of powers of two from 8 GiB on, so that a model which comes and goes
//    doesn't move copies (Ollama doesn't say how much memory there is);
// 5. rendezvous hashing of model and backend: a backend that comes or goes moves as few copies as possible.

/** A backend as one model sees it. */
export interface CandidateBackend {
  id: BackendId;
  nodeId: string;
  /** It has a copy that counts. */
  holds: boolean;
  /** It may be given one: healthy, not draining, with space for it. */
  eligible: boolean;
  /** Bytes of memory that its loaded models take. */
  loadedBytes: number;
}

/** Up to here models in memory don't matter. */
const smallLoadBytes = 8 * 1024 ** 3;

/**
 * Those that should have the model: all that have it, and so many more that there are `wanted`, or as many as can be.
 */
export function desiredCopies(
  model: string,
  wanted: number,
  backends: readonly CandidateBackend[],
): ReadonlySet<BackendId> {
  const holders = backends.filter(({ holds }) => holds);
  const chosen = new Set(holders.map(({ id }) => id));
  const onNode = new Map<string, number>();
  for (const { nodeId } of holders) onNode.set(nodeId, (onNode.get(nodeId) ?? 0) + 1);
  const ranked = backends
    .filter(({ holds, eligible }) => !holds && eligible)
    .map((backend) => ({ backend, step: loadStep(backend.loadedBytes), hash: rendezvousHash(model, backend.id) }))
    .sort((left, right) => left.step - right.step || (left.hash < right.hash ? -1 : 1))
    .map(({ backend }) => {
      const position = onNode.get(backend.nodeId) ?? 0;
      onNode.set(backend.nodeId, position + 1);
      return { id: backend.id, position };
    })
    // Sorting is stable: within a position the order from above stays.
    .sort((left, right) => left.position - right.position);
  for (const { id } of ranked.slice(0, Math.max(0, wanted - holders.length))) chosen.add(id);
  return chosen;
}

function loadStep(bytes: number): number {
  return bytes < smallLoadBytes ? 0 : 1 + Math.floor(Math.log2(bytes / smallLoadBytes));
}

function rendezvousHash(model: string, id: BackendId): string {
  return createHash("sha256").update(`${model}\0${id}`).digest("hex");
}

/** What is looked at. */
export interface CopyFacts {
  backends: readonly Backend[];
  own: readonly OwnBackend[];
  /** Copies of a model that are wanted. */
  factor: number;
  /** Whether a model of so many bytes fits on a backend. */
  fits: (backend: Backend, bytes: number) => boolean;
  /** Whether a copy is one of those that were deleted. */
  isDeleted: (copy: ModelCopy) => boolean;
  /** Whether the copies of a backend that doesn't answer count still: it may be back soon. */
  isAwaited: (backend: Backend) => boolean;
  pulls: { enabled: boolean; registries: readonly string[] };
}

/** A copy that a backend of this node should get. */
export interface CopyNeed {
  backend: OwnBackend;
  model: string;
  digest: string;
  /** `blocks` from these sources; or `pull` from the registry. */
  way: { kind: "blocks"; sources: readonly CopySource[]; modelsDirectory: string } | { kind: "pull" };
}

export interface CopyPlan {
  needs: readonly CopyNeed[];
  /** Copies that are to go, for their model was deleted. */
  deletions: readonly { backend: OwnBackend; model: string }[];
  /** Backends that should have each model. */
  wanted: ReadonlyMap<string, number>;
  /** Copies that should be there, and that there is no way to make, with the reason. */
  stuck: readonly { backend: OwnBackend; model: string; reason: string }[];
}

type Holder = Held<Backend>;

export function planCopies(facts: CopyFacts): CopyPlan {
  const { backends, own, factor, isDeleted } = facts;
  const needs: CopyNeed[] = [];
  const stuck: { backend: OwnBackend; model: string; reason: string }[] = [];
  const deletions: { backend: OwnBackend; model: string }[] = [];
  const wanted = new Map<string, number>();
  const available = backends.filter(isAvailable);
  for (const backend of own) {
    const seen = backends.find(({ id }) => id === backend.id);
    if (seen?.healthy !== true) continue;
    for (const copy of seen.models) if (isDeleted(copy)) deletions.push({ backend, model: copy.name });
  }
  for (const holders of livingCopies(facts)) {
    const newest = newestOf(holders);
    const model = newest.name;
    wanted.set(servedOf(holders).name, Math.max(1, Math.min(factor, available.length)));
    const desired = desiredCopies(
      model,
      factor,
      backends.map((backend) => ({
        id: backend.id,
        nodeId: backend.nodeId,
        holds:
          holders.some((holder) => holder.backend.id === backend.id) &&
          !backend.draining &&
          (backend.healthy || facts.isAwaited(backend)),
        eligible: isAvailable(backend) && facts.fits(backend, newest.sizeBytes),
        loadedBytes: backend.models.reduce((sum, { loaded }) => sum + (loaded?.sizeBytes ?? 0), 0),
      })),
    );
    for (const backend of own) {
      if (!desired.has(backend.id) || !available.some(({ id }) => id === backend.id)) continue;
      const held = holders.find((holder) => holder.backend.id === backend.id);
      if (held?.copy.digest === newest.digest) continue;
      if (held !== undefined && held.copy.name !== model) {
        // A copy would lie beside it, and Ollama answer with either.
        stuck.push({ backend, model, reason: `another version of it is there, spelled ${held.copy.name}` });
        continue;
      }
      const way = wayOf(facts, { backend, model, newest, holders, outdated: held !== undefined });
      if (typeof way !== "string") needs.push({ backend, model, digest: newest.digest, way });
      else stuck.push({ backend, model, reason: way });
    }
  }
  return { needs, deletions, wanted, stuck };
}

/** Copies that weren't deleted, by model, sorted by name. */
function livingCopies({ backends, isDeleted }: CopyFacts): Holder[][] {
  return [...copiesByModel(backends)]
    .sort(([left], [right]) => (left < right ? -1 : 1))
    .map(([, holders]) => holders.filter(({ copy }) => !isDeleted(copy)))
    .filter(({ length }) => length > 0);
}

/** How a copy can be made; a text says why it can't be. */
function wayOf(
  { pulls }: CopyFacts,
  need: {
    backend: OwnBackend;
    model: string;
    newest: ModelCopy;
    holders: readonly Holder[];
    outdated: boolean;
  },
): CopyNeed["way"] | string {
  const { modelsDirectory, id } = need.backend;
  const node = id.slice(0, id.indexOf("/"));
  const sources = sourcesOf(need.holders, need.newest.digest, node);
  if (modelsDirectory !== null && sources.length > 0) return { kind: "blocks", sources, modelsDirectory };
  // What the registry has now may be something else than the newest copy: nothing that is there is replaced by it.
  if (need.outdated) return "another version of it is there, and no node gives blocks of the newest";
  const registry = registryOf(need.model) ?? "";
  if (!pulls.enabled) return "no node gives blocks of it to this backend, and inference.pulls.enabled is false";
  if (pulls.registries.includes(registry)) return { kind: "pull" };
  return `no node gives blocks of it to this backend, and ${registry} is not in inference.pulls.registries`;
}

/** Nodes that give this version as blocks, each once. */
function sourcesOf(holders: readonly Holder[], digest: string, ownNode: string): CopySource[] {
  const sources = new Map<string, CopySource>();
  for (const { backend, copy } of holders) {
    const { nodeId, nodeUrl, offersBlocks } = backend;
    // A backend that doesn't answer has its files still, and its node gives them.
    if (offersBlocks && copy.digest === digest && nodeId !== ownNode) sources.set(nodeId, { nodeId, nodeUrl });
  }
  return [...sources.values()];
}

function isAvailable({ healthy, draining }: Backend): boolean {
  return healthy && !draining;
}
