/** Limits of a credential beyond its permissions. The routes enforce them. */
import { type AccessScope, defaultScope } from "@quorumkit/schema/internal/workloads/limits.ts";
import { ApiProblem } from "../problem.ts";
import type { Principal } from "./keyring.ts";
import type { Quota } from "./quotas.ts";

export interface PrincipalLimits extends AccessScope {
  /** Counted after the response, so the route checks it. Undefined if there is no limit. */
  tokens: Quota | undefined;
  /** The amount depends on the request body, so the route takes it. Undefined if there is no limit. */
  documents: Quota | undefined;
}

/** Cached per principal, because every request reads them. */
const limits = new WeakMap<Principal, PrincipalLimits>();

export function getPrincipalLimits(principal: Principal): PrincipalLimits {
  const cached = limits.get(principal);
  if (cached !== undefined) return cached;
  const { name: key, quotas, scope = defaultScope } = principal;
  const [tokens, documents] = (["tokens", "documents"] as const).map((kind) => {
    const limit = quotas[kind];
    return limit === undefined ? undefined : { key, kind, limit };
  });
  const created = { ...scope, tokens, documents };
  limits.set(principal, created);
  return created;
}

/**
 * Restricts a request to the key prefixes of its credential.
 * @param start a key, or the prefix of all requested keys
 * @throws ApiProblem `forbidden`, which names the allowed prefixes
 */
export function requireKeyAccess(principalLimits: PrincipalLimits | null, start: string): void {
  if (principalLimits === null || principalLimits.keyValuePrefixes.length === 0) return;
  if (principalLimits.keyValuePrefixes.some((prefix) => start.startsWith(prefix))) return;
  const allowed = principalLimits.keyValuePrefixes.map((prefix) => JSON.stringify(prefix)).join(" or ");
  throw new ApiProblem("forbidden", `this credential is restricted to keys that start with ${allowed}`);
}
