// Generated from schema/ by `npm run generate`. Edit the schema, not this file.
import type { Input } from "@pulumi/pulumi";

/** A cluster and its supporting services. */
export interface ClusterArgs {
  /** Name of the cluster. It is the prefix of node and resource names. Impact: if changed, hides the data of the old cluster. Apply mode: migrate. Must not be an Output on: single-node, local-cluster, compose, kubernetes, hosts, global. */
  name: string;
  /** System that the cluster runs. It determines the workload, ports, API paths, metric prefix and defaults. Impact: if changed, hides the data of the old system. Apply mode: migrate. Must not be an Output on: single-node, local-cluster, compose, kubernetes, hosts. */
  system: "ollamamax" | "coordinator" | "grape" | "maif";
  /** Environment preset. Its values override the system's defaults. Apply mode: hot. Must not be an Output on: single-node, local-cluster, compose, kubernetes, hosts. */
  preset?: "development" | "staging" | "production" | "high-availability";
  /** Cluster size preset. Its values override those of the environment preset. Apply mode: hot. Must not be an Output on: single-node, local-cluster, compose, kubernetes, hosts. */
  size?: "small" | "medium" | "large";
  /** Number of members, the nodes that vote and store data: 1, 3, 5 or 7. Impact: if lowered, weakens redundancy. Default: 1. Range: 1 to 7. Unit: nodes. Apply mode: rolling. Must not be an Output on: single-node, local-cluster, compose, kubernetes, hosts. */
  members?: number;
  /** Number of gateways, the stateless nodes that serve the API from the members' store. Default: 0. Range: 0 to 100. Unit: nodes. Apply mode: hot. Must not be an Output on: single-node, local-cluster, compose, kubernetes, hosts. */
  gateways?: number;
  target?: TargetArgs;
  placement?: Input<PlacementArgs>;
  api?: Input<ApiArgs>;
  p2p?: Input<P2pArgs>;
  consensus?: Input<ConsensusArgs>;
  faultTolerance?: Input<FaultToleranceArgs>;
  storage?: Input<StorageArgs>;
  /** @deprecated Retired, and has no effect: a quorum of the members stores every write, and only one region accepts writes. Replacement: members, and regions.mode between regions. */
  replication?: Input<ReplicationArgs>;
  security?: Input<SecurityArgs>;
  network?: Input<NetworkArgs>;
  monitoring?: Input<MonitoringArgs>;
  backup?: Input<BackupArgs>;
  restore?: Input<RestoreArgs>;
  recovery?: Input<RecoveryArgs>;
  resources?: Input<ResourcesArgs>;
  /** @deprecated Retired, and has no effect: the node runs on Node.js, which does not use Go's garbage collector. Replacement: resources.limits.memory. */
  gc?: Input<GcArgs>;
  tasks?: Input<TasksArgs>;
  inference?: Input<InferenceArgs>;
  vectors?: Input<VectorsArgs>;
  artifacts?: Input<ArtifactsArgs>;
  modelServers?: Input<ModelServersArgs>;
  autoscaling?: Input<AutoscalingArgs>;
  regions?: Input<RegionsArgs>;
  loadBalancer?: Input<LoadBalancerArgs>;
  observability?: Input<ObservabilityArgs>;
}

/** Where the cluster runs. */
export interface TargetArgs {
  /** Deployment target: a single node, a cluster of local processes, a cluster of containers on one Docker host, a cluster on Kubernetes, or a cluster on Linux hosts with systemd. Impact: if changed, hides the data of the old deployment. Default: "single-node". Apply mode: migrate. Must not be an Output on: single-node, local-cluster, compose, kubernetes, hosts. */
  kind?: "single-node" | "local-cluster" | "compose" | "kubernetes" | "hosts";
  /** Gives up data that is missing, so that the cluster starts with what it finds: empty, with other data, or from a leftover restore. Set it to the ID that the refusal names. It works once, because the data then gets a new ID. Impact: if set or changed, deletes the record of the missing data, which is then lost. Apply mode: hot. */
  acceptDataLoss?: string;
  /** Adopts a cluster that a different Pulumi state has deployed, and replaces its generated CA, tokens, API keys and backup password. Set it to the ID that the refusal names. It works once. Impact: if set or changed, locks out clients that use the generated keys or trust the generated CA. Apply mode: hot. */
  takeOver?: string;
  singleNode?: TargetSingleNodeArgs;
  localCluster?: TargetLocalClusterArgs;
  compose?: TargetComposeArgs;
  kubernetes?: TargetKubernetesArgs;
  hosts?: TargetHostsArgs;
}

/** Deploys one node on one host. */
export interface TargetSingleNodeArgs {
  /** How the node runs: as a local process, as a Docker container, or as a systemd unit that is installed over SSH. Impact: if changed, hides the data of the old deployment. Default: "process". Apply mode: migrate. Must not be an Output on: single-node. */
  runOn?: "process" | "container" | "systemd";
  /** How long `pulumi up` waits for the node to become ready. The timeout restarts whenever a restore, a migration or a copy makes progress. Default: "60s". Range: 5s to 15m. Apply mode: hot. */
  startTimeout?: string;
  /** How long a node may take to shut down before it is killed. Default: "30s". Range: 1s to 10m. Apply mode: hot. */
  stopTimeout?: string;
  /** Keeps the data directory when the stack is destroyed. Impact: if disabled, weakens the protection against deletion. Default: true. Apply mode: hot. Must not be an Output on: single-node. */
  keepData?: boolean;
  container?: TargetSingleNodeContainerArgs;
  systemd?: TargetSingleNodeSystemdArgs;
}

/** Runs the node as a container on a Docker host, using @pulumi/docker. */
export interface TargetSingleNodeContainerArgs {
  /** Container image of the node. It must be on the Docker host or in a registry that the host can reach. Default: "quorumkit/node:0.3.0". Apply mode: rolling. */
  image?: string;
  /** Host address on which the node's API is published. A non-loopback address enables authentication and TLS, unless security.auth or api.tls overrides that. Impact: if changed to a specific address, locks out clients that use the old address; if opened to other hosts, weakens network isolation. Default: "127.0.0.1". Apply mode: rolling. */
  publishAddress?: string;
  /** Docker endpoint, in the format of DOCKER_HOST. Impact: if changed, hides the data on the old host. Default: "unix:///var/run/docker.sock". Apply mode: migrate. */
  dockerHost?: string;
}

/** Runs the node as a hardened systemd unit, installed with the system's ssh client. */
export interface TargetSingleNodeSystemdArgs {
  /** Host to install the node on. Impact: if changed, hides the data on the old host. Default: "127.0.0.1". Apply mode: migrate. */
  host?: string;
  /** SSH port of the host. Defaults to the port in your SSH config, or 22. Range: 1 to 65535. Apply mode: hot. */
  sshPort?: number;
  /** SSH user. It must be root or have passwordless sudo. Defaults to the first that works of the user in your SSH config, root and your own user. Apply mode: hot. */
  sshUser?: string;
  /** Path of the SSH private key. If unset, ssh uses its agent and ~/.ssh/config. Apply mode: hot. */
  identityFile?: string;
  /** Path of the SSH known_hosts file. Unknown host keys are always rejected. Apply mode: hot. */
  knownHostsFile?: string;
  /** User account that runs the node. It is created as a system user if it does not exist. Default: "quorumkit". Apply mode: rolling. */
  serviceUser?: string;
  /** Directory on the host in which the node runtime is installed. Default: "/opt/quorumkit". Apply mode: rolling. */
  installDirectory?: string;
  /** Path of Node.js 24 on the host. If unset, quorumkit installs one for the host's CPU architecture. Apply mode: rolling. */
  nodeBinary?: string;
  /** Delay before systemd restarts a failed node (RestartSec). Default: "5s". Range: 1s to 10m. Apply mode: rolling. */
  restartDelay?: string;
  /** Memory limit of the unit (MemoryMax). Default: "infinity". Apply mode: rolling. */
  memoryMax?: string;
}

/** Runs several nodes as local processes, for development and tests. */
export interface TargetLocalClusterArgs {
  /** Offset between the ports of consecutive nodes. Impact: if changed, locks out clients that connect to the old ports. Default: 10. Range: 1 to 1000. Apply mode: migrate. */
  portStep?: number;
  /** How long `pulumi up` waits for each node, and then the whole cluster, to become ready. The timeout restarts whenever a restore, a migration or a copy makes progress. Default: "60s". Range: 5s to 15m. Apply mode: hot. */
  startTimeout?: string;
  /** How long a node may take to shut down before it is killed. Default: "30s". Range: 1s to 10m. Apply mode: hot. */
  stopTimeout?: string;
  /** Keeps the data directories when the stack is destroyed. Impact: if disabled, weakens the protection against deletion. Default: true. Apply mode: hot. */
  keepData?: boolean;
}

/** Deploys a cluster and its supporting services as containers on one Docker host. */
export interface TargetComposeArgs {
  /** Container image of the node. It must be on the Docker host or in a registry that the host can reach. Default: "quorumkit/node:0.3.0". Apply mode: rolling. */
  image?: string;
  /** Docker endpoint, in the format of DOCKER_HOST. It must be on the local host. Impact: if changed, hides the data on the old host. Default: "unix:///var/run/docker.sock". Apply mode: migrate. */
  dockerHost?: string;
  /** Host address on which the load balancer is published. Use 0.0.0.0 for all interfaces. A non-loopback address enables authentication and TLS, unless security.auth or load_balancer.tls overrides that. Impact: if changed to a specific address, locks out clients that use the old address; if opened to other hosts, weakens network isolation. Default: "127.0.0.1". Apply mode: rolling. */
  publishAddress?: string;
  /** Host address on which the web UIs of Prometheus, Alertmanager and Grafana are published. On a non-loopback address, they are served through the load balancer, with TLS and Grafana's password. Defaults to publish_address if that is a loopback address, and otherwise to 127.0.0.1. Impact: if opened to other hosts, weakens network isolation. Apply mode: rolling. */
  pagesAddress?: string;
  /** Host port for the API of the first node, published only on the loopback address. The other nodes use the following ports. Impact: if changed while clients connect to the nodes, locks out clients that connect to the old ports. Default: 8080. Range: 1 to 65535. Apply mode: rolling. */
  nodePort?: number;
  /** Subnet of the container network. If unset, Docker chooses one. Apply mode: migrate. */
  subnet?: string;
  /** How long `pulumi up` waits for each node, and then the whole cluster, to become ready. The timeout restarts whenever a restore, a migration or a copy makes progress. Default: "90s". Range: 5s to 15m. Apply mode: hot. */
  startTimeout?: string;
  /** How long a node may take to shut down before it is killed. Default: "30s". Range: 1s to 10m. Apply mode: hot. */
  stopTimeout?: string;
  /** Keeps the nodes' volumes when the stack is destroyed. Impact: if disabled, weakens the protection against deletion. Default: true. Apply mode: hot. Must not be an Output on: compose. */
  keepData?: boolean;
  /** Maximum number of open files per node (ulimit nofile). Default: 16384. Range: 1024 to 1048576. Unit: files. Apply mode: rolling. */
  openFiles?: number;
}

/** Deploys a cluster and its supporting services on Kubernetes 1.31 or later. */
export interface TargetKubernetesArgs {
  /** Path of the kubeconfig file. Defaults to KUBECONFIG, then to ~/.kube/config. In a program, it may also be the text of the file, or an Output. Apply mode: hot. */
  kubeconfig?: string;
  /** Name of the kubeconfig context. Defaults to the current context. Impact: if changed, hides the data in the old volumes. Apply mode: migrate. */
  context?: string;
  /** Namespace to deploy to. Defaults to the cluster name. Impact: if changed, hides the data in the old volumes. Apply mode: migrate. Must not be an Output on: global. */
  namespace?: string;
  /** Creates the namespace, with the restricted Pod Security Standard. If false, the namespace must exist. Default: true. Apply mode: hot. */
  createNamespace?: boolean;
  /** Name of an existing ServiceAccount for the node pods. If unset, one is created. Apply mode: rolling. Must not be an Output on: global. */
  serviceAccount?: string;
  /** Name of an existing Secret that has the join token under the key `join-token`. If unset, one is created. Apply mode: rolling. */
  joinTokenSecret?: string;
  /** Container image of the nodes. Default: "quorumkit/node:0.3.0". Apply mode: rolling. */
  image?: string;
  /** Image pull policy of the pods. Default: "IfNotPresent". Apply mode: rolling. */
  imagePullPolicy?: "IfNotPresent" | "Always" | "Never";
  /** Names of existing Secrets with credentials for image registries. Default: []. Apply mode: rolling. */
  imagePullSecrets?: string[];
  /** Where Kubernetes runs, which selects the StorageClass and the kind of load balancer. `aws` is EKS with the AWS Load Balancer Controller, and `aws_auto_mode` is EKS Auto Mode. Defaults to the region's provider, and otherwise to `on_premises`. Impact: if changed, hides the data in the old volumes. Apply mode: migrate. Must not be an Output on: kubernetes. */
  cloud?: "aws" | "aws_auto_mode" | "gcp" | "azure" | "on_premises";
  /** Whether the cloud's load balancer is reachable from the internet (`public`) or only from private networks (`private`). It requires `cloud`. Defaults to the region's exposure, and otherwise to `private`. Impact: if changed, locks out clients that use the load balancer's old address; if set to `public`, weakens network isolation. Apply mode: rolling. */
  exposure?: "public" | "private";
  /** StorageClass of the PersistentVolumeClaims (PVCs). Defaults to the class for `cloud`, and otherwise to the Kubernetes cluster's default class. Impact: if changed, hides the data in the old volumes. Apply mode: migrate. */
  storageClass?: string;
  /** DNS domain of the Kubernetes cluster, as used in the names of Services. Default: "cluster.local". Apply mode: rolling. */
  clusterDomain?: string;
  /** Additional labels for the Kubernetes objects that quorumkit creates. Pods (see pod_labels) and the PVCs of StatefulSets do not get them, so a change restarts nothing. Default: {}. Apply mode: hot. */
  labels?: Record<string, string>;
  /** Annotations of the load balancer's Service, for example to configure a cloud load balancer. Default: {}. Apply mode: hot. */
  annotations?: Record<string, string>;
  /** Additional labels for all pods, for example for a policy engine or a service mesh. Default: {}. Apply mode: rolling. */
  podLabels?: Record<string, string>;
  /** Additional annotations for all pods. Default: {}. Apply mode: rolling. */
  podAnnotations?: Record<string, string>;
  /** Source of the pods' user and group IDs. `platform` omits runAsUser, runAsGroup and fsGroup, for a platform that assigns them, such as OpenShift. Default: "fixed". Apply mode: rolling. */
  userIds?: "fixed" | "platform";
  /** Number of load balancer pods behind the Service. If load_balancer.enabled is false, the Service routes directly to the nodes. Impact: if lowered, weakens redundancy. Default: 2. Range: 1 to 10. Unit: pods. Apply mode: hot. */
  balancers?: number;
  /** Node port of the Service if load_balancer.service_type is NodePort. If unset, Kubernetes assigns one. Impact: if set or changed, locks out clients that connect to the old port. Range: 30000 to 32767. Apply mode: hot. */
  nodePort?: number;
  /** Existing Secrets and ConfigMaps to mount, for options that refer to files. Default: []. Apply mode: rolling. */
  mounts?: TargetKubernetesMountsItemArgs[];
  scheduling?: TargetKubernetesSchedulingArgs;
  certificates?: TargetKubernetesCertificatesArgs;
  networkPolicies?: TargetKubernetesNetworkPoliciesArgs;
  ingress?: TargetKubernetesIngressArgs;
  monitoring?: TargetKubernetesMonitoringArgs;
  /** Creates a cluster-scoped ValidatingAdmissionPolicy that rejects a ConfigMap whose options are out of range. Impact: if disabled, weakens the validation of manual changes. Default: true. Apply mode: hot. */
  admissionPolicy?: boolean;
  /** How long `pulumi up` waits for the whole cluster to become ready. The timeout restarts whenever a restore, a migration or a copy makes progress. Default: "5m". Range: 5s to 15m. Apply mode: hot. */
  startTimeout?: string;
  /** Termination grace period of the member and gateway pods. A member that is needed for the quorum delays its shutdown by at most this period, minus api.drain_timeout and the time needed to shut down. Default: "5m". Range: 10s to 30m. Apply mode: rolling. */
  stopTimeout?: string;
  /** Applies resources.limits.cpu to members as well as gateways. A throttled member pauses for the rest of each 100 ms period, which can trigger a leader election. Default: false. Apply mode: rolling. */
  limitCpu?: boolean;
  /** Keeps the nodes' PVCs, and therefore the namespace, when the stack is destroyed. Impact: if disabled, weakens the protection against deletion. Default: true. Apply mode: hot. */
  keepData?: boolean;
}

/** An existing Secret or ConfigMap that is mounted into the node and load balancer pods. */
export interface TargetKubernetesMountsItemArgs {
  /** Name of the Secret to mount. Set either secret or config_map. Apply mode: rolling. */
  secret?: string;
  /** Name of the ConfigMap to mount. Set either config_map or secret. Apply mode: rolling. */
  configMap?: string;
  /** Mount path. Each key becomes a file in this directory, which options such as api.tls.cert_file can refer to. Apply mode: rolling. */
  directory: string;
}

/** Controls which Kubernetes nodes the members and gateways are scheduled on. Other pods are not affected. */
export interface TargetKubernetesSchedulingArgs {
  /** Pod anti-affinity of the members. With `preferred`, two members may share a Kubernetes node if there are too few. Members are always spread across zones as far as possible. Impact: if changed towards `preferred`, weakens redundancy. Default: "preferred". Apply mode: rolling. */
  spread?: "required" | "preferred";
  /** Labels that a Kubernetes node must have to run a member or a gateway. Default: {}. Apply mode: rolling. */
  nodeSelector?: Record<string, string>;
  /** Tolerations of the member and gateway pods, for tainted Kubernetes nodes. Default: []. Apply mode: rolling. */
  tolerations?: TargetKubernetesSchedulingTolerationsItemArgs[];
  /** Name of an existing PriorityClass for the node pods, so that other pods are evicted first. Apply mode: rolling. */
  priorityClass?: string;
}

/** A toleration that lets the pods run on tainted Kubernetes nodes. */
export interface TargetKubernetesSchedulingTolerationsItemArgs {
  /** Taint key to tolerate. If unset, all keys match. Apply mode: rolling. */
  key?: string;
  /** Whether the taint's value must match (`Equal`) or only its key (`Exists`). Default: "Equal". Apply mode: rolling. */
  operator?: "Equal" | "Exists";
  /** Taint value to tolerate. Apply mode: rolling. */
  value?: string;
  /** Taint effect to tolerate. If unset, all effects match. Apply mode: rolling. */
  effect?: "NoSchedule" | "PreferNoSchedule" | "NoExecute";
}

/** The certificates for mTLS between nodes. */
export interface TargetKubernetesCertificatesArgs {
  /** Source of the certificates. `kit` uses quorumkit's own CA, whose key stays in the Pulumi state. `auto` uses cert-manager if it is installed and issuer is set, and otherwise `kit`. Impact: if changed, locks out clients that trust only the old CA. Default: "auto". Apply mode: rolling. */
  from?: "auto" | "kit" | "cert-manager";
  /** Name of an existing cert-manager issuer. It must issue from its own CA and provide ca.crt. Impact: if changed, locks out clients that trust only the old CA. Apply mode: rolling. */
  issuer?: string;
  /** Kind of the cert-manager issuer. Impact: if changed, locks out clients that trust only the old CA. Default: "Issuer". Apply mode: rolling. */
  issuerKind?: "Issuer" | "ClusterIssuer";
  /** Lifetime of the certificates that cert-manager issues. They are renewed when a third of it remains. Default: "2160h". Range: 1h to 87600h. Apply mode: hot. */
  duration?: string;
}

/** NetworkPolicies that deny all traffic that is not explicitly allowed. */
export interface TargetKubernetesNetworkPoliciesArgs {
  /** Creates the NetworkPolicies. They take effect only with a network plugin (CNI) that enforces them. Impact: if enabled, locks out clients that the policies do not allow; if disabled, weakens network isolation. Default: true. Apply mode: hot. */
  enabled?: boolean;
  /** Namespaces whose pods may reach the API. If both this and client_networks are empty, any client may. Impact: if narrowed, locks out clients in other namespaces; if widened, weakens network isolation. Default: []. Apply mode: hot. */
  clientNamespaces?: string[];
  /** Networks outside Kubernetes that may reach the API through the load balancer's address. They are also the source ranges of a LoadBalancer Service. Impact: if narrowed, locks out clients in other networks; if widened, weakens network isolation. Default: []. Apply mode: hot. */
  clientNetworks?: string[];
  /** Namespaces whose pods may scrape metrics and query the bundled Prometheus. Impact: if reduced, locks out monitoring in those namespaces; if extended, weakens network isolation. Default: ["monitoring"]. Apply mode: hot. */
  monitoringNamespaces?: string[];
  /** External networks that the nodes and Alertmanager may connect to, for example for model servers and OIDC providers. Buckets and alert receivers are allowed automatically. Impact: if reduced, locks out clients that depend on a model server or OIDC provider there; if extended, weakens network isolation. Default: []. Apply mode: hot. */
  egressNetworks?: string[];
}

/** Exposes the API under a host name, in addition to or instead of a LoadBalancer Service. */
export interface TargetKubernetesIngressArgs {
  /** Object that exposes the API: none, an Ingress, or a Gateway API HTTPRoute. Impact: if changed while it is not `none`, locks out clients that use the old route. Default: "none". Apply mode: hot. */
  kind?: "none" | "ingress" | "http-route";
  /** Host name of the Ingress or HTTPRoute. Required unless kind is `none`. Impact: if changed or removed, locks out clients that use the old host name. Apply mode: hot. */
  host?: string;
  /** Name of the IngressClass. Defaults to the Kubernetes cluster's default class. Impact: if changed while `kind` is not `none`, locks out clients that use the old address. Apply mode: hot. */
  className?: string;
  /** Name of an existing Secret with the TLS certificate for the host name. Impact: if changed while `kind` is not `none`, locks out clients that expect the old certificate or plain HTTP; if removed, weakens TLS. Apply mode: hot. */
  tlsSecret?: string;
  /** Name of the existing Gateway that the HTTPRoute attaches to. Impact: if changed while `kind` is not `none`, locks out clients that use the old address. Apply mode: hot. */
  gateway?: string;
  /** Namespace of the Gateway. Defaults to the cluster's namespace. Impact: if changed while `kind` is not `none`, locks out clients that use the old address. Apply mode: hot. */
  gatewayNamespace?: string;
  /** Annotations of the Ingress or HTTPRoute, for example to configure an ingress controller. Default: {}. Apply mode: hot. */
  annotations?: Record<string, string>;
}

/** How the cluster is monitored on Kubernetes. */
export interface TargetKubernetesMonitoringArgs {
  /** Monitoring stack to use. `operator` creates monitors and rules for the Prometheus Operator. `bundled` deploys a dedicated Prometheus, Alertmanager and Grafana. `auto` uses the operator if `discoverKubernetes` or `render --discover` has found its CRDs, and is otherwise `bundled`. Default: "auto". Apply mode: hot. */
  by?: "auto" | "operator" | "bundled";
  /** Labels for the monitors and rules, so that the Prometheus Operator selects them. Default: {}. Apply mode: hot. */
  labels?: Record<string, string>;
}

/** Deploys a cluster to Linux hosts as systemd units, with the system's ssh client. */
export interface TargetHostsArgs {
  /** The hosts. Their roles determine members and gateways, and which supporting services are deployed. Impact: if changed so that no member keeps its host, hides all data, because the new hosts start empty; if an entry is removed, weakens redundancy. Default: []. Apply mode: rolling. */
  list?: TargetHostsListItemArgs[];
  /** SSH port of the host. Defaults to the port in your SSH config, or 22. Range: 1 to 65535. Apply mode: hot. */
  sshPort?: number;
  /** SSH user. It must be root or have passwordless sudo. Defaults to the first that works of the user in your SSH config, root and your own user. Apply mode: hot. */
  sshUser?: string;
  /** Path of the SSH private key. If unset, ssh uses its agent and ~/.ssh/config. Apply mode: hot. */
  identityFile?: string;
  /** Path of the SSH known_hosts file. Unknown host keys are always rejected. Apply mode: hot. */
  knownHostsFile?: string;
  /** Host through which ssh connects, as [user@]host[:port]. It uses identity_file and known_hosts_file too, and the user defaults to ssh_user. Apply mode: hot. */
  jumpHost?: string;
  /** User account that runs the node. It is created as a system user if it does not exist. Default: "quorumkit". Apply mode: rolling. */
  serviceUser?: string;
  /** Directory on the host in which the node runtime is installed. Default: "/opt/quorumkit". Apply mode: rolling. */
  installDirectory?: string;
  /** Path of Node.js 24 on the host. If unset, quorumkit installs one for the host's CPU architecture. Apply mode: rolling. */
  nodeBinary?: string;
  /** Delay before systemd restarts a failed node (RestartSec). Default: "5s". Range: 1s to 10m. Apply mode: rolling. */
  restartDelay?: string;
  /** Memory limit of the unit (MemoryMax). Default: "infinity". Apply mode: rolling. */
  memoryMax?: string;
  binaries?: TargetHostsBinariesArgs;
  /** With `address`, the nodes and exporters listen only on their host's address, which must be an IP address of one of its interfaces, and mDNS is off by default. The load balancers always accept clients on all addresses. Impact: if changed towards `address`, locks out clients of the nodes and exporters that use localhost or another address; if changed towards `all`, weakens network isolation. Default: "all". Apply mode: rolling. */
  listenOn?: "all" | "address";
  firewall?: TargetHostsFirewallArgs;
  /** How long `pulumi up` waits for each unit, and then the whole cluster, to become ready. The timeout restarts whenever a restore, a migration or a copy makes progress. Default: "2m". Range: 5s to 15m. Apply mode: hot. */
  startTimeout?: string;
  /** How long a node may take to shut down before it is killed. Default: "30s". Range: 1s to 10m. Apply mode: hot. */
  stopTimeout?: string;
  /** Keeps the data directories when the stack is destroyed. Impact: if disabled, weakens the protection against deletion. Default: true. Apply mode: hot. */
  keepData?: boolean;
}

