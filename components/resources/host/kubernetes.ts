/** Resources around a cluster on Kubernetes: before anything is made, before its members change, and after them. */
import * as pulumi from "@pulumi/pulumi";
import { type Get, getterOf, instancesOf, KitResource } from "./resource-class.ts";

/** As `target.kubernetes` has it. */
export interface KubernetesConnection {
  /** Kubeconfig file, or its content. Default: KUBECONFIG, then `~/.kube/config`. */
  kubeconfig?: string;
  /** Context of the kubeconfig. Default: its current one. */
  context?: string;
}

/** A member of a cluster, as the StatefulSet makes it. */
interface KubernetesMember {
  /** The node's id: also the name of its pod. */
  id: string;
  /** Port of its API in the pod. */
  port: number;
  /** Whether its API speaks TLS. */
  secure: boolean;
}

/** A member of the same cluster in another region. */
export interface MemberElsewhere {
  id: string;
  host: string;
  /** Those that members here need of it. */
  ports: number[];
}

/** An object that has to be there already. */
export interface WantedObject {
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
  /** Default: that of the cluster. */
  namespace?: string;
  /** Keys that a Secret or ConfigMap needs. Default: none. */
  keys?: string[];
  /** The option that wants it, as in files: `target.kubernetes.storage_class`. */
  option: string;
  /** What to do where it isn't there. Default: make it, or set the option to one that is there. */
  remedy?: string;
}

/** A resource definition that has to be there. */
export interface WantedDefinition {
  /** Plural and group, as `kubectl get crd` shows it: `certificates.cert-manager.io`. */
  name: string;
  /** Version that is used: `v1`. */
  version: string;
  /** The option that wants it, as in files. */
  option: string;
  /** The value of the option. */
  value: string;
  /** What to do where it isn't there: `install cert-manager, or set it to kit`. */
  remedy: string;
  /** What doesn't work without it, where that is worth a warning only. Default: the cluster can't be made. */
  loss?: string;
}

/** Arguments of {@link KubernetesPreflight}. */
export interface KubernetesPreflightArgs {
  connection: pulumi.Input<KubernetesConnection>;
  /** The cluster's namespace. */
  namespace: pulumi.Input<string>;
  /**
   * Name of the cluster and of its StatefulSet. One that is there already has to be in the state, and a namespace that is
   * there already has to be the cluster's. Default: neither is looked for.
   */
  statefulSet?: pulumi.Input<string>;
  /** Whether the namespace is made by the kit. Otherwise it has to be there. */
  createNamespace: pulumi.Input<boolean>;
  /** Whether volumes, and the namespace where it is made, outlive the cluster. Turning it off is warned of. Default: yes. */
  keepData?: pulumi.Input<boolean>;
  /** Whether volumes are claimed without a storage class, so that there has to be a default one. Default: no. */
  defaultStorageClass?: pulumi.Input<boolean>;
  /** Objects that have to be there. Default: none. */
  objects?: pulumi.Input<WantedObject[]>;
  /** Resource definitions that have to be there. Default: none. */
  definitions?: pulumi.Input<WantedDefinition[]>;
  /**
   * Pods as they are going to be made, with `metadata` (name, labels, annotations) and `spec`. The Kubernetes cluster is
   * asked whether it would take them (pod security, quotas, limits, other admission) where the namespace is there already
   * and isn't made by the kit. Default: none.
   */
  pods?: pulumi.Input<Record<string, unknown>[]>;
  /**
   * Objects that are going to be made in the namespace. In one that isn't made by the kit, names that others have taken are
   * refused. Default: none.
   */
  made?: pulumi.Input<{ apiVersion: string; kind: string; name: string }[]>;
}

/**
 * Finds out, in previews and before an update makes anything, whether a cluster can be made: the Kubernetes cluster
 * answers, is new enough, has what the options want, and is the one of the last update. All problems are told at once. Whatever is made has to depend on
 * it. An object that the same program makes has to be named by an Output that isn't known in previews (its uid will do),
 * or a first preview doesn't find it.
 */
export class KubernetesPreflight extends KitResource {
  static readonly __pulumiType = "quorumkit:kubernetes:ClusterPreflight";
  static readonly get: Get<KubernetesPreflight, KubernetesPreflightArgs> = getterOf(KubernetesPreflight);
  static override readonly isInstance = instancesOf<KubernetesPreflight>(KubernetesPreflight.__pulumiType);

