/** Helpers that create the child resources of the AWS components. */
import * as pulumi from "@pulumi/pulumi";
import { override, type Parent } from "../resources/children.ts";

/** Arguments that determine a child's location and identity, or that allow its data to be deleted. */
const nonOverridableArgs = ["region", "bucket", "name", "clusterName", "forceDestroy"];

export type ResourceClass<Type, Args> = new (name: string, args: Args, opts?: pulumi.CustomResourceOptions) => Type;

/** Creates a child with the overrides for its kind. `which` distinguishes children of the same kind. */
export function createChild<Resource, Args extends object, ChildName extends string>(
  parent: Parent<ChildName>,
  type: ResourceClass<Resource, Args>,
  [kind, which]: readonly [kind: NoInfer<ChildName>, which?: string | undefined],
  args: NoInfer<Args>,
  options: pulumi.CustomResourceOptions = {},
): Resource {
  const name = [parent.name, which, kind].filter((part) => part !== undefined).join("-");
  const finalArgs = override(parent, kind, args, nonOverridableArgs as (keyof Args & string)[]);
  return new type(name, finalArgs, { ...options, parent: parent.component });
}

/** Returns the parent of children that accept no overrides. */
export function withoutOverrides(component: pulumi.ComponentResource, name: string): Parent<string> {
  return { component, name, overrides: {} };
}

/** Returns `value` with a dependency on `children`: its consumers are created after them and deleted before them. */
export function afterCreated<Value>(
  children: readonly pulumi.CustomResource[],
  value: pulumi.Input<Value>,
): pulumi.Output<Value> {
  return pulumi.all(children.map(({ id }) => id)).apply<Value>(() => value as Value);
}