/** One Linux host with systemd. */
export interface TargetHostsListItemArgs {
  /** Name of the host in this cluster. The ID of its node is the cluster's name, a hyphen and this name. Apply mode: rolling. Must not be an Output on: hosts. */
  name: string;
  /** IPv4 address or DNS name at which the other hosts reach this host. If the host has a new address, its member keeps its data. If a different host is at the new address, the member starts empty and copies the data from the others. Impact: if changed, weakens redundancy until a new host has copied the data. Apply mode: rolling. */
  address: string;
  /** What the host runs: a member or a gateway, a load balancer, and monitoring (Prometheus, Alertmanager and Grafana). Impact: if reduced, weakens redundancy. Default: ["member"]. Apply mode: rolling. Must not be an Output on: hosts. */
  roles?: ("member" | "gateway" | "load-balancer" | "monitoring")[];
  /** Updates skip this host, such as during a repair. It stays a member, and keeps its config and its keys until this option is removed. Impact: if enabled, weakens redundancy, and no change or revocation reaches the host. Default: false. Apply mode: hot. */
  away?: boolean;
  /** Availability zone or other failure domain of the host. The failure planner uses it. Apply mode: rolling. */
  zone?: string;
  /** IP address, name or alias in your SSH config that ssh connects to. Defaults to address. Apply mode: hot. */
  sshHost?: string;
  /** SSH port of this host. Defaults to target.hosts.ssh_port. Range: 1 to 65535. Apply mode: hot. */
  sshPort?: number;
}

/** Programs of supporting services that the hosts already have. */
export interface TargetHostsBinariesArgs {
  /** Path of nginx 1.22 or later on the hosts. If unset, quorumkit installs it. Apply mode: rolling. */
  nginx?: string;
  /** Path of Prometheus on the hosts. If unset, quorumkit installs it. Apply mode: rolling. */
  prometheus?: string;
  /** Path of Alertmanager on the hosts. If unset, quorumkit installs it. Apply mode: rolling. */
  alertmanager?: string;
  /** Path of Grafana on the hosts. If unset, quorumkit installs it. Apply mode: rolling. */
  grafana?: string;
  /** Path of the node exporter on the hosts. If unset, quorumkit installs it. Apply mode: rolling. */
  nodeExporter?: string;
}

/** nftables rules that close the cluster's private ports to everyone else. */
export interface TargetHostsFirewallArgs {
  /** Installs the rules on every host. They have their own table, and do not affect other ports. Impact: if enabled, locks out other hosts from the private ports; if disabled, weakens network isolation. Default: false. Apply mode: hot. Must not be an Output on: hosts. */
  enabled?: boolean;
  /** Networks that may reach the private ports in addition to the hosts, such as that of your Prometheus. Impact: if reduced while `target.hosts.firewall.enabled` is true, locks out those networks from the private ports; if extended while `target.hosts.firewall.enabled` is true, weakens network isolation. Default: []. Apply mode: hot. */
  allow?: string[];
}

/** The region, zones, racks and labels of the nodes. */
export interface PlacementArgs {
  /** Region that all nodes run in. Apply mode: rolling. */
  region?: Input<string>;
  /** Availability zones, assigned to the nodes round-robin. Default: []. Apply mode: rolling. */
  zones?: Input<Input<string>[]>;
  /** Racks, assigned to the nodes round-robin. Default: []. Apply mode: rolling. */
  racks?: Input<Input<string>[]>;
  /** Labels for all nodes. Each label is exported as a series of the metric node_label_info. Default: {}. Apply mode: rolling. */
  labels?: Input<Record<string, Input<string>>>;
}

/** The listeners and request limits of the node's HTTP API. */
export interface ApiArgs {
  /** IP address or host name that the API binds to. Use 0.0.0.0 for all interfaces. Impact: if changed to a specific address while clients connect to the nodes, locks out clients that use the old address; if opened to other hosts while clients connect to the nodes, weakens network isolation. Default: "127.0.0.1". Apply mode: rolling. */
  host?: Input<string>;
  /** Port of the HTTP API. Impact: if changed while clients connect to the nodes, locks out clients that connect to the old port. Default: 8080. Range: 1 to 65535. Apply mode: rolling. */
  port?: Input<number>;
  tls?: Input<ApiTlsArgs>;
  /** Port of the HTTPS API. Defaults to 8443 if TLS is enabled, and must not be set otherwise. Impact: if changed while `api.tls.enabled` is true and clients connect to the nodes, locks out clients that connect to the old port. Range: 1 to 65535. Apply mode: rolling. */
  tlsPort?: Input<number>;
  /** Behavior of api.port if TLS is enabled: `redirect` sends clients to api.tls_port, `serve` keeps serving plain HTTP, and `off` closes the port. Impact: if changed towards `off` while `api.tls.enabled` is true and clients connect to the nodes, locks out clients that use plain HTTP; if set to `serve` while `api.tls.enabled` is true, weakens TLS. Default: "redirect". Apply mode: rolling. */
  plainHttp?: Input<"redirect" | "serve" | "off">;
  /** Additional names to accept in the Host header while security.auth is disabled, for example the name that a local reverse proxy forwards. Loopback names, api.host and node.address are always accepted. If the list is empty, a node that listens on a non-loopback address accepts any name. Impact: if narrowed while authentication is disabled, locks out clients that use other host names. Default: []. Apply mode: hot. */
  allowedHosts?: Input<Input<string>[]>;
  /** Networks, IP addresses and host names of the proxies whose X-Forwarded-For and X-Forwarded-Proto headers are trusted. Host names are resolved periodically, and only the resulting addresses are trusted. Impact: if reduced while access depends on client addresses, locks out clients behind those proxies, if their address is checked; if extended, weakens the checks of client addresses. Default: []. Apply mode: hot. */
  trustedProxies?: Input<Input<string>[]>;
  /** Maximum size of a request body. Streamed uploads of artifacts and models have separate limits. Impact: if lowered, locks out clients that send larger requests. Default: "1Mi". Range: 1Ki to 1Gi. Apply mode: rolling. */
  bodyLimit?: Input<string>;
  /** Timeout for receiving a request and responding to it. It does not apply to event streams. Impact: if lowered, locks out clients whose requests take longer. Default: "60s". Range: 1s to 1h. Apply mode: rolling. */
  requestTimeout?: Input<string>;
  /** How long an idle client connection stays open. It should exceed the load balancer's keep-alive timeout. Default: "72s". Range: 1s to 1h. Apply mode: rolling. */
  keepAliveTimeout?: Input<string>;
  /** Maximum time to drain requests on shutdown. Requests that are still in flight shortly before the timeout get an error. Default: "30s". Range: 0s to 10m. Apply mode: hot. */
  drainTimeout?: Input<string>;
  /** Serves the status page at /. Default: true. Apply mode: hot. */
  statusPage?: Input<boolean>;
  /** Serves the OpenAPI document of the API. Default: true. Apply mode: hot. */
  docs?: Input<boolean>;
}

/** HTTPS on api.tls_port. */
export interface ApiTlsArgs {
  /** Enables HTTPS on api.tls_port. In a cluster spec, it defaults to true if other hosts can reach the API and the cluster has no load balancer or Ingress. If no certificate is set, quorumkit issues one. Impact: if enabled while clients connect to the nodes, locks out clients that use plain HTTP; if disabled while clients connect to the nodes, locks out clients that use HTTPS; if disabled, weakens encryption in transit. Default: false. Apply mode: rolling. */
  enabled?: Input<boolean>;
  /** Path of the PEM certificate, including any intermediate certificates. Impact: if changed while `enabled` is true and clients connect to the nodes, locks out clients that do not trust the new certificate. Apply mode: rolling. */
  certFile?: Input<string>;
  /** Path of the certificate's PEM private key. Apply mode: rolling. */
  keyFile?: Input<string>;
  /** Path of the CA bundle that verifies the peer's certificate. Defaults to the system's CAs. Impact: if changed while `verify_peer` is true and `enabled` is true and clients connect to the nodes, locks out clients whose certificate only the old CA has signed. Apply mode: rolling. */
  caFile?: Input<string>;
  /** Rejects peers that do not present a certificate signed by a CA in ca_file (mTLS). Impact: if enabled while `enabled` is true and clients connect to the nodes, locks out clients without a certificate; if disabled while `enabled` is true, weakens the authentication of peers. Default: false. Apply mode: rolling. */
  verifyPeer?: Input<boolean>;
  /** Minimum TLS protocol version. Impact: if changed towards `TLSv1.3` while `enabled` is true and clients connect to the nodes, locks out clients that support only TLS 1.2; if changed towards `TLSv1.2` while `enabled` is true, weakens TLS. Default: "TLSv1.2". Apply mode: rolling. */
  minVersion?: Input<"TLSv1.2" | "TLSv1.3">;
}

/** Node-to-node traffic: the libp2p host, and TLS between nodes. */
export interface P2pArgs {
  /** Runs the libp2p host, which uses about 50 MB of memory. It is enabled by default in multi-node ollamamax and maif clusters, whose nodes exchange models and files, and if bootstrap_peers or discovery.port is set. Apply mode: rolling. */
  enabled?: Input<boolean>;
  /** Multiaddr that the libp2p host listens on. Use /ip4/0.0.0.0/tcp/4001 for all interfaces. Default: "/ip4/127.0.0.1/tcp/4001". Apply mode: rolling. */
  listenAddr?: Input<string>;
  /** Multiaddrs to advertise to other nodes if they cannot reach the listen address. Default: []. Apply mode: rolling. */
  announceAddrs?: Input<Input<string>[]>;
  /** Multiaddrs of the peers to dial first. Leave it empty on a single node and on the first node of a cluster. Default: []. Apply mode: rolling. */
  bootstrapPeers?: Input<Input<string>[]>;
  /** Peer IDs that may connect in addition to the cluster's nodes. All other peers are rejected. Impact: if reduced, locks out those peers; if extended, weakens the authentication of peers. Default: []. Apply mode: hot. */
  allowedPeers?: Input<Input<string>[]>;
  /** Path of the private key from which the peer ID is derived. Defaults to `p2p.key` in the data directory. Apply mode: restart. */
  identityFile?: Input<string>;
  discovery?: Input<P2pDiscoveryArgs>;
  tls?: Input<P2pTlsArgs>;
}

/** How nodes discover each other, in addition to p2p.bootstrap_peers. */
export interface P2pDiscoveryArgs {
  /** Second TCP port of the libp2p host, for firewalls that separate discovery from transfers. Range: 1 to 65535. Apply mode: rolling. */
  port?: Input<number>;
  mdns?: Input<P2pDiscoveryMdnsArgs>;
  dht?: Input<P2pDiscoveryDhtArgs>;
}

/** Discovers nodes on the same LAN. */
export interface P2pDiscoveryMdnsArgs {
  /** Announces this node and discovers others with multicast DNS. Default: true. Apply mode: rolling. */
  enabled?: Input<boolean>;
}

/** Discovers nodes through a distributed hash table. */
export interface P2pDiscoveryDhtArgs {
  /** Joins the distributed hash table (DHT) to discover nodes. Default: false. Apply mode: rolling. */
  enabled?: Input<boolean>;
  /** Whether the node serves DHT queries (`server`) or only sends them (`client`). Defaults to `server` for members and `client` for gateways. Apply mode: rolling. */
  mode?: Input<"server" | "client">;
}

/** Mutual TLS (mTLS) for a managed etcd and for requests between nodes. Members are each other's clients, so a certificate must allow both serverAuth and clientAuth, and must cover the source address of the node's connections. Use a CA that is dedicated to this cluster, because any certificate that it signs grants access to etcd. libp2p traffic is always encrypted, with Noise. */
export interface P2pTlsArgs {
  /** Enables TLS. Impact: if disabled, weakens encryption in transit. Default: false. Apply mode: rolling. Must not be an Output on: kubernetes. */
  enabled?: Input<boolean>;
  /** Path of the PEM certificate, including any intermediate certificates. Apply mode: rolling. */
  certFile?: Input<string>;
  /** Path of the certificate's PEM private key. Apply mode: rolling. */
  keyFile?: Input<string>;
  /** Path of the CA bundle that verifies the peer's certificate. Defaults to the system's CAs. Apply mode: rolling. */
  caFile?: Input<string>;
  /** Rejects peers that do not present a certificate signed by a CA in ca_file (mTLS). Impact: if disabled while `enabled` is true, weakens the authentication of peers. Default: true. Apply mode: rolling. */
  verifyPeer?: Input<boolean>;
  /** Minimum TLS protocol version. Impact: if changed towards `TLSv1.2` while `enabled` is true, weakens TLS. Default: "TLSv1.2". Apply mode: rolling. */
  minVersion?: Input<"TLSv1.2" | "TLSv1.3">;
}

/** The store that holds the cluster's state (SQLite or etcd), and its Raft settings. */
export interface ConsensusArgs {
  /** Store for the cluster's state: `embedded` (SQLite) or `etcd`. Defaults to `embedded` for a single node and to `etcd` otherwise. Impact: if changed, hides the data in the old store. Apply mode: migrate. Must not be an Output on: compose, kubernetes, hosts. */
  engine?: Input<"embedded" | "etcd">;
  /** Whether the node starts and supervises its own etcd (`managed`) or connects to consensus.endpoints (`external`). Impact: if changed, hides the data in the old store. Default: "managed". Apply mode: migrate. Must not be an Output on: compose, kubernetes, hosts. */
  mode?: Input<"managed" | "external">;
  /** Client URLs of an external etcd. Impact: if replaced entirely, hides the data in the old etcd if the new one is a different cluster. Default: []. Apply mode: rolling. */
  endpoints?: Input<Input<string>[]>;
  /** Path of the etcd 3.6 executable for a managed etcd. Defaults to QUORUMKIT_ETCD, then to `etcd` on the PATH. `pulumi up` provides it if neither exists. Apply mode: rolling. */
  binary?: Input<string>;
  /** Client port of a managed etcd, which binds to the same address as the API. Defaults to 2379. Range: 1 to 65535. Apply mode: rolling. */
  clientPort?: Input<number>;
  /** Peer port of a managed etcd, which binds to the same address as the API. Defaults to 2380. Range: 1 to 65535. Apply mode: migrate. */
  peerPort?: Input<number>;
  tls?: Input<ConsensusTlsArgs>;
  /** Consensus protocol. etcd supports only Raft. Default: "raft". Apply mode: restart. */
  algorithm?: Input<"raft">;
  /** How long a follower waits for a heartbeat before it starts an election. etcd randomizes the wait, up to twice this value. Must be at least 5x heartbeat_interval. Default: "5s". Range: 50ms to 50s. Apply mode: rolling. */
  electionTimeout?: Input<string>;
  /** Time between the leader's heartbeats. Set it to about the round-trip time between members. Default: "1s". Range: 10ms to 10s. Apply mode: rolling. */
  heartbeatInterval?: Input<string>;
  /** Expected number of members. It is only validated against `members`, which sets the actual number. Range: 1 to 7. Unit: members. Apply mode: rolling. */
  clusterSize?: Input<number>;
  /** Number of Raft log entries after which etcd takes a snapshot. Default: 1000. Range: 100 to 1000000. Unit: entries. Apply mode: rolling. */
  snapshotThreshold?: Input<number>;
  /** Number of revisions that compaction keeps, so that a watch can start from a past revision. Fewer are kept if they are large: on etcd, if they would fill half of the quota; on SQLite, if they exceed both an average of 10 kB each and the size of the live data. Members also keep 500 to 5000 of them in memory for lagging followers, depending on the quota and the memory limit. Default: 10000. Range: 1000 to 10000000. Unit: revisions. Apply mode: rolling. */
  maxLogSize?: Input<number>;
  /** Maximum number of client writes in one etcd transaction. The embedded store ignores it. Default: 100. Range: 1 to 128. Unit: operations. Apply mode: rolling. */
  maxBatchSize?: Input<number>;
  /** How long a write or a linearizable read waits for etcd before it fails. Default: "5s". Range: 100ms to 1m. Apply mode: rolling. */
  requestTimeout?: Input<string>;
  /** Size of the node's in-memory copy of the state, which serves reads without a request to etcd. If the state is larger, the largest key prefixes are evicted, and only their reads go to etcd. The embedded store ignores it. Default: "64Mi". Range: 0B to 8Gi. Apply mode: rolling. */
  cacheSize?: Input<string>;
  /** Storage quota of the etcd database. If 85% of it is in use, nodes reject new data. The rest is reserved for updates and deletions. If storage.max_size is smaller, it applies instead. Impact: if lowered, locks out writers once the store reaches the quota. Default: "2Gi". Range: 64Mi to 10Gi. Apply mode: rolling. */
  quota?: Input<string>;
}

/** Certificates for connecting to an external etcd. A managed etcd uses p2p.tls instead. */
export interface ConsensusTlsArgs {
  /** Enables TLS. Impact: if disabled, weakens encryption in transit. Default: false. Apply mode: rolling. */
  enabled?: Input<boolean>;
  /** Path of the PEM certificate, including any intermediate certificates. Apply mode: rolling. */
  certFile?: Input<string>;
  /** Path of the certificate's PEM private key. Apply mode: rolling. */
  keyFile?: Input<string>;
  /** Path of the CA bundle that verifies the peer's certificate. Defaults to the system's CAs. Apply mode: rolling. */
  caFile?: Input<string>;
  /** Verifies that etcd's certificate is signed by a CA in ca_file and is valid for the endpoint's host. Disable it only for tests. Impact: if disabled while `enabled` is true, weakens the authentication of peers. Default: true. Apply mode: rolling. */
  verifyPeer?: Input<boolean>;
  /** Minimum TLS protocol version. Impact: if changed towards `TLSv1.2` while `enabled` is true, weakens TLS. Default: "TLSv1.2". Apply mode: rolling. */
  minVersion?: Input<"TLSv1.2" | "TLSv1.3">;
}

/** Retries, circuit breakers, predictive detection, self-healing and redundancy. */
export interface FaultToleranceArgs {
  /** Enables predictive detection, self-healing, performance tracking and config adaptation. Impact: if disabled, weakens fault tolerance. Default: true. Apply mode: hot. */
  enabled?: Input<boolean>;
  /** Maximum number of retries of a failed foreground operation, such as a client request. It also limits consecutive healing attempts. Default: 3. Range: 1 to 10. Unit: attempts. Apply mode: hot. */
  retryAttempts?: Input<number>;
  /** Delay before the first retry of a foreground operation. Default: "1s". Range: 100ms to 30s. Apply mode: hot. */
  retryDelay?: Input<string>;
  /** Time between health checks, for example of model servers. Default: "30s". Range: 5s to 10m. Apply mode: hot. */
  healthCheckInterval?: Input<string>;
  /** Timeout of a recovery action. Self-healing also waits this long before it repeats an action that did not help for long. Default: "5m". Range: 30s to 30m. Apply mode: hot. */
  recoveryTimeout?: Input<string>;
  /** Enables circuit breakers, which stop requests to a node or backend that keeps failing. Default: true. Apply mode: hot. */
  circuitBreakerEnabled?: Input<boolean>;
  /** How often the node saves its learned state, such as baselines and healing results. This is unrelated to recovery.checkpoint_interval. Default: "1m". Range: 10s to 1h. Apply mode: hot. */
  checkpointInterval?: Input<string>;
  /** Maximum number of retries of a failed background operation, such as a backup upload. Default: 5. Range: 1 to 20. Unit: retries. Apply mode: hot. */
  maxRetries?: Input<number>;
  /** Base delay of the exponential backoff between retries of a background operation. Default: "2s". Range: 100ms to 60s. Apply mode: hot. */
  retryBackoff?: Input<string>;
  /** Desired number of replicas of critical data. Impact: if lowered, weakens redundancy. Default: 2. Range: 1 to 5. Unit: copies. Apply mode: hot. */
  replicationFactor?: Input<number>;
  predictiveDetection?: Input<FaultTolerancePredictiveDetectionArgs>;
  selfHealing?: Input<FaultToleranceSelfHealingArgs>;
  redundancy?: Input<FaultToleranceRedundancyArgs>;
  performanceTracking?: Input<FaultTolerancePerformanceTrackingArgs>;
  configAdaptation?: Input<FaultToleranceConfigAdaptationArgs>;
}

/** Predicts failures from a node's own metrics before they occur. */
export interface FaultTolerancePredictiveDetectionArgs {
  /** Enables predictive detection. Default: true. Apply mode: hot. */
  enabled?: Input<boolean>;
  /** Minimum confidence of a prediction. Predictions with a lower confidence are ignored. Default: 0.8. Range: 0.0 to 1.0. Apply mode: hot. */
  confidenceThreshold?: Input<number>;
  /** Time between two prediction rounds. Default: "30s". Range: 1s to 5m. Apply mode: hot. */
  predictionInterval?: Input<string>;
  /** Length of the metric history that predictions are based on. Default: "5m". Range: 1m to 1h. Apply mode: hot. */
  windowSize?: Input<string>;
  /** Anomaly threshold of the statistical detector. The higher it is, the further a value must deviate from the mean. Default: 0.7. Range: 0.0 to 1.0. Apply mode: hot. */
  threshold?: Input<number>;
  /** Enables the trend detector, which extrapolates rising metrics. Default: true. Apply mode: hot. */
  enableMlDetection?: Input<boolean>;
  /** Enables the statistical detector, which finds outliers by their z-score. Default: true. Apply mode: hot. */
  enableStatistical?: Input<boolean>;
  /** Enables the pattern detector, which finds flapping, leaks and repeated restarts. Default: true. Apply mode: hot. */
  enablePatternRecognition?: Input<boolean>;
}

/** Repairs detected problems automatically, within safety limits. */
export interface FaultToleranceSelfHealingArgs {
  /** Enables self-healing. Impact: if disabled, weakens self-healing. Default: true. Apply mode: hot. */
  enabled?: Input<boolean>;
  /** Health score below which self-healing starts. Default: 0.7. Range: 0.0 to 1.0. Apply mode: hot. */
  healingThreshold?: Input<number>;
  /** Time between healing attempts. Should be at least 3x monitoring_interval. Default: "1m". Range: 10s to 30m. Apply mode: hot. */
  healingInterval?: Input<string>;
  /** Time between the health checks of self-healing. Default: "30s". Range: 1s to 5m. Apply mode: hot. */
  monitoringInterval?: Input<string>;
  /** How often self-healing reviews the results of its past actions. Default: "5m". Range: 1m to 1h. Apply mode: hot. */
  learningInterval?: Input<string>;
  /** Allows self-healing to restart a failing service, such as etcd or the libp2p host. Impact: if disabled, weakens fault tolerance. Default: true. Apply mode: hot. */
  serviceRestart?: Input<boolean>;
  /** Allows self-healing to free resources: reclaim disk space, compact, defragment and collect garbage. Default: true. Apply mode: hot. */
  resourceReallocation?: Input<boolean>;
  /** Allows self-healing to move load to other nodes by transferring the leadership. Default: true. Apply mode: hot. */
  loadRedistribution?: Input<boolean>;
  /** Lets self-healing take the results of its past actions into account. Default: true. Apply mode: hot. */
  enableLearning?: Input<boolean>;
  /** Lets self-healing act on predicted failures. Requires predictive detection. Default: true. Apply mode: hot. */
  enablePredictive?: Input<boolean>;
  /** Lets self-healing act before a threshold is reached. Default: true. Apply mode: hot. */
  enableProactive?: Input<boolean>;
  /** Allows self-healing to fail over to a different leader. Impact: if disabled, weakens fault tolerance. Default: true. Apply mode: hot. */
  enableFailover?: Input<boolean>;
  /** Allows self-healing to recommend more gateways, through the metric fault_tolerance_wanted_gateways. Default: true. Apply mode: hot. */
  enableScaling?: Input<boolean>;
}

/** The number of replicas of critical components, such as the state and models. */
export interface FaultToleranceRedundancyArgs {
  /** Enables redundancy management. Impact: if disabled, weakens redundancy. Default: true. Apply mode: hot. */
  enabled?: Input<boolean>;
  /** Default number of replicas of a critical component. Impact: if lowered, weakens redundancy. Default: 2. Range: 1 to 10. Unit: copies. Apply mode: hot. */
  defaultFactor?: Input<number>;
  /** Maximum number of replicas of a critical component. Impact: if lowered, weakens redundancy. Default: 5. Range: 1 to 20. Unit: copies. Apply mode: hot. */
  maxFactor?: Input<number>;
  /** How often replicas are counted and repaired. Default: "5m". Range: 1m to 1h. Apply mode: hot. */
  updateInterval?: Input<string>;
}

/** Records recent results, such as the healing success rate, as a basis for automatic decisions. */
export interface FaultTolerancePerformanceTrackingArgs {
  /** Enables performance tracking. Default: true. Apply mode: hot. */
  enabled?: Input<boolean>;
  /** How long performance data is kept. Must be at least 3x self_healing.healing_interval. Default: "10m". Range: 1m to 1h. Apply mode: hot. */
  windowSize?: Input<string>;
}

/** Tunes options automatically, within their allowed ranges. Only a change in response to a problem writes a cluster event. */
export interface FaultToleranceConfigAdaptationArgs {
  /** Enables config adaptation. Default: true. Apply mode: hot. */
  enabled?: Input<boolean>;
  /** How often options are tuned. Should be at least 10x self_healing.healing_interval. Default: "15m". Range: 1m to 24h. Apply mode: hot. */
  interval?: Input<string>;
}

