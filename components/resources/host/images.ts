/** The kit's container images in a registry. */
import type * as pulumi from "@pulumi/pulumi";
import { createGetter, createInstanceCheck, type Get, KitResource, type ResourceArgs } from "./resource-class.ts";
import type { imagePreflightInputs, pushedImagesInputs } from "./inputs/images.ts";

/** The registry that receives the images. */
export type PushedImagesArgs = ResourceArgs<typeof pushedImagesInputs>;

/**
 * Copies or builds and pushes the node and load balancer images, and does so again if the registry or the version of quorumkit
 * changes. Deleting it leaves the images in the registry.
 */
export class PushedImages extends KitResource {
  static readonly __pulumiType = "quorumkit:images:PushedImages";
  static readonly get: Get<PushedImages, PushedImagesArgs> = createGetter(PushedImages);
  static override readonly isInstance = createInstanceCheck<PushedImages>(PushedImages.__pulumiType);

  /** The node image, by digest. */
  declare readonly node: pulumi.Output<string>;
  /** The load balancer image, by digest. */
  declare readonly loadBalancer: pulumi.Output<string>;

  constructor(name: string, args: PushedImagesArgs, opts?: pulumi.CustomResourceOptions) {
    const outputs = { node: undefined, loadBalancer: undefined };
    super(PushedImages.__pulumiType, name, { ...outputs, ...args }, opts, ["username", "password"]);
  }
}

type ImagePreflightArgs = ResourceArgs<typeof imagePreflightInputs>;

/** Rejects a stack's first update if this host cannot push the images. It exists only in the state. */
export class ImagePreflight extends KitResource {
  static readonly __pulumiType = "quorumkit:images:ImagePreflight";
  static readonly get: Get<ImagePreflight, ImagePreflightArgs> = createGetter(ImagePreflight);
  static override readonly isInstance = createInstanceCheck<ImagePreflight>(ImagePreflight.__pulumiType);

  constructor(name: string, args: ImagePreflightArgs, opts?: pulumi.CustomResourceOptions) {
    super(ImagePreflight.__pulumiType, name, { ...args }, opts);
  }
}
