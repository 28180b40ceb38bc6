/** Finds the spelling under which a backend knows a model. */
import { modelKey } from "../model-name.ts";
import type { AnnouncedBackend, ModelCopy } from "../types.ts";

/** Hosted APIs list hundreds of models, so each list is indexed once. */
const indexes = new WeakMap<readonly ModelCopy[], ReadonlyMap<string, string>>();

/** Ollama accepts every spelling of a name. Other servers accept only the one that they list. */
export function getListedName({ api, models }: Pick<AnnouncedBackend, "api" | "models">, name: string): string {
  if (api === "ollama") return name;
  let index = indexes.get(models);
  if (index === undefined) {
    const names = models.map((copy) => copy.name);
    // An exact match wins, because two models may differ only in case.
    index = new Map([
      ...names.map((each) => [modelKey(each), each] as const),
      ...names.map((each) => [each, each] as const),
    ]);
    indexes.set(models, index);
  }
  return index.get(name) ?? index.get(modelKey(name)) ?? name;
}
