/** Permissions (`data:write`, `cluster:*`) and the roles that bundle them. */
import { workloads } from "./workloads/index.ts";

interface Role {
  name: string;
  permissions: readonly string[];
}

/** Whether the roles or permissions in `held` include the `required` permission. Roles do not nest. */
export function grants(held: readonly string[], roles: readonly Role[], required: string): boolean {
  return held.some((name) => {
    const role = roles.find((each) => each.name === name);
    return role === undefined ? covers(name, required) : role.permissions.some((each) => covers(each, required));
  });
}

const parentPermissions = new Map(workloads.flatMap(({ permissions = {} }) => Object.entries(permissions)));

/** `*` covers everything, `data:*` every data action, and `read` reading in any area. */
function covers(permission: string, required: string): boolean {
  if (permission === "*" || permission === required) return true;
  const [area, action] = required.split(":");
  if (permission === `${area}:*` || permission === action) return true;
  const parent = parentPermissions.get(required);
  return parent !== undefined && covers(permission, parent);
}
