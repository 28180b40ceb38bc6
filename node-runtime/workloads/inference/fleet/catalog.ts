/** The models of the cluster: who has each, and which build is served where one name has several. Pure. */
import { modelKey } from "../model-name.ts";
import type { Backend, ModelCopy } from "../types.ts";

export interface Held<Holder> {
  backend: Holder;
  copy: ModelCopy;
}

export interface CatalogEntry<Holder> {
  holders: readonly Holder[];
  /** The newest copy of the build that is served. Its spelling is the model's. */
  served: ModelCopy;
}

/** By {@link modelKey}. */
export function catalogOf<Holder extends Backend>(backends: readonly Holder[]): Map<string, CatalogEntry<Holder>> {
  return new Map(
    [...copiesByModel(backends)].map(([model, held]) => [
      model,
      { holders: held.map(({ backend }) => backend), served: servedOf(held) },
    ]),
  );
}

/** By {@link modelKey}. */
export function copiesByModel<Holder extends Backend>(backends: readonly Holder[]): Map<string, Held<Holder>[]> {
  const all = backends.flatMap((backend) => backend.models.map((copy) => ({ backend, copy })));
  return Map.groupBy(all, ({ copy }) => modelKey(copy.name));
}

/** The copy that was made last, which the others should come to equal. @param held at least one */
export function newestOf(held: readonly Held<Backend>[]): ModelCopy {
  return held
    .map(({ copy }) => copy)
    .reduce((best, copy) => {
      const difference = (Date.parse(copy.modifiedAt) || 0) - (Date.parse(best.modifiedAt) || 0);
      return difference > 0 || (difference === 0 && copy.digest > best.digest) ? copy : best;
    });
}

/**
 * Vectors of two builds must not meet in one index, so one is served: that with the most copies, and among equals the
 * newest. A new one takes over once it has spread, or when nobody answers with the old one; an outage never leads back.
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
