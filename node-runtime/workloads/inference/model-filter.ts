/** Matches model names against globs, for API keys and for the model filters of backends. */
import { withTag } from "./model-name.ts";
import type { AnnouncedBackend, ModelGlobs } from "./types.ts";

export type ModelFilter = (model: string) => boolean;

/** Case-insensitive, like Ollama. A name without a tag means `latest`. */
export function matchModels(globs: readonly string[]): ModelFilter {
  const patterns = globs.map(globToRegExp);
  return (model) => {
    const tagged = withTag(model);
    return patterns.some((pattern) => pattern.test(tagged));
  };
}

/** A pattern without a tag means `latest`, like a model name. A pattern that ends with `*` matches any tag. */
function globToRegExp(glob: string): RegExp {
  const full = glob.includes("*") ? glob : withTag(glob);
  const source = full
    .split("*")
    .map((part) => part.replace(/[.*+?^${}()|[\]\\]/g, "\\$&"))
    .join(".*");
  return new RegExp(`^${source}$`, "is");
}

const compiled = new WeakMap<ModelGlobs, ModelFilter>();

/** Returns whether a model passes a backend's `include_models` and `exclude_models`. */
export function passesFilter(filter: ModelGlobs | undefined, model: string): boolean {
  if (filter === undefined) return true;
  let passes = compiled.get(filter);
  if (passes === undefined) {
    const included = matchModels(filter.include.length === 0 ? ["*"] : filter.include.flatMap(withLatest));
    const excluded = matchModels(filter.exclude.flatMap(withLatest));
    passes = (name) => included(name) && !excluded(name);
    compiled.set(filter, passes);
  }
  return passes(model);
}

/** `*-Instruct` must match the names of OpenAI-compatible servers, which have no tag. */
function withLatest(glob: string): string[] {
  return [glob, `${glob}:latest`];
}

/** Returns whether the gateway may pull, create, copy or replicate a model onto a backend. */
export function mayHold({ api, filter }: Pick<AnnouncedBackend, "api" | "filter">, model: string): boolean {
  return api === "ollama" && passesFilter(filter, model);
}
