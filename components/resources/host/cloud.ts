/** Guard resources that cloud resources depend on. */
import type * as pulumi from "@pulumi/pulumi";
import { createGetter, createInstanceCheck, type Get, KitResource, type ResourceArgs } from "./resource-class.ts";
import type { endpointReadyInputs, fixedOptionsInputs } from "./inputs/cloud.ts";

type FixedOptionsArgs = ResourceArgs<typeof fixedOptionsInputs>;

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

type EndpointReadyArgs = ResourceArgs<typeof endpointReadyInputs>;

/** Waits until a new load balancer routes requests, and warns about URLs that do not work yet. It exists only in the state. */
export class EndpointReady extends KitResource {
  static readonly __pulumiType = "quorumkit:cloud:EndpointReady";
  static readonly get: Get<EndpointReady, EndpointReadyArgs> = createGetter(EndpointReady);
  static override readonly isInstance = createInstanceCheck<EndpointReady>(EndpointReady.__pulumiType);

  constructor(name: string, args: EndpointReadyArgs, opts?: pulumi.CustomResourceOptions) {
    super(EndpointReady.__pulumiType, name, { ...args }, opts);
  }
}
