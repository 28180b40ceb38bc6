/** Runs components under Pulumi's mocks to find the identities that the engine would give their resources. */
import type * as pulumi from "@pulumi/pulumi";
import { captureRegistrations, type Registration } from "../../../test/engine/mocks.ts";

/** A resource as a stack's state identifies it: `TYPE::NAME`, with its parents' types before its own. */
export interface Found {
  identity: string;
  /** Its former identities, from its aliases and its parent's. */
  before: string[];
}

/** Creates a component and returns its resources, including itself. */
export async function lookAt(make: () => pulumi.Resource): Promise<Found[]> {
  return identify(await captureRegistrations(make));
}

function identify(requests: readonly Registration[]): Found[] {
  const found = new Map<string, Found>();
  // Parents are registered before their children.
  for (const request of requests) {
    const [type, name] = [request.getType(), request.getName()];
    const parent = found.get(identityIn(request.getParent()));
    const inherited = (childType: string, childName: string) =>
      (parent?.before ?? []).map((old) => identityOf(old, childType, renamed(childName, nameIn(parent), nameOf(old))));
    const aliases = request.getAliasesList().flatMap((alias) => {
      const spec = alias.getSpec();
      if (spec === undefined) return [identityIn(alias.getUrn())];
      const [oldType, oldName] = [spec.getType() || type, spec.getName() || name];
      const above = spec.getNoparent() ? "" : identityIn(spec.getParenturn() || request.getParent());
      return [identityOf(above, oldType, oldName), ...inherited(oldType, oldName)];
    });
    const identity = identityOf(parent?.identity ?? "", type, name);
    found.set(identity, { identity, before: [...aliases, ...inherited(type, name)] });
  }
  return [...found.values()];
}

function identityOf(parent: string, type: string, name: string): string {
  const types = parent.split("::")[0] ?? "";
  return `${types === "" ? "" : `${types}$`}${type}::${name}`;
}

/** `urn:pulumi:STACK::PROJECT::TYPES::NAME` */
function identityIn(urn: string): string {
  return urn.split("::").slice(2).join("::");
}

function nameOf(identity: string): string {
  return identity.split("::")[1] ?? "";
}

function nameIn(found: Found | undefined): string {
  return nameOf(found?.identity ?? "");
}

/** The engine assumes that a child whose name starts with its parent's was renamed with the parent. */
function renamed(child: string, parent: string, oldParent: string): string {
  return child.startsWith(parent) ? `${oldParent}${child.slice(parent.length)}` : child;
}
