/**
 * Applies a change to every holder of a model. A holder that cannot get the new build loses the old one, and the record of the
 * change keeps a holder that is down from serving it later.
 */
import { withTimeout } from "../../../common/phases.ts";
import { mayHold } from "../model-filter.ts";
import type { ChangeLock, LockMode } from "../models/change-locks.ts";
import { inferenceProblem } from "../problems.ts";
import type { BackendRequest } from "../proxy/backend-client.ts";
import type { Backend } from "../types.ts";
import type { ChangeResponse } from "./change-response.ts";
import type { InferenceApiDeps } from "./index.ts";
import { findCopies, type Inventory, survey } from "./model-survey.ts";
import { sendChange } from "./send-change.ts";

export interface Change {
  /** The tagged name that changes. */
  model: string;
  outgoing: BackendRequest;
  response: ChangeResponse;
}

export interface Replacement extends Change {
  /** `registry`: a pull, which gives the same digest on every backend. `pulled` in the record also requires HTTPS. */
  origin: "registry" | "insecure-registry" | "client";
  /**
   * Returns the backends that get the request. The first one decides whether the change happens.
   * @param candidates the backends that may hold the model
   * @param all all Ollamas
   * @throws ApiProblem
   */
  chooseTargets: (
    candidates: readonly Inventory[],
    all: readonly Inventory[],
  ) => Promise<readonly [Backend, ...Backend[]]>;
}

/** How long a change waits for health checks and announcements. */
const settleMilliseconds = 3_000;

/**
 * Pulls, creates or copies a model.
 * @throws ApiProblem, or store errors
 */
export function replaceModel(deps: InferenceApiDeps, change: Replacement): Promise<void> {
  const { model, outgoing, response, origin } = change;
  const isPull = origin !== "client";
  return withLock(deps, change, isPull ? "shared" : "exclusive", async (lock) => {
    const inventories = await survey(
      deps,
      deps.fleet.list().filter(({ api }) => api === "ollama"),
      outgoing.requestId,
    );
    const before = inventories.filter(({ backend }) => mayHold(backend, model));
    const [first, ...rest] = await change.chooseTargets(before, inventories);
    response.setBackend(first);
    await sendChange(deps, first, outgoing, { signal: response.signal, onProgress: response.progress });
    // The change has happened, so the rest continues even if the client disconnects.
    const firstDigests = getDigests(await survey(deps, [first], outgoing.requestId), model);
    if (firstDigests.length === 0) throw unconfirmed(first, model);
    const isUpToDate = (backend: Backend): boolean =>
      isPull && getDigests(select(before, [backend]), model).some((digest) => firstDigests.includes(digest));
    const others = await sendToAll(
      deps,
      change,
      rest.filter((backend) => !isUpToDate(backend)),
    );
    const after = await surveyCandidates(deps, change);
    const digests = isPull ? firstDigests : getDigests(select(after, [first, ...others]), model);
    const hasNewBuild = (inventory: Inventory): boolean =>
      getDigests([inventory], model).some((digest) => digests.includes(digest));
    const updated = after.filter(hasNewBuild).map(({ backend }) => backend);
    // The old copies must stay unless the new build exists.
    if (updated.length === 0) throw unconfirmed(first, model);
    const seen = [...before, ...after].flatMap((inventory) => findCopies(inventory, model));
    const result = { digests, pulled: origin === "registry", seen, reached: getReached(after), updated };
    const revision = await deps.records.commit(model, result, lock);
    const outdated = after.filter((inventory) => !hasNewBuild(inventory) && findCopies(inventory, model).length > 0);
    await removeCopies(deps, change, outdated, revision, updated);
  });
}

/**
 * Deletes a model.
 * @param notFound creates the error if there is nothing to delete
 * @throws ApiProblem, or store errors
 */
export function deleteModel(deps: InferenceApiDeps, change: Change, notFound: () => Error): Promise<void> {
  const { model } = change;
  return withLock(deps, change, "exclusive", async (lock) => {
    const inventories = await surveyCandidates(deps, change);
    const holders = inventories.filter((inventory) => findCopies(inventory, model).length > 0);
    // The deleted copy on a backend that is down does not count.
    if (
      holders.every(({ reached }) => !reached) &&
      !holders.some(({ backend }) => findCopies(backend, model).length > 0)
    )
      throw notFound();
    const seen = holders.flatMap((inventory) => findCopies(inventory, model));
    const result = { digests: [], pulled: false, seen, reached: getReached(inventories), updated: [] };
    await removeCopies(deps, change, holders, await deps.records.commit(model, result, lock), []);
  });
}