/** A node's data directories, size limits and retention. */
export interface StorageArgs {
  /** Directory for the node's data. Only one node can use it at a time. Impact: if changed, hides the data in the old directory. Default: "/var/lib/quorumkit". Apply mode: migrate. */
  dataDir?: Input<string>;
  /** Directory for etcd's write-ahead log (WAL), to put it on a dedicated disk. By default, the WAL is in the data directory. Impact: if changed, hides the data in the old directory. Apply mode: migrate. */
  walDir?: Input<string>;
  /** Directory for temporary files: heap snapshots, and the copy of the database that recover checks. Nodes can share it. If it is read-only, too small or controlled by another user, a node uses tmp in its data directory. Default: "/tmp/quorumkit". Apply mode: rolling. */
  tempDir?: Input<string>;
  /** Maximum size of a node's database, excluding its write-ahead log. At the limit, the node first compacts history and then rejects writes that add data. On etcd, the smaller of this value and consensus.quota applies, and a change takes effect when a member next starts. It also limits the size of an uploaded model blob. Impact: if lowered, locks out writers once the store reaches the limit. Default: "50GB". Range: 100MB to 1000TB. Apply mode: hot. */
  maxSize?: Input<string>;
  /** How often a node deletes its temporary files that are older than retention_period. Default: "1h". Range: 1m to 7d. Apply mode: hot. */
  cleanupInterval?: Input<string>;
  /** How long a node keeps the temporary files that a crash left behind. Nothing else expires: see consensus.max_log_size for old revisions, and tasks.retention for finished tasks. Default: "7d". Range: 1h to 3650d. Apply mode: hot. */
  retentionPeriod?: Input<string>;
  database?: Input<StorageDatabaseArgs>;
}

/** The SQLite database of the embedded engine. */
export interface StorageDatabaseArgs {
  /** Path at which a new node creates its database, instead of store/store.sqlite in the data directory, which then links to it. An existing database is never moved, and a restore writes to the data directory. In containers and under systemd, the path must be inside the data directory. Apply mode: rolling. */
  path?: Input<string>;
  /** Upper limit for the page caches of the write and the read connection together. It lowers cache_size if necessary, as does half of resources.limits.memory, and never causes a request to fail. Default: "512MB". Range: 16MB to 64GB. Apply mode: rolling. */
  memoryLimit?: Input<string>;
  /** Size of SQLite's page cache, in pages of 4 KiB. The write and the read connection each have one. Default: 2048. Range: 100 to 10000000. Unit: pages. Apply mode: rolling. */
  cacheSize?: Input<number>;
  /** SQLite journal mode. Group commit requires the write-ahead log (WAL). Default: "WAL". Apply mode: restart. */
  journalMode?: Input<"WAL">;
  /** SQLite's `synchronous` setting, which controls when it calls fsync. With the WAL, FULL and EXTRA are equally durable. NORMAL is rejected because it can lose acknowledged writes. Default: "FULL". Apply mode: rolling. */
  synchronous?: Input<"FULL" | "EXTRA" | "NORMAL">;
}

/** Retired, and has no effect: a quorum of the members stores every write, and only one region accepts writes. Replacement: members, and regions.mode between regions. */
export interface ReplicationArgs {
  /** @deprecated Retired, and has no effect: a quorum of the members stores every write, and only one region accepts writes. Replacement: members, and regions.mode between regions. */
  mode?: Input<"sync" | "async">;
  /** @deprecated Retired, and has no effect: a quorum of the members stores every write, and only one region accepts writes. Replacement: members, and regions.mode between regions. */
  minReplicas?: Input<number>;
  /** @deprecated Retired, and has no effect: a quorum of the members stores every write, and only one region accepts writes. Replacement: members, and regions.mode between regions. */
  timeout?: Input<string>;
  /** @deprecated Retired, and has no effect: a quorum of the members stores every write, and only one region accepts writes. Replacement: members, and regions.mode between regions. */
  conflictResolution?: Input<"last_write_wins" | "reject">;
  crossRegion?: Input<ReplicationCrossRegionArgs>;
}

/** Replication of workload data to other regions. */
export interface ReplicationCrossRegionArgs {
  /** @deprecated Retired, and has no effect: a quorum of the members stores every write, and only one region accepts writes. Replacement: members, and regions.mode between regions. */
  enabled?: Input<boolean>;
  /** @deprecated Retired, and has no effect: a quorum of the members stores every write, and only one region accepts writes. Replacement: members, and regions.mode between regions. */
  regions?: Input<Input<string>[]>;
  /** @deprecated Retired, and has no effect: a quorum of the members stores every write, and only one region accepts writes. Replacement: members, and regions.mode between regions. */
  syncInterval?: Input<string>;
}

/** Authentication, RBAC, audit logging and TLS policy. */
export interface SecurityArgs {
  /** Bearer token with all permissions. If no credential is configured at all, admin paths are closed. Impact: if changed or removed, locks out clients that use the old admin token. Apply mode: hot. Secret. */
  adminToken?: Input<string>;
  /** Path of a file that contains only the admin token. Impact: if changed or removed, locks out clients that use the old admin token. Apply mode: hot. */
  adminTokenFile?: Input<string>;
  /** Allows unauthenticated access to admin paths from the node's own host, if the API listens only on a loopback address. Defaults to true only if no credential is configured. Impact: if disabled, locks out local administrators without a credential; if enabled, weakens authentication. Apply mode: hot. */
  localAdmin?: Input<boolean>;
  /** API keys that clients can authenticate with. Impact: if an entry that has not expired is removed, locks out the affected clients. Default: []. Apply mode: hot. */
  apiKeys?: Input<Input<SecurityApiKeysItemArgs>[]>;
  /** Path of a YAML file with additional API keys, in the same format as api_keys. It is read again on each reload. Impact: if changed or removed, locks out clients whose keys are only in the old file. Apply mode: hot. */
  apiKeysFile?: Input<string>;
  /** Users who log in with a password to get a token. This requires a JWT provider with a secret. Impact: if an entry is removed, locks out the affected clients. Default: []. Apply mode: hot. */
  users?: Input<Input<SecurityUsersItemArgs>[]>;
  /** Networks that may reach the API, for firewalls and network policies. If empty, all networks may. Impact: if narrowed, locks out clients in other networks; if widened, weakens network isolation. Default: []. Apply mode: hot. */
  clientNetworks?: Input<Input<string>[]>;
  addressRateLimit?: Input<SecurityAddressRateLimitArgs>;
  auth?: Input<SecurityAuthArgs>;
  rbac?: Input<SecurityRbacArgs>;
  audit?: Input<SecurityAuditArgs>;
  tls?: Input<SecurityTlsArgs>;
}

/** An API key for an application, with its permissions and limits. */
export interface SecurityApiKeysItemArgs {
  /** The API key in plain text. If neither key nor key_hash is set, pulumi up generates a key and returns it in the secret output apiKeys. A node's own config file requires one of them. Impact: if changed or removed, locks out clients that use the old key. Apply mode: hot. Secret. */
  key?: Input<string>;
  /** SHA-256 hash of the API key, instead of key, so that reading the config does not reveal the key. Use it only for random keys, such as those from `quorumkit hash-password --api-key`, because weak keys can be guessed from their hash. Impact: if changed or removed, locks out clients that use the old key. Apply mode: hot. Secret. */
  keyHash?: Input<string>;
  /** Name that identifies the API key in logs and limits. Impact: if changed while the system is coordinator and `key` is set, locks out SQS clients that use the name as their access key ID. Apply mode: hot. */
  name: Input<string>;
  /** Roles and permissions of the API key. Impact: if reduced, locks out clients that need those permissions; if extended, weakens authorization. Apply mode: hot. */
  permissions: Input<Input<string>[]>;
  rateLimits?: Input<SecurityApiKeysRateLimitsItemArgs>;
  quotas?: Input<SecurityApiKeysQuotasItemArgs>;
  inference?: Input<SecurityApiKeysInferenceItemArgs>;
  /** Task types that the API key may submit, claim, read and change. If empty, all types are allowed. Impact: if narrowed, locks out clients that use other task types; if widened, weakens authorization. Default: []. Apply mode: hot. */
  taskTypes?: Input<Input<string>[]>;
  /** Key prefixes in the key-value store that the API key may read, write, delete, list and watch. If empty, all keys are allowed, or none if the API key has collections or filter. Impact: if narrowed, locks out clients that use other prefixes; if widened, weakens authorization. Default: []. Apply mode: hot. */
  keyValuePrefixes?: Input<Input<string>[]>;
  /** Artifact repositories that the API key may use. A trailing `*` matches any suffix. If empty, all repositories are allowed. Impact: if narrowed, locks out clients that use other repositories; if widened, weakens authorization. Default: []. Apply mode: hot. */
  repositories?: Input<Input<string>[]>;
  /** Collections and aliases that the API key may use (system grape). A trailing `*` matches any suffix. If unset, all are allowed. If set, the key cannot use the status and admin routes, and needs key_value_prefixes for the key-value store. Impact: if narrowed, locks out clients that use other collections; if widened, weakens authorization; if set while the key has neither `collections` nor a filter, locks out its clients from the status and admin routes, and from the key-value store except for key_value_prefixes; if removed, so that the key has neither `collections` nor a filter, weakens the protection of the status, admin and key-value routes. Apply mode: hot. */
  collections?: Input<Input<string>[]>;
  /** A metadata filter that every document must match which the API key reads or writes (system grape). If set, the key cannot change collections or aliases, and the other routes are closed to it as with collections. Impact: if set or changed, locks out clients that use other documents; if changed or removed, weakens the isolation of documents; if set while the key has neither `collections` nor a filter, locks out its clients from the status and admin routes, and from the key-value store except for key_value_prefixes; if removed, so that the key has neither `collections` nor a filter, weakens the protection of the status, admin and key-value routes. Apply mode: hot. */
  filter?: Input<Record<string, unknown>>;
  /** A metadata filter for the documents that the API key writes and deletes (system grape), so that it can read more than it can change. If unset, filter applies. It closes the same routes as filter. Impact: if set or changed, locks out clients that change other documents; if changed or removed, weakens the isolation of documents; if set while the key has neither `collections` nor a filter, locks out its clients from the status and admin routes, and from the key-value store except for key_value_prefixes; if removed, so that the key has neither `collections` nor a filter, weakens the protection of the status, admin and key-value routes. Apply mode: hot. */
  writeFilter?: Input<Record<string, unknown>>;
  /** Networks from which the API key may be used. If empty, all networks are allowed. Impact: if narrowed, locks out clients in other networks; if widened, weakens network isolation. Default: []. Apply mode: hot. */
  ipAllowlist?: Input<Input<string>[]>;
  /** Time at which the API key expires. A date without a time means the start of that day in UTC. If unset, the key never expires. Impact: if set or moved to an earlier time, locks out its clients from that time on; if removed, weakens authentication, because the key never expires. Apply mode: hot. */
  expiresAt?: Input<string>;
}

/** Rate limit for requests with this API key, enforced separately by each node. */
export interface SecurityApiKeysRateLimitsItemArgs {
  /** Sustained request rate that each node allows. If unset, there is no limit. Range: 1 to 1000000. Unit: requests per second. Apply mode: hot. */
  requestsPerSecond?: Input<number>;
  /** Maximum number of requests in a burst. Defaults to twice requests_per_second. Range: 1 to 1000000. Unit: requests. Apply mode: hot. */
  burstSize?: Input<number>;
}

/** Daily quotas (UTC) for this API key, across the whole cluster. */
export interface SecurityApiKeysQuotasItemArgs {
  /** Maximum number of documents and key-value entries that the API key may write per day. If unset, there is no limit. Impact: if lowered, locks out its clients once they reach the quota. Range: 0 to . Unit: documents per day. Apply mode: hot. */
  documentsPerDay?: Input<number>;
  /** Maximum number of searches per day for the API key. If unset, there is no limit. Impact: if lowered, locks out its clients once they reach the quota. Range: 0 to . Unit: searches per day. Apply mode: hot. */
  searchesPerDay?: Input<number>;
  /** Maximum number of model input and output tokens per day for the API key (system ollamamax). The request that exhausts the quota still completes. If unset, there is no limit. Impact: if lowered, locks out its clients once they reach the quota. Range: 0 to . Unit: tokens per day. Apply mode: hot. */
  tokensPerDay?: Input<number>;
}

/** Model access and priority of this API key (system ollamamax). */
export interface SecurityApiKeysInferenceItemArgs {
  /** Models that the API key may list and use, with `*` as a wildcard. If empty, all models are allowed. Impact: if narrowed, locks out clients that use other models; if widened, weakens authorization. Default: []. Apply mode: hot. */
  models?: Input<Input<string>[]>;
  /** Highest queue priority for requests with this API key. A request can choose a lower one with the X-Priority header. Default: "normal". Apply mode: hot. */
  priority?: Input<"high" | "normal" | "low">;
}

/** A user who logs in with a password. */
export interface SecurityUsersItemArgs {
  /** Login name of the user. Apply mode: hot. */
  username: Input<string>;
  /** Hash of the user's password (bcrypt or scrypt). Generate it with `quorumkit hash-password`. Impact: if changed, locks out clients that use the old password. Apply mode: hot. Secret. */
  passwordHash: Input<string>;
  /** Roles of the user. A user without roles has no permissions. Impact: if reduced, locks out clients that need those roles; if extended, weakens authorization. Default: []. Apply mode: hot. */
  roles?: Input<Input<string>[]>;
}

/** Rate limit for requests from one client address, enforced separately by each node. */
export interface SecurityAddressRateLimitArgs {
  /** Sustained request rate that each node allows. If unset, there is no limit. Range: 1 to 1000000. Unit: requests per second. Apply mode: hot. */
  requestsPerSecond?: Input<number>;
  /** Maximum number of requests in a burst. Defaults to twice requests_per_second. Range: 1 to 1000000. Unit: requests. Apply mode: hot. */
  burstSize?: Input<number>;
}

/** How API clients authenticate. Admin paths require a credential even if authentication is disabled. */
export interface SecurityAuthArgs {
  /** Requires a credential for every API request except health and readiness checks. In a cluster spec, it defaults to true if other hosts can reach the cluster. Impact: if enabled, locks out clients without a credential; if disabled, weakens authentication. Default: false. Apply mode: hot. */
  enabled?: Input<boolean>;
  /** Authentication providers, tried in this order. API keys are accepted even if no provider is listed for them. Impact: if an entry other than `api_key` with the default header is removed, locks out the affected clients. Default: []. Apply mode: hot. */
  providers?: Input<Input<{ type: "jwt"; secret?: Input<string>; algorithm?: Input<"HS256" | "RS256">; publicKeyFile?: Input<string>; jwksUrl?: Input<string>; tokenLifetime?: Input<string>; issuer?: Input<string>; audience?: Input<string>; rolesClaim?: Input<string> } | { type: "oauth2"; clientId: Input<string>; clientSecret?: Input<string>; providerUrl: Input<string>; rolesClaim?: Input<string> } | { type: "api_key"; header?: Input<string> }>[]>;
  revokedTokens?: Input<SecurityAuthRevokedTokensArgs>;
}

/** Tokens that are rejected before they expire, regardless of their issuer. This does not apply to API keys or the admin token. */
export interface SecurityAuthRevokedTokensArgs {
  /** Subjects (`sub` claim) whose tokens are rejected, including tokens that are issued later. Impact: if extended, locks out clients with those tokens; if reduced, weakens authentication. Default: []. Apply mode: hot. */
  subjects?: Input<Input<string>[]>;
  /** IDs (`jti` claim) of individual tokens that are rejected. Impact: if extended, locks out clients with those tokens; if reduced, weakens authentication. Default: []. Apply mode: hot. */
  ids?: Input<Input<string>[]>;
}

/** Role-based access control (RBAC) for authenticated clients. */
export interface SecurityRbacArgs {
  /** Enforces role-based access control (RBAC). If false, every authenticated client has all permissions. Impact: if enabled, locks out clients that lack a permission; if disabled, weakens authorization. Default: true. Apply mode: hot. */
  enabled?: Input<boolean>;
  /** Role definitions. Setting this list replaces all default roles. Impact: if an entry that a client may hold is removed, locks out the affected clients; if an entry that grants less than a held permission with the same name is added, locks out clients that have that permission. Default: [{"name":"admin","permissions":["*"]},{"name":"operator","permissions":["read","inference"]},{"name":"readonly","permissions":["read"]},{"name":"worker","permissions":["tasks:work"]},{"name":"submitter","permissions":["tasks:submit","tasks:read"]}]. Apply mode: hot. */
  roles?: Input<Input<SecurityRbacRolesItemArgs>[]>;
}

/** A set of permissions. */
export interface SecurityRbacRolesItemArgs {
  /** Name of the role. Apply mode: hot. */
  name: Input<string>;
  /** Permissions of the role. For example, `*` allows everything, `data:*` all data operations, `read` all reads, and `tasks:work` claiming and finishing tasks. Impact: if reduced while a client may hold the role, locks out clients that need those permissions; if extended while a client may hold the role, weakens authorization. Apply mode: hot. */
  permissions: Input<Input<string>[]>;
}

/** Logs one JSON line for every request that changes something or is rejected. Of similar requests, the first 10 per minute are logged (100 for administrators), and one more line counts the rest. */
export interface SecurityAuditArgs {
  /** Writes the audit log. Impact: if disabled, weakens auditing. Default: true. Apply mode: hot. */
  enabled?: Input<boolean>;
  /** Path of the audit log file. If unset, the entries go to the node's log, marked as audit entries. Apply mode: rolling. */
  file?: Input<string>;
  /** Also audits read-only requests to admin paths. Impact: if disabled, weakens auditing. Default: false. Apply mode: hot. */
  reads?: Input<boolean>;
}

/** Settings for all TLS listeners of the cluster. Certificates and protocol versions are configured on each listener. */
export interface SecurityTlsArgs {
  /** Cipher suites, in order of preference. Names that start with TLS_ apply to TLS 1.3, and the others to TLS 1.2. If empty, nodes use the defaults of Node.js, and the load balancer allows only ECDHE with AES-GCM or ChaCha20 for TLS 1.2. Impact: if narrowed, locks out clients that support only other ciphers; if widened, weakens TLS. Default: []. Apply mode: rolling. */
  ciphers?: Input<Input<string>[]>;
  /** Host names and IP addresses that clients use to reach the cluster. They become subject alternative names (SANs) of the certificate that quorumkit issues. localhost and the published address are always included. Impact: if reduced, locks out TLS clients that use those names. Default: []. Apply mode: hot. */
  names?: Input<Input<string>[]>;
  /** Prefers the server's cipher order to the client's. Default: false. Apply mode: rolling. */
  preferServerCiphers?: Input<boolean>;
}

/** Sockets, connection limits and outgoing connections. */
export interface NetworkArgs {
  /** @deprecated Retired, and has no effect: the kernel autotunes socket buffers. Replacement: the net.ipv4.tcp_wmem sysctl. */
  sendBufferSize?: Input<string>;
  /** @deprecated Retired, and has no effect: the kernel autotunes socket buffers. Replacement: the net.ipv4.tcp_rmem sysctl. */
  recvBufferSize?: Input<string>;
  /** Sends small packets without delay (TCP_NODELAY) on the connections that the API accepts. Default: true. Apply mode: rolling. */
  tcpNodelay?: Input<boolean>;
  /** Sends TCP keepalive probes on idle connections that the API accepts, at the operating system's interval. Default: true. Apply mode: rolling. */
  tcpKeepalive?: Input<boolean>;
  connectionPool?: Input<NetworkConnectionPoolArgs>;
  /** Timeout for opening a connection of connection_pool, including the TLS handshake, accurate to a second. To keep failover fast, it is at most 2s for inference requests, 3s for artifact blocks and 10s for other regions. Default: "5s". Range: 100ms to 5m. Apply mode: rolling. */
  connectionTimeout?: Input<string>;
  /** Number of retries, with backoff and within connection_timeout, if an embedding endpoint refuses a connection or is unreachable. A request that was sent is never repeated. Requests to backends, nodes and regions fail over instead. Default: 3. Range: 0 to 20. Unit: attempts. Apply mode: rolling. */
  connectionRetryLimit?: Input<number>;
  /** Maximum number of concurrent API connections. Waiting task claims may use half of them, and all long polls, streams and transfers together three quarters. Above the limit, probes and admin routes are still served, and other requests get status 503. Default: 4000. Range: 10 to 1000000. Unit: connections. Apply mode: rolling. */
  maxConcurrentConnections?: Input<number>;
}

/** Reuse of the HTTP connections that carry data: to model backends, embedding endpoints, other nodes (forwarded inference requests and artifact blocks) and other regions. Connections to etcd, Weaviate and S3, libp2p and membership requests are not affected. */
export interface NetworkConnectionPoolArgs {
  /** Maximum number of connections to one backend or node. Further requests wait for a free connection. Health checks and requests to other regions are not limited. Default: 1000. Range: 1 to 100000. Unit: connections. Apply mode: rolling. */
  maxConnections?: Input<number>;
  /** Maximum time that an idle connection stays open. It closes earlier if the server announces a shorter keep-alive timeout. If the server announces none, the limit is 30s for model backends and 4s otherwise. Default: "5m". Range: 1s to 24h. Apply mode: rolling. */
  idleTimeout?: Input<string>;
  /** Age after which a connection gets no new requests, so that DNS changes are picked up. A request in flight is not interrupted. Default: "1h". Range: 1s to 7d. Apply mode: rolling. */
  maxLifetime?: Input<string>;
}

/** Metrics, logs, traces and alerts. */
export interface MonitoringArgs {
  /** Serves Prometheus metrics, and scrapes them on targets that have a Prometheus. Impact: if disabled, weakens alerting; if enabled, applies `monitoring.metrics_retention` to any earlier metrics (a warning). Default: true. Apply mode: rolling. Must not be an Output on: compose, kubernetes, hosts. */
  enabled?: Input<boolean>;
  /** Address that the metrics endpoint binds to. Defaults to api.host. Metrics are unauthenticated, so on single-node and local-cluster it defaults to 127.0.0.1 if other hosts can reach the API. Impact: if opened to other hosts, weakens network isolation. Apply mode: rolling. */
  metricsHost?: Input<string>;
  /** Port of the metrics endpoint, /metrics. Default: 9090. Range: 1 to 65535. Apply mode: rolling. */
  metricsPort?: Input<number>;
  /** Serves metrics over HTTPS, with the certificate and protocol versions of api.tls. Impact: if disabled, weakens encryption in transit. Default: false. Apply mode: rolling. */
  tls?: Input<boolean>;
  /** Minimum severity of log messages. Default: "info". Apply mode: hot. */
  logLevel?: Input<"debug" | "info" | "warn" | "error">;
  /** Path of a file to write logs to, in addition to standard output. Impact: if set or changed, applies `log_max_size` and `log_backup_count` to any log files at that path (a warning). Apply mode: rolling. */
  logFile?: Input<string>;
  /** Size at which log_file is rotated. Impact: if lowered while `monitoring.log_file` is set, deletes the oldest log entries sooner. Default: "10Mi". Range: 64Ki to 10Gi. Apply mode: rolling. */
  logMaxSize?: Input<string>;
  /** Number of rotated log files to keep. Impact: if lowered, deletes the oldest log files. Default: 10. Range: 0 to 1000. Unit: files. Apply mode: rolling. */
  logBackupCount?: Input<number>;
  /** Logs the Raft events of the node's managed etcd at level info: campaigns, votes, leader changes and membership changes. A single node with the embedded engine has none. Default: false. Apply mode: rolling. */
  logRaftEvents?: Input<boolean>;
  /** Latency at which a request is recorded in the node's slow request list, /admin/slow-queries. Default: "500ms". Range: 1ms to 1h. Apply mode: hot. */
  slowRequestTime?: Input<string>;
  tracing?: Input<MonitoringTracingArgs>;
  /** How often Prometheus scrapes the metrics. Default: "15s". Range: 1s to 10m. Apply mode: hot. */
  scrapeInterval?: Input<string>;
  /** How long Prometheus retains metrics. Impact: if lowered, deletes older metrics. Default: "30d". Range: 1h to 3650d. Apply mode: hot. */
  metricsRetention?: Input<string>;
  /** Loads the alert rules and runs Alertmanager on targets that have a Prometheus. Impact: if disabled, weakens alerting. Default: true. Apply mode: hot. Must not be an Output on: compose, kubernetes, hosts. */
  alertingEnabled?: Input<boolean>;
}

/** Request tracing with OpenTelemetry (OTLP). */
export interface MonitoringTracingArgs {
  /** Nodes and the load balancer export traces of requests, and add trace IDs to their logs. Default: false. Apply mode: rolling. */
  enabled?: Input<boolean>;
  /** Fraction of new traces that are exported. A trace that a client has started keeps its decision. Default: 0.1. Range: 0.0 to 1.0. Apply mode: hot. */
  sampleRate?: Input<number>;
  /** Continues the trace in a client's traceparent header, including its sampling decision. Default: true. If false, each client request starts a new trace, so that clients cannot force sampling. Apply mode: rolling. */
  trustClientContext?: Input<boolean>;
  /** URL of the OTLP/HTTP collector. /v1/traces is appended unless the URL ends with it. Default: "http://127.0.0.1:4318". Apply mode: rolling. */
  endpoint?: Input<string>;
  /** Headers for the collector, such as its API key, as name=value pairs separated by commas. Apply mode: rolling. Secret. */
  headers?: Input<string>;
  /** The CA certificate (PEM) of an https collector with a private CA. Apply mode: rolling. */
  caCertificate?: Input<string>;
}

/** Scheduled full and incremental backups of all data, stored outside the node. */
export interface BackupArgs {
  /** Enables scheduled backups. Impact: if disabled, weakens recovery, because no backups are taken; if enabled, applies `backup.retention` to any backups that are left from an earlier period (a warning). Default: false. Apply mode: hot. Must not be an Output on: compose, kubernetes, hosts. */
  enabled?: Input<boolean>;
  /** Cron schedule for full backups, in UTC. Impact: if changed to a schedule that may be less frequent, weakens backups if they run less often. Default: "0 2 * * *". Apply mode: hot. */
  schedule?: Input<string>;
  /** Age at which a backup expires. The newest backup.keep.minimum full backups and the last verified one never expire. Time during which the cluster misses its schedule does not count. Impact: if lowered, deletes older backups. Default: "30d". Range: 1d to 3650d. Apply mode: hot. */
  retention?: Input<string>;
  keep?: Input<BackupKeepArgs>;
  delta?: Input<BackupDeltaArgs>;
  drill?: Input<BackupDrillArgs>;
  storage?: Input<BackupStorageArgs>;
  /** Additional locations, each of which receives a copy of every backup in backup.storage. A copy that is unavailable catches up later. Impact: if an entry is removed, weakens the redundancy of backups. Apply mode: hot. */
  copies?: Input<Input<BackupCopiesItemArgs>[]>;
}

