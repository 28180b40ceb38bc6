/** Kubernetes lifecycle resources: the preflight check, and the steps before and after members change. */
import type * as pulumi from "@pulumi/pulumi";
import { type Get, createGetter, createInstanceCheck, KitResource } from "./resource-class.ts";

/** As in `target.kubernetes`. */
export interface KubernetesConnection {
  /** Kubeconfig file, or its content. Default: KUBECONFIG, then `~/.kube/config`. */
  kubeconfig?: string;
  /** Context of the kubeconfig. Default: its current one. */
  context?: string;
}

/** A member of the StatefulSet. */
interface KubernetesMember {
  /** The node id, which is also the pod name. */
  id: string;
  /** Port of its API in the pod. */
  port: number;
  /** Whether its API uses TLS. */
  secure: boolean;
}

/** A member of the same cluster in another region. */
export interface RemoteMember {
  id: string;
  host: string;
  /** The ports that local members connect to. */
  ports: number[];
}

/** An object that must already exist. */
export interface RequiredObject {
  kind:
    | "StorageClass"
    | "RuntimeClass"
    | "PriorityClass"
    | "IngressClass"
    | "Issuer"
    | "ClusterIssuer"
    | "Gateway"
    | "Namespace"
    | "ServiceAccount"
    | "Secret"
    | "ConfigMap";
  name: string;
  /** Default: the cluster's namespace. */
  namespace?: string;
  /** Keys that the Secret or ConfigMap must have. Default: none. */
  keys?: string[];
  /** The option (snake_case) that requires it: `target.kubernetes.storage_class`. */
  option: string;
  /** What to do if it is missing. Default: create it, or set the option to an existing one. */
  remedy?: string;
}

/** A CRD that must be installed. */
export interface RequiredCrd {
  /** Plural and group, as `kubectl get crd` shows it: `certificates.cert-manager.io`. */
  name: string;
  /** The required version: `v1`. */
  version: string;
  /** The option (snake_case) that requires it. */
  option: string;
  /** The value of the option. */
  value: string;
  /** What to do if it is missing: `install cert-manager, or set it to kit`. */
  remedy: string;
  /** The feature that is lost without it. If set, a missing CRD is only a warning. */
  loss?: string;
}

/** Arguments of {@link KubernetesPreflight}. */
export interface KubernetesPreflightArgs {
  connection: pulumi.Input<KubernetesConnection>;
  /** The cluster's namespace. */
  namespace: pulumi.Input<string>;
  /**
   * Name of the cluster and its StatefulSet. An existing StatefulSet must be in the state, and an existing namespace must
   * belong to the cluster. Default: neither is checked.
   */
  statefulSet?: pulumi.Input<string>;
  /** Whether the kit creates the namespace. Otherwise it must exist. */
  createNamespace: pulumi.Input<boolean>;
  /**
   * Whether volumes, and the namespace if the kit creates it, outlive the cluster. Disabling it logs a warning. Default:
   * true.
   */
  keepData?: pulumi.Input<boolean>;
  /** Whether volumes are claimed without a storage class, which requires a default class. Default: false. */
  defaultStorageClass?: pulumi.Input<boolean>;
  /** Objects that must exist. Default: none. */
  objects?: pulumi.Input<RequiredObject[]>;
  /** CRDs that must be installed. Default: none. */
  definitions?: pulumi.Input<RequiredCrd[]>;
  /**
   * The planned pods, with `metadata` (name, labels, annotations) and `spec`. They are checked against admission control
   * (pod security, quotas, limits and others) if the namespace exists and the kit does not create it. Default: none.
   */
  pods?: pulumi.Input<Record<string, unknown>[]>;
  /**
   * Objects that will be created in the namespace. If the kit does not create the namespace, names that others use are
   * rejected. Default: none.
   */
  made?: pulumi.Input<{ apiVersion: string; kind: string; name: string }[]>;
  /**
   * Images that no registry has. They are rejected on a cloud, and elsewhere unless the Kubernetes nodes have them, except if
   * the cluster's pods already run them. Default: none.
   */
  unpublishedImages?: pulumi.Input<{ name: string; option: string; alwaysPulled: boolean }[]>;
  /** Host names in reserved domains, such as example.com. New ones are rejected on a cloud. Default: none. */
  placeholderHosts?: pulumi.Input<{ name: string; option: string }[]>;
  /** The cloud whose defaults the volumes and load balancers use. It can change only from `on_premises`, the default. */
  cloudProvider?: pulumi.Input<string>;
  /** Services with a `loadBalancerClass`. On a cloud, a known class must have its controller. Default: none. */
  loadBalancers?: pulumi.Input<{ service: string; className: string }[]>;
  /** Host names that Services request from external-dns. New ones give a warning if it is not found. Default: none. */
  dnsNames?: pulumi.Input<string[]>;
  /** Labels that some Kubernetes node must have. On a cloud, which may add nodes, a mismatch is a warning. Default: none. */
  nodeSelector?: pulumi.Input<Record<string, string>>;
}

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

