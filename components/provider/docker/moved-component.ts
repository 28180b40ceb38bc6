/**
 * Detects containers whose resources are missing from the state: their component was renamed, moved or wrapped without an
 * alias, or the state was lost. New resources would collide with their names and take away their files.
 */
import { getOwnerDirectory } from "./mounted-files.ts";
import { readOwner } from "../core/ownership.ts";
import type { ExistingContainer } from "./engine.ts";

/** Returns the component that a container was created for, or undefined if its files have no ownership record. */
export async function findCreatorComponent({ hostPaths = {}, labels }: ExistingContainer): Promise<string | undefined> {
  for (const directory of Object.values(hostPaths)) {
    const owner = await readOwner(getOwnerDirectory(directory));
    if (owner !== undefined) return getComponentUrn(owner.urn, labels["quorumkit.service"]);
  }
  return undefined;
}

/**
 * Returns the URN of a resource's parent component. Children are named `<component>-<suffix>`, or
 * `<component>-<service>-<suffix>` for a service.
 */
export function getComponentUrn(urn: string, service?: string): string {
  const end = urn.lastIndexOf("::");
  const suffix = service === undefined ? /-(?:host|config)$/ : new RegExp(`-${service}-(?:config|files-.*)$`);
  return `${urn.slice(0, urn.lastIndexOf("$", end))}::${urn.slice(end + 2).replace(suffix, "")}`;
}

/**
 * Explains why a component cannot use these container names, and the fix. `component` is its current URN; `creator` is the
 * URN that the containers were created for, if known.
 */
export function describeMovedComponent(
  names: readonly string[],
  component: string,
  creator: string | undefined,
): string {
  const list = names.toSorted();
  const lost =
    `If the stack's state was lost, remove the containers (docker rm --force ${list.join(" ")}) and run pulumi up ` +
    "again: the volumes keep the data.";
  const prefix = `${list.join(", ")} already exist${list.length === 1 ? "s" : ""}, created by`;
  if (creator === component) return `${prefix} this component, which is missing from the stack's state. ${lost}`;
  const [stack = "", project = "", types = ""] = component.split("::");
  const type = types.split("$").at(-1) ?? "";
  const [owner, old, hint] =
    creator === undefined
      ? [
          `a ${type} that is not in the state under this URN`,
          `${stack}::${project}::${type}::<old name>`,
          " (pulumi stack --show-urns)",
        ]
      : [creator, creator, ""];
  return (
    `${prefix} ${owner}. If you renamed, reparented or wrapped that component, add its old ` +
    `URN${hint} to its options: aliases: ["${old}"]. ${lost}`
  );
}
