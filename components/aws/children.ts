/** How the components on AWS make their children. */
import * as pulumi from "@pulumi/pulumi";
import { override, type Parent } from "../resources/children.ts";

/** Arguments that decide where and what a child is, or that give its data away. */
const owned = ["region", "bucket", "name", "clusterName", "forceDestroy"];

/** Makes a child, with the overrides of its kind. `which` tells several of one kind apart. */
export function child<Resource, Args extends object, ChildName extends string>(
  parent: Parent<ChildName>,
  type: new (name: string, args: Args, opts?: pulumi.CustomResourceOptions) => Resource,
  [kind, which]: readonly [kind: NoInfer<ChildName>, which?: string | undefined],
  args: NoInfer<Args>,
  options: pulumi.CustomResourceOptions = {},
): Resource {
  const name = [parent.name, which, kind].filter((part) => part !== undefined).join("-");
  const given = override(parent, kind, args, owned as (keyof Args & string)[]);
  return new type(name, given, { ...options, parent: parent.component });
}

/** A value that is known when these children are there: a resource that takes it comes after them, and goes before them. */
export function onceMade<Value>(
  children: readonly pulumi.CustomResource[],
  value: pulumi.Input<Value>,
): pulumi.Output<Value> {
  return pulumi.all(children.map(({ id }) => id)).apply<Value>(() => value as Value);
}
