/** The limits of an API key. Every service takes a scope and enforces it, so that no API can omit a check. */
import type { AccessScope } from "@quorumkit/schema/internal/workloads/limits.ts";
import { allOf } from "@quorumkit/schema/internal/workloads/vectors/filter.ts";
import { ApiProblem } from "../../http/problem.ts";
import { matchesFilter } from "./match-filter.ts";
import type { Filter } from "./types.ts";

/** Null if the request needed no credential. */
export type Scope = Pick<AccessScope, "collections" | "filter" | "writeFilter"> | null;

type Metadata = Readonly<Record<string, unknown>>;

/** @param name of a collection or an alias */
export function allowsName(scope: Scope, name: string): boolean {
  if (scope === null || scope.collections.length === 0) return true;
  return scope.collections.some((pattern) =>
    pattern.endsWith("*") ? name.startsWith(pattern.slice(0, -1)) : name === pattern,
  );
}

/**
 * @param target the collection, if the name is an alias. The error does not reveal it
 * @throws ApiProblem `forbidden`
 */
export function requireName(scope: Scope, name: string, target = name): void {
  if (allowsName(scope, target)) return;
  const subject = target === name ? name : `the collection that the alias ${name} points to`;
  throw new ApiProblem(
    "forbidden",
    `this API key is restricted to the collections ${scope?.collections.join(", ")}, and cannot use ${subject}`,
  );
}

export function hasFilter(scope: Scope): boolean {
  return scope !== null && (scope.filter ?? scope.writeFilter) !== null;
}

/** @throws ApiProblem `forbidden` if the key has a filter, because the action would affect other tenants */
export function requireNoFilter(scope: Scope, action: string): void {
  if (hasFilter(scope)) throw new ApiProblem("forbidden", `this API key has a filter, so it cannot ${action}`);
}

/** Adds the key's filter to that of a request. */
export function restrictFilter(scope: Scope, filter: Filter | null): Filter | null {
  return allOf([scope?.filter ?? null, filter]);
}

export function mayRead(scope: Scope, metadata: Metadata): boolean {
  return matchesFilter(scope?.filter ?? null, metadata, "some");
}

/** All values must match. Otherwise a tenant could put a document into the results of another with `tenant: [own, other]`. */
export function mayWrite(scope: Scope, metadata: Metadata): boolean {
  return mayRead(scope, metadata) && matchesFilter(scope?.writeFilter ?? scope?.filter ?? null, metadata, "every");
}

export const outsideFilter =
  "must match the filter of this API key, and its write_filter if it has one, with every value of a field";
