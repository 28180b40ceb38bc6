import * as pulumi from "@pulumi/pulumi";
import { ensureProviderInstalled } from "./host/provider-plugin.ts";
import { createInstanceCheck } from "./host/resource-class.ts";

/**
 * An explicit provider for quorumkit's own resources, for stacks with `pulumi:disable-default-providers`. It has no settings.
 *
 * ```typescript
 * new SingleNode("orders", args, { providers: [new Provider("quorumkit")] });
 * ```
 */
export class Provider extends pulumi.ProviderResource {
  static override readonly isInstance = createInstanceCheck<Provider>("pulumi:providers:quorumkit");

  constructor(name: string, args: Record<string, never> = {}, opts?: pulumi.ResourceOptions) {
    if (pulumi.runtime.getEngine() !== undefined) ensureProviderInstalled();
    super("quorumkit", name, args, opts);
  }
}