  /** Version of Kubernetes: `1.33.3`. */
  declare readonly kubernetesVersion: pulumi.Output<string>;
  /** Whether cert-manager is there. */
  declare readonly certManager: pulumi.Output<boolean>;
  /** Whether the Prometheus operator is there. */
  declare readonly operator: pulumi.Output<boolean>;

  constructor(name: string, args: KubernetesPreflightArgs, opts?: pulumi.CustomResourceOptions) {
    super(
      KubernetesPreflight.__pulumiType,
      name,
      { kubernetesVersion: undefined, certManager: undefined, operator: undefined, ...args },
      opts,
    );
  }
}

/** Arguments of {@link KubernetesMembersBefore}. */
interface KubernetesMembersBeforeArgs {
  connection: pulumi.Input<KubernetesConnection>;
  namespace: pulumi.Input<string>;
  /** Name of the StatefulSet. It identifies the resource, with the namespace and the cluster's name. */
  statefulSet: pulumi.Input<string>;
  /** Name of the cluster. */
  cluster: pulumi.Input<string>;
  /** The members by their numbers, lowest first. */
  nodes: pulumi.Input<KubernetesMember[]>;
  /** Members in other regions: they count for the quorum. Default: none. */
  elsewhere?: pulumi.Input<MemberElsewhere[]>;
  /** What the annotation `quorumkit.io/checksum` of the pods is to be. Another value means that they are replaced. */
  rolls: pulumi.Input<string>;
  /** The join token that the nodes share; it signs what is asked of them, and is not sent. */
  joinToken: pulumi.Input<string>;
  /** How long members may take to be ready, and a new leader to lead. Default: `10s`. */
  patience?: pulumi.Input<string>;
  /** The config of a member as a file has it, without secrets. With it a preview says what each changed option does. */
  config?: pulumi.Input<Record<string, unknown>>;
}

/**
 * Stands before the StatefulSet of the members. Members that are no longer planned leave the cluster, the youngest first.
 * Where pods are going to be replaced it refuses if the cluster can't do without one of them; where no member is ready it
 * only warns: an update has to be able to bring a cluster back. Nothing is done where anything is refused. Deleting it
 * deletes the ConfigMaps and Secrets that the members started with.
 */
export class KubernetesMembersBefore extends KitResource {
  static readonly __pulumiType = "quorumkit:kubernetes:MembersBefore";
  static readonly get: Get<KubernetesMembersBefore, KubernetesMembersBeforeArgs> = getterOf(KubernetesMembersBefore);
  static override readonly isInstance = instancesOf<KubernetesMembersBefore>(KubernetesMembersBefore.__pulumiType);

  /** When nodes were let in (ISO time), by id: those that an update added, or that had been removed from the cluster. */
  declare readonly admissions: pulumi.Output<Record<string, string>>;

  constructor(name: string, args: KubernetesMembersBeforeArgs, opts?: pulumi.CustomResourceOptions) {
    super(
      KubernetesMembersBefore.__pulumiType,
      name,
      { admissions: undefined, ...args },
      pulumi.mergeOptions(opts, { additionalSecretOutputs: ["joinToken"] }),
    );
  }
}

/** Arguments of {@link KubernetesDriftRepair}. */
interface KubernetesDriftRepairArgs {
  connection: pulumi.Input<KubernetesConnection>;
  /** The outputs of each object, with `metadata.managedFields`, as JSON. */
  objects: pulumi.Input<pulumi.Input<string>[]>;
}

/**
 * Compares live objects with what Pulumi applied, in every preview and update. It applies changed fields again. If an object was
 * deleted, it fails and names `pulumi up --refresh`. Deleting it changes nothing.
 */
export class KubernetesDriftRepair extends KitResource {
  static readonly __pulumiType = "quorumkit:kubernetes:DriftRepair";
  static readonly get: Get<KubernetesDriftRepair, KubernetesDriftRepairArgs> = getterOf(KubernetesDriftRepair);
  static override readonly isInstance = instancesOf<KubernetesDriftRepair>(KubernetesDriftRepair.__pulumiType);

  /** The objects that were repaired or refreshed since Pulumi applied them, as they should be; secret. */
  declare readonly baselines: pulumi.Output<string[]>;

  constructor(name: string, args: KubernetesDriftRepairArgs, opts?: pulumi.CustomResourceOptions) {
    super(
      KubernetesDriftRepair.__pulumiType,
      name,
      { baselines: undefined, ...args },
      pulumi.mergeOptions(opts, { additionalSecretOutputs: ["objects", "baselines"] }),
    );
  }
}