/** Which full backups to keep, among those newer than backup.retention. One backup can count as the daily, weekly and monthly backup at once. Periods are in UTC, and weeks start on Monday. */
export interface BackupKeepArgs {
  /** Number of newest full backups to keep regardless of their age. Defaults to 3. Impact: if lowered, deletes expired full backups. Range: 1 to 1000. Unit: backups. Apply mode: hot. */
  minimum?: Input<number>;
  /** Number of daily backups to keep (the newest of each day that has a backup). Impact: if lowered, deletes older daily backups. Default: 7. Range: 1 to 3650. Unit: backups. Apply mode: hot. */
  daily?: Input<number>;
  /** Number of weekly backups to keep (the newest of each week that has a backup). Impact: if lowered, deletes older weekly backups. Default: 4. Range: 0 to 520. Unit: backups. Apply mode: hot. */
  weekly?: Input<number>;
  /** Number of monthly backups to keep (the newest of each month that has a backup). Impact: if lowered, deletes older monthly backups. Default: 1. Range: 0 to 120. Unit: backups. Apply mode: hot. */
  monthly?: Input<number>;
}

/** Backups of the changes since the last full backup, for point-in-time recovery (PITR). */
export interface BackupDeltaArgs {
  /** Takes incremental backups between full backups. Impact: if disabled, weakens point-in-time recovery (PITR). Default: true. Apply mode: hot. */
  enabled?: Input<boolean>;
  /** Time between incremental backups. This is the recovery point objective (RPO) if the whole cluster is lost. Impact: if raised, weakens the recovery point objective (RPO). Default: "1m". Range: 5s to 1h. Apply mode: hot. */
  interval?: Input<string>;
  /** How far back point-in-time recovery (PITR) can reach. All full backups in this window are kept too. Impact: if lowered, deletes older restore points. Default: "7d". Range: 1h to 365d. Apply mode: hot. */
  retention?: Input<string>;
}

/** Verifies the newest backup by restoring it into a temporary node and comparing checksums. */
export interface BackupDrillArgs {
  /** Runs restore drills on the leader, according to the schedule. Impact: if disabled, weakens the verification of backups. Default: true. Apply mode: hot. */
  enabled?: Input<boolean>;
  /** Cron schedule for restore drills, in UTC. Impact: if changed to a schedule that may be less frequent, weakens the verification of backups if it runs less often. Default: "0 4 * * 0". Apply mode: hot. */
  schedule?: Input<string>;
  /** How long a scheduled restore drill may make no progress before it fails. Half of it is the RTO target of the DrillOverTarget alert. Default: "30m". Range: 1m to 24h. Apply mode: hot. */
  timeout?: Input<string>;
}

/** The primary backup location. Every backup is written here first. */
export interface BackupStorageArgs {
  /** Type of the backup storage: a directory (preferably on another host's disk) or an S3 bucket. Impact: if changed while `backup.enabled` is true, weakens backups, because the existing ones stay in the old location. Default: "filesystem". Apply mode: hot. Must not be an Output on: compose, kubernetes, hosts. */
  type?: Input<"filesystem" | "s3">;
  /** Directory for backups if the type is `filesystem`. Defaults to `<data_dir>-backups`. Impact: if changed while `backup.enabled` is true, weakens backups, because the existing ones stay in the old location. Apply mode: hot. Must not be an Output on: compose. */
  path?: Input<string>;
  /** Bucket for backups if the type is `s3`. Impact: if changed while `backup.enabled` is true, weakens backups, because the existing ones stay in the old location. Apply mode: hot. */
  bucket?: Input<string>;
  /** Prefix of the names of all backup objects. Defaults to the cluster name. Impact: if changed while `backup.enabled` is true, weakens backups, because the existing ones stay in the old location. Apply mode: hot. Must not be an Output on: global. */
  prefix?: Input<string>;
  /** Region of the bucket. Reads for a restore follow a redirect to a different region; writes do not. Apply mode: hot. */
  region?: Input<string>;
  /** URL of an S3-compatible service other than Amazon S3. Impact: if changed while `backup.enabled` is true, weakens backups, because the existing ones stay in the old location. Apply mode: hot. */
  endpoint?: Input<string>;
  /** Sends CRC32 checksums with uploads. Some S3 services require them and others reject them. Defaults to true for Amazon S3, and to false if an endpoint is set. Apply mode: hot. */
  checksums?: Input<boolean>;
  /** Access key ID for the bucket. If unset, the AWS SDK's default credential chain is used (profile, SSO, web identity, container or instance role). Impact: if removed while `backup.enabled` is true, weakens backups, unless the host's IAM role has access. Apply mode: hot. Secret. */
  accessKeyId?: Input<string>;
  /** Secret access key that belongs to access_key_id. Apply mode: hot. Secret. */
  secretAccessKey?: Input<string>;
  /** Session token of a temporary access key. It is not refreshed, so prefer a role for a running cluster. If the access key comes from AWS_ACCESS_KEY_ID, AWS_SESSION_TOKEN is used instead. Apply mode: hot. Secret. */
  sessionToken?: Input<string>;
  /** Encrypts backups before they leave the node. Impact: if disabled while `backup.enabled` is true, weakens the encryption of backups. Default: true. Apply mode: hot. */
  encryption?: Input<boolean>;
  /** Path of a file that contains the backup encryption password. If unset, the components generate a password and store it as a stack secret. Impact: if changed while `backup.storage.encryption` is true and `backup.enabled` is true, weakens backups, because existing ones may need the old password. Apply mode: hot. */
  passwordFile?: Input<string>;
  /** Additional age public keys whose private keys can decrypt the backups. Use them for a recovery key that is stored away from the cluster. Impact: if reduced, weakens backups, because those keys cannot decrypt new ones. Apply mode: hot. */
  recoveryRecipients?: Input<Input<string>[]>;
}

/** An additional backup location. It can be restored without backup.storage, and has the same encryption and retention. */
export interface BackupCopiesItemArgs {
  /** Name of the copy in the status and in metrics, and for `--from` and restore.from. Apply mode: hot. */
  name: Input<string>;
  /** Type of the location: a directory or an S3 bucket. Kubernetes supports only `s3`. Impact: if changed while `backup.enabled` is true, weakens backups, because the existing ones stay in the old location. Apply mode: hot. */
  type: Input<"filesystem" | "s3">;
  /** Directory of the copy. Required if the type is `filesystem`. Impact: if changed while `backup.enabled` is true, weakens backups, because the existing ones stay in the old location. Apply mode: hot. */
  path?: Input<string>;
  /** Bucket of the copy. Required if the type is `s3`. Impact: if changed while `backup.enabled` is true, weakens backups, because the existing ones stay in the old location. Apply mode: hot. */
  bucket?: Input<string>;
  /** Prefix of the names of all objects of the copy. Defaults to the cluster name. In standby mode, each region appends its name. Impact: if changed while `backup.enabled` is true, weakens backups, because the existing ones stay in the old location. Apply mode: hot. */
  prefix?: Input<string>;
  /** Region of the bucket. Apply mode: hot. */
  region?: Input<string>;
  /** URL of an S3-compatible service other than Amazon S3. Impact: if changed while `backup.enabled` is true, weakens backups, because the existing ones stay in the old location. Apply mode: hot. */
  endpoint?: Input<string>;
  /** Sends CRC32 checksums with uploads. Some S3 services require them and others reject them. Defaults to true for Amazon S3, and to false if an endpoint is set. Apply mode: hot. */
  checksums?: Input<boolean>;
  /** Access key ID for the bucket. If unset, the AWS SDK's default credential chain is used, not the keys of backup.storage. Impact: if removed while `backup.enabled` is true, weakens backups, unless the host's IAM role has access. Apply mode: hot. Secret. */
  accessKeyId?: Input<string>;
  /** Secret access key that belongs to access_key_id. Apply mode: hot. Secret. */
  secretAccessKey?: Input<string>;
  /** Session token of a temporary access key. It is not refreshed, so prefer a role for a running cluster. If the access key comes from AWS_ACCESS_KEY_ID, AWS_SESSION_TOKEN is used instead. Apply mode: hot. Secret. */
  sessionToken?: Input<string>;
}

/** Bootstraps a cluster that has no data from a backup. The cluster serves nothing until the restore is complete. Once it has data, this section has no effect. */
export interface RestoreArgs {
  /** Location of the backups, including their prefix, or the name of one of backup.copies. An s3:// URL is read with the endpoint and credentials of backup.storage. Apply mode: hot. */
  from: Input<string>;
  /** Target time for point-in-time recovery (PITR), or `latest` for everything that was backed up. Default: "latest". Apply mode: hot. */
  at?: Input<"latest" | string>;
  /** Restores the last certain state before restore.at if that time cannot be resolved exactly. The result has no later write, but may lack some earlier ones. Apply mode: hot. */
  roundDown?: Input<boolean>;
  /** The exact revision to restore, instead of a time. Range: 1 to . Apply mode: hot. */
  revision?: Input<number>;
  /** ID of the timeline to restore. Defaults to the newest timeline that reaches back to the restore target. Apply mode: hot. */
  timeline?: Input<string>;
  /** Allows a restore although the cluster's own backup locations have newer data. Set it to the ID of the newest backup, which the refusal names. It stops applying once there is a newer one. Impact: if set or changed, hides the data in newer backups from a restore. Apply mode: hot. */
  ignoreBackupsUpTo?: Input<string>;
  /** Password of the backups: the backupPassword output of the cluster that wrote them. If not set, this cluster's own backup password is used. Apply mode: hot. Secret. */
  password?: Input<string>;
  /** Private age key of one of backup.storage.recovery_recipients, instead of the password. Apply mode: hot. Secret. */
  recoveryKey?: Input<string>;
  /** Region of the bucket to restore from. Defaults to the region of backup.storage or of the copy. Apply mode: hot. */
  region?: Input<string>;
  /** Set this if the location is a replica whose objects can arrive out of order. `latest` then restores the newest complete state instead of failing at a gap. Default: false. Apply mode: hot. */
  copied?: Input<boolean>;
  /** Reads a versioned bucket as it was at this time, to recover backups that were deleted or overwritten. Apply mode: hot. */
  versionsAt?: Input<string>;
}

/** Local checkpoints, and automatic recovery of crashed nodes. */
export interface RecoveryArgs {
  /** Keeps checkpoints on the node's own disk, so that you can return to an earlier state. Impact: if disabled, weakens local recovery; if enabled, applies `recovery.max_checkpoints` to any checkpoints that are left from an earlier period (a warning). Default: false. Apply mode: hot. */
  enabled?: Input<boolean>;
  /** Time between recovery checkpoints. This is unrelated to fault_tolerance.checkpoint_interval. Impact: if raised, weakens local recovery. Default: "5m". Range: 10s to 24h. Apply mode: hot. */
  checkpointInterval?: Input<string>;
  /** Maximum number of checkpoints to keep. Impact: if lowered, deletes the oldest checkpoints. Default: 100. Range: 1 to 10000. Unit: checkpoints. Apply mode: hot. */
  maxCheckpoints?: Input<number>;
  /** Directory for checkpoints and for the working files of a recovery. Defaults to `recovery` in the data directory. Impact: if changed while `recovery.enabled` is true, hides the existing checkpoints. Apply mode: rolling. */
  dir?: Input<string>;
  /** Restarts a crashed node automatically. Impact: if disabled, weakens local recovery. Default: true. Apply mode: hot. */
  autoRestart?: Input<boolean>;
  /** Copies the node's data before a recovery modifies it. Impact: if disabled, weakens local recovery. Default: true. Apply mode: hot. */
  backupBeforeRecovery?: Input<boolean>;
  /** Maximum number of consecutive restarts, after which a crashed node is left stopped. Default: 5. Range: 1 to 100. Unit: attempts. Apply mode: hot. */
  maxRestartAttempts?: Input<number>;
  /** Minimum time between automatic restarts of a node. Default: "60s". Range: 1s to 1h. Apply mode: hot. */
  restartCooldown?: Input<string>;
}

/** CPU, memory and disk resources of each node. */
export interface ResourcesArgs {
  requests?: Input<ResourcesRequestsArgs>;
  limits?: Input<ResourcesLimitsArgs>;
  /** @deprecated Retired, and has no effect: the host or the kubelet assigns CPU cores. Replacement: resources.requests.cpu and resources.limits.cpu, and the kubelet's static CPU Manager policy for pinning. */
  cpu?: Input<ResourcesCpuArgs>;
  /** @deprecated Retired, and has no effect: Node.js and etcd use no explicit huge pages, and the host sets the NUMA policy. Replacement: the kubelet's Topology Manager, or numactl. */
  memory?: Input<ResourcesMemoryArgs>;
  /** @deprecated Retired, and has no effect: the engines use the page cache, and read-ahead is a setting of the block device. Replacement: target.kubernetes.storage_class, or blockdev --setra on the host. */
  storage?: Input<ResourcesStorageArgs>;
}

/** Resources that are reserved for each node. */
export interface ResourcesRequestsArgs {
  /** CPU request of each node. It is reserved on Kubernetes and in a Swarm stack file. For nodes on the local host, `quorumkit doctor` only compares it with the host's capacity. Default: "1". Unit: cores. Apply mode: rolling. */
  cpu?: Input<string | number>;
  /** Memory request of each node. It is reserved on Kubernetes and in a Swarm stack file. For nodes on the local host, `quorumkit doctor` only compares it with the host's capacity. Default: "2Gi". Range: 128Mi to 64Ti. Apply mode: rolling. */
  memory?: Input<string>;
  /** Size of each node's data volume. Volumes can be expanded while the nodes run, but cannot shrink. Only on target kubernetes. Default: "50Gi". Range: 1Gi to 1000Ti. Apply mode: hot. */
  storage?: Input<string>;
}

/** Resource limits of each node that runs in a container. */
export interface ResourcesLimitsArgs {
  /** CPU limit of each node's container. On Docker, `pulumi up` rounds it up to whole cores. On Kubernetes, it applies to members only if target.kubernetes.limit_cpu is true. Default: "4". Unit: cores. Apply mode: rolling. */
  cpu?: Input<string | number>;
  /** Memory limit of each node's container. A container that exceeds it is OOM-killed. It is not enforced on a local process or a systemd unit, which has target.single_node.systemd.memory_max. Default: "8Gi". Range: 128Mi to 64Ti. Apply mode: rolling. */
  memory?: Input<string>;
}

/** Retired, and has no effect: the host or the kubelet assigns CPU cores. Replacement: resources.requests.cpu and resources.limits.cpu, and the kubelet's static CPU Manager policy for pinning. */
export interface ResourcesCpuArgs {
  /** @deprecated Retired, and has no effect: the host or the kubelet assigns CPU cores. Replacement: resources.requests.cpu and resources.limits.cpu, and the kubelet's static CPU Manager policy for pinning. */
  reserved?: Input<number>;
  /** @deprecated Retired, and has no effect: the host or the kubelet assigns CPU cores. Replacement: resources.requests.cpu and resources.limits.cpu, and the kubelet's static CPU Manager policy for pinning. */
  affinity?: Input<string>;
}

/** Retired, and has no effect: Node.js and etcd use no explicit huge pages, and the host sets the NUMA policy. Replacement: the kubelet's Topology Manager, or numactl. */
export interface ResourcesMemoryArgs {
  /** @deprecated Retired, and has no effect: Node.js and etcd use no explicit huge pages, and the host sets the NUMA policy. Replacement: the kubelet's Topology Manager, or numactl. */
  allocation?: Input<"default" | "hugepages">;
  /** @deprecated Retired, and has no effect: Node.js and etcd use no explicit huge pages, and the host sets the NUMA policy. Replacement: the kubelet's Topology Manager, or numactl. */
  numaPolicy?: Input<"default" | "preferred" | "bind" | "interleave">;
}

/** Retired, and has no effect: the engines use the page cache, and read-ahead is a setting of the block device. Replacement: target.kubernetes.storage_class, or blockdev --setra on the host. */
export interface ResourcesStorageArgs {
  /** @deprecated Retired, and has no effect: the engines use the page cache, and read-ahead is a setting of the block device. Replacement: target.kubernetes.storage_class, or blockdev --setra on the host. */
  type?: Input<"nvme" | "ssd" | "hdd">;
  /** @deprecated Retired, and has no effect: the engines use the page cache, and read-ahead is a setting of the block device. Replacement: target.kubernetes.storage_class, or blockdev --setra on the host. */
  directIo?: Input<boolean>;
  /** @deprecated Retired, and has no effect: the engines use the page cache, and read-ahead is a setting of the block device. Replacement: target.kubernetes.storage_class, or blockdev --setra on the host. */
  readAhead?: Input<string>;
}

/** Retired, and has no effect: the node runs on Node.js, which does not use Go's garbage collector. Replacement: resources.limits.memory. */
export interface GcArgs {
  /** @deprecated Retired, and has no effect: the node runs on Node.js, which does not use Go's garbage collector. Replacement: resources.limits.memory. */
  targetPercentage?: Input<number>;
  /** @deprecated Retired, and has no effect: the node runs on Node.js, which does not use Go's garbage collector. Replacement: resources.limits.memory. */
  maxPause?: Input<string>;
  /** @deprecated Retired, and has no effect: the node runs on Node.js, which does not use Go's garbage collector. Replacement: resources.limits.memory. */
  concurrentWorkers?: Input<number>;
}

/** The workload of system coordinator: a replicated queue of tasks that workers claim, run and complete. */
export interface TasksArgs {
  /** Time without a heartbeat after which a claim expires and the task is retried, unless the claim sets its own lease. Cluster downtime does not count. Impact: if lowered, locks out workers that send heartbeats less often. Default: "30s". Range: 1s to 1h. Apply mode: hot. */
  heartbeatTimeout?: Input<string>;
  /** How often the cluster checks for expired claims, missed deadlines and due retries. Default: "1s". Range: 100ms to 1m. Apply mode: hot. */
  sweepInterval?: Input<string>;
  /** Time after submission, or after the start time of a delayed task, at which an unfinished task fails, unless it specifies its own deadline. If unset, there is no default deadline. Impact: if lowered, locks out clients whose tasks take longer. Range: 1s to 365d. Apply mode: hot. */
  defaultDeadline?: Input<string>;
  /** Maximum number of pending and scheduled tasks. The last tenth is kept for the types that have few, unless `types` sets a limit. Further submissions get status 429 with Retry-After. Impact: if lowered, locks out submitters while more tasks are queued. Default: 100000. Range: 1 to 10000000. Unit: tasks. Apply mode: hot. */
  maxQueued?: Input<number>;
  /** Maximum number of tasks that one request may claim. Impact: if lowered, locks out workers that claim more tasks at once. Default: 100. Range: 1 to 1000. Unit: tasks. Apply mode: hot. */
  maxClaim?: Input<number>;
  /** Maximum size of a task's payload. etcd accepts at most 1.5 MiB per request. Impact: if lowered, locks out clients that submit larger payloads. Default: "256Ki". Range: 1Ki to 1Mi. Apply mode: hot. */
  maxPayloadSize?: Input<string>;
  /** Maximum size of a task's result. Impact: if lowered, locks out workers that report larger results. Default: "256Ki". Range: 1Ki to 1Mi. Apply mode: hot. */
  maxResultSize?: Input<string>;
  /** Retry-After value of the 503 response to submissions in maintenance mode. Default: "30s". Range: 1s to 1h. Apply mode: hot. */
  maintenanceRetryAfter?: Input<string>;
  priorities?: Input<TasksPrioritiesArgs>;
  retry?: Input<TasksRetryArgs>;
  retention?: Input<TasksRetentionArgs>;
  /** Task types with settings of their own. Impact: if the retention of a type is reduced, deletes older finished tasks, or expires older messages; if a type loses `sqs`, locks out SQS clients; if an entry with limits is added, applies the new limits to existing clients (a warning). Apply mode: hot. */
  types?: Input<Input<TasksTypesItemArgs>[]>;
  /** Cron schedules. Impact: if an entry is removed, ends the slots, and forgets any pause (a warning). Apply mode: hot. */
  schedules?: Input<Input<TasksSchedulesItemArgs>[]>;
  keyValue?: Input<TasksKeyValueArgs>;
}

/** Task priorities. Tasks with a higher priority are claimed first. */
export interface TasksPrioritiesArgs {
  /** The lowest priority that a task may have. Impact: if raised, locks out clients that submit lower priorities. Default: 0. Range: -1000 to 1000. Apply mode: hot. */
  lowest?: Input<number>;
  /** The highest priority that a task may have. Impact: if lowered, locks out clients that submit higher priorities. Default: 9. Range: -1000 to 1000. Apply mode: hot. */
  highest?: Input<number>;
  /** Priority of a task that does not specify one. Default: 5. Range: -1000 to 1000. Apply mode: hot. */
  default?: Input<number>;
}

/** Retry policy for tasks that fail or whose worker stops sending heartbeats. */
export interface TasksRetryArgs {
  /** Maximum number of attempts, including the first, after which a task fails permanently. A task can specify fewer. Impact: if lowered, locks out clients that request more attempts. Default: 3. Range: 1 to 100. Unit: attempts. Apply mode: hot. */
  maxAttempts?: Input<number>;
  /** Delay before the first retry of a task. Default: "1s". Range: 0s to 1h. Apply mode: hot. */
  delay?: Input<string>;
  /** Factor by which the retry delay grows with each attempt. Default: 2. Range: 1.0 to 10.0. Apply mode: hot. */
  backoff?: Input<number>;
  /** Maximum delay between two attempts of a task. Default: "5m". Range: 0s to 24h. Apply mode: hot. */
  maxDelay?: Input<string>;
}

/** Retention of finished tasks and of the operations log. Above a limit, the type that has the most loses its oldest tasks. */
export interface TasksRetentionArgs {
  /** How long a completed or cancelled task is kept. Impact: if lowered, deletes older finished tasks and their results. Default: "7d". Range: 1m to 365d. Apply mode: hot. */
  finishedTasks?: Input<string>;
  /** Maximum number of completed and cancelled tasks to keep. Impact: if lowered, deletes the oldest finished tasks and their results. Default: 100000. Range: 0 to 10000000. Unit: tasks. Apply mode: hot. */
  maxFinishedTasks?: Input<number>;
  /** How long a failed task is kept. If unset, it equals `finished_tasks`. Impact: if lowered, deletes older failed tasks. Range: 1m to 365d. Apply mode: hot. */
  failedTasks?: Input<string>;
  /** Maximum number of failed tasks to keep, in addition to `max_finished_tasks`. If unset, it equals `max_finished_tasks`. Impact: if lowered, deletes the oldest failed tasks. Range: 0 to 10000000. Unit: tasks. Apply mode: hot. */
  maxFailedTasks?: Input<number>;
  /** Maximum size of all finished tasks. Regardless of it, they are deleted before they would fill the store. Impact: if lowered, deletes the oldest finished tasks and their results. Range: 1Mi to . Apply mode: hot. */
  maxSize?: Input<string>;
  /** Maximum number of entries in the operations log. The oldest are deleted first. Impact: if lowered, deletes the oldest entries of the operations log. Default: 1000000. Range: 1000 to 100000000. Unit: operations. Apply mode: hot. */
  maxOperations?: Input<number>;
}

/** The settings of one task type. The API cannot change those that are set here. */
export interface TasksTypesItemArgs {
  /** The type. Apply mode: hot. */
  name: Input<string>;
  /** Maximum number of running tasks. Range: 1 to 1000000. Unit: tasks. Apply mode: hot. */
  concurrency?: Input<number>;
  rateLimit?: Input<TasksTypesRateLimitItemArgs>;
  /** Maximum number of pending and scheduled tasks, including the type's dead letters. Impact: if lowered, locks out submitters while more tasks are queued. Range: 1 to 10000000. Unit: tasks. Apply mode: hot. */
  maxQueued?: Input<number>;
  /** Maximum size of the unfinished tasks and dead letters. Impact: if lowered, locks out submitters while more data is queued. Range: 1Ki to . Apply mode: hot. */
  maxQueuedSize?: Input<string>;
  retry?: Input<TasksTypesRetryItemArgs>;
  retention?: Input<TasksTypesRetentionItemArgs>;
  /** The type that gets the tasks whose last attempt has failed. Impact: if set or changed, hides the tasks of that type from workers that claim all types (a warning). Apply mode: hot. */
  deadLetterQueue?: Input<string>;
  sqs?: Input<TasksTypesSqsItemArgs>;
}

/** How many tasks of the type may be claimed in each period. */
export interface TasksTypesRateLimitItemArgs {
  /** Claims in each period. Range: 1 to 1000000000. Unit: claims. Apply mode: hot. */
  limit: Input<number>;
  /** Length of the period. Range: 100ms to 24h. Apply mode: hot. */
  period: Input<string>;
}

/** Each option replaces that of `tasks.retry`. */
export interface TasksTypesRetryItemArgs {
  /** The default and the maximum number of attempts. With `dead_letter_queue`, also the receives of an SQS message, which are 10 by default. Impact: if lowered, locks out clients that request more attempts. Range: 1 to 1000. Unit: attempts. Apply mode: hot. */
  maxAttempts?: Input<number>;
  /** Delay before the first retry. Range: 0s to 1h. Apply mode: hot. */
  delay?: Input<string>;
  /** Factor by which the delay grows. Range: 1.0 to 10.0. Apply mode: hot. */
  backoff?: Input<number>;
  /** Maximum delay. Range: 0s to 24h. Apply mode: hot. */
  maxDelay?: Input<string>;
}

