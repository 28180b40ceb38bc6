/** Shared base of the kit's resource classes. */
import * as pulumi from "@pulumi/pulumi";
import type { z } from "zod";
import { ensureProviderInstalled } from "./provider-plugin.ts";

export class KitResource extends pulumi.CustomResource {
  /** @param secrets the outputs that are always secret */
  constructor(
    type: string,
    name: string,
    props: pulumi.Inputs,
    opts?: pulumi.CustomResourceOptions,
    secrets?: string[],
  ) {
    // Without an engine, as in unit tests, no provider is needed.
    if (pulumi.runtime.getEngine() !== undefined) ensureProviderInstalled();
    super(type, name, props, secrets ? pulumi.mergeOptions(opts, { additionalSecretOutputs: secrets }) : opts);
  }
}

/** The args for an input schema. `MayResolveToUndefined` names the optional args that also accept an Output without a value. */
export type ResourceArgs<Schema extends z.ZodType, MayResolveToUndefined extends keyof z.input<Schema> = never> = {
  [Name in keyof z.input<Schema>]: pulumi.Input<
    Name extends MayResolveToUndefined ? z.input<Schema>[Name] : Exclude<z.input<Schema>[Name], undefined>
  >;
};

/** The declared outputs of a resource class, as optional inputs. */
type Outputs<Resource> = {
  [Name in Exclude<keyof Resource, keyof pulumi.CustomResource>]?: Resource[Name] extends pulumi.Output<infer Value>
    ? pulumi.Input<Value>
    : never;
};

/** Looks up an existing resource without managing it, by its import id and any known state. */
export type Get<Resource, Args> = (
  name: string,
  id: pulumi.Input<pulumi.ID>,
  state?: Partial<Args> & Outputs<Resource>,
  opts?: pulumi.CustomResourceOptions,
) => Resource;

export function createGetter<Resource extends pulumi.CustomResource, Args>(
  type: new (name: string, args: Args, opts?: pulumi.CustomResourceOptions) => Resource,
): Get<Resource, Args> {
  // A resource with an id is read, so its required args are not needed.
  return (name, id, state, opts) => new type(name, (state ?? {}) as Args, { ...opts, id });
}

/** Creates the static `isInstance` for a type token. It also recognizes instances from another copy of the package. */
// eslint-disable-next-line @typescript-eslint/no-unnecessary-type-parameters -- the token doesn't say which class it is
export function createInstanceCheck<Resource extends pulumi.Resource>(
  type: string,
): (value: unknown) => value is Resource {
  return (value): value is Resource =>
    typeof value === "object" && value !== null && "__pulumiType" in value && value.__pulumiType === type;
}
