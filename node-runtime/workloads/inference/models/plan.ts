/** Plans this node's replication work from the state of the fleet. Pure. */
import { createHash } from "node:crypto";
import { copiesByModel, type HeldCopy, findNewestCopy, chooseServedCopy, getBuild } from "../fleet/catalog.ts";
import { matchModels, mayHold } from "../model-filter.ts";
import { getRegistry, modelKey } from "../model-name.ts";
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
  /** Returns whether a client is changing the model. Its copies are left alone until then. */
  isLocked: (model: string) => boolean;
  /** Returns whether a copy would count as superseded on a backend. */
  isSuperseded: (backend: Backend, copy: ModelCopy) => boolean;
  /** Whether this node can fetch blocks from other nodes. */
  p2pEnabled: boolean;
  /** Returns whether the copies on an unhealthy backend still count, because it may recover soon. */
  inGracePeriod: (backend: Backend) => boolean;
  pulls: { enabled: boolean; registries: readonly string[]; automatic: readonly string[] };
}

/** A copy that a local backend should receive. */
export interface PlannedCopy {
  backend: LocalBackend;
  model: string;
  digest: string;
  /** `blocks` from these sources, or `pull` from the registry. */
  method: { kind: "blocks"; sources: readonly CopySource[]; modelsDirectory: string } | { kind: "pull" };
}

export interface CopyPlan {
  copies: readonly PlannedCopy[];
  /** Copies to remove because their model was deleted. */
  deletions: readonly { backend: LocalBackend; model: string }[];
  /** Desired number of copies of each model. */
  wanted: ReadonlyMap<string, number>;
  /** Why a desired copy cannot be created on some backend of the cluster, and what to do, by `modelKey`. */
  obstacles: ReadonlyMap<string, string>;
}

type Holder = HeldCopy<Backend>;

export function planCopies(input: CopyPlanInput): CopyPlan {
  const { own, factor, isLocked } = input;
  const backends = input.backends.filter(({ api }) => api === "ollama");
  const copies: PlannedCopy[] = [];
  const obstacles = new Map<string, string>();
  const wanted = new Map<string, number>();
  // A replaced copy is never removed here, because it may be all that remains if the new build is lost.
  const deletions = own.flatMap((backend) => {
    const seen = backends.find(({ id, healthy }) => id === backend.id && healthy);
    const deleted = (seen?.superseded ?? []).filter((copy) => copy.deleted && !isLocked(copy.name));
    return deleted.map(({ name }) => ({ backend, model: name }));
  });
  for (const [key, holders] of [...copiesByModel(backends)].sort(([left], [right]) => (left < right ? -1 : 1))) {
    const newest = findNewestCopy(holders);
    const model = newest.name;
    const available = backends.filter((backend) => isAvailable(backend) && mayHold(backend, model));
    wanted.set(chooseServedCopy(holders).name, Math.max(1, Math.min(factor, available.length)));
    if (isLocked(model)) continue;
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
        eligible: available.includes(backend) && input.fits(backend, newest.sizeBytes),
        loadedBytes: backend.models.reduce((sum, { loaded }) => sum + (loaded?.sizeBytes ?? 0), 0),
      })),
    );
    for (const backend of available) {
      const held = holders.find((holder) => holder.backend === backend)?.copy;
      const old = held ?? backend.superseded?.find(({ name }) => modelKey(name) === key);
      if (old === undefined && !desired.has(backend.id)) continue;
      if (held !== undefined && getBuild(held) === getBuild(newest)) continue;
      const transfer = chooseTransfer(input, { backend, newest, holders, old, oldIsServed: held !== undefined });
      const local = own.find(({ id }) => id === backend.id);
      if (typeof transfer === "string") obstacles.set(key, `${backend.id} ${transfer}`);
      else if (local !== undefined) copies.push(toPlannedCopy(local, model, transfer));
    }
  }
  return { copies, deletions, wanted, obstacles };
}

/** Without sources, the copy is pulled. */
interface Transfer {
  digest: string;
  sources: readonly CopySource[];
}

function toPlannedCopy(backend: LocalBackend, model: string, { digest, sources }: Transfer): PlannedCopy {
  const { modelsDirectory } = backend;
  const byBlocks = modelsDirectory !== null && sources.length > 0;
  return { backend, model, digest, method: byBlocks ? { kind: "blocks", sources, modelsDirectory } : { kind: "pull" } };
}

interface MissingCopy {
  backend: Backend;
  newest: ModelCopy;
  holders: readonly Holder[];
  /** The backend's copy of a different build. */
  old: ModelCopy | undefined;
  /** Whether that copy can still be served. */
  oldIsServed: boolean;
}

/** Returns how a backend gets its copy, or the reason why it cannot. */
function chooseTransfer({ pulls, p2pEnabled, isSuperseded }: CopyPlanInput, missing: MissingCopy): Transfer | string {
  const { backend, newest, holders, old, oldIsServed } = missing;
  // The new copy would exist next to the old one, and Ollama could serve either.
  if (old !== undefined && old.name !== newest.name)
    return `has a different build, spelled ${old.name}; ${repeatChange}`;
  if (isSuperseded(backend, newest))
    return `missed the model's last change, so it would not serve this build; ${repeatChange}`;
  if (p2pEnabled && backend.offersBlocks) {
    for (const { copy } of holders.filter((holder) => getBuild(holder.copy) === getBuild(newest))) {
      const sources = findSources(holders, copy.digest, backend.nodeId);
      if (sources.length > 0) return { digest: copy.digest, sources };
    }
  }
  // The registry may have a different version than the newest copy, so a pull never replaces a usable copy.
  if (oldIsServed) return `has a different build, and no node offers it the blocks of the newest one; ${repeatChange}`;
  const reason = findPullObstacle(newest, pulls);
  return reason === undefined
    ? { digest: newest.digest, sources: [] }
    : `cannot copy it from another node, and ${reason}`;
}

const repeatChange = "pull, create or copy the model through the gateway";

/** A pull sends the model's name to its registry, so it requires a client's or the operator's consent. */
function findPullObstacle({ name, change }: ModelCopy, pulls: CopyPlanInput["pulls"]): string | undefined {
  const registry = getRegistry(name) ?? "";
  if (!pulls.enabled) return "inference.pulls.enabled is false; add the model directly on the backend";
  if (change?.pulled === false) return `it was not pulled from a registry over HTTPS; ${repeatChange} again`;
  if (change === undefined && !matchModels(pulls.automatic)(name)) {
    return `the gateway does not know whether it is public; ${repeatChange}, or add it to inference.pulls.automatic`;
  }
  const allowed = pulls.registries.some((other) => other.toLowerCase() === registry);
  return allowed ? undefined : `${registry} is not in inference.pulls.registries`;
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
