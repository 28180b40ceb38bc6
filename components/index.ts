/** Pulumi components that provision quorumkit clusters. */
export { ComposeCluster } from "./targets/compose/compose-cluster.ts";
export type { ChildName as ComposeClusterChildName, ComposeClusterArgs } from "./targets/compose/spec.ts";
export type { Children as ComposeClusterChildren } from "./targets/compose/children.ts";
export { HostCluster } from "./targets/hosts/host-cluster.ts";
export type { ChildName as HostClusterChildName, HostClusterArgs } from "./targets/hosts/spec.ts";
export type { Children as HostClusterChildren } from "./targets/hosts/children.ts";
export { KubernetesCluster, type KubernetesClusterArgs } from "./targets/kubernetes/kubernetes-cluster.ts";
export type { Children as KubernetesClusterChildren } from "./targets/kubernetes/children.ts";
export {
  discoverKubernetes,
  type DiscoveredKubernetes,
  discoverOrPreviewOffline,
  /** @deprecated Use `discoverOrPreviewOffline`. */
  discoverOrPreviewOffline as discoverOrPreviewUnseen,
  type KubernetesDiscovery,
  /** @deprecated Use `KubernetesDiscovery`. */
  type KubernetesDiscovery as KubernetesSight,
} from "./targets/kubernetes/discover.ts";
export type { Discovered } from "./targets/kubernetes/plan.ts";
export { LocalCluster } from "./targets/local-cluster/local-cluster.ts";
export type { ChildName as LocalClusterChildName, LocalClusterArgs } from "./targets/local-cluster/spec.ts";
export type { Children as LocalClusterChildren } from "./targets/local-cluster/children.ts";
export { SingleNode } from "./targets/single-node/single-node.ts";
export type { ChildName, SingleNodeArgs } from "./targets/single-node/spec.ts";
export type { Children as SingleNodeChildren } from "./targets/single-node/children.ts";
export { ClusterImages, type ClusterImagesArgs } from "./images/cluster-images.ts";
export type { Override, PatchOperation } from "./plan/args/overrides.ts";
export { problemsError } from "./plan/args/problems.ts";
export { argsFromWire } from "./plan/args/wire.ts";
export { loadStack, readStackFile, type StackArgs, type StackFile } from "./plan/stack-file/stack-file.ts";
export {
  ClusterCertificates,
  type ClusterCertificatesArgs,
  type IssuedCertificate,
  type NodeCertificate,
  RandomToken,
  type RandomTokenArgs,
} from "./resources/host/keys.ts";
export {
  ClusterMembers,
  type ClusterMembersArgs,
  ClusterPlacement,
  /** @deprecated Use `ClusterPlacement`. */
  ClusterPlacement as ClusterPlace,
  type ClusterPlacementArgs,
  /** @deprecated Use `ClusterPlacementArgs`. */
  type ClusterPlacementArgs as ClusterPlaceArgs,
} from "./resources/host/cluster.ts";
export {
  NodeConfigFile,
  type NodeConfigFileArgs,
  NodeProcess,
  type NodeProcessArgs,
  NodeReady,
  type NodeReadyArgs,
  NodeUnit,
  type NodeUnitArgs,
} from "./resources/host/nodes.ts";
export { Provider } from "./resources/provider.ts";
export {
  logFailureImpact,
  /** @deprecated Use `logFailureImpact`. */
  logFailureImpact as tellLosses,
} from "./resources/losses.ts";
export * from "./functions.ts";
export type { Plan, PlannedFile, PlannedNode } from "./plan/plan.ts";
export type { ClusterArgs } from "./generated/args.ts";
export type {
  PrometheusOptions,
  MonitoringPlacement,
  /** @deprecated Use `MonitoringPlacement`. */
  MonitoringPlacement as WatcherPlace,
} from "./services/prometheus/service.ts";
export type { AlertmanagerOptions } from "./services/alertmanager.ts";
export type { GrafanaOptions } from "./services/grafana.ts";
export type {
  LoadBalancerPlacement,
  /** @deprecated Use `LoadBalancerPlacement`. */
  LoadBalancerPlacement as LoadBalancerPlace,
} from "./services/load-balancer/load-balancer.ts";
export type { PrometheusConfig, ScrapeJob } from "./services/prometheus/config.ts";
export type {
  PlannedService,
  ServiceFile,
  ServiceFiles,
  ServiceHealthCheck,
  ServicePlan,
  ServicePort,
  ServiceReload,
} from "./plan/service.ts";