/** A volume that every member has. */
interface KubernetesVolume {
  /** Its name in the pods: the claim of a member is `<name>-<id>`. */
  name: string;
  /** As Kubernetes writes it: `10Gi`. */
  size: string;
  /** The option that says it, as in files. */
  option: string;
  /** Default: whatever class the volumes have. */
  storageClass?: string;
}

/** Arguments of {@link KubernetesMembersReady}. */
interface KubernetesMembersReadyArgs {
  connection: pulumi.Input<KubernetesConnection>;
  namespace: pulumi.Input<string>;
  /** Name of the StatefulSet. It identifies the resource, with the namespace and the cluster's name. */
  statefulSet: pulumi.Input<string>;
  /** Its uid, to notice that the connection leads to another Kubernetes cluster than the provider. Default: any. */
  statefulSetUid?: pulumi.Input<string>;
  /** Name of the cluster. */
  cluster: pulumi.Input<string>;
  /** The members, and checksums of the configs that they have to run. */
  nodes: pulumi.Input<(KubernetesMember & { checksum: string })[]>;
  /** Members in other regions: they count for the quorum, and aren't waited for. Default: none. */
  elsewhere?: pulumi.Input<MemberElsewhere[]>;
  /** What the pods are made from. Another value means that they are replaced, and waited for. Default: not looked at. */
  rolls?: pulumi.Input<string>;
  /** The volumes of each member. Those that are there grow to the size that is given. Default: they aren't looked at. */
  volumes?: pulumi.Input<KubernetesVolume[]>;
  /** The join token that the nodes share; it signs what is asked of them, and is not sent. */
  joinToken: pulumi.Input<string>;
  /** How long each member that is replaced may take, and the cluster as a whole. Default: `5m`. */
  readyTimeout?: pulumi.Input<string>;
}

/**
 * Replaces the pods of members that aren't of the newest revision, where the StatefulSet leaves that to others (`OnDelete`):
 * those that are down first, then followers one at a time, and the leader last, each only when all others are ready. Waits
 * until every pod is new and ready, every node runs its planned config, and all are one cluster. While it waits it says what keeps a pod; what can't become well by itself ends the wait early. Deleting it changes
 * nothing.
 */
export class KubernetesMembersReady extends KitResource {
  static readonly __pulumiType = "quorumkit:kubernetes:MembersReady";
  static readonly get: Get<KubernetesMembersReady, KubernetesMembersReadyArgs> = getterOf(KubernetesMembersReady);
  static override readonly isInstance = instancesOf<KubernetesMembersReady>(KubernetesMembersReady.__pulumiType);

  /** Id of the cluster; empty for a lone node. */
  declare readonly clusterId: pulumi.Output<string>;

  constructor(name: string, args: KubernetesMembersReadyArgs, opts?: pulumi.CustomResourceOptions) {
    super(
      KubernetesMembersReady.__pulumiType,
      name,
      { clusterId: undefined, ...args },
      pulumi.mergeOptions(opts, { additionalSecretOutputs: ["joinToken"] }),
    );
  }
}

/** Arguments of {@link KubernetesAddress}. */
interface KubernetesAddressArgs {
  connection: pulumi.Input<KubernetesConnection>;
  namespace: pulumi.Input<string>;
  /** Name of a Service of type LoadBalancer. */
  service: pulumi.Input<string>;
  /** How long it may take until it has an address. Default: `2m`. */
  patience?: pulumi.Input<string>;
}

/**
 * The address of a Service that something outside of Kubernetes gives out. Where nothing does, it warns after a while, and
 * looks again with every update. Deleting it changes nothing.
 */
export class KubernetesAddress extends KitResource {
  static readonly __pulumiType = "quorumkit:kubernetes:ServiceAddress";
  static readonly get: Get<KubernetesAddress, KubernetesAddressArgs> = getterOf(KubernetesAddress);
  static override readonly isInstance = instancesOf<KubernetesAddress>(KubernetesAddress.__pulumiType);

  /** Host name or IP address; empty where there is none. */
  declare readonly host: pulumi.Output<string>;

  constructor(name: string, args: KubernetesAddressArgs, opts?: pulumi.CustomResourceOptions) {
    super(KubernetesAddress.__pulumiType, name, { host: undefined, ...args }, opts);
  }
}
