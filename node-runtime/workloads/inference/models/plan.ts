/** Plans this node's replication work from the state of the fleet. Pure. */
import { createHash } from "node:crypto";
import { copiesByModel, type HeldCopy, findNewestCopy, chooseServedCopy } from "../fleet/catalog.ts";
import { getRegistry } from "../model-name.ts";
import type { Backend, BackendId, ModelCopy } from "../types.ts";
import type { CopySource } from "./copy-by-blocks.ts";
import type { LocalBackend } from "./fleet-watch.ts";

// Decides which backends should have a copy of a model. Every node computes the same result from the same input, without
// coordination. The criteria, in order:
// 1. Existing copies count first and stay in place. Surplus copies are never removed.
// 2. A backend must be healthy, not draining, and have disk space for the model.
// 3. Different nodes are preferred over a second copy on one node.
// 4. Less memory used by loaded models is preferred (Ollama does not report total memory). Usage is rounded to powers of two
//   from 8 GiB, so that loading and unloading a model does not move copies.
// 5. Rendezvous hashing of model and backend, so that adding or removing a backend moves as few copies as possible.

export interface CandidateBackend {
  id: BackendId;
  nodeId: string;
  /** It has a copy that counts. */
  holds: boolean;
  /** It can receive a copy: it is healthy, not draining, and has enough disk space. */
  eligible: boolean;
  /** Memory used by its loaded models. */
  loadedBytes: number;
}

/** Memory usage below this is ignored. */
const smallLoadBytes = 8 * 1024 ** 3;

/** Returns the backends that should have the model: all current holders, plus others up to `wanted` if available. */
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
    // The sort is stable, so the order from above is kept within a position.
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

export interface CopyPlanInput {
  backends: readonly Backend[];
  own: readonly LocalBackend[];
  /** Desired number of copies of each model. */
  factor: number;
  /** Returns whether a model of this size fits on a backend. */
  fits: (backend: Backend, bytes: number) => boolean;
  isDeleted: (copy: ModelCopy) => boolean;
  /** Returns whether the copies on an unhealthy backend still count, because it may recover soon. */
  inGracePeriod: (backend: Backend) => boolean;
  pulls: { enabled: boolean; registries: readonly string[] };
}

/** A copy that a local backend should receive. */
export interface PlannedCopy {
  backend: LocalBackend;
  model: string;
  digest: string;
  /** `blocks` from these sources, or `pull` from the registry. */
  way: { kind: "blocks"; sources: readonly CopySource[]; modelsDirectory: string } | { kind: "pull" };
}

export interface CopyPlan {
  needs: readonly PlannedCopy[];
  /** Copies to remove because their model was deleted. */
  deletions: readonly { backend: LocalBackend; model: string }[];
  /** Desired number of copies of each model. */
  wanted: ReadonlyMap<string, number>;
  /** Desired copies that cannot be created, with the reason. */
  stuck: readonly { backend: LocalBackend; model: string; reason: string }[];
}

type Holder = HeldCopy<Backend>;

export function planCopies(input: CopyPlanInput): CopyPlan {
  const { backends, own, factor, isDeleted } = input;
  const needs: PlannedCopy[] = [];
  const stuck: { backend: LocalBackend; model: string; reason: string }[] = [];
  const deletions: { backend: LocalBackend; model: string }[] = [];
  const wanted = new Map<string, number>();
  const available = backends.filter(isAvailable);
  for (const backend of own) {
    const seen = backends.find(({ id }) => id === backend.id);
    if (seen?.healthy !== true) continue;
    for (const copy of seen.models) if (isDeleted(copy)) deletions.push({ backend, model: copy.name });
  }
  for (const holders of undeletedCopies(input)) {
    const newest = findNewestCopy(holders);
    const model = newest.name;
    wanted.set(chooseServedCopy(holders).name, Math.max(1, Math.min(factor, available.length)));
    const desired = desiredCopies(
      model,
      factor,
      backends.map((backend) => ({
        id: backend.id,
        nodeId: backend.nodeId,
        holds:
          holders.some((holder) => holder.backend.id === backend.id) &&
          !backend.draining &&
          (backend.healthy || input.inGracePeriod(backend)),
        eligible: isAvailable(backend) && input.fits(backend, newest.sizeBytes),
        loadedBytes: backend.models.reduce((sum, { loaded }) => sum + (loaded?.sizeBytes ?? 0), 0),
      })),
    );
    for (const backend of own) {
      if (!desired.has(backend.id) || !available.some(({ id }) => id === backend.id)) continue;
      const held = holders.find((holder) => holder.backend.id === backend.id);
      if (held?.copy.digest === newest.digest) continue;
      if (held !== undefined && held.copy.name !== model) {
        // The new copy would exist next to the old one, and Ollama could serve either.
        stuck.push({ backend, model, reason: `the backend has a different version of it, spelled ${held.copy.name}` });
        continue;
      }
      const method = chooseTransfer(input, { backend, model, newest, holders, outdated: held !== undefined });
      if (typeof method !== "string") needs.push({ backend, model, digest: newest.digest, way: method });
      else stuck.push({ backend, model, reason: method });
    }
  }
  return { needs, deletions, wanted, stuck };
}

/** Returns the copies that were not deleted, grouped by model and sorted by name. */
function undeletedCopies({ backends, isDeleted }: CopyPlanInput): Holder[][] {
  return [...copiesByModel(backends)]
    .sort(([left], [right]) => (left < right ? -1 : 1))
    .map(([, holders]) => holders.filter(({ copy }) => !isDeleted(copy)))
    .filter(({ length }) => length > 0);
}

/** Returns the transfer method for a copy, or a string with the reason why there is none. */
function chooseTransfer(
  { pulls }: CopyPlanInput,
  need: {
    backend: LocalBackend;
    model: string;
    newest: ModelCopy;
    holders: readonly Holder[];
    outdated: boolean;
  },
): PlannedCopy["way"] | string {
  const { modelsDirectory, id } = need.backend;
  const node = id.slice(0, id.indexOf("/"));
  const sources = findSources(need.holders, need.newest.digest, node);
  if (modelsDirectory !== null && sources.length > 0) return { kind: "blocks", sources, modelsDirectory };
  // The registry may have a different version than the newest copy, so a pull never replaces an existing copy.
  if (need.outdated)
    return "the backend has a different version of it, and no node offers blocks of the newest version";
  const registry = getRegistry(need.model) ?? "";
  if (!pulls.enabled) return "no node offers its blocks to this backend, and inference.pulls.enabled is false";
  if (pulls.registries.some((allowed) => allowed.toLowerCase() === registry)) return { kind: "pull" };
  return `no node offers its blocks to this backend, and ${registry} is not in inference.pulls.registries`;
}

/** Returns the distinct nodes that offer this version as blocks. */
function findSources(holders: readonly Holder[], digest: string, localNode: string): CopySource[] {
  const sources = new Map<string, CopySource>();
  for (const { backend, copy } of holders) {
    const { nodeId, nodeUrl, offersBlocks } = backend;
    // An unhealthy backend still has its files, and its node can serve them.
    if (offersBlocks && copy.digest === digest && nodeId !== localNode) sources.set(nodeId, { nodeId, nodeUrl });
  }
  return [...sources.values()];
}

function isAvailable({ healthy, draining }: Backend): boolean {
  return healthy && !draining;
}
