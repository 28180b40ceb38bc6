/** Chooses the backends for model changes and model queries. */
import { chooseServedCopy, getBuild } from "../fleet/catalog.ts";
import { hasSharedUrl } from "../fleet/server-identity.ts";
import { mayHold } from "../model-filter.ts";
import { modelKey } from "../model-name.ts";
import { applyRecords, type ChangeRecord } from "../models/change-record.ts";
import { desiredCopies } from "../models/plan.ts";
import { inferenceProblem } from "../problems.ts";
import { hashString, rendezvous, serverHash } from "../scheduling/score.ts";
import type { Backend, Fleet } from "../types.ts";
import { findCopies, type Inventory } from "./model-survey.ts";

type Targets = [Backend, ...Backend[]];

/**
 * Returns the holders of a model, or else one backend. Every node starts with the same one, because Ollama merges concurrent
 * pulls of a model.
 * @throws ApiProblem if no backend is available
 */
export function backendsForPull(inventories: readonly Inventory[], model: string): Targets {
  const reached = inventories.filter((inventory) => inventory.reached);
  const holders = sortBackends(reached.filter((inventory) => holds(inventory, model)).map(toBackend), model);
  if (holders.some(isUsable)) return requireSome(holders);
  return [requireSome(sortBackends(reached.map(toBackend).filter(isUsable), model))[0], ...holders];
}

/**
 * Returns the holders of a model, and further backends up to the desired number of copies.
 * @param eligible the backends that have what the model is created from
 * @throws ApiProblem if there are none
 */
export function backendsForCreate(eligible: readonly Inventory[], model: string, copies: number): Targets {
  const holders = eligible.filter((inventory) => holds(inventory, model)).map(toBackend);
  const chosen = spread(eligible.map(toBackend), holders, model, copies);
  const targets = sortBackends([...new Set([...holders, ...chosen])], model);
  return requireSome(targets.length > 0 ? targets : eligible.slice(0, 1).map(toBackend));
}

/**
 * Returns as many backends as a model has copies. Every node picks the same ones, because a load balancer spreads a model's
 * uploads over all nodes. An upload does not name its model, so each model filter gets its own set.
 * @throws ApiProblem if no backend is available
 */
export function backendsForUpload(fleet: Pick<Fleet, "list">, copies: number): Targets {
  const managed = fleet.list().filter(({ api }) => api === "ollama");
  const groups = Map.groupBy(managed, ({ filter }) => JSON.stringify(filter ?? null));
  return requireSome([...groups.values()].flatMap((group) => spread(group, [], "", copies)));
}

/**
 * Returns the backends that have the served build of a model. All other backends would pull the model, or use a different
 * build.
 * @returns undefined if the cluster has no usable copy
 */
export function findSourceHolders(
  inventories: readonly Inventory[],
  source: string,
  record: ChangeRecord | undefined,
): Inventory[] | undefined {
  const held = inventories.flatMap((inventory) => {
    const { backend } = inventory;
    const { id, via, url } = backend;
    const models = mayHold(backend, source) ? findCopies(inventory, source) : [];
    return applyRecords({ id, via, url, models }, () => record).models.map((copy) => ({ backend, copy, inventory }));
  });
  if (held.length === 0) return undefined;
  const build = getBuild(chooseServedCopy(held));
  return [...new Set(held.filter(({ copy }) => getBuild(copy) === build).map(({ inventory }) => inventory))];
}

/** Returns the Ollamas that have a model: healthy ones first, then those with the served build, then local ones. */
export function rankHolders(fleet: Pick<Fleet, "holders" | "served">, model: string): Backend[] {
  const served = fleet.served(model);
  const serves = ({ models }: Backend): number =>
    Number(findCopies({ models }, model).some((copy) => served !== undefined && getBuild(copy) === getBuild(served)));
  return fleet
    .holders(model)
    .filter(({ api }) => api === "ollama")
    .toSorted(
      (left, right) =>
        Number(right.healthy) - Number(left.healthy) ||
        serves(right) - serves(left) ||
        Number(right.local) - Number(left.local),
    );
}

/** Sorts usable backends first, and otherwise in an order that depends on the model and is the same on all nodes. */
export function sortBackends(backends: readonly Backend[], model: string): Backend[] {
  const rank = (backend: Backend): number => rendezvous(hashString(modelKey(model)), serverHash(backend));
  return backends.toSorted(
    (left, right) => Number(isUsable(right)) - Number(isUsable(left)) || rank(left) - rank(right),
  );
}

/** @throws ApiProblem no-backend if the list is empty */
export function requireSome<Item>(
  [first, ...rest]: readonly Item[],
  detail = "no model server is available; try again",
): [Item, ...Item[]] {
  if (first !== undefined) return [first, ...rest];
  throw inferenceProblem("no-backend", detail, { headers: { "retry-after": "5" } });
}

/** Places copies as the replicator does, on different nodes if possible. */
function spread(backends: readonly Backend[], holders: readonly Backend[], model: string, copies: number): Backend[] {
  const candidates = backends.filter(isUsable).map((backend) => {
    // Each node has its own ID for a server that several nodes list.
    const id = String(serverHash(backend));
    const nodeId = hasSharedUrl(backend) && !backend.offersBlocks ? id : backend.nodeId;
    return { backend, id, nodeId, holds: holders.includes(backend), eligible: true, loadedBytes: 0 };
  });
  const chosen = desiredCopies(model, copies, candidates);
  return candidates.filter(({ id }) => chosen.has(id)).map(toBackend);
}

function isUsable({ healthy, draining, breaker }: Backend): boolean {
  return healthy && !draining && breaker !== "open";
}

function holds(inventory: Inventory, model: string): boolean {
  return findCopies(inventory, model).length > 0;
}

export function toBackend({ backend }: { backend: Backend }): Backend {
  return backend;
}
