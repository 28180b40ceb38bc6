/** Guard resources that cloud resources depend on. */
import type * as pulumi from "@pulumi/pulumi";
import { type Get, createGetter, createInstanceCheck, KitResource } from "./resource-class.ts";

/** Arguments of {@link FixedOptions}. */
export interface FixedOptionsArgs {
  /** The values, keyed by user-facing option name. Adding or removing a key does not count as a change. */
  values: pulumi.Input<Record<string, string>>;
  /** A sentence that explains what to do instead of changing a value. */
  way: pulumi.Input<string>;
}

/**
 * Records the options that a cloud resource was created with, and rejects changes in the preview, before the cloud provider
 * would replace the resource or search for it in another region. It exists only in the state.
 */
export class FixedOptions extends KitResource {
  static readonly __pulumiType = "quorumkit:cloud:FixedOptions";
  static readonly get: Get<FixedOptions, FixedOptionsArgs> = createGetter(FixedOptions);
  static override readonly isInstance = createInstanceCheck<FixedOptions>(FixedOptions.__pulumiType);

  constructor(name: string, args: FixedOptionsArgs, opts?: pulumi.CustomResourceOptions) {
    super(FixedOptions.__pulumiType, name, { ...args }, opts);
  }
}

/** Arguments of {@link EndpointReady}. */
export interface EndpointReadyArgs {
  /** The host name or address of the cloud's load balancer. */
  loadBalancer: pulumi.Input<string>;
  /** The URLs that clients use. The first one has the load balancer's scheme and port. */
  urls: pulumi.Input<string[]>;
}

/** Waits until a new load balancer routes requests, and warns about URLs that do not work yet. It exists only in the state. */
export class EndpointReady extends KitResource {
  static readonly __pulumiType = "quorumkit:cloud:EndpointReady";
  static readonly get: Get<EndpointReady, EndpointReadyArgs> = createGetter(EndpointReady);
  static override readonly isInstance = createInstanceCheck<EndpointReady>(EndpointReady.__pulumiType);

  constructor(name: string, args: EndpointReadyArgs, opts?: pulumi.CustomResourceOptions) {
    super(EndpointReady.__pulumiType, name, { ...args }, opts);
  }
}
