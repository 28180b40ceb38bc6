/** Resources that stand before those of a cloud. */
import type * as pulumi from "@pulumi/pulumi";
import { type Get, getterOf, instancesOf, KitResource } from "./resource-class.ts";

/** Arguments of {@link FixedOptions}. */
export interface FixedOptionsArgs {
  /** The values, by the names that people know the options by. One that comes or goes is no change. */
  values: pulumi.Input<Record<string, string>>;
  /** What to do instead of changing one, as a sentence. */
  way: pulumi.Input<string>;
}

/**
 * Remembers what something in a cloud was made with, and refuses other values in the preview, before the cloud's provider
 * would replace it or look for it in another region. It is in the state alone.
 */
export class FixedOptions extends KitResource {
  static readonly __pulumiType = "quorumkit:cloud:FixedOptions";
  static readonly get: Get<FixedOptions, FixedOptionsArgs> = getterOf(FixedOptions);
  static override readonly isInstance = instancesOf<FixedOptions>(FixedOptions.__pulumiType);

  constructor(name: string, args: FixedOptionsArgs, opts?: pulumi.CustomResourceOptions) {
    super(FixedOptions.__pulumiType, name, { ...args }, opts);
  }
}
