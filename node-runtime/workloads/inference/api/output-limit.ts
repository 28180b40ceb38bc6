/** Enforces `inference.limits.max_output_tokens`, also on requests that name no limit. */
import { isMap } from "@quorumkit/schema";
import type { Backend } from "../types.ts";
import type { Fields } from "./body.ts";
import { invalidField } from "./fields.ts";

/** The field with which a route limits its output. `num_predict` is in `options`. */
export type LimitField = "num_predict" | "max_tokens" | "max_output_tokens";

/** Servers differ in which of these they read, and in which takes precedence. `n_predict` is llama.cpp's. */
const limitFields = ["max_tokens", "max_completion_tokens", "max_output_tokens", "n_predict"] as const;

function getOptions({ options }: Fields): Fields {
  return isMap(options) ? options : {};
}

/** Returns the number of completions that a request asks for. Each has its own output limit. */
export function countChoices({ prompt, n, n_cmpl: completions, best_of: candidates }: Fields): number {
  // An array of only numbers is one prompt of tokens.
  const prompts = Array.isArray(prompt) && prompt.some((part) => typeof part !== "number") ? prompt.length : 1;
  return prompts * Math.ceil(Math.max(1, Number(n) || 1, Number(completions) || 1, Number(candidates) || 1));
}

/** Returns the most tokens that a backend will generate for a validated request; Infinity if that is unknown. */
export function getOutputLimit(fields: Fields, field: LimitField): number {
  const source = field === "num_predict" ? getOptions(fields) : fields;
  const given = [field, ...limitFields.filter((name) => typeof source[name] === "number")].map((name) => source[name]);
  const isLimited = given.every((value) => typeof value === "number" && value >= 1);
  return isLimited ? Math.max(...(given as number[])) * countChoices(fields) : Infinity;
}

/**
 * Returns the top-level members that a validated request needs, so that no backend generates more than `maximum` tokens.
 * @throws ApiProblem invalid-request if it asks for more, or for an unlimited number
 */
export function limitOutput(fields: Fields, field: LimitField, maximum: number): Fields {
  const isOllama = field === "num_predict";
  const source = isOllama ? getOptions(fields) : fields;
  const choices = isOllama ? 1 : countChoices(fields);
  const allowed = Math.floor(maximum / choices);
  const names = isOllama ? [field] : limitFields.filter((name) => name === field || typeof source[name] === "number");
  let limit = Math.max(1, allowed);
  for (const name of names) {
    const requested = source[name];
    if (allowed === 0 || (typeof requested === "number" && (requested < 0 || requested > allowed))) {
      const amount = typeof requested === "number" ? `${requested} tokens were` : "output was";
      const each = choices === 1 ? "" : ` for each of ${choices} completions`;
      throw invalidField(
        isOllama ? `options.${name}` : name,
        `${amount} requested${each}; inference.limits.max_output_tokens allows 1 to ${maximum} in total`,
      );
    }
    // Ollama rounds down, and then takes 0 for unlimited.
    if (typeof requested === "number" && requested >= 1) limit = Math.min(limit, Math.floor(requested));
  }
  const changes = Object.fromEntries(names.filter((name) => source[name] !== limit).map((name) => [name, limit]));
  return isOllama && field in changes ? { options: { ...source, ...changes } } : changes;
}

/** Returns undefined if the client's choice of field applies. Ollama ignores `max_completion_tokens`. */
export function getLimitField({ api, outputLimitField }: Backend): Backend["outputLimitField"] {
  return outputLimitField ?? (api === "ollama" ? "max_tokens" : undefined);
}

/**
 * Adapts the result of {@link limitOutput} to a backend, which may reject a field that the client did not send.
 * @param isChat whether the route also has the field `max_completion_tokens`
 */
export function adaptLimit(limited: Fields, fields: Fields, backend: Backend, isChat: boolean): Fields {
  const field = getLimitField(backend);
  const isGiven = (name: string): boolean => typeof fields[name] === "number";
  if (field === "none") return Object.fromEntries(Object.entries(limited).filter(([name]) => isGiven(name)));
  if (!isChat || field === "max_tokens" || isGiven("max_tokens") || !("max_tokens" in limited)) return limited;
  const { max_tokens: limit, ...others } = limited;
  return isGiven("max_completion_tokens") ? others : { ...others, [field ?? "max_tokens"]: limit };
}

/** Returns the `max_tokens` that Ollama needs, because it ignores `max_completion_tokens`. The lower limit applies. */
export function mapCompletionLimit({ max_completion_tokens: limit, max_tokens: legacy }: Fields): Fields | undefined {
  if (typeof limit !== "number" || limit < 1) return undefined;
  return typeof legacy === "number" && legacy >= 1 && legacy <= limit ? undefined : { max_tokens: limit };
}
