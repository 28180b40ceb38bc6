/** The inputs of the resources in ../kubernetes.ts. */
import * as z from "zod";
import { defineInputs, durationInput, joinTokenInputs, wireMap } from "./common.ts";

/** As in `target.kubernetes`. */
export const kubernetesConnectionSchema = defineInputs({
  /** Kubeconfig file, or its content. Default: KUBECONFIG, then `~/.kube/config`. */
  kubeconfig: z.string().min(1).exactOptional(),
  /** Context of the kubeconfig. Default: its current one. */
  context: z.string().min(1).exactOptional(),
});

/** A member of the StatefulSet. */
export const kubernetesMemberSchema = defineInputs({
  /** The node id, which is also the pod name. */
  id: z.string().min(1),
  /** Port of its API in the pod. */
  port: z.int().min(1).max(65_535),
  /** Whether its API uses TLS. */
  secure: z.boolean(),
});

/** A member of the same cluster in another region. */
export const remoteMemberSchema = defineInputs({
  id: z.string().min(1),
  host: z.string().min(1),
  /** The ports that local members connect to. */
  ports: z.array(z.int()),
});

/** An object that must already exist. */
export const requiredObjectSchema = defineInputs({
  kind: z.enum([
    "StorageClass",
    "RuntimeClass",
    "PriorityClass",
    "IngressClass",
    "ClusterIssuer",
    "Issuer",
    "Gateway",
    "Namespace",
    "ServiceAccount",
    "Secret",
    "ConfigMap",
  ]),
  name: z.string().min(1),
  /** Default: the cluster's namespace. */
  namespace: z.string().optional(),
  /** Keys that the Secret or ConfigMap must have. Default: none. */
  keys: z.array(z.string()).default([]),
  /** The option (snake_case) that requires it: `target.kubernetes.storage_class`. */
  option: z.string(),
  /** What to do if it is missing. Default: create it, or set the option to an existing one. */
  remedy: z.string().optional(),
});

/** A CRD that must be installed. */
export const requiredCrdSchema = defineInputs({
  /** Plural and group, as `kubectl get crd` shows it: `certificates.cert-manager.io`. */
  name: z.string(),
  /** The required version: `v1`. */
  version: z.string(),
  /** The option (snake_case) that requires it. */
  option: z.string(),
  /** The value of the option. */
  value: z.string(),
  /** What to do if it is missing: `install cert-manager, or set it to kit`. */
  remedy: z.string(),
  /** The feature that is lost without it. If set, a missing CRD is only a warning. */
  loss: z.string().optional(),
});

const optionValue = z.object({ name: z.string(), option: z.string() });

// placeholderHosts, dnsNames and nodeSelector have no default value, because a refresh would record it as what is deployed.
export const kubernetesPreflightInputs = defineInputs({
  connection: kubernetesConnectionSchema,
  /** The cluster's namespace. */
  namespace: z.string().min(1),
  /**
   * Name of the cluster and its StatefulSet. An existing StatefulSet must be in the state, and an existing namespace must
   * belong to the cluster. Default: neither is checked.
   */
  statefulSet: z.string().min(1).optional(),
  /** Name of the region's witness, whose objects also belong to the cluster. Default: none. */
  witness: z.string().min(1).optional(),
  /** Whether the kit creates the namespace. Otherwise it must exist. */
  createNamespace: z.boolean(),
  /**
   * Whether volumes, and the namespace if the kit creates it, outlive the cluster. Disabling it logs a warning. Default:
   * true.
   */
  keepData: z.boolean().default(true),
  /** Whether volumes are claimed without a storage class, which requires a default class. Default: false. */
  defaultStorageClass: z.boolean().default(false),
  /** Objects that must exist. Default: none. */
  objects: z.array(requiredObjectSchema).default([]),
  /** CRDs that must be installed. Default: none. */
  definitions: z.array(requiredCrdSchema).default([]),
  /** Ignored, because WorkloadPreflight checks the pods. */
  pods: z.array(wireMap).default([]),
  /**
   * Objects that will be created in the namespace. If the kit does not create the namespace, names that others use are
   * rejected. Default: none.
   */
  made: z.array(z.object({ apiVersion: z.string(), kind: z.string(), name: z.string() })).default([]),
  /**
   * Images that no registry has. They are rejected on a cloud, and elsewhere unless the Kubernetes nodes have them, except if
   * the cluster's pods already run them. Default: none.
   */
  unpublishedImages: z.array(optionValue.extend({ alwaysPulled: z.boolean() })).default([]),
  /** Host names in reserved domains, such as example.com. New ones are rejected on a cloud. Default: none. */
  placeholderHosts: z.array(optionValue).optional(),
  /** The cloud whose defaults the volumes and load balancers use. It can change only from `on_premises`, the default. */
  cloudProvider: z.string().optional(),
  /** Services with a `loadBalancerClass`. On a cloud, a known class must have its controller. Default: none. */
  loadBalancers: z.array(z.object({ service: z.string(), className: z.string() })).default([]),
  /** Host names that Services request from external-dns. New ones give a warning if it is not found. Default: none. */
  dnsNames: z.array(z.string()).optional(),
  /** Labels that some Kubernetes node must have. On a cloud, which may add nodes, a mismatch is a warning. Default: none. */
  nodeSelector: z.record(z.string(), z.string()).optional(),
});

