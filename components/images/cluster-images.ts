/** The images of a cluster, pushed by `pulumi up`. */
import * as pulumi from "@pulumi/pulumi";
import { PushedImages, type PushedImagesArgs } from "../resources/host/images.ts";
import { createInstanceCheck } from "../resources/host/resource-class.ts";

/** Arguments of {@link ClusterImages}. */
export type ClusterImagesArgs = PushedImagesArgs;

const type = "quorumkit:images:ClusterImages";

/**
 * Pushes the node and load balancer images to a registry, as `quorumkit images --push` does: in the first update, and again
 * if the registry or the version of quorumkit changes. A released package copies the images of its release. Any other package
 * builds them, so such an update and its preview require Docker on Linux. Deleting the component leaves the images in the registry.
 *
 * ```typescript
 * const images = new ClusterImages("orders", { registry: "ghcr.io/acme/quorumkit" });
 * new KubernetesCluster("orders", {
 *   name: "orders",
 *   system: "coordinator",
 *   loadBalancer: { image: images.loadBalancer },
 *   target: { kind: "kubernetes", kubernetes: { image: images.node } },
 * });
 * ```
 *
 * Cost: storage in the registry.
 */
export class ClusterImages extends pulumi.ComponentResource {
  static override readonly isInstance = createInstanceCheck<ClusterImages>(type);

  /** The node image by digest, for `target.kubernetes.image`: `<registry>/node@sha256:…`. */
  readonly node: pulumi.Output<string>;
  /** The load balancer image by digest, for `load_balancer.image`: `<registry>/load-balancer@sha256:…`. */
  readonly loadBalancer: pulumi.Output<string>;

  constructor(name: string, args: ClusterImagesArgs, opts?: pulumi.ComponentResourceOptions) {
    // The credentials are not recorded here, because a new password would show as a change.
    const { username, password, ...recorded } = args;
    super(type, name, recorded, opts);
    const credentials = {
      ...(username === undefined ? {} : { username: pulumi.secret(username) }),
      ...(password === undefined ? {} : { password: pulumi.secret(password) }),
    };
    const images = new PushedImages(name, { ...recorded, ...credentials }, { parent: this });
    this.node = images.node;
    this.loadBalancer = images.loadBalancer;
    this.registerOutputs({ node: this.node, loadBalancer: this.loadBalancer });
  }
}
