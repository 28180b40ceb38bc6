/** Chooses among the models of an alias, like the scheduler among tiers. */
import { modelKey } from "../model-name.ts";
import type { BackendId, Scheduler, SchedulingQuery } from "../types.ts";

export interface AliasModel {
  /** As the alias spells it. */
  readonly name: string;
  /** Its `modelKey`. */
  readonly model: string;
  /** Kept per model, because a backend that failed with one model may still run another. */
  readonly exclude: Set<BackendId>;
}

export function toAliasModel(name: string): AliasModel {
  return { name, model: modelKey(name), exclude: new Set() };
}

/** Returns the first model that has a free slot, or else the first that is worth waiting for. */
export function chooseAliasModel(
  scheduler: Pick<Scheduler, "availability">,
  models: readonly AliasModel[],
  { loadOptions, prefix, oneBuild, ollamaOnly }: Omit<SchedulingQuery, "model" | "exclude">,
): AliasModel | undefined {
  let queueable: AliasModel | undefined;
  for (const candidate of models) {
    const { model, exclude } = candidate;
    const availability = scheduler.availability({ model, exclude, loadOptions, prefix, oneBuild, ollamaOnly });
    if (availability === "now") return candidate;
    if (availability === "later") queueable ??= candidate;
  }
  return queueable;
}
