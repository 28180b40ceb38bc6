/** Kubernetes lifecycle resources: the preflight check, and the steps before and after members change. */
import type * as pulumi from "@pulumi/pulumi";
import type { z } from "zod";
import { createGetter, createInstanceCheck, type Get, KitResource, type ResourceArgs } from "./resource-class.ts";
import type {
  kubernetesAddressInputs,
  kubernetesConnectionSchema,
  kubernetesDriftRepairInputs,
  kubernetesMembersBeforeInputs,
  kubernetesMembersReadyInputs,
  kubernetesPreflightInputs,
  kubernetesWorkloadPreflightInputs,
  remoteMemberSchema,
  requiredCrdSchema,
  requiredObjectSchema,
} from "./inputs/kubernetes.ts";

export type KubernetesConnection = z.input<typeof kubernetesConnectionSchema>;

export type RemoteMember = z.input<typeof remoteMemberSchema>;

export type RequiredObject = z.input<typeof requiredObjectSchema>;

export type RequiredCrd = z.input<typeof requiredCrdSchema>;

/** Arguments of {@link KubernetesPreflight}. */
export type KubernetesPreflightArgs = ResourceArgs<typeof kubernetesPreflightInputs>;

/**
 * Preflight check that runs in previews and before an update creates anything. It verifies that the Kubernetes cluster
 * responds, is recent enough, has what the options require, and is the same as in the last update, and reports all problems
 * at once. Every other resource must depend on it. Refer to an object that the same program creates through an Output that
 * is unknown in previews (such as its uid), or the first preview reports it as missing.
 */
export class KubernetesPreflight extends KitResource {
  static readonly __pulumiType = "quorumkit:kubernetes:ClusterPreflight";
  static readonly get: Get<KubernetesPreflight, KubernetesPreflightArgs> = createGetter(KubernetesPreflight);
  static override readonly isInstance = createInstanceCheck<KubernetesPreflight>(KubernetesPreflight.__pulumiType);

  /** Version of Kubernetes: `1.33.3`. */
  declare readonly kubernetesVersion: pulumi.Output<string>;
  /** Whether cert-manager is installed. */
  declare readonly certManager: pulumi.Output<boolean>;
  /** Whether the Prometheus operator is installed. */
  declare readonly operator: pulumi.Output<boolean>;

  constructor(name: string, args: KubernetesPreflightArgs, opts?: pulumi.CustomResourceOptions) {
    const outputs = { kubernetesVersion: undefined, certManager: undefined, operator: undefined };
    super(KubernetesPreflight.__pulumiType, name, { ...outputs, ...args }, opts);
  }
}

type KubernetesWorkloadPreflightArgs = ResourceArgs<typeof kubernetesWorkloadPreflightInputs>;

/**
 * Checks that the pods that an update creates can start, before any workload changes. Previews and updates check the
 * namespace's admission control and quotas. An update also pulls each new image with a short-lived pod. Deleting it has no
 * effect.
 */
export class KubernetesWorkloadPreflight extends KitResource {
  static readonly __pulumiType = "quorumkit:kubernetes:WorkloadPreflight";
  static readonly get: Get<KubernetesWorkloadPreflight, KubernetesWorkloadPreflightArgs> =
    createGetter(KubernetesWorkloadPreflight);
  static override readonly isInstance = createInstanceCheck<KubernetesWorkloadPreflight>(
    KubernetesWorkloadPreflight.__pulumiType,
  );

  constructor(name: string, args: KubernetesWorkloadPreflightArgs, opts?: pulumi.CustomResourceOptions) {
    super(KubernetesWorkloadPreflight.__pulumiType, name, args, opts, ["placeholders"]);
  }
}

type KubernetesMembersBeforeArgs = ResourceArgs<typeof kubernetesMembersBeforeInputs>;

/**
 * Runs before the members' StatefulSet is updated. It removes members that are no longer planned, newest first. If pods will
 * be replaced, it fails unless the cluster can tolerate losing one. If no member is ready, it only warns, so that an update
 * can recover the cluster. If any check fails, it changes nothing. Deleting it deletes the ConfigMaps and Secrets that the
 * members started with.
 */