/** Arguments of {@link KubernetesMembersBefore}. */
interface KubernetesMembersBeforeArgs {
  connection: pulumi.Input<KubernetesConnection>;
  namespace: pulumi.Input<string>;
  /** Name of the StatefulSet. With the namespace and the cluster name, it identifies the resource. */
  statefulSet: pulumi.Input<string>;
  cluster: pulumi.Input<string>;
  /** The members in ascending order. */
  nodes: pulumi.Input<KubernetesMember[]>;
  /** Members in other regions, which count towards the quorum. Default: none. */
  elsewhere?: pulumi.Input<RemoteMember[]>;
  /** Desired value of the pod annotation `quorumkit.io/checksum`. A change means that the pods are replaced. */
  rolls: pulumi.Input<string>;
  /** The shared join token. It signs requests to the nodes and is never sent. */
  joinToken: pulumi.Input<string>;
  /** How long to wait for members to be ready and for a leadership transfer. Default: `10s`. */
  patience?: pulumi.Input<string>;
  /** A member's config in file format, without secrets. If set, a preview explains the effect of each changed option. */
  config?: pulumi.Input<Record<string, unknown>>;
}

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
    super(KubernetesMembersBefore.__pulumiType, name, { admissions: undefined, ...args }, opts, ["joinToken"]);
  }
}

/** Arguments of {@link KubernetesDriftRepair}. */
interface KubernetesDriftRepairArgs {
  connection: pulumi.Input<KubernetesConnection>;
  /** The outputs of each object, with `metadata.managedFields`, as JSON. */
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

/** A volume that every member has. */
interface KubernetesVolume {
  /** Its name in the pods. A member's claim is `<name>-<id>`. */
  name: string;
  /** A Kubernetes quantity: `10Gi`. */
  size: string;
  /** The option (snake_case) that sets the size. */
  option: string;
  /** Default: the volumes' current class. */
  storageClass?: string;
}

/** When and how far a volume grows. */
interface KubernetesVolumeGrowth {
  /** The volume's name. */
  volume: string;
  /** The disk usage above which it grows, in percent. */
  threshold: number;
  factor: number;
  /** Bounds for the new size, as Kubernetes quantities. */
  min: string;
  max: string;
  /** The members' metrics endpoint and the names of its disk gauges. Without it, the volume does not grow. */
  metrics?: { port: number; secure: boolean; free: string; total: string };
}

/** Arguments of {@link KubernetesMembersReady}. */
interface KubernetesMembersReadyArgs {
  connection: pulumi.Input<KubernetesConnection>;
  namespace: pulumi.Input<string>;
  /** Name of the StatefulSet. With the namespace and the cluster name, it identifies the resource. */
  statefulSet: pulumi.Input<string>;
  /** Its uid, to detect that the connection and the provider point to different Kubernetes clusters. Default: any. */
  statefulSetUid?: pulumi.Input<string>;
  cluster: pulumi.Input<string>;
  /** The members and their expected config checksums. */
  nodes: pulumi.Input<(KubernetesMember & { checksum: string })[]>;
  /** Members in other regions. They count towards the quorum but are not waited for. Default: none. */
  elsewhere?: pulumi.Input<RemoteMember[]>;
  /** Whether the members are a region in standby mode. If so, it warns while there is no primary or no failover. Default: false. */
  standby?: pulumi.Input<boolean>;
  /** Checksum of the pod definition. If it changes, the pods are replaced and waited for. Default: not checked. */
  rolls?: pulumi.Input<string>;
  /** The volumes of each member. Existing ones are expanded to the given size. Default: not checked. */
  volumes?: pulumi.Input<KubernetesVolume[]>;
  /** Expands one of the volumes beyond its given size if a member's disk is too full. Default: none grows. */
  growth?: pulumi.Input<KubernetesVolumeGrowth | undefined>;
  /** The shared join token. It signs requests to the nodes and is never sent. */
  joinToken: pulumi.Input<string>;
  /** The generated backup password. If it changes, every member must load it. Default: not checked. */
  backupPassword?: pulumi.Input<string | undefined>;
  /** Timeout for each replaced member, and for the cluster as a whole. Default: `5m`. */
  readyTimeout?: pulumi.Input<string>;
}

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

/** Arguments of {@link KubernetesAddress}. */
interface KubernetesAddressArgs {
  connection: pulumi.Input<KubernetesConnection>;
  namespace: pulumi.Input<string>;
  /** Name of a Service of type LoadBalancer. */
  service: pulumi.Input<string>;
  /** How long to wait for an address. Default: `10m` on a cloud, and `2m` elsewhere. */
  patience?: pulumi.Input<string>;
}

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