/** A period replaces that of `tasks.retention`. Its counts and its size still limit the total. */
export interface TasksTypesRetentionItemArgs {
  /** How long a completed or cancelled task is kept. Range: 1m to 365d. Apply mode: hot. */
  finishedTasks?: Input<string>;
  /** How long a failed task is kept. Range: 1m to 365d. Apply mode: hot. */
  failedTasks?: Input<string>;
  /** Maximum number of completed and cancelled tasks to keep. Range: 0 to 10000000. Unit: tasks. Apply mode: hot. */
  maxFinishedTasks?: Input<number>;
  /** Maximum number of failed tasks to keep. Range: 0 to 10000000. Unit: tasks. Apply mode: hot. */
  maxFailedTasks?: Input<number>;
  /** Maximum size of the finished tasks to keep. Range: 1Ki to . Apply mode: hot. */
  maxSize?: Input<string>;
  /** Deletes a task and its result as soon as it completes. Default: false. Apply mode: hot. */
  deleteOnCompletion?: Input<boolean>;
}

/** Makes the type an SQS queue, and a FIFO queue if its name ends in `.fifo`. An unset attribute keeps its value, which is SQS's default for a new queue. */
export interface TasksTypesSqsItemArgs {
  /** How long a received message is hidden. Range: 0s to 12h. Apply mode: hot. */
  visibilityTimeout?: Input<string>;
  /** How long a message may wait. Range: 1m to 14d. Apply mode: hot. */
  messageRetention?: Input<string>;
  /** How long a new message is hidden. Range: 0s to 15m. Apply mode: hot. */
  delay?: Input<string>;
  /** How long a receive waits by default. Range: 0s to 20s. Apply mode: hot. */
  receiveWait?: Input<string>;
  /** Deduplicates a FIFO queue's messages by their bodies. Apply mode: hot. */
  contentBasedDeduplication?: Input<boolean>;
}

/** A cron schedule. The API can pause, resume and run it, but not change it. */
export interface TasksSchedulesItemArgs {
  /** The type of its tasks. Apply mode: hot. */
  type: Input<string>;
  /** Unique among the schedules of the type. Apply mode: hot. */
  name: Input<string>;
  /** Five fields, or six with seconds first, or a name such as `@daily`. Apply mode: hot. */
  cron: Input<string>;
  /** An IANA name, such as `Europe/Berlin`. Default: "UTC". Apply mode: hot. */
  timeZone?: Input<string>;
  /** Which slots fire after an outage. Default: "latest". Apply mode: hot. */
  missedSlots?: Input<"latest" | "skip" | "all">;
  /** Whether a slot fires while the previous task is unfinished. Default: "allow". Apply mode: hot. */
  overlap?: Input<"allow" | "skip">;
  /** The payload of each task, as JSON in a string. It is not secret. Apply mode: hot. */
  payload?: Input<string>;
  /** The priority of each task. Range: -1000 to 1000. Apply mode: hot. */
  priority?: Input<number>;
  /** The time limit of an attempt. Range: 1s to 365d. Apply mode: hot. */
  timeout?: Input<string>;
}

/** A store for JSON values, with compare-and-set and watches. */
export interface TasksKeyValueArgs {
  /** Maximum size of a value. etcd accepts at most 1.5 MiB per request. Impact: if lowered, locks out clients that write larger values. Default: "256Ki". Range: 1Ki to 1Mi. Apply mode: hot. */
  maxValueSize?: Input<string>;
  /** Maximum number of concurrent watches per node. Further watches get status 503. Default: 1000. Range: 1 to 100000. Unit: watches. Apply mode: hot. */
  maxWatchers?: Input<number>;
}

/** The workload of system ollamamax: a gateway that routes requests to model servers. fault_tolerance.redundancy sets the number of copies of each model. */
export interface InferenceArgs {
  /** The model servers of this node. Defaults to the Ollama on the same host. Impact: if an entry is removed, locks out clients of the models that no other server has. Default: [{"name":"local","url":"http://127.0.0.1:11434","weight":1,"maxConcurrent":2}]. Apply mode: hot. */
  backends?: Input<Input<InferenceBackendsItemArgs>[]>;
  /** Additional names for models. Impact: if an entry is removed, locks out the affected clients; if an entry with the name of a model that another option lists is added, hides that model; if an entry with any other name is added, hides any installed model with the same name (a warning). Apply mode: hot. */
  aliases?: Input<Input<InferenceAliasesItemArgs>[]>;
  modelServer?: Input<InferenceModelServerArgs>;
  /** How a model server is chosen. `model_affinity` picks the least loaded server that has the model loaded, `least_loaded` the least loaded server overall, and `round_robin` each server in turn. Default: "model_affinity". Apply mode: hot. */
  scheduling?: Input<"model_affinity" | "least_loaded" | "round_robin">;
  affinity?: Input<InferenceAffinityArgs>;
  latency?: Input<InferenceLatencyArgs>;
  /** Timeout of an inference request, including the entire response. Impact: if lowered, locks out clients whose requests take longer. Default: "10m". Range: 1s to 24h. Apply mode: hot. */
  requestTimeout?: Input<string>;
  /** Timeout for the first chunk of a streamed response. It must exceed the model load time, because Ollama aborts a load if its client disconnects. Impact: if lowered, locks out clients whose requests take longer. Default: "6m". Range: 1s to 1h. Apply mode: hot. */
  firstTokenTimeout?: Input<string>;
  /** How long an event stream may be silent before the gateway sends a keep-alive comment. After the first comment, the status is 200 and a failure is an error event. `0s` disables the comments. Default: "15s". Range: 0s to 1h. Apply mode: hot. */
  streamHeartbeat?: Input<string>;
  /** How long the model servers that quorumkit runs keep a model loaded after its last request (OLLAMA_KEEP_ALIVE). A request can override it. Default: "5m". Range: 0s to 24h. Apply mode: rolling. */
  keepAlive?: Input<string>;
  /** Models that are kept loaded on every model server that has them. Default: []. Apply mode: hot. */
  preload?: Input<Input<string>[]>;
  queue?: Input<InferenceQueueArgs>;
  retries?: Input<InferenceRetriesArgs>;
  breaker?: Input<InferenceBreakerArgs>;
  hedging?: Input<InferenceHedgingArgs>;
  limits?: Input<InferenceLimitsArgs>;
  pulls?: Input<InferencePullsArgs>;
  /** Origins that may call the inference API from a browser (CORS), in addition to localhost. `*` allows all origins. Impact: if reduced, locks out web pages of those origins; if extended, weakens the protection against cross-origin requests. Default: []. Apply mode: hot. */
  allowedOrigins?: Input<Input<string>[]>;
  /** Also exports metrics that follow the OpenTelemetry semantic conventions for generative AI. Default: false. Apply mode: hot. */
  genAiMetrics?: Input<boolean>;
}

/** An Ollama or an OpenAI-compatible server that the node sends requests to. */
export interface InferenceBackendsItemArgs {
  /** Name of the model server, unique on this node. Apply mode: hot. */
  name: Input<string>;
  /** Base URL of the model server. Its path is prepended to every request. Other nodes reach a loopback URL through this node, and connect to any other URL directly. Impact: if changed, hides any model that only the old server has (a warning). Apply mode: hot. */
  url: Input<string>;
  /** API of the model server. Defaults to `ollama`. Use `openai` for any OpenAI-compatible server, such as vLLM or llama.cpp. It gets only the inference requests under /v1, and its URL may end with /v1. Impact: if set to `openai`, locks out Ollama clients of the models that only this server has. Apply mode: hot. */
  api?: Input<"ollama" | "openai">;
  /** Bearer token that the node sends with every request to the model server. Nodes that do not have the server in their own config reach it through this node. Impact: if removed, locks out clients of the models that only this server has. Apply mode: hot. Secret. */
  apiKey?: Input<string>;
  /** Priority tier of the model server. Defaults to 1, the preferred tier. A server gets a request only if no server in a tier with a lower number can take it now. Range: 1 to 100. Apply mode: hot. */
  tier?: Input<number>;
  /** Relative capacity of the model server within its tier. With `round_robin` it sets the server's share of the requests. Otherwise it divides the server's load when loads are compared. To prefer a server, use tier. Default: 1. Range: 1 to 100. Apply mode: hot. */
  weight?: Input<number>;
  /** Maximum number of concurrent requests to the model server. Set it to the server's OLLAMA_NUM_PARALLEL, because Ollama silently queues any excess. Default: 2. Range: 1 to 1000. Unit: requests. Apply mode: hot. */
  maxConcurrent?: Input<number>;
  /** Whether the gateway adds `stream_options` to get the token counts of OpenAI's streams. Defaults to true. If false, tokens may be estimated. Apply mode: hot. */
  streamUsage?: Input<boolean>;
  /** Field that carries the output limit of a chat. Use `max_tokens` if the server ignores `max_completion_tokens` (the default for Ollama), and `max_completion_tokens` if it rejects `max_tokens`. With `none`, no limit is added to any request. If unset, the client's field is kept, or `max_tokens` is added. Impact: if set to `none`, weakens the output limit for requests that name none. Apply mode: hot. */
  outputLimitField?: Input<"max_tokens" | "max_completion_tokens" | "none">;
  /** Whether an Ollama should run its models entirely on a GPU. If it should and does not, it is reported. By default, it should once it has used a GPU. This does not affect routing. Apply mode: hot. */
  gpu?: Input<boolean>;
  /** Path at which this node can access the server's models (OLLAMA_MODELS). If set, models are copied from other nodes. Otherwise they are pulled from a registry. Apply mode: hot. */
  modelsDirectory?: Input<string>;
  /** The only models that the gateway uses or places on the model server, with `*` as a wildcard. If unset, all models are included. Impact: if narrowed, locks out clients of the other models that only this server has. Apply mode: hot. */
  includeModels?: Input<Input<string>[]>;
  /** Models that the gateway does not list, use, place or delete on the model server, with `*` as a wildcard. It takes precedence over include_models. Impact: if extended, locks out clients of those models if only this server has them. Apply mode: hot. */
  excludeModels?: Input<Input<string>[]>;
}

/** A name that clients can use in place of a model's name. */
export interface InferenceAliasesItemArgs {
  /** Name of the alias. It hides a model with the same name. Apply mode: hot. */
  name: Input<string>;
  /** Models in order of preference. A request uses the first one that is available. Embedding requests always use the first one. Impact: if reduced, locks out clients that cannot use the remaining models; if changed to start with a different model, makes new embeddings incompatible with any that clients have stored (a warning). Apply mode: hot. */
  models: Input<Input<string>[]>;
}

/** An Ollama process that the node starts and supervises as the backend `local`. */
export interface InferenceModelServerArgs {
  /** Starts `ollama serve` with the node. If false, the model servers must already be running. Impact: if disabled, locks out clients of its models, unless you run the model server yourself. Default: false. Apply mode: rolling. */
  managed?: Input<boolean>;
  /** Path of the Ollama executable. Defaults to QUORUMKIT_OLLAMA, then to `ollama` on the PATH. Apply mode: rolling. */
  binary?: Input<string>;
  /** Port of the managed Ollama, which listens only on 127.0.0.1. Default: 11434. Range: 1 to 65535. Apply mode: rolling. */
  port?: Input<number>;
  /** How long the managed Ollama may take to respond after it starts. Default: "60s". Range: 1s to 10m. Apply mode: hot. */
  startTimeout?: Input<string>;
  /** Additional environment variables for Ollama, for example CUDA_VISIBLE_DEVICES. They override the defaults OLLAMA_NUM_PARALLEL=2 and OLLAMA_NO_CLOUD=1. Impact: if changed in OLLAMA_MODELS, hides the models in the old directory. Default: {}. Apply mode: rolling. */
  environment?: Input<Record<string, Input<string>>>;
}

/** Session affinity: routes related requests to the same model server. */
export interface InferenceAffinityArgs {
  /** Routes follow-up requests of a conversation to the server that has its prompt prefix cached. Default: true. Apply mode: hot. */
  prefix?: Input<boolean>;
  /** How long the node remembers which server last handled a conversation. Default: "10m". Range: 10s to 24h. Apply mode: hot. */
  prefixLifetime?: Input<string>;
  /** How many more requests than the least loaded server a server may have and still be chosen for affinity. Default: 2. Range: 0 to 1000. Unit: requests. Apply mode: hot. */
  slack?: Input<number>;
}

/** Latency-aware routing: uses the time to first token to choose among equally loaded servers. */
export interface InferenceLatencyArgs {
  /** Prefers model servers with a lower time to first token. Default: true. Apply mode: hot. */
  enabled?: Input<boolean>;
  /** Half-life of a latency observation in the moving average. Default: "30s". Range: 1s to 1h. Apply mode: hot. */
  halfLife?: Input<string>;
}

/** The queue of requests that are waiting for a model server. */
export interface InferenceQueueArgs {
  /** Maximum number of queued requests per node. Further requests get status 503 with Retry-After. Default: 256. Range: 0 to 100000. Unit: requests. Apply mode: hot. */
  maxLength?: Input<number>;
  /** How long a request may wait in the queue before it gets status 503 with Retry-After. Default: "30s". Range: 100ms to 10m. Apply mode: hot. */
  timeout?: Input<string>;
}

/** Budget for retrying requests on a different server before the response has started. */
export interface InferenceRetriesArgs {
  /** Maximum ratio of retries to requests, so that retries do not amplify an outage. Default: 0.2. Range: 0.0 to 1.0. Apply mode: hot. */
  budgetRatio?: Input<number>;
  /** Retry rate that is always allowed, regardless of budget_ratio. Default: 10. Range: 0 to 1000. Unit: retries per second. Apply mode: hot. */
  budgetMinimum?: Input<number>;
}

/** Stops requests to a failing model server. It is enabled by fault_tolerance.circuit_breaker_enabled. */
export interface InferenceBreakerArgs {
  /** Consecutive failures of a model on a server after which it gets only single trial requests there. An unreachable server is skipped immediately. Default: 3. Range: 1 to 100. Unit: failures. Apply mode: hot. */
  failures?: Input<number>;
  /** How long the circuit breaker stays open before the first probe. Default: "5s". Range: 100ms to 10m. Apply mode: hot. */
  openFor?: Input<string>;
  /** How long a server with requests in flight may send no data before other servers are preferred. It is extended if the server's responses have taken longer. Default: "30s". Range: 1s to 1h. Apply mode: hot. */
  silence?: Input<string>;
  /** Period over which a recovered server ramps up to its full share of requests. Default: "30s". Range: 0s to 10m. Apply mode: hot. */
  slowStart?: Input<string>;
}

/** Sends a second, hedged request if an embedding request is slow. */
export interface InferenceHedgingArgs {
  /** Enables hedged embedding requests. The first response is used. Default: false. Apply mode: hot. */
  enabled?: Input<boolean>;
  /** How long to wait for a response before the hedged request is sent. Default: "500ms". Range: 1ms to 1m. Apply mode: hot. */
  delay?: Input<string>;
}

/** Limits for a single inference request. */
export interface InferenceLimitsArgs {
  /** Maximum size of a request body, including the prompt, images and history. Impact: if lowered, locks out clients that send larger requests. Default: "32Mi". Range: 1Ki to 1Gi. Apply mode: hot. */
  maxBody?: Input<string>;
  /** Maximum size of a request's text, excluding images. Impact: if lowered, locks out clients that send larger requests. Default: "1Mi". Range: 1Ki to 1Gi. Apply mode: hot. */
  maxPrompt?: Input<string>;
  /** Maximum number of output tokens of a request. A request for more is rejected, and one that names no limit gets this one. If unset, there is no limit. Impact: if lowered, locks out clients that request more tokens. Range: 1 to 10000000. Unit: tokens. Apply mode: hot. */
  maxOutputTokens?: Input<number>;
}

/** Controls model management and the registries that it may use. */
export interface InferencePullsArgs {
  /** Allows clients to pull, push, create, copy and delete models. Impact: if disabled, locks out clients that manage models. Default: true. Apply mode: hot. */
  enabled?: Input<boolean>;
  /** Registries that models may be pulled from, pushed to and created from. Impact: if reduced, locks out clients that use those registries. Default: ["registry.ollama.ai"]. Apply mode: hot. */
  registries?: Input<Input<string>[]>;
  /** Allows clients to send `insecure`, with which Ollama uses plain HTTP to reach the registry. Impact: if disabled, locks out clients that use a registry without TLS; if enabled, weakens TLS. Default: false. Apply mode: hot. */
  insecure?: Input<boolean>;
  /** Models that nodes may pull to create missing copies, with `*` as a wildcard. A pull sends the model's name to its registry, so by default nodes pull only models that a client has pulled through the gateway. Apply mode: hot. */
  automatic?: Input<Input<string>[]>;
}

/** The workload of system grape: collections, documents and search. */
export interface VectorsArgs {
  /** Dimension of a new collection that specifies none and has no embedding model. Existing collections keep theirs. Impact: if changed, locks out clients that create collections with the default dimension. Default: 1536. Range: 1 to 65535. Unit: dimensions. Apply mode: hot. */
  dimension?: Input<number>;
  /** Distance metric of a new collection that specifies none. Existing collections keep theirs. Default: "cosine". Apply mode: hot. */
  distance?: Input<"cosine" | "dot" | "l2">;
  /** Maximum number of documents in all collections together. Further documents get 507. Impact: if lowered, locks out writers once the limit is reached. Default: 10000000. Range: 1 to 1000000000. Unit: documents. Apply mode: hot. */
  maxDocuments?: Input<number>;
  /** Maximum number of collections. For many tenants, use one collection and API keys with a filter. Impact: if lowered, locks out clients that create collections beyond the limit. Default: 1000. Range: 1 to 10000. Unit: collections. Apply mode: hot. */
  maxCollections?: Input<number>;
  /** Compresses content of 1 KiB or more with zstd. A change applies to later writes. Default: true. Apply mode: hot. */
  compression?: Input<boolean>;
  /** Replicas of each shard in Weaviate, each on a different member. The default is 3, or the number of members if that is less. Writes need a majority of the replicas, so 2 tolerates no failure. After a change, replicas are added or removed in the background. Impact: if lowered, deletes replicas of each shard; if lowered, weakens redundancy. Range: 1 to 7. Unit: copies. Apply mode: hot. */
  replicationFactor?: Input<number>;
  /** Default consistency of reads and searches. `quorum` and `all` see every acknowledged write, with the exceptions in docs/grape.md. `one` uses the node's own data, which may be stale, and works without a quorum. Impact: if set to `one`, weakens the consistency of reads. Default: "quorum". Apply mode: hot. */
  readConsistency?: Input<"one" | "quorum" | "all">;
  cache?: Input<VectorsCacheArgs>;
  writes?: Input<VectorsWritesArgs>;
  shards?: Input<VectorsShardsArgs>;
  index?: Input<VectorsIndexArgs>;
  search?: Input<VectorsSearchArgs>;
  embedding?: Input<VectorsEmbeddingArgs>;
  weaviate?: Input<VectorsWeaviateArgs>;
}

/** The caches of one node. Together they must fit into `size`. */
export interface VectorsCacheArgs {
  /** Upper limit for all caches together. It reserves no memory. Default: "2048Mi". Range: 1Mi to 1Ti. Apply mode: hot. */
  size?: Input<string>;
  /** @deprecated Retired, and has no effect: the HNSW graph keeps all of its vectors in memory. Replacement: vectors.index.quantization: binary, or vectors.index.type: flat. */
  vectors?: Input<string>;
  /** Memory for cached documents, metadata and keyword postings. The default is 32Mi, but at most a quarter of `size` and what the other cache leaves of it. Range: 1Mi to 1Ti. Apply mode: hot. */
  metadata?: Input<string>;
  /** Memory for cached search results. The default is 32Mi, but at most a quarter of `size` and what the other cache leaves of it. Range: 1Mi to 1Ti. Apply mode: hot. */
  queries?: Input<string>;
  /** Caches search results. A write invalidates the cached results of its collection. Results from Weaviate are not cached, because a replica can catch up without a write. Default: true. Apply mode: hot. */
  queryResults?: Input<boolean>;
  /** How long a cached search result is served. Default: "10m". Range: 1s to 24h. Apply mode: hot. */
  queryTtl?: Input<string>;
}

/** Limits for ingesting documents. */
export interface VectorsWritesArgs {
  /** Maximum number of documents in one request of the native API. An upsert of the Qdrant API can have 100,000. Impact: if lowered, locks out clients that send larger batches. Default: 2000. Range: 1 to 100000. Unit: documents. Apply mode: hot. */
  maxBatchSize?: Input<number>;
  /** Maximum body size of a request that writes documents. It replaces `api.body_limit` and `load_balancer.max_body_size` for these requests. Impact: if lowered, locks out clients that send larger requests. Default: "100Mi". Range: 1Mi to 256Mi. Apply mode: rolling. */
  maxBody?: Input<string>;
  /** Maximum number of documents in one transaction. The store limits a transaction to 100 documents, so only lower values have an effect. Default: 5000. Range: 1 to 100000. Unit: documents. Apply mode: hot. */
  batchSize?: Input<number>;
  /** Total body size of the write requests that a node processes at once. Further requests wait. The node uses at most an eighth of its memory limit for them. Default: "512Mi". Range: 1Mi to 64Gi. Apply mode: hot. */
  bufferSize?: Input<string>;
  /** Batch requests that a node processes at once. Further batches wait. Default: 16. Range: 1 to 1024. Unit: batches. Apply mode: hot. */
  maxConcurrent?: Input<number>;
}

/** How Weaviate splits collections between members. A single node has one shard per collection. */
export interface VectorsShardsArgs {
  /** Shards of a new collection. Existing collections keep theirs. Every search queries all shards. If there will be more members than replicas, set it to the number of members, so that a collection spreads over all of them. Default: 1. Range: 1 to 1024. Unit: shards. Apply mode: hot. */
  count?: Input<number>;
  /** @deprecated Retired, and has no effect: shards are never split, and only the memory and disk limits apply. Replacement: vectors.shards.count. */
  sizeLimit?: Input<string>;
  /** @deprecated Retired, and has no effect: Weaviate moves shards uncompressed, and backups are always compressed. */
  compression?: Input<boolean>;
}

/** The index of the vectors. If `type`, `quantization`, `hnsw.m` or `hnsw.ef_construction` changes, all collections are rebuilt in the background, one at a time. On Weaviate, the old and the new graph must fit into memory together. */
export interface VectorsIndexArgs {
  /** The kind of index. `hnsw` searches a graph in memory, and is fast and approximate. `flat` reads every vector from disk, and is exact. Default: "hnsw". Apply mode: hot. */
  type?: Input<"hnsw" | "flat">;
  /** Shrinks the vectors in memory. `bfloat16` halves them with nearly the same recall, but not on Weaviate. `binary` keeps one bit per dimension, and suits 1,000 dimensions or more. Both rescore the results with the full vectors. `product` acts like `none`. Default: "none". Apply mode: hot. */
  quantization?: Input<"none" | "bfloat16" | "binary" | "product">;
  /** @deprecated Retired, and has no effect: usearch has no product quantization, and Weaviate blocks writes while it trains one. Replacement: vectors.index.quantization: binary. */
  pqSegments?: Input<number>;
  /** Deleted and replaced vectors after which a collection's graph is rebuilt in the background. Weaviate cleans up continuously instead. Default: 100000. Range: 1000 to 1000000000. Unit: vectors. Apply mode: hot. */
  rebuildThreshold?: Input<number>;
  /** Threads that build a graph. The default is the number of cores, and at most 8. Weaviate uses all cores. Range: 1 to 256. Unit: threads. Apply mode: hot. */
  constructionThreads?: Input<number>;
  hnsw?: Input<VectorsIndexHnswArgs>;
}

/** The graph for approximate search. More links and more candidates raise both recall and cost. */
export interface VectorsIndexHnswArgs {
  /** Links per vector and graph level. Default: 32. Range: 4 to 128. Unit: links. Apply mode: hot. */
  m?: Input<number>;
  /** Candidates considered when a vector is added. Default: 400. Range: 8 to 4096. Unit: candidates. Apply mode: hot. */
  efConstruction?: Input<number>;
  /** Candidates considered in a search. A request can override it with `ef`; on Weaviate, it can only raise it. Default: 128. Range: 1 to 4096. Unit: candidates. Apply mode: hot. */
  efSearch?: Input<number>;
}

/** Limits for searches. */
export interface VectorsSearchArgs {
  /** Maximum threads for concurrent graph searches. The default is the number of cores minus one, and at most 8. Weaviate uses all cores. Range: 1 to 256. Unit: threads. Apply mode: hot. */
  threads?: Input<number>;
  /** Timeout of a search. `api.request_timeout` applies too. Impact: if lowered, locks out clients whose requests take longer. Default: "10s". Range: 10ms to 10m. Apply mode: hot. */
  timeout?: Input<string>;
  /** Maximum of `offset` plus `top_k` in a search. Impact: if lowered, locks out clients that request more results. Default: 10000. Range: 1 to 10000. Unit: documents. Apply mode: hot. */
  maxResults?: Input<number>;
}

/** An OpenAI-compatible endpoint that embeds documents and queries that have no vector. It receives their text. */
export interface VectorsEmbeddingArgs {
  /** Base URL of the embedding endpoint, without `/embeddings`. If unset, text is searched by keyword only. Impact: if removed, locks out clients that send text without a vector; if changed, makes the existing collections unusable by text unless the endpoint has the same model (a warning). Apply mode: hot. */
  url?: Input<string>;
  /** Embedding model. A collection keeps the model that it was created with, and rejects text without a vector while this option names a different one. Impact: if changed or removed, locks out clients that search or write the existing collections by text. Apply mode: hot. */
  model?: Input<string>;
  /** API key that is sent to the embedding endpoint as a bearer token. Impact: if removed, locks out clients that send text without a vector. Apply mode: hot. Secret. */
  apiKey?: Input<string>;
  /** The CA certificate (PEM) of an https endpoint with a private CA. Impact: if removed, locks out clients that send text without a vector. Apply mode: hot. */
  caCertificate?: Input<string>;
  /** Maximum number of texts in one request to the endpoint. Default: 32. Range: 1 to 2048. Unit: documents. Apply mode: hot. */
  batchSize?: Input<number>;
  /** Timeout of one request to the embedding endpoint. A request that gets 429 or 5xx is retried up to four times. Impact: if lowered, locks out clients whose requests take longer. Default: "1m". Range: 100ms to 10m. Apply mode: hot. */
  timeout?: Input<string>;
}