export const kubernetesWorkloadPreflightInputs = defineInputs({
  connection: kubernetesConnectionSchema,
  namespace: z.string().min(1),
  /** The manifests of the planned StatefulSets, Deployments and CronJobs. */
  workloads: z.array(wireMap),
  /** Values for the placeholders in the manifests. They are separate, because a first preview does not know them. Default: none. */
  placeholders: z.record(z.string(), z.string()).default({}),
  /** As in `target.kubernetes`. Default: `fixed`. */
  userIds: z.enum(["fixed", "platform"]).default("fixed"),
  /** Whether a test pod pulls each new image before an existing workload gets it. Default: true. */
  checkImages: z.boolean().default(true),
  /** Timeout for each of those pulls. Default: `5m`. */
  pullTimeout: durationInput.default("5m"),
});

export const kubernetesMembersBeforeInputs = defineInputs({
  connection: kubernetesConnectionSchema,
  namespace: z.string().min(1),
  /** Name of the StatefulSet. With the namespace and the cluster name, it identifies the resource. */
  statefulSet: z.string().min(1),
  cluster: z.string().min(1),
  /** The members in ascending order. */
  nodes: z.array(kubernetesMemberSchema).min(1),
  /** Members in other regions, which count towards the quorum. Default: none. */
  elsewhere: z.array(remoteMemberSchema).min(1).optional(),
  /** Desired value of the pod annotation `quorumkit.io/checksum`. A change means that the pods are replaced. */
  rolls: z.string(),
  ...joinTokenInputs,
  /** How long to wait for members to be ready and for a leadership transfer. Default: `20s`. */
  patience: durationInput.default("20s"),
  /** A member's config in file format, without secrets. If set, a preview explains the effect of each changed option. */
  config: wireMap.optional(),
  /** The rest of that config, so that a preview also finds a replaced credential. */
  secretConfig: wireMap.optional(),
});

export const kubernetesDriftRepairInputs = defineInputs({
  connection: kubernetesConnectionSchema,
  /** The outputs of each object, with `metadata.managedFields`, as JSON. */
  objects: z.array(z.string()),
});

/** A volume that every member has. */
export const kubernetesVolumeSchema = defineInputs({
  /** Its name in the pods. A member's claim is `<name>-<id>`. */
  name: z.string().min(1),
  /** A Kubernetes quantity: `10Gi`. */
  size: z.string().min(1),
  /** The option (snake_case) that sets the size. */
  option: z.string().min(1),
  /** Default: the volumes' current class. */
  storageClass: z.string().optional(),
});

/** When and how far a volume grows. */
export const kubernetesVolumeGrowthSchema = defineInputs({
  /** The volume's name. */
  volume: z.string().min(1),
  /** The disk usage above which it grows, in percent. */
  threshold: z.number().positive(),
  factor: z.number().gt(1),
  /** Bounds for the new size, as Kubernetes quantities. */
  min: z.string().min(1),
  max: z.string().min(1),
  /** The members' metrics endpoint and the names of its disk gauges. Without it, the volume does not grow. */
  metrics: z.object({ port: z.int(), secure: z.boolean(), free: z.string(), total: z.string() }).optional(),
});

export const kubernetesMembersReadyInputs = defineInputs({
  connection: kubernetesConnectionSchema,
  namespace: z.string().min(1),
  /** Name of the StatefulSet. With the namespace and the cluster name, it identifies the resource. */
  statefulSet: z.string().min(1),
  /** Its uid, to detect that the connection and the provider point to different Kubernetes clusters. Default: any. */
  statefulSetUid: z.string().optional(),
  cluster: z.string().min(1),
  /** The members and their expected config checksums. */
  nodes: z.array(kubernetesMemberSchema.extend({ checksum: z.string() })).min(1),
  /** Members in other regions. They count towards the quorum but are not waited for. Default: none. */
  elsewhere: z.array(remoteMemberSchema).min(1).optional(),
  /** Whether the members are a region in standby mode. If so, it warns while there is no primary or no failover. Default: false. */
  standby: z.boolean().optional(),
  /** Checksum of the pod definition. If it changes, the pods are replaced and waited for. Default: not checked. */
  rolls: z.string().optional(),
  /** The volumes of each member. Existing ones are expanded to the given size. Default: not checked. */
  volumes: z.array(kubernetesVolumeSchema).default([]),
  /** Expands one of the volumes beyond its given size if a member's disk is too full. Default: none grows. */
  growth: kubernetesVolumeGrowthSchema.optional(),
  ...joinTokenInputs,
  /** The generated backup password. If it changes, every member must load it. Default: not checked. */
  backupPassword: z.string().optional(),
  /** Timeout for each replaced member, and for the cluster as a whole. Default: `5m`. */
  readyTimeout: durationInput.default("5m"),
});

export const kubernetesAddressInputs = defineInputs({
  connection: kubernetesConnectionSchema,
  namespace: z.string().min(1),
  /** Name of a Service of type LoadBalancer. */
  service: z.string().min(1),
  /** How long to wait for an address. Default: `10m` on a cloud, and `2m` elsewhere. */
  patience: durationInput.optional(),
});
