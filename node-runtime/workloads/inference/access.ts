/** Enforces the limits of an API key on inference requests. */
import { isMap } from "@quorumkit/schema";
import { type Quota, quotaExceeded, type Quotas } from "../../http/access/quotas.ts";
import { ApiProblem } from "../../http/problem.ts";
import type { PrincipalLimits } from "../../http/access/principal-limits.ts";
import { matchModels, type ModelFilter } from "./model-filter.ts";
import type { InferenceSettings } from "./settings.ts";
import type { Fleet, ModelCopy, Priority } from "./types.ts";
import { inferenceProblem } from "./problems.ts";

export type { ModelFilter };

const allowAll: ModelFilter = () => true;
const filters = new WeakMap<PrincipalLimits, ModelFilter>();

/** Returns a filter for the model names that a key may see and use. Case-insensitive, like Ollama. */
export function getModelFilter(limits: PrincipalLimits | null): ModelFilter {
  if (limits === null || limits.models.length === 0) return allowAll;
  let check = filters.get(limits);
  if (check === undefined) {
    check = matchModels(limits.models);
    filters.set(limits, check);
  }
  return check;
}

export function visibleModels(fleet: Pick<Fleet, "models" | "served">, mayUse: ModelFilter): ModelCopy[] {
  return fleet
    .models()
    .filter(mayUse)
    .flatMap((name) => fleet.served(name) ?? []);
}

/** @throws ApiProblem model-not-allowed */
export function requireAllowed(model: string, mayUse: ModelFilter): void {
  if (!mayUse(model)) throw modelNotAllowed(model);
}

export function modelNotAllowed(model: string): ApiProblem {
  return inferenceProblem(
    "model-not-allowed",
    `the API key is not allowed to use the model '${model}'; it is restricted to a list of models`,
    {
      members: { field: "model" },
    },
  );
}

const ranks: Readonly<Record<Priority, number>> = { high: 0, normal: 1, low: 2 };

/**
 * Returns the key's priority, or a lower one if the header requests it.
 * @throws ApiProblem if the header is not a valid priority
 */
export function resolvePriority(header: string | string[] | undefined, limits: PrincipalLimits | null): Priority {
  const highest = limits?.priority ?? "normal";
  if (header === undefined) return highest;
  const requested = String(header).toLowerCase();
  if (requested !== "high" && requested !== "normal" && requested !== "low") {
    throw new ApiProblem(
      "invalid-request",
      `headers x-priority: must be high, normal or low, not "${requested.slice(0, 40)}"`,
    );
  }
  return ranks[requested] > ranks[highest] ? requested : highest;
}

// The size limit for the prompt of a request.

type Limits = InferenceSettings["limits"];

/** Request fields that hold images or earlier model output rather than user-written text. */
const nonTextFields: ReadonlySet<string> = new Set(
  "images image image_url videos context input_audio file file_data".split(" "),
);

/** @throws ApiProblem body-too-large if the request's text exceeds the limit */
export function requireTextSize(body: Buffer, value: unknown, { maxPromptBytes }: Limits): void {
  // The text cannot be larger than the body, so most requests need no inspection.
  if (body.length <= maxPromptBytes) return;
  const bytes = textBytes(value);
  if (bytes <= maxPromptBytes) return;
  throw new ApiProblem(
    "body-too-large",
    `the request has ${bytes} bytes of text, excluding images; inference.limits.max_prompt allows ${maxPromptBytes}`,
  );
}

export function textBytes(value: unknown): number {
  let bytes = 0;
  const rest: unknown[] = [value];
  for (let item = rest.pop(); item !== undefined; item = rest.pop()) {
    if (typeof item === "string") bytes += Buffer.byteLength(item);
    else if (Array.isArray(item)) for (const part of item as unknown[]) rest.push(part ?? 0);
    else if (isMap(item)) {
      // Anthropic's API has images and documents in the `data` of an object of type `base64`.
      const encoded = item["type"] === "base64" ? "data" : undefined;
      for (const [name, part] of Object.entries(item))
        if (!nonTextFields.has(name) && name !== encoded) rest.push(part ?? 0);
    }
  }
  return bytes;
}

// The daily token quota of a key is checked before each request. proxy/tokens.ts counts the usage.

/** Returns undefined if tokens remain. Synchronous if this node can decide locally. */
export function checkTokenQuota(
  quotas: Pick<Quotas, "hasLeft" | "resetsAt">,
  quota: Quota,
  now: () => number,
): ApiProblem | undefined | Promise<ApiProblem | undefined> {
  const toRejection = (hasTokens: boolean) => (hasTokens ? undefined : quotaExceeded(quota, quotas.resetsAt(), now()));
  const hasTokens = quotas.hasLeft(quota);
  return hasTokens instanceof Promise ? hasTokens.then(toRejection) : toRejection(hasTokens);
}