/** The engine that stores and indexes the documents of a cluster. Each member runs it as a child process. */
export interface VectorsWeaviateArgs {
  /** Uses Weaviate if the members run their own etcd and the cluster is not stretched across regions. Otherwise all documents stay in etcd, and every node indexes them with usearch. Impact: if changed, hides the documents in the old engine. Default: true. Apply mode: migrate. */
  enabled?: Input<boolean>;
  /** Path of the Weaviate executable. Defaults to QUORUMKIT_WEAVIATE, then to `weaviate` on the PATH. The node image contains it, and `pulumi up` provides it for local processes. Apply mode: rolling. */
  binary?: Input<string>;
  /** The first of Weaviate's four consecutive ports: HTTP, gRPC, gossip and replication. Default: 8380. Range: 1 to 65532. Apply mode: rolling. */
  port?: Input<number>;
  /** The first of two consecutive ports for Weaviate's Raft. All members must use the same ports. Default: 8300. Range: 1 to 65534. Apply mode: restart. */
  raftPort?: Input<number>;
  /** How long Weaviate may take to accept connections after it starts. Loading the shards afterwards has no time limit. Default: "5m". Range: 1s to 1h. Apply mode: rolling. */
  startTimeout?: Input<string>;
  /** How long etcd keeps its copy of a written document. Weaviate does not fsync writes, so a value below the 35 seconds in which Linux flushes them risks data loss in a power failure. Impact: if lowered, weakens durability in a power failure. Default: "1m". Range: 1s to 10m. Apply mode: hot. */
  offloadAfter?: Input<string>;
}

/** The workload of system maif: an artifact store and OCI registry. */
export interface ArtifactsArgs {
  /** Accepted only for compatibility with MAIF. The actual role follows from `node.role`: every member accepts writes and stores copies, and a gateway is a cache node. Used only for validation. Apply mode: rolling. */
  role?: Input<"primary" | "secondary" | "cache">;
  /** Copies of each block on the backend `filesystem`, each on a different member. Default: 3, or the number of members if that is lower. Impact: if lowered, deletes copies of each block; if lowered, weakens redundancy. Range: 1 to 20. Unit: copies. Apply mode: hot. */
  replicationFactor?: Input<number>;
  /** Copies that must be on disk before a write is acknowledged; `quorum` is a majority of them. Impact: if changed towards `one`, weakens the durability of acknowledged pushes. Default: "quorum". Apply mode: hot. */
  consistencyLevel?: Input<"one" | "quorum" | "all">;
  /** Maximum size of the blocks of new blobs. A block is the unit of verification, repair and caching. Default: "4Mi". Range: 64Ki to 64Mi. Apply mode: hot. */
  blockSize?: Input<string>;
  /** Maximum size of one file or layer. Impact: if lowered, locks out clients that push larger files. Default: "10Gi". Range: 1Mi to 5Ti. Apply mode: hot. */
  maxArtifactSize?: Input<string>;
  /** Disk space for cached blocks on each gateway, and with the backend `s3` on each member too. The least recently used blocks are evicted first. Default: "10Gi". Range: 1Mi to 100Ti. Apply mode: hot. */
  cacheSize?: Input<string>;
  /** Repositories that clients may read without a credential if authentication is enabled. Impact: if reduced, locks out clients without a credential; if extended, weakens authentication. Default: []. Apply mode: hot. */
  publicRepositories?: Input<Input<string>[]>;
  /** Tags that cannot be moved or deleted, and that never expire. Impact: if reduced by tags that a retention rule matches, deletes those that `retention.tags` does not keep; if reduced, weakens their protection against overwriting. Apply mode: hot. */
  immutableTags?: Input<Input<ArtifactsImmutableTagsItemArgs>[]>;
  /** Storage quotas. A push must fit into every quota that matches its repository. Impact: if a quota is added, lowered or shared by more repositories, locks out pushes beyond the quota. Apply mode: hot. */
  quotas?: Input<Input<ArtifactsQuotasItemArgs>[]>;
  /** The registries that this one is a pull-through cache for. Impact: if an entry whose prefix a retention rule can match is removed, deletes the cached images that those rules do not keep; if an entry with `unprefixed_repositories` is added, hides the local repositories with those names; if an entry whose prefix a key, a rule, a quota or `public_repositories` already names is added, locks out clients that push to them, because they become a cache; if an entry with any other prefix is added, turns any local repository with that prefix into a cache that rejects pushes (a warning); if an entry is removed, locks out the affected clients. Apply mode: hot. */
  upstreams?: Input<Input<ArtifactsUpstreamsItemArgs>[]>;
  /** The Ollama servers that may pull private models. It needs `external_url`. Impact: if an entry is removed, locks out the affected servers. Apply mode: hot. */
  ollamaKeys?: Input<Input<ArtifactsOllamaKeysItemArgs>[]>;
  /** The URL at which registry clients reach the cluster, without a path. Token authentication sends them there. Default: the address of each request, if the node can determine it. Impact: if changed, locks out clients that cannot reach the new URL. Apply mode: hot. */
  externalUrl?: Input<string>;
  storage?: Input<ArtifactsStorageArgs>;
  retention?: Input<ArtifactsRetentionArgs>;
  garbageCollection?: Input<ArtifactsGarbageCollectionArgs>;
  placement?: Input<ArtifactsPlacementArgs>;
  failureDetection?: Input<ArtifactsFailureDetectionArgs>;
  repair?: Input<ArtifactsRepairArgs>;
}

/** Tags that cannot be moved or deleted, and that never expire. */
export interface ArtifactsImmutableTagsItemArgs {
  /** The repositories that the rule applies to: names, or prefixes followed by `*`. Apply mode: hot. */
  repositories: Input<Input<string>[]>;
  /** The tags that the rule applies to. `*` matches any characters. Apply mode: hot. */
  tags: Input<Input<string>[]>;
  /** Tags that the rule does not apply to, although they match `tags`. Apply mode: hot. */
  except?: Input<Input<string>[]>;
}

/** A limit that a group of repositories shares. */
export interface ArtifactsQuotasItemArgs {
  /** The repositories that share the quota: names, or prefixes followed by `*`. Apply mode: hot. */
  repositories: Input<Input<string>[]>;
  /** Maximum size of their distinct blobs and incomplete uploads. Pushes beyond it are rejected. Range: 1Mi to 1000Ti. Apply mode: hot. */
  maxSize: Input<string>;
}

/** A registry whose content is fetched on the first pull, and cached. */
export interface ArtifactsUpstreamsItemArgs {
  /** The registry as image names spell it. Its content is cached under this prefix, with `-` in place of `:`. Apply mode: hot. */
  registry: Input<string>;
  /** Its URL, without `/v2`. Default: the registry over HTTPS; for docker.io, registry-1.docker.io. Impact: if changed, hides the cached tags that the new URL does not have. Apply mode: hot. */
  url?: Input<string>;
  /** User name for the registry. Impact: if removed, locks out clients of its private images. Apply mode: hot. */
  username?: Input<string>;
  /** Password or access token for the registry. Every client that may pull from the cache benefits from it. Impact: if removed, locks out clients of its private images. Apply mode: hot. Secret. */
  password?: Input<string>;
  /** The region of a private Amazon ECR registry. Nodes then get and renew its password with their AWS role, in place of `username` and `password`. Impact: if changed or removed, locks out clients of its private images. Apply mode: hot. */
  ecrRegion?: Input<string>;
  /** URL of the ECR API, for example a VPC or FIPS endpoint. Default: that of `ecr_region`. Apply mode: hot. */
  ecrEndpoint?: Input<string>;
  /** The HTTP proxy for all requests to this registry, its token service and their redirect targets. Impact: if removed, locks out clients of the images that are not cached yet. Apply mode: hot. */
  proxyUrl?: Input<string>;
  /** User name for the proxy. Impact: if removed, locks out clients of the images that are not cached yet. Apply mode: hot. */
  proxyUsername?: Input<string>;
  /** Password for the proxy. Impact: if removed, locks out clients of the images that are not cached yet. Apply mode: hot. Secret. */
  proxyPassword?: Input<string>;
  /** CA certificates in PEM format to trust for this registry and its proxy, in addition to the public ones. Impact: if removed, locks out clients of the images that are not cached yet. Apply mode: hot. */
  caCertificate?: Input<string>;
  /** The registry's repositories that may be fetched. Default: all. Impact: if narrowed, locks out clients of its other repositories. Apply mode: hot. */
  repositories?: Input<Input<string>[]>;
  /** Names that stand for this registry's repositories without the prefix, as Docker's `registry-mirrors` needs. In the registry API, they hide local repositories. Impact: if extended, hides the local repositories with those names; if reduced, locks out clients that pull those names. Apply mode: hot. */
  unprefixedRepositories?: Input<Input<string>[]>;
  /** How long a node serves a cached tag before it asks the registry again. Default: "1m". Range: 0s to 30d. Apply mode: hot. */
  tagTtl?: Input<string>;
  /** Keeps serving a cached tag after the registry has deleted it, until `keep_pulled_within` evicts it. Impact: if disabled, deletes the cached tags that the registry has deleted. Default: false. Apply mode: hot. */
  keepDeletedTags?: Input<boolean>;
  /** Cached content is evicted if it has not been pulled within this time. Impact: if lowered, deletes cached images sooner. Default: "30d". Range: 1s to 36500d. Apply mode: hot. */
  keepPulledWithin?: Input<string>;
}

/** An Ollama server that may pull private models. Ollama cannot send a password. */
export interface ArtifactsOllamaKeysItemArgs {
  /** The content of the server's `~/.ollama/id_ed25519.pub`. Apply mode: hot. */
  publicKey: Input<string>;
  /** The repositories that it may pull: names, or prefixes followed by `*`. Impact: if reduced, locks out its server from those repositories. Apply mode: hot. */
  repositories: Input<Input<string>[]>;
}

/** Where the blocks of artifacts are stored. */
export interface ArtifactsStorageArgs {
  /** Stores blocks on the disks of the members (`filesystem`), or in a bucket that all nodes share (`s3`). Impact: if changed, hides the artifacts in the old storage. Default: "filesystem". Apply mode: migrate. */
  backend?: Input<"filesystem" | "s3">;
  /** Directory of the blocks and the cache. Default: `artifacts` in the node's data directory. Impact: if changed, hides the artifacts in the old storage. Apply mode: migrate. */
  directory?: Input<string>;
  s3?: Input<ArtifactsStorageS3Args>;
  /** Starts or restores the cluster although content is missing from its storage. Set it to the value that the refusal names, which applies only to that loss. Impact: if set or changed, deletes the record of the missing content, which is then lost. Apply mode: hot. */
  acceptDataLoss?: Input<string>;
}

/** Any S3-compatible bucket. Each cluster needs its own bucket or prefix. */
export interface ArtifactsStorageS3Args {
  /** Name of the bucket that stores the artifacts. Impact: if changed, hides the artifacts in the old storage. Apply mode: migrate. */
  bucket?: Input<string>;
  /** Region of the bucket. Default: "us-east-1". Apply mode: rolling. */
  region?: Input<string>;
  /** URL of an S3-compatible service. Default: the AWS endpoint of the region. Impact: if changed, hides the artifacts in the old service, unless both URLs lead to the same one. Apply mode: rolling. */
  endpoint?: Input<string>;
  /** Prefix of all object keys. Impact: if changed, hides the artifacts in the old storage. Default: "". Apply mode: migrate. */
  prefix?: Input<string>;
  /** Puts the bucket name in the path instead of the host name. Most services other than AWS need this. Default: false. Apply mode: rolling. */
  pathStyle?: Input<boolean>;
  /** Sends CRC32 checksums, which some services require and others reject. Default: only to AWS. Every request is also signed with the SHA-256 of its body. Apply mode: rolling. */
  checksums?: Input<boolean>;
  /** Access key ID for the bucket. If unset, the AWS SDK's default credential chain is used. Impact: if removed, locks out all clients, unless the default credential chain has access to the bucket. Apply mode: rolling. Secret. */
  accessKeyId?: Input<string>;
  /** Secret access key that belongs to access_key_id. Apply mode: rolling. Secret. */
  secretAccessKey?: Input<string>;
}

/** Which tags and untagged versions expire. `keep_versions` and `max_age` are the default for repositories without a policy of their own, and a version expires if it exceeds either. By default, nothing expires. */
export interface ArtifactsRetentionArgs {
  /** Number of newest versions to keep in each repository. Impact: if lowered, deletes older untagged versions. Range: 1 to 1000000. Unit: versions. Apply mode: hot. */
  keepVersions?: Input<number>;
  /** Age at which an untagged version is deleted. It counts from the latest of its push, the loss of its last tag and its last pull. Impact: if lowered, deletes older untagged versions; if removed while `keep_versions` or `tags` is set, deletes the untagged images that it kept from `keep_versions` or `tags`. Range: 1s to 36500d. Apply mode: hot. */
  maxAge?: Input<string>;
  /** Rules by which tags expire. A version is deleted when its last tag expires. Impact: if a rule matches more tags or keeps fewer, deletes tags and their versions. Apply mode: hot. */
  tags?: Input<Input<ArtifactsRetentionTagsItemArgs>[]>;
}

/** A tag that matches a rule expires, unless a `keep_` option of any matching rule keeps it. */
export interface ArtifactsRetentionTagsItemArgs {
  /** The repositories that the rule applies to: names, or prefixes followed by `*`. Apply mode: hot. */
  repositories: Input<Input<string>[]>;
  /** The tags that the rule applies to. `*` matches any characters. Apply mode: hot. */
  tags: Input<Input<string>[]>;
  /** Tags that the rule does not apply to, although they match `tags`. Apply mode: hot. */
  except?: Input<Input<string>[]>;
  /** Keeps this number of the most recently pushed matching tags in each repository. Range: 1 to 1000000. Unit: tags. Apply mode: hot. */
  keepLast?: Input<number>;
  /** Keeps the tags that were pushed or moved within this time. Range: 1s to 36500d. Apply mode: hot. */
  keepPushedWithin?: Input<string>;
  /** Keeps the tags whose manifest was pulled or pushed within this time. Range: 1s to 36500d. Apply mode: hot. */
  keepPulledWithin?: Input<string>;
}

/** Applies retention and deletes unreferenced blobs, while serving. */
export interface ArtifactsGarbageCollectionArgs {
  /** Enables garbage collection. Without it, nothing expires and no space is freed. Impact: if enabled, deletes expired versions and unreferenced blobs. Default: true. Apply mode: hot. */
  enabled?: Input<boolean>;
  /** Time between two garbage collection runs. Default: "10m". Range: 1s to 7d. Apply mode: hot. */
  interval?: Input<string>;
  /** How long an unreferenced blob stays available after it was uploaded, mounted or checked with HEAD, or after its manifest was pulled. It must exceed the slowest push. Impact: if lowered, deletes unreferenced blobs sooner. Default: "12h". Range: 1s to 30d. Apply mode: hot. */
  gracePeriod?: Input<string>;
  /** How long a deleted image or tag can be brought back. Its content stays in the storage for that long, but does not count towards a quota. Default: grace_period. Impact: if lowered, deletes deleted images and tags sooner, and permanently. Range: 1s to 365d. Apply mode: hot. */
  undeleteWindow?: Input<string>;
  /** How long an upload may receive no data before it is discarded. Impact: if lowered, deletes paused uploads sooner. Default: "24h". Range: 1s to 30d. Apply mode: hot. */
  uploadTtl?: Input<string>;
}

/** Which regions may store which repositories. It applies to clusters with `regions`. */
export interface ArtifactsPlacementArgs {
  /** Repositories of the class `sensitive`. A change applies to blobs that are pushed afterwards. Impact: if extended while `multi_region` is set, locks out clients in the excluded regions; if reduced, weakens data residency. Default: []. Apply mode: hot. */
  sensitiveRepositories?: Input<Input<string>[]>;
  /** Repositories of the class `compliance`, which takes precedence over `sensitive`. Impact: if extended while `multi_region` is set, locks out clients in the excluded regions; if reduced, weakens data residency. Default: []. Apply mode: hot. */
  complianceRepositories?: Input<Input<string>[]>;
  /** The regions that may store `sensitive_repositories`. A change does not move or delete existing copies. Impact: if restricted while `multi_region` is set, locks out clients in the excluded regions; if changed from a restriction, weakens data residency. Default: "anywhere". Apply mode: hot. */
  sensitiveData?: Input<"anywhere" | "on_premises" | "cloud" | "nearest_cluster" | "specific_region">;
  /** The regions that may store all other repositories. A change does not move or delete existing copies. Impact: if restricted while `multi_region` is set, locks out clients in the excluded regions; if changed from a restriction, weakens data residency. Default: "anywhere". Apply mode: hot. */
  publicData?: Input<"anywhere" | "on_premises" | "cloud" | "nearest_cluster" | "specific_region">;
  /** The regions whose nodes may cache blocks on disk. Impact: if restricted while `multi_region` is set, locks out clients in the excluded regions; if changed from a restriction, weakens data residency. Default: "anywhere". Apply mode: hot. */
  cachedData?: Input<"anywhere" | "on_premises" | "cloud" | "nearest_cluster" | "specific_region">;
  /** The regions that may store `compliance_repositories`. A change does not move or delete existing copies. Impact: if restricted while `multi_region` is set, locks out clients in the excluded regions; if changed from a restriction, weakens data residency. Default: "anywhere". Apply mode: hot. */
  complianceData?: Input<"anywhere" | "on_premises" | "cloud" | "nearest_cluster" | "specific_region">;
  /** The regions, by their names in regions.list, that `specific_region` stands for. Impact: if reduced, locks out clients in those regions; if extended, weakens data residency. Default: []. Apply mode: hot. */
  specificRegions?: Input<Input<string>[]>;
  /** The regions that `on_premises` stands for; `cloud` stands for the others. Default: those in regions.list with the provider `on_premises`. Impact: if changed while `multi_region` is set, locks out clients in the excluded regions; if changed while `multi_region` is set, weakens data residency. Apply mode: hot. */
  onPremisesRegions?: Input<Input<string>[]>;
}

/** When an unreachable member counts as lost, so that other members replace its copies. */
export interface ArtifactsFailureDetectionArgs {
  /** How often each node checks which members are reachable. Default: "10s". Range: 100ms to 10m. Apply mode: hot. */
  interval?: Input<string>;
  /** Consecutive failed checks after which a member counts as lost. Default: 3. Range: 1 to 100. Unit: intervals. Apply mode: hot. */
  threshold?: Input<number>;
}

/** Each member scrubs its blocks, and replaces missing or corrupted ones with copies from other members. */
export interface ArtifactsRepairArgs {
  /** Enables periodic scrubs. Regardless of it, every read verifies its blocks, and members fetch the blocks that they lack. Impact: if disabled, weakens the detection of corrupted blocks. Default: true. Apply mode: hot. */
  enabled?: Input<boolean>;
  /** How often each member reads and verifies all of its blocks. Impact: if raised, weakens the detection of corrupted blocks. Default: "24h". Range: 1m to 30d. Apply mode: hot. */
  interval?: Input<string>;
}

/** The Ollama servers that the target deploys with the nodes of system ollamamax. */
export interface ModelServersArgs {
  /** Whether the target deploys model servers. `beside` deploys one with each member. `external` uses the existing servers in inference.backends. `auto` means `beside` on hosts, Compose and Kubernetes, and `external` on other targets. Impact: if changed, hides the models of the old servers. Default: "auto". Apply mode: migrate. Must not be an Output on: compose. */
  placement?: Input<"auto" | "beside" | "external">;
  /** Container image of the model server, if it runs as a container. Default: "ollama/ollama:0.24.0". Apply mode: rolling. */
  image?: Input<string>;
  requests?: Input<ModelServersRequestsArgs>;
  limits?: Input<ModelServersLimitsArgs>;
  gpus?: Input<ModelServersGpusArgs>;
  /** Keeps the model volumes when the stack is destroyed. Except on Compose, it must equal the target's keep_data. Impact: if disabled, weakens the protection against deletion. Default: true. Apply mode: hot. Must not be an Output on: compose. */
  keepModels?: Input<boolean>;
}

/** Resources that are reserved for each model server. */
export interface ModelServersRequestsArgs {
  /** CPU request of each model server, on Kubernetes and in a Swarm stack file. Default: "1". Unit: cores. Apply mode: rolling. */
  cpu?: Input<string | number>;
  /** Memory request of each model server, on Kubernetes and in a Swarm stack file. Default: "2Gi". Range: 64Mi to 64Ti. Apply mode: rolling. */
  memory?: Input<string>;
  /** Size of each model server's volume for models. Volumes can be expanded in place, but cannot shrink. Only on target kubernetes. Default: "50Gi". Range: 100Mi to 1000Ti. Apply mode: hot. */
  storage?: Input<string>;
}

/** Resource limits of each model server that runs in a container. */
export interface ModelServersLimitsArgs {
  /** CPU limit of each model server that runs in a container. Default: "8". Unit: cores. Apply mode: rolling. */
  cpu?: Input<string | number>;
  /** Memory limit of each model server that runs in a container. A model server that exceeds it is OOM-killed. Default: "16Gi". Range: 64Mi to 64Ti. Apply mode: rolling. */
  memory?: Input<string>;
}

/** GPU allocation of each model server. */
export interface ModelServersGpusArgs {
  /** Number of GPUs for each model server. With 0, models run on the CPU. On the target hosts, any other number gives it all GPUs of its host. Default: 0. Range: 0 to 64. Unit: GPUs. Apply mode: rolling. */
  count?: Input<number>;
  /** Name of the Kubernetes extended resource that represents a GPU. Only on target kubernetes. Default: "nvidia.com/gpu". Apply mode: rolling. */
  resource?: Input<string>;
  /** Device driver for Docker's GPU request. Only on target compose. Default: "nvidia". Apply mode: rolling. */
  driver?: Input<string>;
  /** Specific GPUs of the Docker host, by index or UUID. Use it instead of count. Default: []. Apply mode: rolling. */
  deviceIds?: Input<Input<string>[]>;
  /** RuntimeClass of the pods, if the GPUs require one. Only on target kubernetes. Apply mode: rolling. */
  runtimeClass?: Input<string>;
}

/** Scales the number of gateways with the load. Members are not autoscaled: they change only with the spec, one at a time. Only on target kubernetes. */
export interface AutoscalingArgs {
  /** Scales the gateways with a HorizontalPodAutoscaler (HPA). Only on target kubernetes. Default: false. Apply mode: hot. */
  enabled?: Input<boolean>;
  /** Minimum number of gateways. Only on target kubernetes. Default: 3. Range: 0 to 100. Unit: nodes. Apply mode: hot. */
  minGateways?: Input<number>;
  /** Maximum number of gateways. Only on target kubernetes. Default: 10. Range: 1 to 100. Unit: nodes. Apply mode: hot. */
  maxGateways?: Input<number>;
  /** Target CPU utilization of the gateways, relative to their CPU request. Only on target kubernetes. Default: 70. Range: 1 to 100. Unit: percent. Apply mode: hot. */
  targetCpuUtilization?: Input<number>;
  /** Target memory utilization of the gateways, relative to their memory request. Only on target kubernetes. Default: 80. Range: 1 to 100. Unit: percent. Apply mode: hot. */
  targetMemoryUtilization?: Input<number>;
  scaleUp?: Input<AutoscalingScaleUpArgs>;
  scaleDown?: Input<AutoscalingScaleDownArgs>;
  /** Metrics and behavior of the HPA, in addition to the utilization targets, scale_up and scale_down. Only on target kubernetes. Default: []. Apply mode: hot. */
  policies?: Input<Input<AutoscalingPoliciesItemArgs>[]>;
  vertical?: Input<AutoscalingVerticalArgs>;
}

/** Limits how fast the autoscaler adds or removes gateways. */
export interface AutoscalingScaleUpArgs {
  /** Stabilization window: how long the load must call for a scaling step before the autoscaler takes it. Only on target kubernetes. Default: "5m". Range: 0s to 1h. Apply mode: hot. */
  stabilization?: Input<string>;
  /** Maximum number of gateways to add or remove in one scaling step. Only on target kubernetes. Default: 2. Range: 1 to 50. Unit: nodes. Apply mode: hot. */
  pods?: Input<number>;
  /** Minimum time between two scaling steps. Only on target kubernetes. Default: "60s". Range: 1s to 30m. Apply mode: hot. */
  period?: Input<string>;
}

/** Limits how fast the autoscaler adds or removes gateways. */
export interface AutoscalingScaleDownArgs {
  /** Stabilization window: how long the load must call for a scaling step before the autoscaler takes it. Only on target kubernetes. Default: "5m". Range: 0s to 1h. Apply mode: hot. */
  stabilization?: Input<string>;
  /** Maximum number of gateways to add or remove in one scaling step. Only on target kubernetes. Default: 1. Range: 1 to 50. Unit: nodes. Apply mode: hot. */
  pods?: Input<number>;
  /** Minimum time between two scaling steps. Only on target kubernetes. Default: "60s". Range: 1s to 30m. Apply mode: hot. */
  period?: Input<string>;
}

/** Adds a metric to the HorizontalPodAutoscaler (HPA), or tunes how it scales. */
export interface AutoscalingPoliciesItemArgs {
  /** Name of the policy in warnings. Only on target kubernetes. Apply mode: hot. */
  name: Input<string>;
  /** Metric of the policy, per gateway. `queue_depth` counts pending tasks (coordinator) or requests that wait for a model server (ollamamax). It and `requests_in_flight` need prometheus-adapter. Only on target kubernetes. Apply mode: hot. */
  metric: Input<"cpu_utilization" | "memory_utilization" | "requests_in_flight" | "queue_depth">;
  /** Target that the HPA keeps the metric at or below: a percentage of the request for CPU and memory, and otherwise a count per gateway. The lowest target of a metric applies. An HPA has no scale_down threshold. Only on target kubernetes. Range: 1 to 1000000. Apply mode: hot. */
  threshold: Input<number>;
  /** Direction that the policy's adjustment and duration apply to. Only scale_up sets a target. Only on target kubernetes. Apply mode: hot. */
  action: Input<"scale_up" | "scale_down">;
  /** Raises the maximum step of the direction (`pods`) to this number of gateways, for all metrics. Only on target kubernetes. Default: 1. Range: 1 to 50. Unit: nodes. Apply mode: hot. */
  adjustment?: Input<number>;
  /** Extends the stabilization window of the direction to this duration (at most 1h), for all metrics. Only on target kubernetes. Default: "0s". Range: 0s to 24h. Apply mode: hot. */
  duration?: Input<string>;
}

