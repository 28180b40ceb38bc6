/** Limits of a credential beyond its permissions. The routes enforce them. */
import { ApiProblem } from "../problem.ts";
import type { DataLimits, Holder, ModelLimits } from "./keyring.ts";
import type { Quota } from "./quotas.ts";

export interface HolderLimits extends ModelLimits, DataLimits {
  /** Counted after the response, so the route checks it. Undefined if there is no limit. */
  tokens: Quota | undefined;
}

const allModels: ModelLimits = { models: [], priority: "normal" };
const allData: DataLimits = { taskTypes: [], keyValuePrefixes: [] };

/** Cached per principal, because every request reads them. */
const limits = new WeakMap<Holder, HolderLimits>();

export function limitsOf(holder: Holder): HolderLimits {
  const known = limits.get(holder);
  if (known !== undefined) return known;
  const { name: key, quotas, modelLimits = allModels, dataLimits = allData } = holder;
  const tokens = quotas.tokens === undefined ? undefined : { key, kind: "tokens" as const, limit: quotas.tokens };
  const made = { ...modelLimits, ...dataLimits, tokens };
  limits.set(holder, made);
  return made;
}

/**
 * Restricts a request to the key prefixes of its credential. @param start a key, or the prefix of all requested keys @throws
 * ApiProblem `forbidden`, which names the allowed prefixes
 */
export function requireOwnKeys(holder: HolderLimits | null, start: string): void {
  if (holder === null || holder.keyValuePrefixes.length === 0) return;
  if (holder.keyValuePrefixes.some((prefix) => start.startsWith(prefix))) return;
  const own = holder.keyValuePrefixes.map((prefix) => JSON.stringify(prefix)).join(" or ");
  throw new ApiProblem("forbidden", `this credential is only for keys that start with ${own}`);
}
