/** Limits of a credential beyond its permissions. The routes enforce them. */
import { type AccessScope, defaultScope, isConfined } from "@quorumkit/schema/internal/workloads/limits.ts";
import type { FastifyInstance } from "fastify";
import { ApiProblem } from "../problem.ts";
import type { Principal } from "./keyring.ts";
import type { Quota } from "./quotas.ts";

export interface PrincipalLimits extends AccessScope {
  /** Counted after the response, so the route checks it. Undefined if there is no limit. */
  tokens: Quota | undefined;
  /** The amount depends on the request body, so the route takes it. Undefined if there is no limit. */
  documents: Quota | undefined;
  /** For a batch of searches. A route with one search declares `config.quota` instead. */
  searches: Quota | undefined;
}

/** Cached per principal, because every request reads them. */
const limits = new WeakMap<Principal, PrincipalLimits>();

export function getPrincipalLimits(principal: Principal): PrincipalLimits {
  const cached = limits.get(principal);
  if (cached !== undefined) return cached;
  const { name: key, quotas, scope = defaultScope } = principal;
  const [tokens, documents, searches] = (["tokens", "documents", "searches"] as const).map((kind) => {
    const limit = quotas[kind];
    return limit === undefined ? undefined : { key, kind, limit };
  });
  const created = { ...scope, tokens, documents, searches };
  limits.set(principal, created);
  return created;
}

/** Opens the routes of this Fastify scope to confined API keys. Each route must enforce the key's limits. */
export function admitConfinedKeys(scope: FastifyInstance): void {
  scope.addHook("onRoute", (route) => {
    route.config = { ...route.config, checksScope: true };
  });
}

/**
 * Restricts a request to the key prefixes of its credential.
 * @param start a key, or the prefix of all requested keys
 * @throws ApiProblem `forbidden`, which names the allowed prefixes
 */
export function requireKeyAccess(principalLimits: PrincipalLimits | null, start: string): void {
  if (principalLimits === null) return;
  if (principalLimits.keyValuePrefixes.length === 0) {
    if (!isConfined(principalLimits)) return;
    throw new ApiProblem(
      "forbidden",
      "this API key has collections or a filter, so it needs key_value_prefixes to use the key-value store",
    );
  }
  if (principalLimits.keyValuePrefixes.some((prefix) => start.startsWith(prefix))) return;
  const allowed = principalLimits.keyValuePrefixes.map((prefix) => JSON.stringify(prefix)).join(" or ");
  throw new ApiProblem("forbidden", `this credential is restricted to keys that start with ${allowed}`);
}