/** Adjusts the CPU and memory requests and the data volumes of the members to their usage. */
export interface AutoscalingVerticalArgs {
  /** Mode `recommend` creates a VerticalPodAutoscaler (VPA) that only publishes recommendations, and an alert for volumes that should grow. With `auto`, a member gets the recommended requests when its pod is recreated, and `pulumi up` expands the volumes. Only on target kubernetes. Default: "off". Apply mode: hot. */
  mode?: Input<"off" | "recommend" | "auto">;
  /** @deprecated Retired, and has no effect: a VerticalPodAutoscaler has no interval of its own, and requests change only when a pod is recreated. Replacement: the VPA recommender's flag --recommender-interval. */
  interval?: Input<string>;
  /** @deprecated Retired, and has no effect: all VerticalPodAutoscalers of a recommender share one margin. Replacement: the VPA recommender's flag --recommendation-margin-fraction. */
  safetyMargin?: Input<number>;
  cpu?: Input<AutoscalingVerticalCpuArgs>;
  memory?: Input<AutoscalingVerticalMemoryArgs>;
  storage?: Input<AutoscalingVerticalStorageArgs>;
}

/** Bounds for a node's resource request. */
export interface AutoscalingVerticalCpuArgs {
  /** Minimum that the vertical autoscaler may request for a node. Only on target kubernetes. Default: "1". Unit: cores. Apply mode: hot. */
  min?: Input<string | number>;
  /** Maximum that the vertical autoscaler may request for a node. Only on target kubernetes. Default: "16". Unit: cores. Apply mode: hot. */
  max?: Input<string | number>;
  /** @deprecated Retired, and has no effect: a VerticalPodAutoscaler has no utilization target. Replacement: the VPA recommender's flags --target-cpu-percentile and --recommendation-margin-fraction. */
  targetUtilization?: Input<number>;
  /** @deprecated Retired, and has no effect: a VerticalPodAutoscaler derives requests from usage and does not scale in steps. Replacement: autoscaling.vertical.cpu.min and max. */
  scalingFactor?: Input<number>;
}

/** Bounds for a node's resource request. */
export interface AutoscalingVerticalMemoryArgs {
  /** Minimum that the vertical autoscaler may request for a node. Only on target kubernetes. Default: "4Gi". Range: 64Mi to 16Ti. Apply mode: hot. */
  min?: Input<string>;
  /** Maximum that the vertical autoscaler may request for a node. Only on target kubernetes. Default: "64Gi". Range: 64Mi to 16Ti. Apply mode: hot. */
  max?: Input<string>;
  /** @deprecated Retired, and has no effect: a VerticalPodAutoscaler has no utilization target. Replacement: the VPA recommender's flags --target-memory-percentile and --recommendation-margin-fraction. */
  targetUtilization?: Input<number>;
  /** @deprecated Retired, and has no effect: a VerticalPodAutoscaler derives requests from usage and does not scale in steps. Replacement: the VPA recommender's flag --oom-bump-up-ratio. */
  scalingFactor?: Input<number>;
}

/** Growth of the members' data volumes. Volumes never shrink. */
export interface AutoscalingVerticalStorageArgs {
  /** Minimum size after an expansion. A smaller volume grows only if it exceeds growth_threshold. Only on target kubernetes. Default: "100Gi". Range: 1Gi to 1024Ti. Apply mode: hot. */
  min?: Input<string>;
  /** Maximum size after an expansion. Only on target kubernetes. Default: "10Ti". Range: 1Gi to 1024Ti. Apply mode: hot. */
  max?: Input<string>;
  /** Disk usage of any member above which the volumes grow. Only on target kubernetes. Default: 85. Range: 1 to 100. Unit: percent. Apply mode: hot. */
  growthThreshold?: Input<number>;
  /** Factor by which one expansion multiplies the size. The result is rounded up to a whole Gi. Only on target kubernetes. Default: 2. Range: 1.01 to 10.0. Apply mode: hot. */
  scalingFactor?: Input<number>;
}

/** The regions of a multi-region cluster, and failover between them. */
export interface RegionsArgs {
  /** Multi-region mode: one quorum across three regions (`stretched`), or one cluster per region, of which one accepts writes (`standby`). If unset, regions.list is validated but not deployed. Impact: if changed, hides the region's data. Apply mode: migrate. Must not be an Output on: kubernetes, global. */
  mode?: Input<"stretched" | "standby">;
  /** Name of the region that this stack deploys. A stack without it is the global stack, which connects the regions. Impact: if changed, hides the region's data. Apply mode: migrate. Must not be an Output on: kubernetes. */
  here?: Input<string>;
  /** Secret from which the regions derive their shared tokens and CA. It must be the same in every region's stack. Generate it with `openssl rand -hex 32`. Regions with `platform: eks` get it from the global stack, which generates it if it is unset. Impact: if changed or removed, locks out clients that use the old admin token or trust the old CA. Apply mode: rolling. Secret. */
  secret?: Input<string>;
  /** Jurisdiction that the data must stay in. Every region that receives data or backups must list it in its jurisdictions. Used only for validation. Impact: if changed or removed, weakens data residency. Apply mode: hot. */
  jurisdiction?: Input<string>;
  /** The regions of the cluster. If empty, the cluster runs in one region, wherever its target is. Impact: if an entry is removed, weakens redundancy. Default: []. Apply mode: rolling. Must not be an Output on: global. */
  list?: Input<Input<RegionsListItemArgs>[]>;
  disasterRecovery?: Input<RegionsDisasterRecoveryArgs>;
  /** @deprecated Retired, and has no effect: connections between regions are always encrypted and authenticated, over any network that you provide. Replacement: regions.list[].exposure and regions.list[].networks. */
  connectivity?: Input<RegionsConnectivityArgs>;
  dns?: Input<RegionsDnsArgs>;
}

/** A cloud region or an on-premises site that the cluster is deployed to. */
export interface RegionsListItemArgs {
  /** Name of the region in this spec. Apply mode: migrate. */
  name: Input<string>;
  /** Role of the region. In standby mode, the `primary` initially accepts writes, a `secondary` keeps a replica and can be promoted, and a `witness` is a tiebreaker without data. In stretched mode, the leader is kept in the `primary`. Impact: if set to `witness`, weakens redundancy. Default: "secondary". Apply mode: rolling. */
  role?: Input<"primary" | "secondary" | "witness">;
  /** Infrastructure provider of the region. Impact: if changed, hides the region's data. Apply mode: migrate. */
  provider?: Input<"aws" | "gcp" | "azure" | "on_premises">;
  /** Kubernetes cluster of the region: an `existing` one, or `eks`, which the stacks create together with its network, images and DNS records. With `eks`, provider defaults to `aws`, and backups.bucket to a name that is derived from regions.dns.host. Impact: if changed, hides the region's data. Default: "existing". Apply mode: migrate. */
  platform?: Input<"existing" | "eks">;
  /** Number of members of the region's cluster in standby mode. In stretched mode, the top-level `members` are spread across the regions instead. Impact: if lowered, weakens redundancy. Default: 3. Unit: nodes. Apply mode: rolling. */
  members?: Input<1 | 3 | 5 | 7>;
  /** URL of the region's load balancer, with a host name that is unique to the region. Other regions and health checks connect to it. Impact: if changed or removed, locks out clients that use the old URL. Apply mode: hot. */
  endpoint?: Input<string>;
  /** DNS domain of the members that vote across regions. Every region must be able to reach them at `<node id>.<domain>`. Apply mode: migrate. */
  domain?: Input<string>;
  /** Availability zones of the region. They override placement.zones. Default: []. Apply mode: rolling. */
  zones?: Input<Input<string>[]>;
  /** Networks from which other regions see this region's traffic. They must not overlap with those of another region. With `platform: eks`, the first is the VPC's CIDR block. Only on target kubernetes. Impact: if reduced, locks out that region's traffic from those networks. Default: []. Apply mode: hot. */
  networks?: Input<Input<string>[]>;
  /** Measured round-trip times to other regions, by region name. One direction of each pair is enough. The members' timeouts are derived from the longest. Default: {}. Apply mode: rolling. */
  roundTrips?: Input<Record<string, Input<string>>>;
  /** Whether other regions reach this region over the internet (`public`) or over a private network (`private`). Impact: if changed, locks out clients that use the load balancer's old address; if changed towards `public`, weakens network isolation. Default: "private". Apply mode: rolling. */
  exposure?: Input<"public" | "private">;
  /** Jurisdictions that apply to data in this region, for data residency checks. Empty means unspecified. Used only for validation. Default: []. Apply mode: hot. */
  jurisdictions?: Input<Input<string>[]>;
  backups?: Input<RegionsListBackupsItemArgs>;
  location?: Input<RegionsListLocationItemArgs>;
  capacity?: Input<RegionsListCapacityItemArgs>;
  machines?: Input<RegionsListMachinesItemArgs>;
  eks?: Input<RegionsListEksItemArgs>;
}

/** The region's own backup bucket and its replication. */
export interface RegionsListBackupsItemArgs {
  /** Backup bucket of this region. It overrides backup.storage.bucket. Impact: if changed, weakens backups, because the existing ones stay in the old bucket. Apply mode: hot. */
  bucket?: Input<string>;
  /** Name of the region in regions.list to which the backup bucket is replicated. Impact: if changed or removed, weakens the redundancy of backups. Apply mode: hot. */
  copyTo?: Input<string>;
}

/** Coordinates of the region's geoproximity record (load_balancer.geographic). */
export interface RegionsListLocationItemArgs {
  /** Latitude of the region's geoproximity record, rounded to two decimal places. Positive values are north. Range: -90.0 to 90.0. Unit: degrees. Apply mode: hot. */
  latitude: Input<number>;
  /** Longitude of the region's geoproximity record, rounded to two decimal places. Positive values are east. Range: -180.0 to 180.0. Unit: degrees. Apply mode: hot. */
  longitude: Input<number>;
}

/** Capacity of the region, for geographic routing (load_balancer.geographic). */
export interface RegionsListCapacityItemArgs {
  /** Request rate that the region can serve. Its ratio to the smallest capacity sets the bias of the region's geoproximity record, so a larger region attracts reads from farther away. It is not a rate limit. If unset, the region counts as the smallest. Range: 1 to . Unit: requests per second. Apply mode: hot. */
  requests?: Input<number>;
  /** @deprecated Retired, and has no effect: the Kubernetes scheduler knows the capacity of the hosts. Replacement: resources to size the nodes, and regions.list[].capacity.requests to route reads. */
  cpu?: Input<number>;
  /** @deprecated Retired, and has no effect: the Kubernetes scheduler knows the capacity of the hosts. Replacement: resources to size the nodes, and regions.list[].capacity.requests to route reads. */
  memory?: Input<string>;
  /** @deprecated Retired, and has no effect: the Kubernetes scheduler knows the capacity of the hosts. Replacement: resources to size the nodes, and regions.list[].capacity.requests to route reads. */
  storage?: Input<string>;
}

/** The region's cloud infrastructure, in the provider's own terms. */
export interface RegionsListMachinesItemArgs {
  /** The cloud provider's name for the region. Defaults to the region's name in this spec. Impact: if changed, hides the region's data. Apply mode: migrate. */
  region?: Input<string>;
  /** @deprecated Retired, and has no effect: an existing cluster has its own hosts, and EKS Auto Mode selects instances that fit the pods. Replacement: resources, or machineType of the EksCluster component. */
  machineType?: Input<string>;
  /** @deprecated Retired, and has no effect: the storage class determines the volume type. Replacement: target.kubernetes.storage_class. */
  storageType?: Input<string>;
  /** @deprecated Retired, and has no effect: an existing cluster already has a network, and `platform: eks` creates its own VPC. Replacement: regions.list[].networks, or an existing cluster in that network. */
  network?: Input<string>;
}

/** The EKS cluster of a region with `platform: eks`. */
export interface RegionsListEksItemArgs {
  /** Kubernetes version. If unset, the cluster keeps the version that EKS chose at its creation. Apply mode: rolling. */
  version?: Input<string>;
  /** Networks that may reach the Kubernetes API from the internet. If unset, only the public address of the host that runs Pulumi may. If empty, the API is reachable only from the VPC. Impact: if reduced, locks out Kubernetes clients in those networks; if extended, weakens network isolation. Apply mode: hot. */
  apiNetworks?: Input<Input<string>[]>;
  /** IAM roles that administer the cluster, in addition to the principal that created it. Do not list that one. Impact: if reduced, locks out those roles from Kubernetes. Default: []. Apply mode: hot. */
  adminRoles?: Input<Input<string>[]>;
  /** Prevents the deletion of the EKS cluster and, in the global stack, of the region's VPC and secret. Impact: if disabled, weakens the protection against deletion. Default: true. Apply mode: hot. */
  deletionProtection?: Input<boolean>;
}

/** Recovery objectives (RTO and RPO) and failover behavior for the loss of a region. */
export interface RegionsDisasterRecoveryArgs {
  /** Recovery time objective (RTO): the maximum time until the cluster works again after the loss of a region. Drills measure it, and an alert fires if it is missed. Default: "15m". Range: 1s to 7d. Apply mode: hot. */
  rtoTarget?: Input<string>;
  /** Recovery point objective (RPO): the maximum period of recent writes that a failover may lose. Impact: if raised, weakens the limit on the writes that a failover may lose. Default: "5m". Range: 0s to 7d. Apply mode: hot. */
  rpoTarget?: Input<string>;
  /** Replication lag of a standby region above which an alert fires, and regions.dns.read_host stops resolving to it. Default: "30s". Range: 100ms to 24h. Apply mode: hot. */
  replicationLagThreshold?: Input<string>;
  /** Promotes a standby region automatically if the primary is lost. If false, you must fail over manually. Impact: if disabled, weakens disaster recovery. Default: true. Apply mode: hot. */
  automatedFailover?: Input<boolean>;
  /** How long the primary region accepts writes without renewing its lease with the witnesses. A standby waits 20% longer than this before it is promoted. A change takes effect at the next switchover or failover. Default: "15s". Range: 3s to 10m. Apply mode: hot. */
  lease?: Input<string>;
  /** Cron schedule (UTC) for failover drills, which fail over to a standby region and switch back. If unset, drills run only on demand. Impact: if removed, weakens disaster recovery. Apply mode: hot. */
  drillSchedule?: Input<string>;
  /** Compares the data of both regions during a switchover, while neither accepts writes. Impact: if disabled, weakens disaster recovery. Default: true. Apply mode: hot. */
  validateData?: Input<boolean>;
  /** @deprecated Retired, and has no effect: unreplicated writes are always saved. Replacement: quorumkit regions fail-back, which undoes a failover. */
  rollback?: Input<boolean>;
}

/** Retired, and has no effect: connections between regions are always encrypted and authenticated, over any network that you provide. Replacement: regions.list[].exposure and regions.list[].networks. */
export interface RegionsConnectivityArgs {
  /** @deprecated Retired, and has no effect: connections between regions are always encrypted and authenticated, over any network that you provide. Replacement: regions.list[].exposure and regions.list[].networks. */
  mutualTls?: Input<boolean>;
  /** @deprecated Retired, and has no effect: connections between regions are always encrypted and authenticated, over any network that you provide. Replacement: regions.list[].exposure and regions.list[].networks. */
  vpnTunnels?: Input<boolean>;
}

/** Route 53 records with a health check for each region. The global stack creates them. */
export interface RegionsDnsArgs {
  /** DNS name that clients use. It resolves to the primary in standby mode, and to the nearest healthy region in stretched mode. Impact: if changed or removed, locks out clients that use the old name. Apply mode: rolling. */
  host: Input<string>;
  /** Second DNS name, for reads that may be stale. It resolves to the nearest region whose data is current, even if that is a standby. Regions add it to their certificates. See also load_balancer.geographic. Impact: if changed or removed, locks out clients that use the old name. Apply mode: rolling. */
  readHost?: Input<string>;
  /** Name of the public hosted zone for the records, which must be a parent domain of host. The global stack requires zone or zone_id. Impact: if changed or removed, locks out clients that resolve the name in the old zone. Apply mode: hot. */
  zone?: Input<string>;
  /** Creates the hosted zone instead of looking it up. A new zone is empty, so use it only for a domain without DNS records. Default: false. Apply mode: hot. */
  createZone?: Input<boolean>;
  /** ID of the public hosted zone for the records. If it is set, the zone is not looked up by name. Impact: if changed or removed, locks out clients that resolve the name in the old zone. Apply mode: hot. */
  zoneId?: Input<string>;
  /** Issuer of the certificate that clients see. With acm, each region's Network Load Balancer presents a publicly trusted certificate, which AWS renews. That requires platform: eks. If unset or kit, load_balancer.tls applies. Impact: if changed while the old or the new value is `acm`, locks out clients that trust only the old CA. Apply mode: hot. */
  certificate?: Input<"kit" | "acm">;
  /** Maps the name of each region that is not on AWS to the nearest AWS region. Default: {}. Apply mode: hot. */
  nearest?: Input<Record<string, Input<string>>>;
  /** TTL of the DNS records, in whole seconds. Default: "30s". Range: 1s to 60s. Apply mode: hot. */
  ttl?: Input<string>;
  /** How often each Route 53 health checker probes a region. Changing it replaces the health checks. Default: "10s". Apply mode: hot. */
  checkInterval?: Input<"10s" | "30s">;
  /** Consecutive results after which a health check changes from healthy to unhealthy, or back. Default: 3. Range: 1 to 10. Unit: checks. Apply mode: hot. */
  failureThreshold?: Input<number>;
}

/** The nginx load balancer in front of the nodes. Only on target compose, kubernetes or hosts. */
export interface LoadBalancerArgs {
  /** Deploys a load balancer in front of the nodes. Only on target compose, kubernetes or hosts. Impact: if changed, locks out clients that use the old address. Default: true. Apply mode: hot. Must not be an Output on: compose, kubernetes, hosts. */
  enabled?: Input<boolean>;
  /** Type of the Kubernetes Service that clients use. Only on target compose, kubernetes or hosts. Impact: if changed, locks out clients that use the old address. Default: "LoadBalancer". Apply mode: hot. */
  serviceType?: Input<"ClusterIP" | "NodePort" | "LoadBalancer">;
  /** Container image of the load balancer. It must be on the host or in a registry that the host can reach. Only on target compose, kubernetes or hosts. Default: "quorumkit/load-balancer:0.3.0". Apply mode: rolling. */
  image?: Input<string>;
  /** Load balancing strategy. `adaptive` spreads reads by measured latency, and sends them to the gateways if there are any. Only on target compose, kubernetes or hosts. Default: "least_connections". Apply mode: hot. */
  strategy?: Input<"least_connections" | "round_robin" | "ip_hash" | "consistent_hash" | "adaptive">;
  /** Value that the `consistent_hash` strategy hashes: the request path, the client address or the credential. Only on target compose, kubernetes or hosts. Default: "path". Apply mode: hot. */
  hashKey?: Input<"path" | "client" | "credential">;
  /** Relative weight of each member when requests are spread across members and gateways. Only on target compose, kubernetes or hosts. Default: 1. Range: 1 to 100. Apply mode: hot. */
  memberWeight?: Input<number>;
  /** Relative weight of each gateway when requests are spread across members and gateways. Only on target compose, kubernetes or hosts. Default: 1. Range: 1 to 100. Apply mode: hot. */
  gatewayWeight?: Input<number>;
  /** Host name that clients use. If unset, any host name is accepted. Only on target compose, kubernetes or hosts. Impact: if set or changed while clients connect to the load balancer, locks out clients that use other host names. Apply mode: hot. */
  serverName?: Input<string>;
  /** Networks of upstream proxies, such as a cloud load balancer or a CDN, whose X-Forwarded-For header is trusted. All clients behind an unlisted proxy share one rate limit. Only on target compose, kubernetes or hosts. Impact: if reduced while access depends on client addresses, locks out clients behind those proxies, if their address is checked; if extended, weakens the checks of client addresses. Default: []. Apply mode: hot. */
  trustedProxies?: Input<Input<string>[]>;
  /** HTTP port of the load balancer. Only on target compose, kubernetes or hosts. Impact: if changed, locks out clients that connect to the old port. Default: 80. Range: 1 to 65535. Apply mode: rolling. */
  httpPort?: Input<number>;
  /** HTTPS port of the load balancer. Only on target compose, kubernetes or hosts. Impact: if changed while `load_balancer.tls.enabled` is true, locks out clients that connect to the old port. Default: 443. Range: 1 to 65535. Apply mode: rolling. */
  httpsPort?: Input<number>;
  /** Offers HTTP/2 to clients that use TLS. Only on target compose, kubernetes or hosts. Default: true. Apply mode: hot. */
  http2?: Input<boolean>;
  /** Maximum size of a request body (nginx client_max_body_size). Only on target compose, kubernetes or hosts. Impact: if lowered while clients connect to the load balancer, locks out clients that send larger requests. Default: "100Mi". Range: 1Ki to 1Ti. Apply mode: hot. */
  maxBodySize?: Input<string>;
  /** Reads the entire request before forwarding it to a node. Streamed responses are never buffered. Only on target compose, kubernetes or hosts. Default: true. Apply mode: hot. */
  requestBuffering?: Input<boolean>;
  /** Adds the response headers X-Frame-Options: DENY and X-Content-Type-Options: nosniff. Only on target compose, kubernetes or hosts. Impact: if disabled, weakens the protection of browsers. Default: true. Apply mode: hot. */
  securityHeaders?: Input<boolean>;
  healthCheck?: Input<LoadBalancerHealthCheckArgs>;
  adaptive?: Input<LoadBalancerAdaptiveArgs>;
  timeouts?: Input<LoadBalancerTimeoutsArgs>;
  rateLimits?: Input<LoadBalancerRateLimitsArgs>;
  connections?: Input<LoadBalancerConnectionsArgs>;
  tls?: Input<LoadBalancerTlsArgs>;
  /** Redirects HTTP to HTTPS if TLS is enabled. Only on target compose, kubernetes or hosts. Impact: if enabled while `load_balancer.tls.enabled` is true, locks out clients that use plain HTTP; if disabled while `load_balancer.tls.enabled` is true, weakens TLS. Default: true. Apply mode: hot. */
  redirectHttp?: Input<boolean>;
  cache?: Input<LoadBalancerCacheArgs>;
  access?: Input<LoadBalancerAccessArgs>;
  geographic?: Input<LoadBalancerGeographicArgs>;
}

/** Health checks that decide which nodes receive requests. The load balancer's own /health is forwarded to a node, so it does not always return 200. */
export interface LoadBalancerHealthCheckArgs {
  /** How often the load balancer checks whether each node is ready and whether it is the leader. Only on target compose, kubernetes or hosts. Default: "500ms". Range: 50ms to 10m. Apply mode: hot. */
  interval?: Input<string>;
  /** Timeout of one health check. Only on target compose, kubernetes or hosts. Impact: if lowered, locks out clients whose requests take longer. Default: "500ms". Range: 100ms to 24h. Apply mode: hot. */
  timeout?: Input<string>;
  /** Consecutive failures after which a node stops receiving requests (nginx max_fails). Only on target compose, kubernetes or hosts. Default: 3. Range: 1 to 100. Unit: failures. Apply mode: hot. */
  failureThreshold?: Input<number>;
  /** Consecutive successful checks after which a node receives requests again. Only on target compose, kubernetes or hosts. Default: 2. Range: 1 to 100. Unit: successes. Apply mode: hot. */
  recoveryThreshold?: Input<number>;
  /** Period in which failures are counted, and for which a failed node is skipped (nginx fail_timeout). Only on target compose, kubernetes or hosts. Default: "30s". Range: 1s to 1h. Apply mode: hot. */
  failTimeout?: Input<string>;
  /** Writes health checks to the access log. Only on target compose, kubernetes or hosts. Default: false. Apply mode: hot. */
  logRequests?: Input<boolean>;
}

/** Settings of the `adaptive` strategy, which measures the latency of reads and searches on each node. */
export interface LoadBalancerAdaptiveArgs {
  /** Strategy for reads unless all nodes are slow. `latency_aware` is `least_connections` with a lower weight for slower and failing nodes. Only on target compose, kubernetes or hosts. Default: "latency_aware". Apply mode: hot. */
  primary?: Input<"latency_aware" | "least_connections" | "round_robin">;
  /** Strategy for reads while all nodes that serve them are slow. It uses the configured weights. Only on target compose, kubernetes or hosts. Default: "least_connections". Apply mode: hot. */
  fallback?: Input<"least_connections" | "round_robin">;
  /** The p95 latency above which a node is slow. Latency differences below half of it do not change weights. Only on target compose, kubernetes or hosts. Default: "100ms". Range: 1ms to 1m. Apply mode: hot. */
  switchThreshold?: Input<string>;
  /** How often the latency is evaluated. It is the minimum time between two nginx reloads for new weights. Only on target compose, kubernetes or hosts. Default: "1m". Range: 1s to 1h. Apply mode: hot. */
  interval?: Input<string>;
}