async function withLock(
  { locks }: InferenceApiDeps,
  { model, response }: Change,
  mode: LockMode,
  work: (lock: ChangeLock) => Promise<void>,
): Promise<void> {
  const lock = await locks.acquire(model, mode, response.signal);
  try {
    await work(lock);
  } finally {
    await lock.release();
  }
}

function surveyCandidates(deps: InferenceApiDeps, { model, outgoing }: Change): Promise<Inventory[]> {
  const backends = deps.fleet.list().filter((backend) => mayHold(backend, model));
  return survey(deps, backends, outgoing.requestId);
}

/** @returns the backends that succeeded */
async function sendToAll(deps: InferenceApiDeps, change: Change, backends: readonly Backend[]): Promise<Backend[]> {
  if (backends.length > 0) change.response.status(`updating ${listIds(backends)}`);
  const results = await Promise.allSettled(backends.map((backend) => sendChange(deps, backend, change.outgoing)));
  return backends.filter((_backend, index) => results[index]?.status === "fulfilled");
}

/**
 * Removes the superseded copies, so that even a node that has not seen the record cannot serve them. Then waits until this
 * node's view, and the store, show the change.
 * @throws ApiProblem if a healthy backend keeps its copy
 */
async function removeCopies(
  deps: InferenceApiDeps,
  { model, outgoing, response }: Change,
  holders: readonly Inventory[],
  revision: number,
  updated: readonly Backend[],
): Promise<void> {
  const { fleet, records, log } = deps;
  const reached = getReached(holders);
  if (reached.length > 0 && updated.length > 0) {
    response.status(`removing the old build from ${listIds(reached)}, which did not get the new one`);
    log.warn(
      { model, backends: listIds(reached) },
      "removing the old build from backends that did not get the new one",
    );
  }
  const request: BackendRequest = {
    ...outgoing,
    method: "DELETE",
    path: "/api/delete",
    body: Buffer.from(JSON.stringify({ model })),
  };
  // The model list decides, not the status: a backend responds with 404 or 500 if the copy is removed concurrently.
  await Promise.allSettled(reached.map((backend) => sendChange(deps, backend, request)));
  const remaining = [
    ...(await survey(deps, reached, outgoing.requestId)),
    ...holders.filter((inventory) => !inventory.reached),
  ].filter((inventory) => findCopies(inventory, model).length > 0);
  const isUp = ({ backend }: Inventory): boolean => fleet.find(backend.id)?.healthy === true;
  await withTimeout(deps.announce(), settleMilliseconds).catch(() => undefined);
  await waitUntil(
    deps,
    () =>
      (records.find(model)?.revision ?? 0) >= revision &&
      updated.every(({ id }) => fleet.holders(model).some((holder) => holder.id === id)) &&
      remaining.every((inventory) => inventory.reached || !isUp(inventory)),
  );
  const failed = remaining.filter(isUp).map(({ backend }) => backend);
  if (failed.length === 0) return;
  const detail = `the operation failed on ${listIds(failed)}; try again. The other model servers have applied it`;
  throw inferenceProblem("backend-failed", detail);
}

/** Resolves when the condition is true, or after `settleMilliseconds`. */
async function waitUntil({ fleet, records }: InferenceApiDeps, condition: () => boolean): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<undefined>();
  const check = (): void => {
    if (condition()) resolve(undefined);
  };
  const timer = setTimeout(resolve, settleMilliseconds, undefined);
  const subscriptions = [fleet.onChange(check), records.onChange(check)];
  check();
  await promise;
  clearTimeout(timer);
  for (const unsubscribe of subscriptions) unsubscribe();
}

function unconfirmed({ id }: Backend, model: string): Error {
  return inferenceProblem(
    "backend-failed",
    `the model server ${id} reported success, but does not list '${model}'; try again`,
  );
}

/** Returns only digests that the backends have just reported. */
function getDigests(inventories: readonly Inventory[], model: string): string[] {
  return inventories
    .flatMap((inventory) => (inventory.reached ? findCopies(inventory, model) : []))
    .map(({ digest }) => digest);
}

function select(inventories: readonly Inventory[], backends: readonly Backend[]): Inventory[] {
  return inventories.filter(({ backend }) => backends.some(({ id }) => id === backend.id));
}

function getReached(inventories: readonly Inventory[]): Backend[] {
  return inventories.filter(({ reached }) => reached).map(({ backend }) => backend);
}

function listIds(backends: readonly Backend[]): string {
  return backends.map(({ id }) => id).join(", ");
}
