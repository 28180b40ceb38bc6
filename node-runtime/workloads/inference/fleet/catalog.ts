/** The cluster's model catalog: which backends have each model, and which build is served if there are several. Pure. */
import { modelKey } from "../model-name.ts";
import type { Backend, ModelCopy } from "../types.ts";

export interface HeldCopy<Holder> {
  backend: Holder;
  copy: ModelCopy;
}

export interface CatalogEntry<Holder> {
  holders: readonly Holder[];
  /** The newest copy of the served build. Its spelling is used as the model's name. */
  served: ModelCopy;
}

/** How long a backend may take to list its models for the first time. After that, it is down rather than starting. */
const startLimitMilliseconds = 60_000;

export function isStarting({ unlistedSince }: Backend, now: number): boolean {
  return unlistedSince !== undefined && now - unlistedSince < startLimitMilliseconds;
}

/** A backend that stays down is ignored if there are others, because clients pull a model only after a 404. */
export function areModelsKnown(backends: readonly Backend[], now: number): boolean {
  if (backends.some((backend) => isStarting(backend, now))) return false;
  return backends.length === 0 || backends.some(({ unlistedSince }) => unlistedSince === undefined);
}

/** Keyed by {@link modelKey}. */
export function buildCatalog<Holder extends Backend>(backends: readonly Holder[]): Map<string, CatalogEntry<Holder>> {
  return new Map(
    [...copiesByModel(backends)].map(([model, held]) => [
      model,
      { holders: held.map(({ backend }) => backend), served: chooseServedCopy(held) },
    ]),
  );
}

/** Keyed by {@link modelKey}. */
export function copiesByModel<Holder extends Backend>(backends: readonly Holder[]): Map<string, HeldCopy<Holder>[]> {
  const all = backends.flatMap((backend) => backend.models.map((copy) => ({ backend, copy })));
  return Map.groupBy(all, ({ copy }) => modelKey(copy.name));
}

/** Returns the same string for all copies of a build. */
export function getBuild(copy: ModelCopy): string {
  return copy.change?.build ?? copy.digest;
}

/**
 * Returns the newest copy, to which the others should converge. Next to the result of a change through the gateway, any other
 * copy is newer, because the older ones are superseded.
 * @param held at least one
 */
export function findNewestCopy(held: readonly HeldCopy<Backend>[]): ModelCopy {
  return held
    .map(({ copy }) => copy)
    .reduce((best, copy) => {
      const difference =
        Number(copy.change === undefined) - Number(best.change === undefined) ||
        (Date.parse(copy.modifiedAt) || 0) - (Date.parse(best.modifiedAt) || 0);
      return difference > 0 || (difference === 0 && copy.digest > best.digest) ? copy : best;
    });
}

/**
 * Only one build is served, because embeddings of two builds must not end up in one index. The build with the most copies
 * wins, and the newest breaks ties. A new build is served once it has spread, or if no healthy backend has the old one. An
 * outage never causes a return to an older build.
 */
export function chooseServedCopy(all: readonly HeldCopy<Backend>[]): ModelCopy {
  // The build on an OpenAI-compatible backend is unknown, so it is served only if no Ollama has the model.
  const versioned = all.filter(({ backend }) => backend.api === "ollama");
  const held = versioned.length > 0 ? versioned : all;
  const inService = held.filter(({ backend }) => !backend.draining);
  if (inService.length === 0) return findNewestCopy(held);
  const newest = getBuild(findNewestCopy(inService));
  const builds = [...Map.groupBy(inService, ({ copy }) => getBuild(copy))]
    .filter(([build, copies]) => build === newest || copies.some(({ backend }) => backend.healthy))
    .map(([, copies]) => copies);
  const maxCopies = Math.max(...builds.map(({ length }) => length));
  return findNewestCopy(builds.filter(({ length }) => length === maxCopies).flat());
}