/** Timeouts for requests from the load balancer to a node. */
export interface LoadBalancerTimeoutsArgs {
  /** Timeout for connecting to a node. Only on target compose, kubernetes or hosts. Impact: if lowered, locks out clients whose requests take longer. Default: "5s". Range: 100ms to 24h. Apply mode: hot. */
  connect?: Input<string>;
  /** Timeout between two writes while a request is sent to a node. Only on target compose, kubernetes or hosts. Impact: if lowered, locks out clients whose requests take longer. Default: "60s". Range: 100ms to 24h. Apply mode: hot. */
  send?: Input<string>;
  /** Timeout between two reads of a node's response. Only on target compose, kubernetes or hosts. Impact: if lowered, locks out clients whose requests take longer. Default: "60s". Range: 100ms to 24h. Apply mode: hot. */
  read?: Input<string>;
  /** Send and read timeout for search requests. Only on target compose, kubernetes or hosts. Impact: if lowered, locks out clients whose requests take longer. Default: "30s". Range: 100ms to 24h. Apply mode: hot. */
  search?: Input<string>;
  /** Send and read timeout for inference requests, artifact uploads and vector ingestion. It must allow for loading a model. Only on target compose, kubernetes or hosts. Impact: if lowered, locks out clients whose requests take longer. Default: "10m". Range: 100ms to 24h. Apply mode: hot. */
  inference?: Input<string>;
}

/** Rate limits per client address and per credential. */
export interface LoadBalancerRateLimitsArgs {
  /** Enables the load balancer's rate limits. Only on target compose, kubernetes or hosts. Impact: if disabled, weakens the protection against overload. Default: true. Apply mode: hot. */
  enabled?: Input<boolean>;
  /** Shared memory for tracking client addresses. 1 MiB holds about 16,000 addresses. Only on target compose, kubernetes or hosts. Default: "10Mi". Range: 1Mi to 1Gi. Apply mode: hot. */
  zoneSize?: Input<string>;
  api?: Input<LoadBalancerRateLimitsApiArgs>;
  search?: Input<LoadBalancerRateLimitsSearchArgs>;
  credential?: Input<LoadBalancerRateLimitsCredentialArgs>;
}

/** Rate limit for one client. Excess requests get status 429. */
export interface LoadBalancerRateLimitsApiArgs {
  /** Sustained request rate allowed for one client. Only on target compose, kubernetes or hosts. Default: 100. Range: 1 to 1000000. Unit: requests per second. Apply mode: hot. */
  requestsPerSecond?: Input<number>;
  /** Number of requests that a client may send in a burst above the sustained rate. Only on target compose, kubernetes or hosts. Default: 50. Range: 0 to 1000000. Unit: requests. Apply mode: hot. */
  burst?: Input<number>;
}

/** Rate limit for one client. Excess requests get status 429. */
export interface LoadBalancerRateLimitsSearchArgs {
  /** Sustained request rate allowed for one client. Only on target compose, kubernetes or hosts. Default: 50. Range: 1 to 1000000. Unit: requests per second. Apply mode: hot. */
  requestsPerSecond?: Input<number>;
  /** Number of requests that a client may send in a burst above the sustained rate. Only on target compose, kubernetes or hosts. Default: 20. Range: 0 to 1000000. Unit: requests. Apply mode: hot. */
  burst?: Input<number>;
}

/** Rate limit for one client. Excess requests get status 429. */
export interface LoadBalancerRateLimitsCredentialArgs {
  /** Sustained request rate allowed for one client. Only on target compose, kubernetes or hosts. Default: 1000. Range: 1 to 1000000. Unit: requests per second. Apply mode: hot. */
  requestsPerSecond?: Input<number>;
  /** Number of requests that a client may send in a burst above the sustained rate. Only on target compose, kubernetes or hosts. Default: 2000. Range: 0 to 1000000. Unit: requests. Apply mode: hot. */
  burst?: Input<number>;
}

/** Connection limits of the load balancer. */
export interface LoadBalancerConnectionsArgs {
  /** Number of connections per worker process for short requests. nginx's worker_connections also allows for long_polls, streams and transfers. Only on target compose, kubernetes or hosts. Default: 1024. Range: 64 to 1000000. Unit: connections. Apply mode: hot. */
  perWorker?: Input<number>;
  /** Number of idle keep-alive connections to the nodes. Only on target compose, kubernetes or hosts. Default: 64. Range: 0 to 10000. Unit: connections. Apply mode: hot. */
  keepAlive?: Input<number>;
  /** Maximum number of concurrent requests per client address. It applies separately to short requests, long polls, streams, uploads and admin requests. 0 means no limit. Only on target compose, kubernetes or hosts. Default: 256. Range: 0 to 100000. Unit: connections. Apply mode: hot. */
  perClient?: Input<number>;
  /** Maximum number of connections to one node. It applies separately to short reads, short writes, uploads, admin requests and requests that are retried after another node failed. If all nodes are at the limit, requests get status 503. 0 means no limit. Only on target compose, kubernetes or hosts. Default: 200. Range: 0 to 100000. Unit: connections. Apply mode: hot. */
  perNode?: Input<number>;
  /** Maximum number of concurrent task claims on one load balancer. Excess requests get status 429. Only on target compose, kubernetes or hosts. Default: 6000. Range: 1 to 65535. Unit: requests. Apply mode: rolling. */
  longPolls?: Input<number>;
  /** Maximum number of concurrent watches and model requests on one load balancer. Excess requests get status 429. Only on target compose, kubernetes or hosts. Default: 2000. Range: 1 to 65535. Unit: requests. Apply mode: rolling. */
  streams?: Input<number>;
  /** Maximum number of concurrent uploads, downloads and document batches on one load balancer. Excess requests get status 429. Only on target compose, kubernetes or hosts. Default: 3000. Range: 1 to 65535. Unit: requests. Apply mode: rolling. */
  transfers?: Input<number>;
}

/** HTTPS for clients, with the ciphers in security.tls. */
export interface LoadBalancerTlsArgs {
  /** Enables HTTPS for clients. In a cluster spec, it defaults to true if other hosts can reach the load balancer, unless service_type is ClusterIP or an Ingress terminates TLS. If no certificate is set, quorumkit issues one for load_balancer.server_name and security.tls.names. Only on target compose, kubernetes or hosts. Impact: if enabled while clients connect to the load balancer, locks out clients that use plain HTTP; if disabled while clients connect to the load balancer, locks out clients that use HTTPS; if disabled, weakens encryption in transit. Default: false. Apply mode: rolling. */
  enabled?: Input<boolean>;
  /** Path of the PEM certificate, including any intermediate certificates. Only on target compose, kubernetes or hosts. Impact: if changed while `enabled` is true and clients connect to the load balancer, locks out clients that do not trust the new certificate. Apply mode: rolling. */
  certFile?: Input<string>;
  /** Path of the certificate's PEM private key. Only on target compose, kubernetes or hosts. Apply mode: rolling. */
  keyFile?: Input<string>;
  /** Path of the CA bundle that verifies the peer's certificate. Defaults to the system's CAs. Only on target compose, kubernetes or hosts. Impact: if changed while `verify_peer` is true and `enabled` is true and clients connect to the load balancer, locks out clients whose certificate only the old CA has signed. Apply mode: rolling. */
  caFile?: Input<string>;
  /** Rejects peers that do not present a certificate signed by a CA in ca_file (mTLS). Only on target compose, kubernetes or hosts. Impact: if enabled while `enabled` is true and clients connect to the load balancer, locks out clients without a certificate; if disabled while `enabled` is true, weakens the authentication of peers. Default: false. Apply mode: rolling. */
  verifyPeer?: Input<boolean>;
  /** Minimum TLS protocol version. Only on target compose, kubernetes or hosts. Impact: if changed towards `TLSv1.3` while `enabled` is true and clients connect to the load balancer, locks out clients that support only TLS 1.2; if changed towards `TLSv1.2` while `enabled` is true, weakens TLS. Default: "TLSv1.2". Apply mode: rolling. */
  minVersion?: Input<"TLSv1.2" | "TLSv1.3">;
}

/** Caches search responses. The cache key includes the path, the body and the credential, so clients never get each other's responses. */
export interface LoadBalancerCacheArgs {
  /** Enables the search cache. Writes do not invalidate it, so a response can be stale for up to ttl. Only on target compose, kubernetes or hosts. Default: false. Apply mode: hot. */
  enabled?: Input<boolean>;
  /** Directory of the search cache. Only on target compose, kubernetes or hosts. Default: "/var/cache/nginx". Apply mode: hot. */
  path?: Input<string>;
  /** How long a cached search response is served. Only on target compose, kubernetes or hosts. Default: "5m". Range: 1s to 24h. Apply mode: hot. */
  ttl?: Input<string>;
  /** Maximum size of the search cache on disk. Only on target compose, kubernetes or hosts. Default: "1Gi". Range: 1Mi to 1Ti. Apply mode: hot. */
  maxSize?: Input<string>;
  /** Time after which a cached response that has not been requested is evicted. Only on target compose, kubernetes or hosts. Default: "60m". Range: 1s to 30d. Apply mode: hot. */
  inactive?: Input<string>;
  /** Shared memory for cache keys. Only on target compose, kubernetes or hosts. Default: "10Mi". Range: 1Mi to 1Gi. Apply mode: hot. */
  zoneSize?: Input<string>;
}

/** Restricts access to admin paths and metrics through the load balancer. */
export interface LoadBalancerAccessArgs {
  /** Networks that may reach admin paths. If empty, all networks may. A credential is always required. Only on target compose, kubernetes or hosts. Impact: if narrowed, locks out administrators in other networks; if widened, weakens network isolation. Default: []. Apply mode: hot. */
  adminNetworks?: Input<Input<string>[]>;
  /** Path of an htpasswd file. If set, admin paths require basic authentication in addition to the node's credential. Only on target compose, kubernetes or hosts. Impact: if set or changed, locks out administrators without a password in that file; if removed, weakens authentication. Apply mode: hot. */
  adminPasswordFile?: Input<string>;
  /** Networks that may read /metrics. If empty, the load balancer does not serve /metrics. Only on target compose, kubernetes or hosts. Impact: if reduced, locks out monitoring in those networks; if extended, weakens network isolation. Default: []. Apply mode: hot. */
  metricsNetworks?: Input<Input<string>[]>;
}

/** How Route 53 selects a region for regions.dns.read_host. The global stack applies these options. */
export interface LoadBalancerGeographicArgs {
  /** Routes regions.dns.read_host by each region's location and capacity (geoproximity records) instead of by latency. Each region that stores data must have a location. Only on target compose, kubernetes or hosts. Default: false. Apply mode: hot. */
  enabled?: Input<boolean>;
  /** @deprecated Retired, and has no effect: a DNS name is routed either by latency or by distance. Replacement: regions.dns.read_host, which is routed by latency unless load_balancer.geographic.enabled is set. */
  latencyOptimization?: Input<boolean>;
  /** @deprecated Retired, and has no effect: DNS cannot see the load of a region, so it always selects the closest healthy one. Replacement: regions.list[].capacity.requests. */
  primary?: Input<"closest_region" | "least_loaded_region">;
  /** @deprecated Retired, and has no effect: DNS cannot see the load of a region, so it always selects the closest healthy one. Replacement: regions.list[].capacity.requests. */
  fallback?: Input<"closest_region" | "least_loaded_region">;
  /** Creates geoproximity records only for the regions in which artifacts.placement allows every repository. The other regions reject reads of some repositories with 403. Only on target compose, kubernetes or hosts. Default: true. Apply mode: hot. */
  dataLocality?: Input<boolean>;
  /** @deprecated Retired, and has no effect: DNS cannot determine a client's jurisdiction, and the data residency checks cannot be disabled. Replacement: regions.jurisdiction. */
  complianceAware?: Input<boolean>;
}

/** The monitoring services: Prometheus, Alertmanager, Grafana and exporters. Only on target compose, kubernetes or hosts. */
export interface ObservabilityArgs {
  prometheus?: Input<ObservabilityPrometheusArgs>;
  alerts?: Input<ObservabilityAlertsArgs>;
  alertmanager?: Input<ObservabilityAlertmanagerArgs>;
  grafana?: Input<ObservabilityGrafanaArgs>;
  nodeExporter?: Input<ObservabilityNodeExporterArgs>;
  nginxExporter?: Input<ObservabilityNginxExporterArgs>;
}

/** The bundled Prometheus. See also monitoring.scrape_interval and monitoring.metrics_retention. */
export interface ObservabilityPrometheusArgs {
  /** Deploys Prometheus with the cluster. Only on target compose, kubernetes or hosts. Impact: if disabled, weakens alerting; if enabled, applies `monitoring.metrics_retention` to any earlier metrics (a warning). Default: true. Apply mode: hot. Must not be an Output on: compose, kubernetes, hosts. */
  enabled?: Input<boolean>;
  /** Container image of Prometheus. It must be on the host or in a registry that the host can reach. Only on target compose, kubernetes or hosts. Default: "prom/prometheus:v3.13.5". Apply mode: rolling. */
  image?: Input<string>;
  /** Port on which the web UI is published: on the host with Compose, and on its Service on Kubernetes. Only on target compose, kubernetes or hosts. Default: 9090. Range: 1 to 65535. Apply mode: rolling. */
  port?: Input<number>;
}

/** Settings of the alert rules. The rules are loaded if monitoring.alerting_enabled is true. */
export interface ObservabilityAlertsArgs {
  thresholds?: Input<ObservabilityAlertsThresholdsArgs>;
  objectives?: Input<ObservabilityAlertsObjectivesArgs>;
  /** Custom alert rules. They are validated in the preview, and routed like the built-in alerts. Only on target compose, kubernetes or hosts. Impact: if an entry is removed, weakens alerting. Default: []. Apply mode: hot. Must not be an Output on: kubernetes. */
  rules?: Input<Input<ObservabilityAlertsRulesItemArgs>[]>;
  /** URL of your copy of docs/runbooks, in a Git host or on the docs site. The runbook_url of each alert and the links in dashboards append the name of the alert and .md to it. Defaults to the runbooks in quorumkit's repository. Only on target compose, kubernetes or hosts. Apply mode: hot. */
  runbookBaseUrl?: Input<string>;
}

/** Thresholds at which alerts fire. */
export interface ObservabilityAlertsThresholdsArgs {
  /** Alert threshold for the p95 request latency. Only on target compose, kubernetes or hosts. Default: "5s". Range: 1ms to 365d. Apply mode: hot. */
  requestLatency?: Input<string>;
  /** Alert threshold for the p95 search latency. Only on target compose, kubernetes or hosts. Default: "500ms". Range: 1ms to 365d. Apply mode: hot. */
  searchLatency?: Input<string>;
  /** Alert threshold for how long the oldest pending task of a type has waited. Only on target compose, kubernetes or hosts. Default: "1m". Range: 1ms to 365d. Apply mode: hot. */
  queueWait?: Input<string>;
  /** Alert threshold for the p99 latency of etcd's WAL fsync. Only on target compose, kubernetes or hosts. Default: "10ms". Range: 1ms to 365d. Apply mode: hot. */
  fsync?: Input<string>;
  /** Alert threshold for the p99 latency of etcd's backend commits. Only on target compose, kubernetes or hosts. Default: "25ms". Range: 1ms to 365d. Apply mode: hot. */
  commit?: Input<string>;
  /** Alert threshold for the clock skew between two nodes. Only on target compose, kubernetes or hosts. Default: "500ms". Range: 1ms to 365d. Apply mode: hot. */
  clockSkew?: Input<string>;
  /** Alert threshold for the used fraction of the data disk, and with Compose also of the host's disks. Only on target compose, kubernetes or hosts. Default: 0.8. Range: 0.01 to 1.0. Apply mode: hot. */
  diskUsage?: Input<number>;
  /** Alert threshold for the used fraction of a node's memory limit, and with Compose also of the host's memory. Only on target compose, kubernetes or hosts. Default: 0.9. Range: 0.01 to 1.0. Apply mode: hot. */
  memoryUsage?: Input<number>;
  /** Alert threshold for the CPU utilization of a host, as a fraction. Only Compose has this alert. Only on target compose, kubernetes or hosts. Default: 0.9. Range: 0.01 to 1.0. Apply mode: hot. */
  cpuUsage?: Input<number>;
  /** Alert threshold for the used fraction of the store's quota. Only on target compose, kubernetes or hosts. Default: 0.8. Range: 0.01 to 1.0. Apply mode: hot. */
  quotaUsage?: Input<number>;
  /** Success rate of self-healing attempts below which an alert fires. Only on target compose, kubernetes or hosts. Default: 0.8. Range: 0.01 to 1.0. Apply mode: hot. */
  healingSuccess?: Input<number>;
  /** Remaining certificate lifetime at which an alert fires. The alert becomes critical at a third of this value. Only on target compose, kubernetes or hosts. Default: "21d". Range: 1ms to 365d. Apply mode: hot. */
  certificateExpiry?: Input<string>;
  /** Age of the latest backup at which an alert fires. The default allows a daily backup to take two hours. Only on target compose, kubernetes or hosts. Default: "26h". Range: 1ms to 365d. Apply mode: hot. */
  backupAge?: Input<string>;
  /** Time since a backup was last verified by a restore, after which an alert fires. Only on target compose, kubernetes or hosts. Default: "8d". Range: 1ms to 365d. Apply mode: hot. */
  verificationAge?: Input<string>;
  /** Number of leader changes in one hour at which the leadership counts as flapping. Only on target compose, kubernetes or hosts. Default: 3. Range: 1 to 1000. Unit: changes. Apply mode: hot. */
  leaderChanges?: Input<number>;
}

/** Service level objectives (SLOs). Multi-window burn rate alerts fire if the error budget is consumed too fast. */
export interface ObservabilityAlertsObjectivesArgs {
  /** Availability SLO: the fraction of requests over 30 days that must not fail with a 5xx status. Only on target compose, kubernetes or hosts. Default: 0.999. Range: 0.5 to 0.99999. Apply mode: hot. */
  availability?: Input<number>;
  /** Latency within which a request meets the latency SLO. It is rounded to a bucket boundary of the histogram. Only on target compose, kubernetes or hosts. Default: "250ms". Range: 1ms to 10s. Apply mode: hot. */
  latency?: Input<string>;
  /** Latency SLO: the fraction of requests over 30 days that must complete within objectives.latency. Only on target compose, kubernetes or hosts. Default: 0.99. Range: 0.5 to 0.99999. Apply mode: hot. */
  fast?: Input<number>;
}

/** A Prometheus alerting rule that is loaded with the built-in rules. */
export interface ObservabilityAlertsRulesItemArgs {
  /** Name of the alert. It must differ from the names of the built-in alerts. Only on target compose, kubernetes or hosts. Apply mode: hot. */
  alert: Input<string>;
  /** PromQL expression. The alert is active for each series that it returns. Only on target compose, kubernetes or hosts. Apply mode: hot. */
  expr: Input<string>;
  /** How long the alert must be active before it fires. If unset, it fires immediately. Only on target compose, kubernetes or hosts. Range: 0s to 365d. Apply mode: hot. */
  for?: Input<string>;
  /** How long the alert keeps firing after the expression has stopped returning its series. Only on target compose, kubernetes or hosts. Range: 0s to 365d. Apply mode: hot. */
  keepFiringFor?: Input<string>;
  /** The `severity` label, which selects the receivers. Only on target compose, kubernetes or hosts. Default: "warning". Apply mode: hot. */
  severity?: Input<"critical" | "warning" | "info">;
  /** Labels in addition to `severity`, `system` and `cluster`. Values may contain Prometheus templates. Only on target compose, kubernetes or hosts. Default: {}. Apply mode: hot. */
  labels?: Input<Record<string, Input<string>>>;
  /** Annotations of the alert. Slack and PagerDuty show `summary` and `description`. Values may contain Prometheus templates. Only on target compose, kubernetes or hosts. Default: {}. Apply mode: hot. */
  annotations?: Input<Record<string, Input<string>>>;
  /** Sets the `runbook_url` annotation, to which notifications link. Only on target compose, kubernetes or hosts. Apply mode: hot. */
  runbookUrl?: Input<string>;
}

/** The bundled Alertmanager, which groups alerts and sends notifications. */
export interface ObservabilityAlertmanagerArgs {
  /** Deploys Alertmanager if Prometheus and alerting are enabled. Only on target compose, kubernetes or hosts. Impact: if disabled, weakens alerting. Default: true. Apply mode: hot. Must not be an Output on: compose, kubernetes, hosts. */
  enabled?: Input<boolean>;
  /** Container image of Alertmanager. It must be on the host or in a registry that the host can reach. Only on target compose, kubernetes or hosts. Default: "prom/alertmanager:v0.35.0". Apply mode: rolling. */
  image?: Input<string>;
  /** Port on which the web UI is published: on the host with Compose, and on its Service on Kubernetes. Only on target compose, kubernetes or hosts. Default: 9093. Range: 1 to 65535. Apply mode: rolling. */
  port?: Input<number>;
  /** Labels by which alerts are grouped into one notification, in addition to their severity. Only on target compose, kubernetes or hosts. Default: ["cluster","alertname"]. Apply mode: hot. */
  groupBy?: Input<Input<string>[]>;
  /** How long to wait before the first notification for a new group, so that related alerts are sent together. Only on target compose, kubernetes or hosts. Default: "30s". Range: 0s to 1h. Apply mode: hot. */
  groupWait?: Input<string>;
  /** How long to wait before notifying about changes to a group of alerts. Only on target compose, kubernetes or hosts. Default: "5m". Range: 1s to 24h. Apply mode: hot. */
  groupInterval?: Input<string>;
  /** How long to wait before repeating the notification for alerts that are still firing. Only on target compose, kubernetes or hosts. Default: "4h". Range: 1m to 30d. Apply mode: hot. */
  repeatInterval?: Input<string>;
  /** Enables inhibition rules: a critical alert suppresses related warnings, and a lost quorum suppresses the alerts of the cluster's nodes. Only on target compose, kubernetes or hosts. Default: true. Apply mode: hot. */
  inhibition?: Input<boolean>;
  /** Destinations for alert notifications. If empty, alerts are visible only in Alertmanager. Only on target compose, kubernetes or hosts. Impact: if an entry is removed, weakens alerting. Default: []. Apply mode: hot. */
  receivers?: Input<Input<ObservabilityAlertmanagerReceiversItemArgs>[]>;
  /** URL of a dead man's switch. Alertmanager calls it continually, and the service behind it must alert you if the calls stop. Only on target compose, kubernetes or hosts. Impact: if removed, weakens alerting. Apply mode: hot. Secret. */
  watchdogUrl?: Input<string>;
}

/** A destination for alert notifications. It receives the alerts of the severities that it lists. */
export interface ObservabilityAlertmanagerReceiversItemArgs {
  /** Name of the receiver. Only on target compose, kubernetes or hosts. Apply mode: hot. */
  name: Input<string>;
  /** Severities of the alerts that are sent to this receiver. Only on target compose, kubernetes or hosts. Impact: if reduced, weakens alerting. Default: ["critical","warning"]. Apply mode: hot. */
  severities?: Input<Input<"critical" | "warning" | "info">[]>;
  /** Type of the receiver. `webhook` and `slack` require url, and `pagerduty` requires key. Only on target compose, kubernetes or hosts. Default: "webhook". Apply mode: hot. */
  type?: Input<"webhook" | "slack" | "pagerduty">;
  /** Webhook URL that notifications are posted to. Anyone who knows the URL can post to it. Only on target compose, kubernetes or hosts. Apply mode: hot. Secret. */
  url?: Input<string>;
  /** PagerDuty routing key. Only on target compose, kubernetes or hosts. Apply mode: hot. Secret. */
  key?: Input<string>;
  /** Slack channel. Defaults to the channel of the webhook URL. Only on target compose, kubernetes or hosts. Apply mode: hot. */
  channel?: Input<string>;
  /** Also sends a notification when an alert is resolved. Only on target compose, kubernetes or hosts. Default: true. Apply mode: hot. */
  sendResolved?: Input<boolean>;
}

/** The bundled Grafana, with dashboards that query the bundled Prometheus. */
export interface ObservabilityGrafanaArgs {
  /** Deploys Grafana if Prometheus is enabled. Only on target compose, kubernetes or hosts. Default: true. Apply mode: hot. Must not be an Output on: compose, kubernetes, hosts. */
  enabled?: Input<boolean>;
  /** Container image of Grafana. It must be on the host or in a registry that the host can reach. Only on target compose, kubernetes or hosts. Default: "grafana/grafana:12.4.9". Apply mode: rolling. */
  image?: Input<string>;
  /** Port on which the web UI is published: on the host with Compose, and on its Service on Kubernetes. Only on target compose, kubernetes or hosts. Default: 3000. Range: 1 to 65535. Apply mode: rolling. */
  port?: Input<number>;
  /** User name of the Grafana administrator. The account is created on the first start. Only on target compose, kubernetes or hosts. Default: "admin". Apply mode: rolling. */
  adminUser?: Input<string>;
  /** Password of the Grafana administrator. If unset, a random password is generated and exposed as a stack output. Only on target compose, kubernetes or hosts. Apply mode: rolling. Secret. */
  adminPassword?: Input<string>;
  /** Host name at which users open Grafana. It sets Grafana's root URL. Only on target compose, kubernetes or hosts. Apply mode: rolling. */
  hostName?: Input<string>;
}

/** Exports host metrics. Kubernetes does not deploy it. */
export interface ObservabilityNodeExporterArgs {
  /** Deploys the exporter. Only on target compose, kubernetes or hosts. Default: true. Apply mode: hot. Must not be an Output on: compose, hosts. */
  enabled?: Input<boolean>;
  /** Container image of the exporter. It must be on the host or in a registry that the host can reach. Only on target compose, kubernetes or hosts. Default: "prom/node-exporter:v1.13.1". Apply mode: rolling. */
  image?: Input<string>;
}

/** Exports metrics of the load balancer's nginx. On hosts the load balancer exports them itself, and on Kubernetes too unless you set a different image. */
export interface ObservabilityNginxExporterArgs {
  /** Deploys the exporter. Only on target compose, kubernetes or hosts. Default: true. Apply mode: hot. Must not be an Output on: compose, hosts. */
  enabled?: Input<boolean>;
  /** Container image of the exporter. It must be on the host or in a registry that the host can reach. Only on target compose, kubernetes or hosts. Default: "nginx/nginx-prometheus-exporter:1.5.3". Apply mode: rolling. */
  image?: Input<string>;
}