export class KubernetesMembersBefore extends KitResource {
  static readonly __pulumiType = "quorumkit:kubernetes:MembersBefore";
  static readonly get: Get<KubernetesMembersBefore, KubernetesMembersBeforeArgs> =
    createGetter(KubernetesMembersBefore);
  static override readonly isInstance = createInstanceCheck<KubernetesMembersBefore>(
    KubernetesMembersBefore.__pulumiType,
  );

  /** Admission times (ISO) by node id, for nodes that an update added or that had been removed from the cluster. */
  declare readonly admissions: pulumi.Output<Record<string, string>>;

  constructor(name: string, args: KubernetesMembersBeforeArgs, opts?: pulumi.CustomResourceOptions) {
    super(KubernetesMembersBefore.__pulumiType, name, { admissions: undefined, ...args }, opts, [
      "joinToken",
      "secretConfig",
    ]);
  }
}

interface KubernetesDriftRepairArgs extends Omit<ResourceArgs<typeof kubernetesDriftRepairInputs>, "objects"> {
  /** Each may be an Output. */
  objects: pulumi.Input<pulumi.Input<string>[]>;
}

/**
 * Compares live objects with what Pulumi applied, in every preview and update, and reapplies changed fields. If an object
 * was deleted, it fails and suggests `pulumi up --refresh`. Deleting it has no effect.
 */
export class KubernetesDriftRepair extends KitResource {
  static readonly __pulumiType = "quorumkit:kubernetes:DriftRepair";
  static readonly get: Get<KubernetesDriftRepair, KubernetesDriftRepairArgs> = createGetter(KubernetesDriftRepair);
  static override readonly isInstance = createInstanceCheck<KubernetesDriftRepair>(KubernetesDriftRepair.__pulumiType);

  /** The desired state of objects that were repaired or refreshed since Pulumi applied them. Secret. */
  declare readonly baselines: pulumi.Output<string[]>;

  constructor(name: string, args: KubernetesDriftRepairArgs, opts?: pulumi.CustomResourceOptions) {
    const outputs = { baselines: undefined };
    super(KubernetesDriftRepair.__pulumiType, name, { ...outputs, ...args }, opts, ["objects", "baselines"]);
  }
}

type KubernetesMembersReadyArgs = ResourceArgs<typeof kubernetesMembersReadyInputs, "growth" | "backupPassword">;

/**
 * Rolls out outdated member pods if the StatefulSet uses `OnDelete`: pods that are down first, then followers one at a time,
 * and the leader last, each only once all others are ready. Waits until every pod is updated and ready, every node runs its
 * planned config, and all form one cluster. Meanwhile it reports what blocks a pod, and fails early on problems that cannot
 * resolve automatically. Deleting it has no effect.
 */
export class KubernetesMembersReady extends KitResource {
  static readonly __pulumiType = "quorumkit:kubernetes:MembersReady";
  static readonly get: Get<KubernetesMembersReady, KubernetesMembersReadyArgs> = createGetter(KubernetesMembersReady);
  static override readonly isInstance = createInstanceCheck<KubernetesMembersReady>(
    KubernetesMembersReady.__pulumiType,
  );

  /** Id of the cluster. Empty for a single node. */
  declare readonly clusterId: pulumi.Output<string>;

  constructor(name: string, args: KubernetesMembersReadyArgs, opts?: pulumi.CustomResourceOptions) {
    super(KubernetesMembersReady.__pulumiType, name, { clusterId: undefined, ...args }, opts, [
      "joinToken",
      "backupPassword",
    ]);
  }
}

type KubernetesAddressArgs = ResourceArgs<typeof kubernetesAddressInputs>;

/**
 * Waits for the external address of a Service. If none is assigned in time, it fails on a cloud. Elsewhere it warns and checks
 * again in every update. Deleting it has no effect.
 */
export class KubernetesAddress extends KitResource {
  static readonly __pulumiType = "quorumkit:kubernetes:ServiceAddress";
  static readonly get: Get<KubernetesAddress, KubernetesAddressArgs> = createGetter(KubernetesAddress);
  static override readonly isInstance = createInstanceCheck<KubernetesAddress>(KubernetesAddress.__pulumiType);

  /** Host name or IP address. Empty if there is none. */
  declare readonly host: pulumi.Output<string>;

  constructor(name: string, args: KubernetesAddressArgs, opts?: pulumi.CustomResourceOptions) {
    super(KubernetesAddress.__pulumiType, name, { host: undefined, ...args }, opts);
  }
}
