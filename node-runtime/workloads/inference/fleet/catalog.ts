/** The cluster's model catalog: which backends have each model, and which build is served if there are several. Pure. */
import { modelKey } from "../model-name.ts";
import type { Backend, ModelCopy } from "../types.ts";

export interface Held<Holder> {
  backend: Holder;
  copy: ModelCopy;
}

export interface CatalogEntry<Holder> {
  holders: readonly Holder[];
  /** The newest copy of the served build. Its spelling is used as the model's name. */
  served: ModelCopy;
}

/** Keyed by {@link modelKey}. */
export function catalogOf<Holder extends Backend>(backends: readonly Holder[]): Map<string, CatalogEntry<Holder>> {
  return new Map(
    [...copiesByModel(backends)].map(([model, held]) => [
      model,
      { holders: held.map(({ backend }) => backend), served: servedOf(held) },
    ]),
  );
}

/** Keyed by {@link modelKey}. */
export function copiesByModel<Holder extends Backend>(backends: readonly Holder[]): Map<string, Held<Holder>[]> {
  const all = backends.flatMap((backend) => backend.models.map((copy) => ({ backend, copy })));
  return Map.groupBy(all, ({ copy }) => modelKey(copy.name));
}

/** Returns the most recently modified copy, to which the others should converge. @param held at least one */
export function newestOf(held: readonly Held<Backend>[]): ModelCopy {
  return held
    .map(({ copy }) => copy)
    .reduce((best, copy) => {
      const difference = (Date.parse(copy.modifiedAt) || 0) - (Date.parse(best.modifiedAt) || 0);
      return difference > 0 || (difference === 0 && copy.digest > best.digest) ? copy : best;
    });
}

/**
 * Only one build is served, because embeddings of two builds must not end up in one index. The build with the most copies
 * wins, and the newest breaks ties. A new build is served once it has spread, or if no healthy backend has the old one. An
 * outage never causes a return to an older build.
 */
export function servedOf(held: readonly Held<Backend>[]): ModelCopy {
  const inService = held.filter(({ backend }) => !backend.draining);
  if (inService.length === 0) return newestOf(held);
  const { digest: newest } = newestOf(inService);
  const builds = [...Map.groupBy(inService, ({ copy }) => copy.digest)]
    .filter(([digest, copies]) => digest === newest || copies.some(({ backend }) => backend.healthy))
    .map(([, copies]) => copies);
  const most = Math.max(...builds.map(({ length }) => length));
  return newestOf(builds.filter(({ length }) => length === most).flat());
}
