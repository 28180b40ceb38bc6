/** Runs components under Pulumi's mocks to find the identities that the engine would give their resources. */
import type * as pulumi from "@pulumi/pulumi";
import { captureRegistrations, type Registration } from "../../../test/engine/mocks.ts";

/** A resource as a stack's state identifies it: `TYPE::NAME`, with its parents' types before its own. */
export interface ResourceIdentity {
  identity: string;
  /** Its former identities, from its aliases and its parent's. */
  before: string[];
}

/** Creates a component and returns its resources, including itself. */
export async function collectIdentities(create: () => pulumi.Resource): Promise<ResourceIdentity[]> {
  return identify(await captureRegistrations(create));
}

function identify(requests: readonly Registration[]): ResourceIdentity[] {
  const found = new Map<string, ResourceIdentity>();
  // Parents are registered before their children.
  for (const request of requests) {
    const type = request.getType();
    const name = request.getName();
    const parent = found.get(urnToIdentity(request.getParent()));
    const inherited = (childType: string, childName: string) =>
      (parent?.before ?? []).map((old) =>
        formatIdentity(old, childType, formerChildName(childName, getResourceName(parent), getIdentityName(old))),
      );
    const aliases = request.getAliasesList().flatMap((alias) => {
      const spec = alias.getSpec();
      if (spec === undefined) return [urnToIdentity(alias.getUrn())];
      const oldType = spec.getType() || type;
      const oldName = spec.getName() || name;
      const aliasParent = spec.getNoparent() ? "" : urnToIdentity(spec.getParenturn() || request.getParent());
      return [formatIdentity(aliasParent, oldType, oldName), ...inherited(oldType, oldName)];
    });
    const identity = formatIdentity(parent?.identity ?? "", type, name);
    found.set(identity, { identity, before: [...aliases, ...inherited(type, name)] });
  }
  return [...found.values()];
}

function formatIdentity(parent: string, type: string, name: string): string {
  const types = parent.split("::")[0] ?? "";
  return `${types === "" ? "" : `${types}$`}${type}::${name}`;
}

/** `urn:pulumi:STACK::PROJECT::TYPES::NAME` */
function urnToIdentity(urn: string): string {
  return urn.split("::").slice(2).join("::");
}

function getIdentityName(identity: string): string {
  return identity.split("::")[1] ?? "";
}

function getResourceName(found: ResourceIdentity | undefined): string {
  return getIdentityName(found?.identity ?? "");
}

/** The engine assumes that a child whose name starts with its parent's was renamed with the parent. */
function formerChildName(child: string, parent: string, oldParent: string): string {
  return child.startsWith(parent) ? `${oldParent}${child.slice(parent.length)}` : child;
}
