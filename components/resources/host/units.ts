/** Resources of a cluster on several hosts, other than its nodes. */
import type * as pulumi from "@pulumi/pulumi";
import type { balancerTrustInputs, hostPreflightInputs, serviceUnitInputs } from "./inputs/units.ts";
import { createGetter, createInstanceCheck, type Get, KitResource, type ResourceArgs } from "./resource-class.ts";

/** Arguments of {@link HostPreflight}. */
export type HostPreflightArgs = ResourceArgs<typeof hostPreflightInputs, "backupDirectory" | "restoreDirectory">;

/**
 * Checks SSH access, glibc, ports, disk space and clocks of all hosts in every preview and update, and rejects a change of hosts
 * that would leave the data behind. A temporary file proves that the members share their backup directories, and temporary listeners
 * that they reach each other. Its only lasting change is to open the firewalls of leaving hosts to the listed ones.
 */
export class HostPreflight extends KitResource {
  static readonly __pulumiType = "quorumkit:host:HostPreflight";
  static readonly get: Get<HostPreflight, HostPreflightArgs> = createGetter(HostPreflight);
  static override readonly isInstance = createInstanceCheck<HostPreflight>(HostPreflight.__pulumiType);

  /** The addresses that the latest change removed from the list. */
  declare readonly previousHosts: pulumi.Output<string[]>;
  /** When its creation found no running member and no data, in milliseconds since the epoch. Otherwise, or after an update, 0. */
  declare readonly emptyAt: pulumi.Output<number>;
  /** The contents of each host's /etc/machine-id, by host name. */
  declare readonly machineIds: pulumi.Output<Record<string, string>>;

  constructor(name: string, args: HostPreflightArgs, opts?: pulumi.CustomResourceOptions) {
    const outputs = { previousHosts: undefined, emptyAt: undefined, machineIds: undefined };
    super(HostPreflight.__pulumiType, name, { ...outputs, ...args }, opts);
  }
}

/** Arguments of {@link ServiceUnit}. */
export type ServiceUnitArgs = ResourceArgs<typeof serviceUnitInputs, keyof typeof serviceUnitInputs.shape>;

/**
 * Installs a supporting service as a hardened systemd unit, and waits until it is healthy. If it rejects a change, the previous
 * config is restored.
 */
export class ServiceUnit extends KitResource {
  static readonly __pulumiType = "quorumkit:host:ServiceUnit";
  static readonly get: Get<ServiceUnit, ServiceUnitArgs> = createGetter(ServiceUnit);
  static override readonly isInstance = createInstanceCheck<ServiceUnit>(ServiceUnit.__pulumiType);

  /** `running` once the service is healthy. */
  declare readonly status: pulumi.Output<string>;
  /** Ownership token. Deleting any other resource leaves the unit running. */
  declare readonly owner: pulumi.Output<string>;

  constructor(name: string, args: ServiceUnitArgs, opts?: pulumi.CustomResourceOptions) {
    super(ServiceUnit.__pulumiType, name, { status: undefined, owner: undefined, ...args }, opts, ["secretFiles"]);
  }
}

/** Arguments of {@link BalancerTrust}. */
export type BalancerTrustArgs = ResourceArgs<typeof balancerTrustInputs>;

/** Makes running load balancers trust a new CA in addition to the old one, before the nodes switch to it. */
export class BalancerTrust extends KitResource {
  static readonly __pulumiType = "quorumkit:host:BalancerTrust";
  static readonly get: Get<BalancerTrust, BalancerTrustArgs> = createGetter(BalancerTrust);
  static override readonly isInstance = createInstanceCheck<BalancerTrust>(BalancerTrust.__pulumiType);

  constructor(name: string, args: BalancerTrustArgs, opts?: pulumi.CustomResourceOptions) {
    super(BalancerTrust.__pulumiType, name, { ...args }, opts);
  }
}
