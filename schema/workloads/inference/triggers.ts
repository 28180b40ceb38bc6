/** Recognizes the changes that make a name refer to a different model. Pure. */
import { toList } from "../../kit/entries.ts";
import type { OptionChange, Trigger } from "../../kit/impact.ts";
import { valueAt } from "../../kit/problems.ts";
import { entryAdded, getValues, when } from "../../kit/triggers.ts";
import type { SharedConfig } from "../../sections.ts";

type Inference = SharedConfig["inference"];
type Alias = NonNullable<Inference["aliases"]>[number];

/** Ollama ignores case, and a name without a tag means `latest`. */
function normalize(model: string): string {
  return model.toLowerCase().replace(/:latest$/, "");
}

/** An alias that prefers the model with its own name only adds fallbacks to it. */
function hidesKnownModel(entry: unknown, change: OptionChange): boolean {
  const { name, models } = entry as Alias;
  const [{ preload, pulls, backends, aliases = [] }] = getValues(change, "inference") as [Inference];
  const apiKeys = getValues(change, "security.apiKeys")[0] as SharedConfig["security"]["apiKeys"];
  const known = [
    ...models,
    ...preload,
    ...(pulls.automatic ?? []),
    ...backends.flatMap(({ includeModels = [] }) => includeModels),
    ...aliases.flatMap((alias) => alias.models),
    ...apiKeys.flatMap(({ inference }) => inference.models),
  ];
  return normalize(models[0] ?? "") !== normalize(name) && known.map(normalize).includes(normalize(name));
}

export const collidingAliasAdded: Trigger = entryAdded("added as an alias although a model has that name", {
  label: "with the name of a model that another option lists",
  matches: hidesKnownModel,
});

export const otherAliasAdded: Trigger = entryAdded("added as an alias", {
  label: "with any other name",
  matches: (alias, change) => !hidesKnownModel(alias, change),
});

/** Embedding requests always use the first model. */
export const firstModelChanged: Trigger = when(
  "changed to start with a different model",
  ({ before, after }) => toList(before)[0] !== toList(after)[0],
);

export const modelsDirectoryChanged: Trigger = when(
  "changed in OLLAMA_MODELS",
  ({ before, after }) => valueAt(before, ["OLLAMA_MODELS"]) !== valueAt(after, ["OLLAMA_MODELS"]),
);
