/** The kit's container images in a registry. */
import type * as pulumi from "@pulumi/pulumi";
import { type Get, createGetter, createInstanceCheck, KitResource } from "./resource-class.ts";

/** The registry that receives the images. */
export interface PushedImagesArgs {
  /**
   * The registry's host and an optional repository prefix, for example `ghcr.io/acme/quorumkit`. The images go to the
   * repositories `<registry>/node` and `<registry>/load-balancer`.
   */
  registry: pulumi.Input<string>;
  /** The user for the registry. Secret. Default: Docker's own credentials, as stored by `docker login`. */
  username?: pulumi.Input<string>;
  /** The password or token of `username`. Secret. A new value does not cause a push. */
  password?: pulumi.Input<string>;
  /** The CPU architecture of the hosts that run the images. A host that builds them must have it too. Default: `amd64`. */
  architecture?: pulumi.Input<"amd64" | "arm64">;
}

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

/** Arguments of {@link ImagePreflight}. */
export interface ImagePreflightArgs {
  /** The CPU architecture of the hosts that run the images. */
  architecture: pulumi.Input<"amd64" | "arm64">;
}

/** Rejects a stack's first update if this host cannot push the images. It exists only in the state. */
export class ImagePreflight extends KitResource {
  static readonly __pulumiType = "quorumkit:images:ImagePreflight";
  static readonly get: Get<ImagePreflight, ImagePreflightArgs> = createGetter(ImagePreflight);
  static override readonly isInstance = createInstanceCheck<ImagePreflight>(ImagePreflight.__pulumiType);

  constructor(name: string, args: ImagePreflightArgs, opts?: pulumi.CustomResourceOptions) {
    super(ImagePreflight.__pulumiType, name, { ...args }, opts);
  }
}
