/** Resolves `inference.aliases`. An alias grants no access: the model list of a key applies to the models behind it. */
import { ApiProblem } from "../../http/problem.ts";
import { modelNotAllowed } from "./access.ts";
import type { ModelFilter } from "./model-filter.ts";
import { modelKey } from "./model-name.ts";
import type { Alias, InferenceSettings } from "./settings.ts";
import type { Fleet, PlacementRequest } from "./types.ts";

type Aliases = InferenceSettings["aliases"];

interface AliasUse extends Pick<PlacementRequest, "oneBuild" | "ollamaOnly"> {
  mayUse: ModelFilter;
}

/** Returns the models that the key may use and that a backend with the required API has, in order of preference. */
export function listUsableModels(
  { models }: Alias,
  { mayUse, oneBuild, ollamaOnly }: AliasUse,
  fleet: Pick<Fleet, "holders">,
): string[] {
  // Embeddings of two models must not end up in one index, so they never fall back.
  return (oneBuild ? models.slice(0, 1) : models).filter(
    (model) => mayUse(model) && fleet.holders(model).some(({ api }) => !ollamaOnly || api === "ollama"),
  );
}

/**
 * Returns the models to try. If none is usable, it returns the one whose error best explains why.
 * @throws ApiProblem model-not-allowed
 */
export function resolveAlias(alias: Alias, use: AliasUse, fleet: Pick<Fleet, "holders">): [string, ...string[]] {
  const [first, ...others] = listUsableModels(alias, use, fleet);
  if (first !== undefined) return [first, ...others];
  const [withOtherApi] = listUsableModels(alias, { ...use, ollamaOnly: false }, fleet);
  const model = withOtherApi ?? alias.models.slice(0, use.oneBuild ? 1 : undefined).find(use.mayUse);
  if (model === undefined) throw modelNotAllowed(alias.name);
  return [model];
}

/**
 * Model management needs one definite model.
 * @throws ApiProblem invalid-request if the name is an alias
 */
export function rejectAlias(aliases: Aliases, field: string, name: string): void {
  if (!aliases.has(modelKey(name))) return;
  const detail = `body ${field}: '${name}' is an alias in inference.aliases; use the name of a model`;
  throw new ApiProblem("invalid-request", detail, { members: { field } });
}
