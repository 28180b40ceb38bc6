/** The permissions that requests need. */
export { grants } from "@quorumkit/schema/internal/permissions.ts";

/**
 * A route's access level. `public` is unrestricted. `anyone` is for the login route: it needs no credential, but
 * `client_networks` applies.
 */
export type Access = "public" | "anyone" | "data" | "admin";

/** The `config.permission` of a route that every valid credential may use. */
export const anyPermission = "any";

/** Returns the permission that a request needs, or undefined if it needs none. Data routes need none if `auth` is off. */
export function getRequiredPermission(access: Access, method: string, auth: boolean): string | undefined {
  if (access === "public" || access === "anyone" || (access === "data" && !auth)) return undefined;
  if (access === "admin") return "cluster:admin";
  return method === "GET" || method === "HEAD" ? "data:read" : "data:write";
}
