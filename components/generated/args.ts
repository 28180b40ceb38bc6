// Generated from schema/ by `npm run generate`. Edit the schema, not this file.
import type { Input } from "@pulumi/pulumi";

/** One quorum cluster and everything around it. */
export interface ClusterArgs {
  /** Name of the cluster; names of nodes and resources start with it. A change is applied: migrate. No Output on: single-node, local-cluster, compose, kubernetes, global. Since 0.1.0. */
  name: string;
  /** Which of the four systems runs on it: its workload, ports, API paths, metric prefix and defaults. A change is applied: migrate. No Output on: single-node, local-cluster, compose, kubernetes. Since 0.1.0. */
  system: "ollamamax" | "coordinator" | "grape" | "maif";
  /** Defaults for an environment, laid over those of the system. A change is applied: hot. No Output on: single-node, local-cluster, compose, kubernetes. Since 0.1.0. */
  preset?: "development" | "staging" | "production" | "high-availability";
  /** Defaults for a cluster size, laid over those of the preset. A change is applied: hot. No Output on: single-node, local-cluster, compose, kubernetes. Since 0.1.0. */
  size?: "small" | "medium" | "large";
  /** Nodes that vote and hold state: 1, 3, 5 or 7. Default: 1. Range: 1 to 7. Unit: nodes. A change is applied: rolling. No Output on: single-node, local-cluster, compose, kubernetes. Since 0.1.0. */
  members?: number;
  /** Stateless nodes that serve the API and use the members' store. Default: 0. Range: 0 to 100. Unit: nodes. A change is applied: hot. No Output on: single-node, local-cluster, compose, kubernetes. Since 0.1.0. */
  gateways?: number;
  target?: TargetArgs;
  placement?: Input<PlacementArgs>;
  api?: Input<ApiArgs>;
  p2p?: Input<P2pArgs>;
  consensus?: Input<ConsensusArgs>;
  faultTolerance?: Input<FaultToleranceArgs>;
  storage?: Input<StorageArgs>;
  replication?: Input<ReplicationArgs>;
  security?: Input<SecurityArgs>;
  network?: Input<NetworkArgs>;
  monitoring?: Input<MonitoringArgs>;
  backup?: Input<BackupArgs>;
  restore?: Input<RestoreArgs>;
  recovery?: Input<RecoveryArgs>;
  resources?: Input<ResourcesArgs>;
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
  /** What `pulumi up` makes: a single node, a cluster of processes or of containers on one machine, or one on Kubernetes. Default: "single-node". A change is applied: migrate. No Output on: single-node, local-cluster, compose, kubernetes. Since 0.1.0. */
  kind?: "single-node" | "local-cluster" | "compose" | "kubernetes";
  singleNode?: TargetSingleNodeArgs;
  localCluster?: TargetLocalClusterArgs;
  compose?: TargetComposeArgs;
  kubernetes?: TargetKubernetesArgs;
}

/** One node on one machine. */
export interface TargetSingleNodeArgs {
  /** A process of this machine, a container, or a systemd unit on a host over ssh. Default: "process". A change is applied: migrate. No Output on: single-node. Since 0.1.0. */
  runOn?: "process" | "container" | "systemd";
  /** How long `pulumi up` waits until the node is ready. Default: "60s". Range: 5s to 15m. A change is applied: hot. Since 0.1.0. */
  startTimeout?: string;
  /** How long a node may take to stop before it is killed. Default: "30s". Range: 1s to 10m. A change is applied: hot. Since 0.1.0. */
  stopTimeout?: string;
  /** Keeps the data directory on destroy. Default: true. A change is applied: hot. No Output on: single-node. Since 0.1.0. */
  keepData?: boolean;
  container?: TargetSingleNodeContainerArgs;
  systemd?: TargetSingleNodeSystemdArgs;
}

/** One container on a Docker host, through @pulumi/docker. */
export interface TargetSingleNodeContainerArgs {
  /** Image of the node; it has to be on the Docker host or in a registry that the host can reach. Default: "quorumkit/node:0.1.0". A change is applied: rolling. Since 0.1.0. */
  image?: string;
  /** Address of the host on which the node's API is published. Beyond this machine it asks for a credential and speaks TLS, unless security.auth or api.tls says otherwise. Default: "127.0.0.1". A change is applied: rolling. Since 0.1.0. */
  publishAddress?: string;
  /** Docker endpoint, as in DOCKER_HOST. Default: "unix:///var/run/docker.sock". A change is applied: migrate. Since 0.1.0. */
  dockerHost?: string;
}

/** A hardened unit on a host that is reached by the system's ssh. */
export interface TargetSingleNodeSystemdArgs {
  /** Host to install on. Default: "127.0.0.1". A change is applied: migrate. Since 0.1.0. */
  host?: string;
  /** Port of its ssh server. Default: 22. Range: 1 to 65535. A change is applied: hot. Since 0.1.0. */
  sshPort?: number;
  /** User to log in as; it must be root or may use sudo without a password. Default: "root". A change is applied: hot. Since 0.1.0. */
  sshUser?: string;
  /** Private key for ssh. Without it ssh decides (agent, ~/.ssh/config). A change is applied: hot. Since 0.1.0. */
  identityFile?: string;
  /** Known hosts of ssh. An unknown host key is always refused. A change is applied: hot. Since 0.1.0. */
  knownHostsFile?: string;
  /** Account that the node runs as; made as a system user where it is missing. Default: "quorumkit". A change is applied: rolling. Since 0.1.0. */
  serviceUser?: string;
  /** Where the node runtime is installed on the host. Default: "/opt/quorumkit". A change is applied: rolling. Since 0.1.0. */
  installDirectory?: string;
  /** Node.js 24 on the host. Without it the Node that runs Pulumi is copied there, which needs a host of the same system and processor. A change is applied: rolling. Since 0.1.0. */
  nodeBinary?: string;
  /** Wait before systemd restarts a failed node (RestartSec). Default: "5s". Range: 1s to 10m. A change is applied: rolling. Since 0.1.0. */
  restartDelay?: string;
  /** Memory limit of the unit (MemoryMax). Default: "infinity". A change is applied: rolling. Since 0.1.0. */
  memoryMax?: string;
}

/** Several nodes as processes of this machine, for development and tests. */
export interface TargetLocalClusterArgs {
  /** Each further node listens on ports that are higher by this much. Default: 10. Range: 1 to 1000. A change is applied: migrate. Since 0.1.0. */
  portStep?: number;
  /** How long `pulumi up` waits until a node, and then the whole cluster, is ready. Default: "60s". Range: 5s to 15m. A change is applied: hot. Since 0.1.0. */
  startTimeout?: string;
  /** How long a node may take to stop before it is killed. Default: "30s". Range: 1s to 10m. A change is applied: hot. Since 0.1.0. */
  stopTimeout?: string;
  /** Keeps the data directories on destroy. Default: true. A change is applied: hot. Since 0.1.0. */
  keepData?: boolean;
}

/** A cluster with everything around it as containers of one Docker host. */
export interface TargetComposeArgs {
  /** Image of the node; it has to be on the Docker host or in a registry that the host can reach. Default: "quorumkit/node:0.1.0". A change is applied: rolling. Since 0.1.0. */
  image?: string;
  /** Docker endpoint, as in DOCKER_HOST; it has to be that of this machine. Default: "unix:///var/run/docker.sock". A change is applied: migrate. Since 0.1.0. */
  dockerHost?: string;
  /** Address of the host on which the load balancer is published. 0.0.0.0 is every address: then it asks for a credential and speaks TLS, unless security.auth or load_balancer.tls says otherwise. Default: "127.0.0.1". A change is applied: rolling. Since 0.1.0. */
  publishAddress?: string;
  /** Address of the host on which the pages of Prometheus, Alertmanager and Grafana are published. What isn't this machine's own reaches them through the load balancer, with TLS and Grafana's password. Default: publish_address where that is a loopback address, else 127.0.0.1. A change is applied: rolling. Since 0.1.0. */
  pagesAddress?: string;
  /** Port of the host, on its loopback address alone, for the API of the first node; further nodes have the next ones. Default: 8080. Range: 1 to 65535. A change is applied: rolling. Since 0.1.0. */
  nodePort?: number;
  /** Network of the containers. Docker chooses one where none is given. A change is applied: migrate. Since 0.1.0. */
  subnet?: string;
  /** How long `pulumi up` waits until a node, and then the whole cluster, is ready. Default: "90s". Range: 5s to 15m. A change is applied: hot. Since 0.1.0. */
  startTimeout?: string;
  /** How long a node may take to stop before it is killed. Default: "30s". Range: 1s to 10m. A change is applied: hot. Since 0.1.0. */
  stopTimeout?: string;
  /** Keeps the volumes of the nodes on destroy. Default: true. A change is applied: hot. No Output on: compose. Since 0.1.0. */
  keepData?: boolean;
  /** Files that a node may have open (ulimit nofile). Default: 16384. Range: 1024 to 1048576. Unit: files. A change is applied: rolling. Since 0.1.0. */
  openFiles?: number;
}

/** A cluster with everything around it on Kubernetes 1.31 or later. */
export interface TargetKubernetesArgs {
  /** Kubeconfig file. Without it: KUBECONFIG, then ~/.kube/config. A change is applied: hot. Since 0.1.0. */
  kubeconfig?: string;
  /** Context of the kubeconfig; its current one where none is given. A change is applied: migrate. Since 0.1.0. */
  context?: string;
  /** Namespace; the name of the cluster where none is given. A change is applied: migrate. No Output on: global. Since 0.1.0. */
  namespace?: string;
  /** Makes the namespace, with restricted pod security. Off: it has to be there. Default: true. A change is applied: hot. Since 0.1.0. */
  createNamespace?: boolean;
  /** Existing service account of the nodes; one is made where none is given. A change is applied: rolling. No Output on: global. Since 0.1.0. */
  serviceAccount?: string;
  /** Existing Secret with the key join-token; one is made where none is given. A change is applied: rolling. Since 0.1.0. */
  joinTokenSecret?: string;
  /** Image of the node. Default: "quorumkit/node:0.1.0". A change is applied: rolling. Since 0.1.0. */
  image?: string;
  /** When images are pulled. Default: "IfNotPresent". A change is applied: rolling. Since 0.1.0. */
  imagePullPolicy?: "IfNotPresent" | "Always" | "Never";
  /** Existing Secrets that registries are entered with. Default: []. A change is applied: rolling. Since 0.1.0. */
  imagePullSecrets?: string[];
  /** Storage class of the volumes; the cluster's default where none is given. A change is applied: migrate. Since 0.1.0. */
  storageClass?: string;
  /** Domain of the names of Services. Default: "cluster.local". A change is applied: rolling. Since 0.1.0. */
  clusterDomain?: string;
  /** Labels that every object gets beside the kit's own. Default: {}. A change is applied: hot. Since 0.1.0. */
  labels?: Record<string, string>;
  /** Annotations of the load balancer's Service, for example those of a cloud. Default: {}. A change is applied: hot. Since 0.1.0. */
  annotations?: Record<string, string>;
  /** Load balancers (load_balancer) behind the Service; with that off the Service leads to the nodes. Default: 2. Range: 1 to 10. Unit: pods. A change is applied: hot. Since 0.1.0. */
  balancers?: number;
  /** Port of every machine, where load_balancer.service_type is NodePort; Kubernetes chooses without it. Range: 30000 to 32767. A change is applied: hot. Since 0.1.0. */
  nodePort?: number;
  /** Existing Secrets and ConfigMaps with files that options name. Default: []. A change is applied: rolling. Since 0.1.0. */
  mounts?: TargetKubernetesMountsItemArgs[];
  scheduling?: TargetKubernetesSchedulingArgs;
  certificates?: TargetKubernetesCertificatesArgs;
  networkPolicies?: TargetKubernetesNetworkPoliciesArgs;
  ingress?: TargetKubernetesIngressArgs;
  monitoring?: TargetKubernetesMonitoringArgs;
  /** Makes a ValidatingAdmissionPolicy that refuses a ConfigMap with options out of their range. It is an object of the whole Kubernetes cluster. Default: true. A change is applied: hot. Since 0.1.0. */
  admissionPolicy?: boolean;
  /** How long `pulumi up` waits until the whole cluster is ready. Default: "5m". Range: 5s to 15m. A change is applied: hot. Since 0.1.0. */
  startTimeout?: string;
  /** Grace period: how long a pod may take to stop before it is killed. A member that the quorum can't spare waits for what api.drain_timeout and the stop of the node leave of it. Default: "5m". Range: 10s to 30m. A change is applied: rolling. Since 0.1.0. */
  stopTimeout?: string;
  /** Holds members to resources.limits.cpu, as gateways are. A member that has used it up stands still for the rest of each 100 ms, and the others may elect another leader. Default: false. A change is applied: rolling. Since 0.1.0. */
  limitCpu?: boolean;
  /** Keeps the volumes of the nodes, and with them the namespace, on destroy. Default: true. A change is applied: hot. Since 0.1.0. */
  keepData?: boolean;
}

/** An existing Secret or ConfigMap that nodes and load balancer see as files. */
export interface TargetKubernetesMountsItemArgs {
  /** Secret to mount; either this or config_map. A change is applied: rolling. Since 0.1.0. */
  secret?: string;
  /** ConfigMap to mount; either this or secret. A change is applied: rolling. Since 0.1.0. */
  configMap?: string;
  /** Where its keys are seen as files. Options that name files, as api.tls.cert_file, name them there. A change is applied: rolling. Since 0.1.0. */
  directory: string;
}

/** On which machines the nodes stand. */
export interface TargetKubernetesSchedulingArgs {
  /** Whether two members may share a machine where there are too few. Zones are always spread over as far as they go. Default: "preferred". A change is applied: rolling. Since 0.1.0. */
  spread?: "required" | "preferred";
  /** Labels that a machine must have. Default: {}. A change is applied: rolling. Since 0.1.0. */
  nodeSelector?: Record<string, string>;
  /** Taints of machines that are accepted. Default: []. A change is applied: rolling. Since 0.1.0. */
  tolerations?: TargetKubernetesSchedulingTolerationsItemArgs[];
  /** Existing priority class of the nodes, so that others are evicted before them. A change is applied: rolling. Since 0.1.0. */
  priorityClass?: string;
}

/** A taint of machines that nodes may stand on all the same. */
export interface TargetKubernetesSchedulingTolerationsItemArgs {
  /** Key of the taint; every taint where none is given. A change is applied: rolling. Since 0.1.0. */
  key?: string;
  /** Whether the value has to be the same. Default: "Equal". A change is applied: rolling. Since 0.1.0. */
  operator?: "Equal" | "Exists";
  /** Its value. A change is applied: rolling. Since 0.1.0. */
  value?: string;
  /** Its effect; every effect where none is given. A change is applied: rolling. Since 0.1.0. */
  effect?: "NoSchedule" | "PreferNoSchedule" | "NoExecute";
}

/** Who issues the certificates for the traffic between nodes. */
export interface TargetKubernetesCertificatesArgs {
  /** The kit's own authority, whose key stays in the state of Pulumi, or cert-manager. auto takes cert-manager where it is there and issuer is set. Default: "auto". A change is applied: migrate. Since 0.1.0. */
  from?: "auto" | "kit" | "cert-manager";
  /** Existing issuer of cert-manager; it has to issue from an authority of its own (ca.crt). A change is applied: rolling. Since 0.1.0. */
  issuer?: string;
  /** Kind of that issuer. Default: "Issuer". A change is applied: rolling. Since 0.1.0. */
  issuerKind?: "Issuer" | "ClusterIssuer";
  /** How long a certificate of cert-manager is valid; it is renewed when a third of it is left. Default: "2160h". Range: 1h to 87600h. A change is applied: hot. Since 0.1.0. */
  duration?: string;
}

/** Everything is denied but what is named. */
export interface TargetKubernetesNetworkPoliciesArgs {
  /** Makes them. They need a network plug-in that enforces them. Default: true. A change is applied: hot. Since 0.1.0. */
  enabled?: boolean;
  /** Namespaces whose pods may use the API. Everybody may where neither these nor networks are given. Default: []. A change is applied: hot. Since 0.1.0. */
  clientNamespaces?: string[];
  /** Networks outside of Kubernetes that may use the API, through the load balancer's address. Default: []. A change is applied: hot. Since 0.1.0. */
  clientNetworks?: string[];
  /** Namespaces whose pods may read metrics. Default: ["monitoring"]. A change is applied: hot. Since 0.1.0. */
  monitoringNamespaces?: string[];
  /** Networks that nodes and Alertmanager may reach beyond the cluster: webhooks, buckets, model servers. Default: []. A change is applied: hot. Since 0.1.0. */
  egressNetworks?: string[];
}

/** A way in by host name, beside or instead of a LoadBalancer service. */
export interface TargetKubernetesIngressArgs {
  /** None, an Ingress, or an HTTPRoute of the Gateway API. Default: "none". A change is applied: hot. Since 0.1.0. */
  kind?: "none" | "ingress" | "http-route";
  /** Host name; required where there is a way in. A change is applied: hot. Since 0.1.0. */
  host?: string;
  /** Ingress class; the cluster's default where none is given. A change is applied: hot. Since 0.1.0. */
  className?: string;
  /** Existing Secret with the certificate of the host name. A change is applied: hot. Since 0.1.0. */
  tlsSecret?: string;
  /** Existing Gateway that an HTTPRoute is attached to. A change is applied: hot. Since 0.1.0. */
  gateway?: string;
  /** Its namespace; that of the cluster where none is given. A change is applied: hot. Since 0.1.0. */
  gatewayNamespace?: string;
  /** Annotations, for example those of an ingress controller. Default: {}. A change is applied: hot. Since 0.1.0. */
  annotations?: Record<string, string>;
}

/** Who watches the cluster. */
export interface TargetKubernetesMonitoringArgs {
  /** The Prometheus operator, which finds monitors and rules by itself, or a Prometheus, Alertmanager and Grafana of the cluster's own. auto takes the operator where its resource definitions are there. Default: "auto". A change is applied: hot. Since 0.1.0. */
  by?: "auto" | "operator" | "bundled";
  /** Labels that the operator's Prometheus selects monitors and rules by. Default: {}. A change is applied: hot. Since 0.1.0. */
  labels?: Record<string, string>;
}

/** Region, zones and racks of the nodes, and what they are labelled with. */
export interface PlacementArgs {
  /** Region of all nodes. A change is applied: rolling. Since 0.1.0. */
  region?: Input<string>;
  /** Availability zones, given to the nodes in turn. Default: []. A change is applied: rolling. Since 0.1.0. */
  zones?: Input<Input<string>[]>;
  /** Racks, given to the nodes in turn. Default: []. A change is applied: rolling. Since 0.1.0. */
  racks?: Input<Input<string>[]>;
  /** Labels of every node; each is a series of its metric node_label_info. Default: {}. A change is applied: rolling. Since 0.1.0. */
  labels?: Input<Record<string, Input<string>>>;
}

/** Where the node's HTTP API listens, and its limits. */
export interface ApiArgs {
  /** Address or name that the API binds to; 0.0.0.0 for every interface. Default: "127.0.0.1". A change is applied: rolling. Since 0.1.0. */
  host?: Input<string>;
  /** Port of the HTTP API. Default: 8080. Range: 1 to 65535. A change is applied: rolling. Since 0.1.0. */
  port?: Input<number>;
  tls?: Input<ApiTlsArgs>;
  /** Port of the HTTPS API; 8443 where TLS is on and none is given. Rejected while TLS is off. Range: 1 to 65535. A change is applied: rolling. Since 0.1.0. */
  tlsPort?: Input<number>;
  /** What port does while TLS is on: send clients to tls_port, answer as before, or not listen. Default: "redirect". A change is applied: rolling. Since 0.1.0. */
  plainHttp?: Input<"redirect" | "serve" | "off">;
  /** Further host names that a node on loopback answers to while security.auth is off, for a proxy on the same machine that passes its own on. Loopback names, host and node.address are always answered. A node that listens on other addresses answers to any name unless some are given here. Default: []. A change is applied: hot. Since 0.1.0. */
  allowedHosts?: Input<Input<string>[]>;
  /** Networks, addresses and host names of the load balancers whose X-Forwarded-For and X-Forwarded-Proto are believed. Names are looked up again and again, and only the addresses found are believed. Default: []. A change is applied: rolling. Since 0.1.0. */
  trustedProxies?: Input<Input<string>[]>;
  /** Largest request body. Streamed uploads of artifacts and models have limits of their own. Default: "1Mi". Range: 1Ki to 1Gi. A change is applied: rolling. Since 0.1.0. */
  bodyLimit?: Input<string>;
  /** Time limit for receiving and answering one request; event streams are exempt. Default: "60s". Range: 1s to 1h. A change is applied: rolling. Since 0.1.0. */
  requestTimeout?: Input<string>;
  /** How long an idle client connection is kept; longer than the load balancer keeps its own. Default: "72s". Range: 1s to 1h. A change is applied: rolling. Since 0.1.0. */
  keepAliveTimeout?: Input<string>;
  /** Time limit for draining on shutdown. Requests still in flight shortly before it ends get an error. Default: "30s". Range: 0s to 10m. A change is applied: hot. Since 0.1.0. */
  drainTimeout?: Input<string>;
  /** Serves the status page at /. Default: true. A change is applied: hot. Since 0.1.0. */
  statusPage?: Input<boolean>;
  /** Serves the OpenAPI document of the API. Default: true. A change is applied: hot. Since 0.1.0. */
  docs?: Input<boolean>;
}

/** HTTPS on tls_port. For a cluster without a load balancer it is on by default where others than this machine reach the API, and the kit issues the certificate where none is given. */
export interface ApiTlsArgs {
  /** Turns TLS on. Default: false. A change is applied: rolling. Since 0.1.0. */
  enabled?: Input<boolean>;
  /** Certificate in PEM, with its intermediates. A change is applied: rolling. Since 0.1.0. */
  certFile?: Input<string>;
  /** Private key of the certificate, in PEM. A change is applied: rolling. Since 0.1.0. */
  keyFile?: Input<string>;
  /** Authorities that sign the certificates of the other side; the system's own where none is given. A change is applied: rolling. Since 0.1.0. */
  caFile?: Input<string>;
  /** Refuses whoever shows no certificate that an authority of ca_file signed. Default: false. A change is applied: rolling. Since 0.1.0. */
  verifyPeer?: Input<boolean>;
  /** Oldest protocol version that is spoken. Default: "TLSv1.2". A change is applied: rolling. Since 0.1.0. */
  minVersion?: Input<"TLSv1.2" | "TLSv1.3">;
}

/** Traffic between nodes outside of consensus. */
export interface P2pArgs {
  /** Turns the libp2p host on, which takes about 50 MB. Where none is given it is on in clusters of more than one node of ollamamax and maif, which give each other models and files, and where bootstrap_peers or discovery.port are given. A change is applied: rolling. Since 0.1.0. */
  enabled?: Input<boolean>;
  /** Address that the libp2p host listens on; /ip4/0.0.0.0/tcp/4001 for every interface. Default: "/ip4/127.0.0.1/tcp/4001". A change is applied: rolling. Since 0.1.0. */
  listenAddr?: Input<string>;
  /** Addresses that other nodes are told, where those it listens on can't be reached. Default: []. A change is applied: rolling. Since 0.1.0. */
  announceAddrs?: Input<Input<string>[]>;
  /** Nodes to call first; empty on a single node and on the first of a cluster. Default: []. A change is applied: rolling. Since 0.1.0. */
  bootstrapPeers?: Input<Input<string>[]>;
  /** Peer ids that may connect beside the nodes of the cluster; everyone else is refused. Default: []. A change is applied: hot. Since 0.1.0. */
  allowedPeers?: Input<Input<string>[]>;
  /** Private key that the peer id comes from; p2p.key in the data directory where none is given. A change is applied: restart. Since 0.1.0. */
  identityFile?: Input<string>;
  discovery?: Input<P2pDiscoveryArgs>;
  tls?: Input<P2pTlsArgs>;
}

/** How nodes find each other beside bootstrap_peers. */
export interface P2pDiscoveryArgs {
  /** A second TCP port of the libp2p host, for firewalls that keep discovery apart from transfers. Range: 1 to 65535. A change is applied: rolling. Since 0.1.0. */
  port?: Input<number>;
  mdns?: Input<P2pDiscoveryMdnsArgs>;
  dht?: Input<P2pDiscoveryDhtArgs>;
}

/** Finds nodes on the same LAN. */
export interface P2pDiscoveryMdnsArgs {
  /** Announces and looks for nodes by multicast DNS. Default: true. A change is applied: rolling. Since 0.1.0. */
  enabled?: Input<boolean>;
}

/** Finds nodes through a distributed hash table. */
export interface P2pDiscoveryDhtArgs {
  /** Takes part in the DHT. Default: false. A change is applied: rolling. Since 0.1.0. */
  enabled?: Input<boolean>;
  /** Answers queries, or only asks. Where none is given members answer and gateways ask. A change is applied: rolling. Since 0.1.0. */
  mode?: Input<"server" | "client">;
}

/** Certificates of a managed etcd's peers and clients and of calls from node to node. Members are each other's clients: a certificate has to be good for both sides (serverAuth and clientAuth), and for the address that the node's connections come from. Name an authority of this cluster alone: every certificate that it signed opens etcd. libp2p itself is always encrypted (noise). */
export interface P2pTlsArgs {
  /** Turns TLS on. Default: false. A change is applied: rolling. No Output on: kubernetes. Since 0.1.0. */
  enabled?: Input<boolean>;
  /** Certificate in PEM, with its intermediates. A change is applied: rolling. Since 0.1.0. */
  certFile?: Input<string>;
  /** Private key of the certificate, in PEM. A change is applied: rolling. Since 0.1.0. */
  keyFile?: Input<string>;
  /** Authorities that sign the certificates of the other side; the system's own where none is given. A change is applied: rolling. Since 0.1.0. */
  caFile?: Input<string>;
  /** Refuses whoever shows no certificate that an authority of ca_file signed. Default: true. A change is applied: rolling. Since 0.1.0. */
  verifyPeer?: Input<boolean>;
  /** Oldest protocol version that is spoken. Default: "TLSv1.2". A change is applied: rolling. Since 0.1.0. */
  minVersion?: Input<"TLSv1.2" | "TLSv1.3">;
}

/** The engine that members agree through, and its timing. */
export interface ConsensusArgs {
  /** What holds the state: SQLite in the node, or etcd. Embedded for a lone node, etcd for more, where none is given. A change is applied: migrate. No Output on: compose, kubernetes. Since 0.1.0. */
  engine?: Input<"embedded" | "etcd">;
  /** Whether the node starts and supervises etcd itself, or uses the one at endpoints. Default: "managed". A change is applied: migrate. No Output on: compose, kubernetes. Since 0.1.0. */
  mode?: Input<"managed" | "external">;
  /** Client URLs of an external etcd. Default: []. A change is applied: rolling. Since 0.1.0. */
  endpoints?: Input<Input<string>[]>;
  /** Program of a managed etcd, version 3.6. Without it the one that QUORUMKIT_ETCD names, else etcd on PATH; `pulumi up` gets one where there is none. A change is applied: rolling. Since 0.1.0. */
  binary?: Input<string>;
  /** Client port of a managed etcd, on the address of the API; 2379 where none is given. Range: 1 to 65535. A change is applied: rolling. Since 0.1.0. */
  clientPort?: Input<number>;
  /** Peer port of a managed etcd, on the address of the API; 2380 where none is given. Range: 1 to 65535. A change is applied: migrate. Since 0.1.0. */
  peerPort?: Input<number>;
  tls?: Input<ConsensusTlsArgs>;
  /** The consensus protocol; etcd has no other. Default: "raft". A change is applied: restart. Since 0.1.0. */
  algorithm?: Input<"raft">;
  /** How long members wait for a heartbeat before they elect a leader; etcd adds up to as much again by chance. At least 5x heartbeat_interval. Default: "5s". Range: 50ms to 50s. A change is applied: rolling. Since 0.1.0. */
  electionTimeout?: Input<string>;
  /** How often the leader shows that it is there; about the round trip between members. Default: "1s". Range: 10ms to 10s. A change is applied: rolling. Since 0.1.0. */
  heartbeatInterval?: Input<string>;
  /** Number of members that is expected; a check on the spec, since members says how many there are. Range: 1 to 7. Unit: members. A change is applied: rolling. Since 0.1.0. */
  clusterSize?: Input<number>;
  /** Log entries after which the state is written out as a snapshot. Default: 1000. Range: 100 to 1000000. Unit: entries. A change is applied: rolling. Since 0.1.0. */
  snapshotThreshold?: Input<number>;
  /** Revisions that are kept for watches from a past one; fewer of large ones: on etcd where they would fill half of the quota, on a lone node beyond 10 kB each on average or the size of the live data, whichever is more. Members keep up to 5000 of them, and no more than the quota, in memory for others that fall behind. Default: 10000. Range: 1000 to 10000000. Unit: revisions. A change is applied: rolling. Since 0.1.0. */
  maxLogSize?: Input<number>;
  /** Client writes that share one commit at most. Default: 100. Range: 1 to 128. Unit: operations. A change is applied: rolling. Since 0.1.0. */
  maxBatchSize?: Input<number>;
  /** How long a write or linearizable read waits for etcd before it is refused. Default: "5s". Range: 100ms to 1m. A change is applied: rolling. Since 0.1.0. */
  requestTimeout?: Input<string>;
  /** State that a node keeps in memory, so that reads are answered without etcd; a larger state is read from etcd. Default: "64Mi". Range: 0B to 8Gi. A change is applied: rolling. Since 0.1.0. */
  cacheSize?: Input<string>;
  /** Size of etcd's database at which writes are refused until space is made; storage.max_size holds where it is smaller. Default: "2Gi". Range: 64Mi to 8Gi. A change is applied: rolling. Since 0.1.0. */
  quota?: Input<string>;
}

/** Certificates for an external etcd. A managed one uses those of p2p.tls. */
export interface ConsensusTlsArgs {
  /** Turns TLS on. Default: false. A change is applied: rolling. Since 0.1.0. */
  enabled?: Input<boolean>;
  /** Certificate in PEM, with its intermediates. A change is applied: rolling. Since 0.1.0. */
  certFile?: Input<string>;
  /** Private key of the certificate, in PEM. A change is applied: rolling. Since 0.1.0. */
  keyFile?: Input<string>;
  /** Authorities that sign the certificates of the other side; the system's own where none is given. A change is applied: rolling. Since 0.1.0. */
  caFile?: Input<string>;
  /** Planned, no effect yet: Refuses whoever shows no certificate that an authority of ca_file signed. For now the certificate is always checked. Default: true. A change is applied: hot. Since 0.1.0. */
  verifyPeer?: Input<boolean>;
  /** Planned, no effect yet: Oldest protocol version that is spoken. For now it is TLSv1.2. Default: "TLSv1.2". A change is applied: hot. Since 0.1.0. */
  minVersion?: Input<"TLSv1.2" | "TLSv1.3">;
}

/** Retries, breaker, detection, healing and redundancy. */
export interface FaultToleranceArgs {
  /** Master switch of fault tolerance. Default: true. A change is applied: hot. Since 0.1.0. */
  enabled?: Input<boolean>;
  /** Attempts for one failed operation. Default: 3. Range: 1 to 10. Unit: attempts. A change is applied: hot. Since 0.1.0. */
  retryAttempts?: Input<number>;
  /** Wait before the first retry. Default: "1s". Range: 100ms to 30s. A change is applied: hot. Since 0.1.0. */
  retryDelay?: Input<string>;
  /** How often nodes are checked. Default: "30s". Range: 5s to 10m. A change is applied: hot. Since 0.1.0. */
  healthCheckInterval?: Input<string>;
  /** Time limit of a recovery. Default: "5m". Range: 30s to 30m. A change is applied: hot. Since 0.1.0. */
  recoveryTimeout?: Input<string>;
  /** Stops calling what keeps failing. Default: true. A change is applied: hot. Since 0.1.0. */
  circuitBreakerEnabled?: Input<boolean>;
  /** How often the state is checkpointed. Default: "1m". Range: 10s to 1h. A change is applied: hot. Since 0.1.0. */
  checkpointInterval?: Input<string>;
  /** Retries after which an operation is given up. Default: 5. Range: 1 to 20. Unit: retries. A change is applied: hot. Since 0.1.0. */
  maxRetries?: Input<number>;
  /** Base of the exponential backoff. Default: "2s". Range: 100ms to 60s. A change is applied: hot. Since 0.1.0. */
  retryBackoff?: Input<string>;
  /** Copies of critical data. Default: 2. Range: 1 to 5. Unit: copies. A change is applied: hot. Since 0.1.0. */
  replicationFactor?: Input<number>;
  predictiveDetection?: Input<FaultTolerancePredictiveDetectionArgs>;
  selfHealing?: Input<FaultToleranceSelfHealingArgs>;
  redundancy?: Input<FaultToleranceRedundancyArgs>;
  performanceTracking?: Input<FaultTolerancePerformanceTrackingArgs>;
  configAdaptation?: Input<FaultToleranceConfigAdaptationArgs>;
}

/** Notices trouble before it is a failure. */
export interface FaultTolerancePredictiveDetectionArgs {
  /** Turns predictive detection on. Default: true. A change is applied: hot. Since 0.1.0. */
  enabled?: Input<boolean>;
  /** A prediction below this confidence is not acted on. Default: 0.8. Range: 0.0 to 1.0. A change is applied: hot. Since 0.1.0. */
  confidenceThreshold?: Input<number>;
  /** How often predictions are made. Default: "30s". Range: 1s to 5m. A change is applied: hot. Since 0.1.0. */
  predictionInterval?: Input<string>;
  /** How far back a prediction looks. Default: "5m". Range: 1m to 1h. A change is applied: hot. Since 0.1.0. */
  windowSize?: Input<string>;
  /** How unusual a value must be to count as an anomaly. Default: 0.7. Range: 0.0 to 1.0. A change is applied: hot. Since 0.1.0. */
  threshold?: Input<number>;
  /** Uses the learned detectors. Default: true. A change is applied: hot. Since 0.1.0. */
  enableMlDetection?: Input<boolean>;
  /** Uses the statistical detectors. Default: true. A change is applied: hot. Since 0.1.0. */
  enableStatistical?: Input<boolean>;
  /** Uses the pattern detectors. Default: true. A change is applied: hot. Since 0.1.0. */
  enablePatternRecognition?: Input<boolean>;
}

/** Mends what is found, within limits. */
export interface FaultToleranceSelfHealingArgs {
  /** Turns self-healing on. Default: true. A change is applied: hot. Since 0.1.0. */
  enabled?: Input<boolean>;
  /** Health below which healing starts. Default: 0.7. Range: 0.0 to 1.0. A change is applied: hot. Since 0.1.0. */
  healingThreshold?: Input<number>;
  /** Time between healing attempts. Should be at least 3x monitoring_interval. Default: "1m". Range: 10s to 30m. A change is applied: hot. Since 0.1.0. */
  healingInterval?: Input<string>;
  /** How often the system is looked at. Default: "30s". Range: 1s to 5m. A change is applied: hot. Since 0.1.0. */
  monitoringInterval?: Input<string>;
  /** How often the results of past healing are taken into account. Default: "5m". Range: 1m to 1h. A change is applied: hot. Since 0.1.0. */
  learningInterval?: Input<string>;
  /** May restart a failing service. Default: true. A change is applied: hot. Since 0.1.0. */
  serviceRestart?: Input<boolean>;
  /** May move resources between services. Default: true. A change is applied: hot. Since 0.1.0. */
  resourceReallocation?: Input<boolean>;
  /** May move load to other nodes. Default: true. A change is applied: hot. Since 0.1.0. */
  loadRedistribution?: Input<boolean>;
  /** Learns from past healing. Default: true. A change is applied: hot. Since 0.1.0. */
  enableLearning?: Input<boolean>;
  /** Heals on predictions; needs predictive detection. Default: true. A change is applied: hot. Since 0.1.0. */
  enablePredictive?: Input<boolean>;
  /** Heals before a threshold is reached. Default: true. A change is applied: hot. Since 0.1.0. */
  enableProactive?: Input<boolean>;
  /** May fail over by itself. Default: true. A change is applied: hot. Since 0.1.0. */
  enableFailover?: Input<boolean>;
  /** May ask for more gateways. Default: true. A change is applied: hot. Since 0.1.0. */
  enableScaling?: Input<boolean>;
}

/** How many copies of critical components are kept. */
export interface FaultToleranceRedundancyArgs {
  /** Turns redundancy management on. Default: true. A change is applied: hot. Since 0.1.0. */
  enabled?: Input<boolean>;
  /** Copies by default. Default: 2. Range: 1 to 10. Unit: copies. A change is applied: hot. Since 0.1.0. */
  defaultFactor?: Input<number>;
  /** Copies at most. Default: 5. Range: 1 to 20. Unit: copies. A change is applied: hot. Since 0.1.0. */
  maxFactor?: Input<number>;
  /** How often copies are counted and mended. Default: "5m". Range: 1m to 1h. A change is applied: hot. Since 0.1.0. */
  updateInterval?: Input<string>;
}

/** Keeps figures to decide by. */
export interface FaultTolerancePerformanceTrackingArgs {
  /** Turns performance tracking on. Default: true. A change is applied: hot. Since 0.1.0. */
  enabled?: Input<boolean>;
  /** How far back figures are kept. At least 3x healing_interval. Default: "10m". Range: 1m to 1h. A change is applied: hot. Since 0.1.0. */
  windowSize?: Input<string>;
}

/** Tunes options inside their ranges. */
export interface FaultToleranceConfigAdaptationArgs {
  /** Turns config adaptation on. Default: true. A change is applied: hot. Since 0.1.0. */
  enabled?: Input<boolean>;
  /** How often options are tuned. Should be at least 10x healing_interval. Default: "15m". Range: 1m to 24h. A change is applied: hot. Since 0.1.0. */
  interval?: Input<string>;
}

/** Directories, limits and retention of a node. */
export interface StorageArgs {
  /** Directory of the node's data. One node at a time can use it. Default: "/var/lib/quorumkit". A change is applied: migrate. Since 0.1.0. */
  dataDir?: Input<string>;
  /** Directory of etcd's write-ahead log, for a disk of its own; in the data directory where none is given. A change is applied: migrate. Since 0.1.0. */
  walDir?: Input<string>;
  /** Planned, no effect yet: Directory of half-made files. Each node empties a directory of its own in it when it starts. Default: "/tmp/quorumkit". A change is applied: hot. Since 0.1.0. */
  tempDir?: Input<string>;
  /** Limit of a node's database, without its write-ahead log: history goes first, then writes that add are refused. On etcd the smaller of this and consensus.quota holds, from a member's next start on. Also the limit of one blob that is uploaded for a model. Default: "50GB". Range: 100MB to 1000TB. A change is applied: hot. Since 0.1.0. */
  maxSize?: Input<string>;
  /** Planned, no effect yet: How often what retention_period lets go is removed. Default: "1h". Range: 1m to 7d. A change is applied: hot. Since 0.1.0. */
  cleanupInterval?: Input<string>;
  /** Planned, no effect yet: How long old revisions and temporary files are kept; finished tasks have tasks.retention. Live data never expires. Default: "7d". Range: 1h to 3650d. A change is applied: hot. Since 0.1.0. */
  retentionPeriod?: Input<string>;
  database?: Input<StorageDatabaseArgs>;
}

/** The SQLite database of the embedded engine. */
export interface StorageDatabaseArgs {
  /** Planned, no effect yet: Database file; <system>.db in the data directory where none is given. For now the database is store.sqlite in storage.data_dir. A change is applied: hot. Since 0.1.0. */
  path?: Input<string>;
  /** Planned, no effect yet: Memory that the database may take. Default: "512MB". Range: 16MB to 64GB. A change is applied: hot. Since 0.1.0. */
  memoryLimit?: Input<string>;
  /** Planned, no effect yet: Pages of 4 KiB that the database keeps in memory. Default: 10000. Range: 100 to 10000000. Unit: pages. A change is applied: hot. Since 0.1.0. */
  cacheSize?: Input<number>;
  /** Journal of the database. Group commit needs the write-ahead log. Default: "WAL". A change is applied: restart. Since 0.1.0. */
  journalMode?: Input<"WAL">;
  /** Planned, no effect yet: When the database waits for the disk. NORMAL is rejected: it can lose acknowledged writes. For now it is FULL. Default: "FULL". A change is applied: hot. Since 0.1.0. */
  synchronous?: Input<"FULL" | "EXTRA" | "NORMAL">;
}

/** Planned, no effect yet: Copies of workload data. */
export interface ReplicationArgs {
  /** Planned, no effect yet: Whether a write waits for min_replicas copies before it is acknowledged. Default: "sync". A change is applied: hot. Since 0.1.0. */
  mode?: Input<"sync" | "async">;
  /** Planned, no effect yet: Copies that a write waits for in mode sync; 2, or 1 on a single member, where none is given. Range: 1 to 7. Unit: copies. A change is applied: hot. Since 0.1.0. */
  minReplicas?: Input<number>;
  /** Planned, no effect yet: How long a write waits for its copies before it fails. Default: "30s". Range: 100ms to 10m. A change is applied: hot. Since 0.1.0. */
  timeout?: Input<string>;
  /** Planned, no effect yet: What happens to the older of two writes made in different regions: replaced, or kept and the newer refused. Default: "last_write_wins". A change is applied: hot. Since 0.1.0. */
  conflictResolution?: Input<"last_write_wins" | "reject">;
  crossRegion?: Input<ReplicationCrossRegionArgs>;
}

/** Copies in other regions. */
export interface ReplicationCrossRegionArgs {
  /** Planned, no effect yet: Copies data to the other regions. Default: false. A change is applied: hot. Since 0.1.0. */
  enabled?: Input<boolean>;
  /** Planned, no effect yet: Regions that hold copies. Default: []. A change is applied: hot. Since 0.1.0. */
  regions?: Input<Input<string>[]>;
  /** Planned, no effect yet: How often changes are sent; what a lost region may take with it. Default: "30s". Range: 1s to 24h. A change is applied: hot. Since 0.1.0. */
  syncInterval?: Input<string>;
}

/** Credentials, permissions, audit and TLS policy. */
export interface SecurityArgs {
  /** Bearer token with every permission. Without any credential admin paths are closed. A change is applied: hot. Secret. Since 0.1.0. */
  adminToken?: Input<string>;
  /** File that holds the admin token alone. A change is applied: hot. Since 0.1.0. */
  adminTokenFile?: Input<string>;
  /** Admin paths without a credential for whoever is on the node's machine, while the API listens on its loopback address alone. Default: only where no credential is configured. A change is applied: hot. Since 0.1.0. */
  localAdmin?: Input<boolean>;
  /** API keys. Default: []. A change is applied: hot. Since 0.1.0. */
  apiKeys?: Input<Input<SecurityApiKeysItemArgs>[]>;
  /** YAML file with further API keys, a list of the same form. It is read again on a reload. A change is applied: hot. Since 0.1.0. */
  apiKeysFile?: Input<string>;
  /** Users; they log in for a token, which needs a JWT provider with a secret. Default: []. A change is applied: hot. Since 0.1.0. */
  users?: Input<Input<SecurityUsersItemArgs>[]>;
  /** Networks that may reach the API, for firewalls and network policies. Empty: every network. Default: []. A change is applied: hot. Since 0.1.0. */
  clientNetworks?: Input<Input<string>[]>;
  addressRateLimit?: Input<SecurityAddressRateLimitArgs>;
  auth?: Input<SecurityAuthArgs>;
  rbac?: Input<SecurityRbacArgs>;
  audit?: Input<SecurityAuditArgs>;
  tls?: Input<SecurityTlsArgs>;
}

/** A key of a program, with its permissions and limits. */
export interface SecurityApiKeysItemArgs {
  /** The key itself. A change is applied: hot. Secret. Since 0.1.0. */
  key?: Input<string>;
  /** SHA-256 of the key, in its place: whoever reads the config then can't use it. Only for random keys, as `quorumkit hash-password --api-key` draws them; others can be guessed from it. A change is applied: hot. Secret. Since 0.1.0. */
  keyHash?: Input<string>;
  /** Name of the key, for logs and limits. A change is applied: hot. Since 0.1.0. */
  name: Input<string>;
  /** Roles and permissions of the key. A change is applied: hot. Since 0.1.0. */
  permissions: Input<Input<string>[]>;
  rateLimits?: Input<SecurityApiKeysRateLimitsItemArgs>;
  quotas?: Input<SecurityApiKeysQuotasItemArgs>;
  inference?: Input<SecurityApiKeysInferenceItemArgs>;
  /** Types of tasks that the key may submit, claim, read and change. Empty: every type. Default: []. A change is applied: hot. Since 0.1.0. */
  taskTypes?: Input<Input<string>[]>;
  /** Starts of the keys that the key may read, write, delete, list and watch. Empty: every key. Default: []. A change is applied: hot. Since 0.1.0. */
  keyValuePrefixes?: Input<Input<string>[]>;
  /** Artifact repositories that the key may use; a trailing * matches any rest. Empty: every repository. Default: []. A change is applied: hot. Since 0.1.0. */
  repositories?: Input<Input<string>[]>;
  /** Networks that the key may be used from. Empty: from anywhere. Default: []. A change is applied: hot. Since 0.1.0. */
  ipAllowlist?: Input<Input<string>[]>;
  /** Time from which the key is refused; a date alone is the start of that day in UTC. Without it the key doesn't expire. A change is applied: hot. Since 0.1.0. */
  expiresAt?: Input<string>;
}

/** How fast one node takes requests with the key. */
export interface SecurityApiKeysRateLimitsItemArgs {
  /** Requests a second in the long run. Without it there is no limit. Range: 1 to 1000000. Unit: requests per second. A change is applied: hot. Since 0.1.0. */
  requestsPerSecond?: Input<number>;
  /** Requests taken at once. Without it, twice requests_per_second. Range: 1 to 1000000. Unit: requests. A change is applied: hot. Since 0.1.0. */
  burstSize?: Input<number>;
}

/** How much the whole cluster does for the key in a day (UTC). */
export interface SecurityApiKeysQuotasItemArgs {
  /** Documents and key-value entries written in a day. Without it there is no limit. Range: 0 to . Unit: documents per day. A change is applied: hot. Since 0.1.0. */
  documentsPerDay?: Input<number>;
  /** Searches made in a day. Without it there is no limit. Range: 0 to . Unit: searches per day. A change is applied: hot. Since 0.1.0. */
  searchesPerDay?: Input<number>;
  /** Tokens read and written by models in a day (system ollamamax). The request that uses the last of them is answered whole. Without it there is no limit. Range: 0 to . Unit: tokens per day. A change is applied: hot. Since 0.1.0. */
  tokensPerDay?: Input<number>;
}

/** Which models the key may use (system ollamamax). */
export interface SecurityApiKeysInferenceItemArgs {
  /** Models that the key may see and use; * stands for any characters. Empty: every model. Default: []. A change is applied: hot. Since 0.1.0. */
  models?: Input<Input<string>[]>;
  /** Highest priority that its requests wait with; X-Priority may ask for a lower one. Default: "normal". A change is applied: hot. Since 0.1.0. */
  priority?: Input<"high" | "normal" | "low">;
}

/** Somebody who logs in with a password. */
export interface SecurityUsersItemArgs {
  /** Name to log in with. A change is applied: hot. Since 0.1.0. */
  username: Input<string>;
  /** Hash of the password, never the password. A change is applied: hot. Secret. Since 0.1.0. */
  passwordHash: Input<string>;
  /** Roles of the user; without one the user may do nothing. Default: []. A change is applied: hot. Since 0.1.0. */
  roles?: Input<Input<string>[]>;
}

/** How fast one node takes requests from one client address. */
export interface SecurityAddressRateLimitArgs {
  /** Requests a second in the long run. Without it there is no limit. Range: 1 to 1000000. Unit: requests per second. A change is applied: hot. Since 0.1.0. */
  requestsPerSecond?: Input<number>;
  /** Requests taken at once. Without it, twice requests_per_second. Range: 1 to 1000000. Unit: requests. A change is applied: hot. Since 0.1.0. */
  burstSize?: Input<number>;
}

/** Who may use the API. Admin paths need a credential whether it is on or not. */
export interface SecurityAuthArgs {
  /** Refuses every API request without a credential; health and readiness stay open. For a cluster the default is true where others than this machine reach it. Default: false. A change is applied: hot. Since 0.1.0. */
  enabled?: Input<boolean>;
  /** What counts as a credential, asked in this order. API keys count without being named here. Default: []. A change is applied: hot. Since 0.1.0. */
  providers?: Input<Input<{ type: "jwt"; secret?: Input<string>; algorithm?: Input<"HS256" | "RS256">; publicKeyFile?: Input<string>; jwksUrl?: Input<string>; tokenLifetime?: Input<string>; issuer?: Input<string>; audience?: Input<string>; rolesClaim?: Input<string> } | { type: "oauth2"; clientId: Input<string>; clientSecret?: Input<string>; providerUrl: Input<string>; rolesClaim?: Input<string> } | { type: "api_key"; header?: Input<string> }>[]>;
  revokedTokens?: Input<SecurityAuthRevokedTokensArgs>;
}

/** Tokens that are refused before they end, whoever issued them. API keys and the admin token are none. */
export interface SecurityAuthRevokedTokensArgs {
  /** Subjects (`sub`) whose tokens are refused, also those that they get from now on. Default: []. A change is applied: hot. Since 0.1.0. */
  subjects?: Input<Input<string>[]>;
  /** Ids (`jti`) of single tokens that are refused. Default: []. A change is applied: hot. Since 0.1.0. */
  ids?: Input<Input<string>[]>;
}

/** What those who got in may do. */
export interface SecurityRbacArgs {
  /** Checks permissions. Off, whoever has a credential may do everything. Default: true. A change is applied: hot. Since 0.1.0. */
  enabled?: Input<boolean>;
  /** The roles. A list of your own replaces all of these. Default: [{"name":"admin","permissions":["*"]},{"name":"operator","permissions":["read","inference"]},{"name":"readonly","permissions":["read"]},{"name":"worker","permissions":["tasks:work"]},{"name":"submitter","permissions":["tasks:submit","tasks:read"]}]. A change is applied: hot. Since 0.1.0. */
  roles?: Input<Input<SecurityRbacRolesItemArgs>[]>;
}

/** A set of permissions. */
export interface SecurityRbacRolesItemArgs {
  /** Name of the role. A change is applied: hot. Since 0.1.0. */
  name: Input<string>;
  /** What the role may do: `*` is everything, `data:*` everything with data, `read` any reading, `tasks:work` claiming and ending tasks. A change is applied: hot. Since 0.1.0. */
  permissions: Input<Input<string>[]>;
}

/** Who did what: one line of JSON for every request that changes something or is refused. Of requests that are alike the first ten of a minute get one (100 of administrators), and one more has the count of the others. */
export interface SecurityAuditArgs {
  /** Writes the audit log. Default: true. A change is applied: hot. Since 0.1.0. */
  enabled?: Input<boolean>;
  /** File to write to. Without it the lines go into the node's log, marked as audit. A change is applied: rolling. Since 0.1.0. */
  file?: Input<string>;
  /** Also writes down requests to admin paths that only read. Default: false. A change is applied: hot. Since 0.1.0. */
  reads?: Input<boolean>;
}

/** What every TLS listener of the cluster speaks; certificates and versions stand with each listener. */
export interface SecurityTlsArgs {
  /** Ciphers of TLS 1.2 in order of preference. Empty: those that OpenSSL thinks safe. Default: []. A change is applied: rolling. Since 0.1.0. */
  ciphers?: Input<Input<string>[]>;
  /** Host names and addresses by which clients reach the cluster, for the certificate that the kit issues; localhost and the address that it is published on are in it anyway. Default: []. A change is applied: hot. Since 0.1.0. */
  names?: Input<Input<string>[]>;
  /** Lets the server's order of ciphers win over the client's. Default: false. A change is applied: rolling. Since 0.1.0. */
  preferServerCiphers?: Input<boolean>;
}

/** Buffers, sockets and connection limits. */
export interface NetworkArgs {
  /** Planned, no effect yet: Bytes held for sending on one connection before its writer is slowed down. Default: "1MB". Range: 4KB to 64MB. A change is applied: hot. Since 0.1.0. */
  sendBufferSize?: Input<string>;
  /** Planned, no effect yet: Bytes read ahead on one connection before its sender is slowed down. Default: "1MB". Range: 4KB to 64MB. A change is applied: hot. Since 0.1.0. */
  recvBufferSize?: Input<string>;
  /** Sends small packets at once (TCP_NODELAY). Default: true. A change is applied: rolling. Since 0.1.0. */
  tcpNodelay?: Input<boolean>;
  /** Probes idle connections, so that a vanished peer is noticed. Default: true. A change is applied: rolling. Since 0.1.0. */
  tcpKeepalive?: Input<boolean>;
  connectionPool?: Input<NetworkConnectionPoolArgs>;
  /** Planned, no effect yet: Time limit for opening a connection. Default: "5s". Range: 100ms to 5m. A change is applied: hot. Since 0.1.0. */
  connectionTimeout?: Input<string>;
  /** Planned, no effect yet: Further attempts at opening a connection. Default: 3. Range: 0 to 20. Unit: attempts. A change is applied: hot. Since 0.1.0. */
  connectionRetryLimit?: Input<number>;
  /** Connections that the API keeps at once; claims that wait may hold half of them. Beyond them probes and admin routes are still answered, and other requests get 503. Default: 4000. Range: 10 to 1000000. Unit: connections. A change is applied: rolling. Since 0.1.0. */
  maxConcurrentConnections?: Input<number>;
}

/** Planned, no effect yet: Connections kept open to each node and backend. */
export interface NetworkConnectionPoolArgs {
  /** Planned, no effect yet: Open connections to one node or backend at most. Default: 1000. Range: 1 to 100000. Unit: connections. A change is applied: hot. Since 0.1.0. */
  maxConnections?: Input<number>;
  /** Planned, no effect yet: How long an unused connection is kept. Default: "5m". Range: 1s to 24h. A change is applied: hot. Since 0.1.0. */
  idleTimeout?: Input<string>;
  /** Planned, no effect yet: Age at which a connection is replaced, so that new addresses are noticed. Default: "1h". Range: 1s to 7d. A change is applied: hot. Since 0.1.0. */
  maxLifetime?: Input<string>;
}

/** Metrics, logs, traces and alerts. */
export interface MonitoringArgs {
  /** Serves metrics, and has the targets collect them. Default: true. A change is applied: rolling. No Output on: compose, kubernetes. Since 0.1.0. */
  enabled?: Input<boolean>;
  /** Address that the metrics bind to; that of the API where none is given. A change is applied: rolling. Since 0.1.0. */
  metricsHost?: Input<string>;
  /** Port of the metrics, at /metrics. Default: 9090. Range: 1 to 65535. A change is applied: rolling. Since 0.1.0. */
  metricsPort?: Input<number>;
  /** Serves the metrics over HTTPS, with the certificate and the protocol versions of api.tls. Default: false. A change is applied: rolling. Since 0.1.0. */
  tls?: Input<boolean>;
  /** Least severe messages that are logged. Default: "info". A change is applied: hot. Since 0.1.0. */
  logLevel?: Input<"debug" | "info" | "warn" | "error">;
  /** File that logs are written to beside standard output. A change is applied: rolling. Since 0.1.0. */
  logFile?: Input<string>;
  /** Size at which log_file is put aside and a new one begun. Default: "10Mi". Range: 64Ki to 10Gi. A change is applied: rolling. Since 0.1.0. */
  logMaxSize?: Input<string>;
  /** Log files put aside that are kept. Default: 10. Range: 0 to 1000. Unit: files. A change is applied: rolling. Since 0.1.0. */
  logBackupCount?: Input<number>;
  /** Planned, no effect yet: Logs elections, leader changes and membership changes in detail. Default: false. A change is applied: hot. Since 0.1.0. */
  logRaftEvents?: Input<boolean>;
  /** Requests that take this long or longer are in a node's list of slow ones, at /admin/slow-queries. Default: "500ms". Range: 1ms to 1h. A change is applied: hot. Since 0.1.0. */
  slowRequestTime?: Input<string>;
  tracing?: Input<MonitoringTracingArgs>;
  /** How often Prometheus collects the metrics. Default: "15s". Range: 1s to 10m. A change is applied: hot. Since 0.1.0. */
  scrapeInterval?: Input<string>;
  /** How long Prometheus keeps them. Default: "30d". Range: 1h to 3650d. A change is applied: hot. Since 0.1.0. */
  metricsRetention?: Input<string>;
  /** Loads the alert rules and runs Alertmanager on targets that have a Prometheus. Default: true. A change is applied: hot. No Output on: compose, kubernetes. Since 0.1.0. */
  alertingEnabled?: Input<boolean>;
}

/** Planned, no effect yet: Traces of requests over OTLP. */
export interface MonitoringTracingArgs {
  /** Planned, no effect yet: Sends traces. Default: false. A change is applied: hot. Since 0.1.0. */
  enabled?: Input<boolean>;
  /** Planned, no effect yet: Share of requests that are traced. Default: 0.1. Range: 0.0 to 1.0. A change is applied: hot. Since 0.1.0. */
  sampleRate?: Input<number>;
  /** Planned, no effect yet: OTLP/HTTP collector. Default: "http://127.0.0.1:4318". A change is applied: hot. Since 0.1.0. */
  endpoint?: Input<string>;
}

/** Regular copies of all data away from the node. */
export interface BackupArgs {
  /** Makes backups. Default: false. A change is applied: hot. No Output on: compose, kubernetes. Since 0.1.0. */
  enabled?: Input<boolean>;
  /** When, in UTC. Default: "0 2 * * *". A change is applied: hot. Since 0.1.0. */
  schedule?: Input<string>;
  /** Age at which a backup expires. The newest backup.keep.minimum full backups and the last verified one never expire. Time in which the cluster misses its schedule does not count. Default: "30d". Range: 1d to 3650d. A change is applied: hot. Since 0.1.0. */
  retention?: Input<string>;
  keep?: Input<BackupKeepArgs>;
  delta?: Input<BackupDeltaArgs>;
  drill?: Input<BackupDrillArgs>;
  storage?: Input<BackupStorageArgs>;
}

/** Which full backups stay, of those younger than backup.retention. One that is the newest of its day, week or month counts for each of them (UTC; weeks begin on Monday). */
export interface BackupKeepArgs {
  /** Number of newest full backups that are kept whatever their age; 3 if not set. Range: 1 to 1000. Unit: backups. A change is applied: hot. Since 0.1.0. */
  minimum?: Input<number>;
  /** Days with a backup of which the newest one stays. Default: 7. Range: 1 to 3650. Unit: backups. A change is applied: hot. Since 0.1.0. */
  daily?: Input<number>;
  /** Weeks with a backup of which the newest one stays. Default: 4. Range: 0 to 520. Unit: backups. A change is applied: hot. Since 0.1.0. */
  weekly?: Input<number>;
  /** Months with a backup of which the newest one stays. Default: 1. Range: 0 to 120. Unit: backups. A change is applied: hot. Since 0.1.0. */
  monthly?: Input<number>;
}

/** What has changed since the last full backup, so that the cluster can be put back as it was at any minute. */
export interface BackupDeltaArgs {
  /** Backs up changes between full backups. Default: true. A change is applied: hot. Since 0.1.0. */
  enabled?: Input<boolean>;
  /** How often changes go to the storage: what can be lost with the cluster. Default: "1m". Range: 5s to 1h. A change is applied: hot. Since 0.1.0. */
  interval?: Input<string>;
  /** How far back any minute can be restored. All full backups of this time stay, too. Default: "7d". Range: 1h to 365d. A change is applied: hot. Since 0.1.0. */
  retention?: Input<string>;
}

/** Restores the newest backup into a throwaway node and compares checksums, since a backup that was never restored is a hope. */
export interface BackupDrillArgs {
  /** Has the leader try the newest backup on the schedule. Default: true. A change is applied: hot. Since 0.1.0. */
  enabled?: Input<boolean>;
  /** When, in UTC. Default: "0 4 * * 0". A change is applied: hot. Since 0.1.0. */
  schedule?: Input<string>;
  /** After which a drill has failed. Default: "30m". Range: 1m to 24h. A change is applied: hot. Since 0.1.0. */
  timeout?: Input<string>;
}

/** Where backups go. */
export interface BackupStorageArgs {
  /** A directory, best on another machine's disk, or an S3 bucket. Default: "filesystem". A change is applied: hot. No Output on: compose, kubernetes. Since 0.1.0. */
  type?: Input<"filesystem" | "s3">;
  /** Directory for type filesystem; <data_dir>-backups where none is given. A change is applied: hot. No Output on: compose. Since 0.1.0. */
  path?: Input<string>;
  /** Bucket for type s3. A change is applied: hot. Since 0.1.0. */
  bucket?: Input<string>;
  /** Put before the names of all objects; the name of the cluster where none is given. A change is applied: hot. No Output on: global. Since 0.1.0. */
  prefix?: Input<string>;
  /** Region of the bucket. Reads for a restore follow a redirect to a different region; writes do not. A change is applied: hot. Since 0.1.0. */
  region?: Input<string>;
  /** Address of an S3-compatible service that is not Amazon's. A change is applied: hot. Since 0.1.0. */
  endpoint?: Input<string>;
  /** Sends CRC32 checksums along with what goes to the bucket. Some services refuse them, and some ask for them; Amazon's gets them and an endpoint doesn't where nothing is given. A change is applied: hot. Since 0.1.0. */
  checksums?: Input<boolean>;
  /** Access key. If it is not set, the AWS SDK's default credential chain is used (profile, SSO, web identity, container or instance role). A change is applied: hot. Secret. Since 0.1.0. */
  accessKeyId?: Input<string>;
  /** Secret of the access key. A change is applied: hot. Secret. Since 0.1.0. */
  secretAccessKey?: Input<string>;
  /** Session token of a temporary access key. It is not refreshed, so prefer a role for a running cluster. If the access key comes from AWS_ACCESS_KEY_ID, AWS_SESSION_TOKEN is used instead. A change is applied: hot. Secret. Since 0.1.0. */
  sessionToken?: Input<string>;
  /** Encrypts backups before they leave the node. Default: true. A change is applied: hot. Since 0.1.0. */
  encryption?: Input<boolean>;
  /** File with the password of encrypted backups; the components make one, kept as a stack secret, where none is given. A change is applied: hot. Since 0.1.0. */
  passwordFile?: Input<string>;
  /** Public keys of age whose private keys open encrypted backups, too: for one that is kept away from the cluster. A change is applied: hot. Since 0.1.0. */
  recoveryRecipients?: Input<Input<string>[]>;
}

/** Bootstraps a cluster that has no data from a backup. The cluster serves nothing until the restore is complete. Once it has data, this section has no effect. */
export interface RestoreArgs {
  /** Location of the backups, including their prefix. A bucket is read with the endpoint and credentials of backup.storage. A change is applied: hot. Since 0.1.0. */
  from: Input<string>;
  /** The point in time to restore, or latest for everything that was backed up. Default: "latest". A change is applied: hot. Since 0.1.0. */
  at?: Input<"latest" | string>;
  /** The exact revision to restore, instead of a time. Range: 1 to . A change is applied: hot. Since 0.1.0. */
  revision?: Input<number>;
  /** The timeline to restore; if not set, the newest one that reaches back to the target. A change is applied: hot. Since 0.1.0. */
  timeline?: Input<string>;
  /** Password of the backups: the backupPassword output of the cluster that wrote them. If not set, this cluster's own backup password is used. A change is applied: hot. Secret. Since 0.1.0. */
  password?: Input<string>;
  /** Private age key of one of backup.storage.recovery_recipients, instead of the password. A change is applied: hot. Secret. Since 0.1.0. */
  recoveryKey?: Input<string>;
  /** Region of the bucket, if it is not backup.storage.region. A change is applied: hot. Since 0.1.0. */
  region?: Input<string>;
  /** The location is a replica whose objects arrive in any order, so latest means the newest complete state instead of an error at a gap. Default: false. A change is applied: hot. Since 0.1.0. */
  copied?: Input<boolean>;
  /** Reads a versioned bucket as it was at this time, to recover backups that were deleted or overwritten. A change is applied: hot. Since 0.1.0. */
  versionsAt?: Input<string>;
}

/** Checkpoints to go back to, and what a crashed node does. */
export interface RecoveryArgs {
  /** Keeps checkpoints on the node, for recovery to a point in time. Default: false. A change is applied: hot. Since 0.1.0. */
  enabled?: Input<boolean>;
  /** How often a checkpoint is made. fault_tolerance.checkpoint_interval is that of running work. Default: "5m". Range: 10s to 24h. A change is applied: hot. Since 0.1.0. */
  checkpointInterval?: Input<string>;
  /** Checkpoints that are kept. Default: 100. Range: 1 to 10000. Unit: checkpoints. A change is applied: hot. Since 0.1.0. */
  maxCheckpoints?: Input<number>;
  /** Directory of checkpoints and of a recovery's work; recovery in the data directory where none is given. A change is applied: rolling. Since 0.1.0. */
  dir?: Input<string>;
  /** Restarts a crashed node. Default: true. A change is applied: hot. Since 0.1.0. */
  autoRestart?: Input<boolean>;
  /** Copies the data before a recovery touches it. Default: true. A change is applied: hot. Since 0.1.0. */
  backupBeforeRecovery?: Input<boolean>;
  /** Restarts in a row after which a node is left down. Default: 5. Range: 1 to 100. Unit: attempts. A change is applied: hot. Since 0.1.0. */
  maxRestartAttempts?: Input<number>;
  /** Wait between restarts. Default: "60s". Range: 1s to 1h. A change is applied: hot. Since 0.1.0. */
  restartCooldown?: Input<string>;
}

/** Cores, memory and disk of a node. */
export interface ResourcesArgs {
  requests?: Input<ResourcesRequestsArgs>;
  limits?: Input<ResourcesLimitsArgs>;
  cpu?: Input<ResourcesCpuArgs>;
  memory?: Input<ResourcesMemoryArgs>;
  storage?: Input<ResourcesStorageArgs>;
}

/** What a node is given in any case. */
export interface ResourcesRequestsArgs {
  /** Cores. Default: "1". Unit: cores. A change is applied: rolling. Since 0.1.0. */
  cpu?: Input<string | number>;
  /** Memory. Default: "2Gi". Range: 128Mi to 64Ti. A change is applied: rolling. Since 0.1.0. */
  memory?: Input<string>;
  /** Size of the volume for the data directory, on targets that make volumes. They grow while nodes run, and never shrink. Only on target kubernetes. Default: "50Gi". Range: 1Gi to 1000Ti. A change is applied: hot. Since 0.1.0. */
  storage?: Input<string>;
}

/** What a node can't go beyond. */
export interface ResourcesLimitsArgs {
  /** Cores; on Kubernetes members are held to it with target.kubernetes.limit_cpu alone. Default: "4". Unit: cores. A change is applied: rolling. Since 0.1.0. */
  cpu?: Input<string | number>;
  /** Memory; a node that takes more is killed. Default: "8Gi". Range: 128Mi to 64Ti. A change is applied: rolling. Since 0.1.0. */
  memory?: Input<string>;
}

/** Planned, no effect yet: Placement on cores. */
export interface ResourcesCpuArgs {
  /** Planned, no effect yet: Cores of the machine that are left to other processes. Default: 0. Range: 0 to 256. Unit: cores. A change is applied: hot. Since 0.1.0. */
  reserved?: Input<number>;
  /** Planned, no effect yet: NUMA node or cores that the node runs on; all of them where none is given. A change is applied: hot. Since 0.1.0. */
  affinity?: Input<string>;
}

/** Planned, no effect yet: How memory is taken. */
export interface ResourcesMemoryArgs {
  /** Planned, no effect yet: Page size; hugepages have to be set aside on the machine first. Default: "default". A change is applied: hot. Since 0.1.0. */
  allocation?: Input<"default" | "hugepages">;
  /** Planned, no effect yet: Which NUMA node's memory is used. Default: "default". A change is applied: hot. Since 0.1.0. */
  numaPolicy?: Input<"default" | "preferred" | "bind" | "interleave">;
}

/** Planned, no effect yet: How the disk is used. */
export interface ResourcesStorageArgs {
  /** Planned, no effect yet: Kind of disk under the data directory; decides how much is written at a time. Default: "ssd". A change is applied: hot. Since 0.1.0. */
  type?: Input<"nvme" | "ssd" | "hdd">;
  /** Planned, no effect yet: Reads and writes bulk data (models, artifacts) past the page cache. Default: false. A change is applied: hot. Since 0.1.0. */
  directIo?: Input<boolean>;
  /** Planned, no effect yet: Read-ahead of bulk data; the system's own where none is given. Range: 4KB to 64MB. A change is applied: hot. Since 0.1.0. */
  readAhead?: Input<string>;
}

/** Planned, no effect yet: Memory management of the node and its engines. */
export interface GcArgs {
  /** Planned, no effect yet: Heap growth at which engines written in Go (etcd, Weaviate, Ollama) collect garbage (GOGC). Default: 75. Range: 10 to 1000. Unit: percent. A change is applied: hot. Since 0.1.0. */
  targetPercentage?: Input<number>;
  /** Planned, no effect yet: Pauses of the node longer than this are logged and counted. Default: "10ms". Range: 1ms to 10s. A change is applied: hot. Since 0.1.0. */
  maxPause?: Input<string>;
  /** Planned, no effect yet: Threads that collect the node's garbage beside its work. Default: 4. Range: 1 to 256. Unit: threads. A change is applied: hot. Since 0.1.0. */
  concurrentWorkers?: Input<number>;
}

/** The workload of system coordinator: tasks that workers claim, run and complete. */
export interface TasksArgs {
  /** A claim expires after this long without a heartbeat, and the task is retried. Downtime of the cluster does not count. Default: "30s". Range: 1s to 1h. A change is applied: hot. Since 0.1.0. */
  heartbeatTimeout?: Input<string>;
  /** How often lost claims, passed deadlines and due retries are looked for. Default: "1s". Range: 100ms to 1m. A change is applied: hot. Since 0.1.0. */
  sweepInterval?: Input<string>;
  /** Time from submission after which an unfinished task fails, for tasks that name none. Without it there is none. Range: 1s to 365d. A change is applied: hot. Since 0.1.0. */
  defaultDeadline?: Input<string>;
  /** Tasks that may wait at the same time; another one gets 429 with Retry-After. Default: 100000. Range: 1 to 10000000. Unit: tasks. A change is applied: hot. Since 0.1.0. */
  maxQueued?: Input<number>;
  /** Tasks that one claim request may take. Default: 100. Range: 1 to 1000. Unit: tasks. A change is applied: hot. Since 0.1.0. */
  maxClaim?: Input<number>;
  /** Largest payload of a task; etcd takes 1.5 MiB in one request. Default: "256Ki". Range: 1Ki to 1Mi. A change is applied: hot. Since 0.1.0. */
  maxPayloadSize?: Input<string>;
  /** Largest result of a task. Default: "256Ki". Range: 1Ki to 1Mi. A change is applied: hot. Since 0.1.0. */
  maxResultSize?: Input<string>;
  /** Retry-After of the 503 that new tasks get in maintenance mode. Default: "30s". Range: 1s to 1h. A change is applied: hot. Since 0.1.0. */
  maintenanceRetryAfter?: Input<string>;
  priorities?: Input<TasksPrioritiesArgs>;
  retry?: Input<TasksRetryArgs>;
  retention?: Input<TasksRetentionArgs>;
  keyValue?: Input<TasksKeyValueArgs>;
}

/** Tasks of a higher priority are claimed first. */
export interface TasksPrioritiesArgs {
  /** The lowest priority that a task may have. Default: 0. Range: -1000 to 1000. A change is applied: hot. Since 0.1.0. */
  lowest?: Input<number>;
  /** The highest priority that a task may have. Default: 9. Range: -1000 to 1000. A change is applied: hot. Since 0.1.0. */
  highest?: Input<number>;
  /** Priority of a task that names none. Default: 5. Range: -1000 to 1000. A change is applied: hot. Since 0.1.0. */
  default?: Input<number>;
}

/** What happens to a task that failed or whose worker went silent. */
export interface TasksRetryArgs {
  /** Attempts, the first included, after which a task has failed for good. A task may ask for fewer. Default: 3. Range: 1 to 100. Unit: attempts. A change is applied: hot. Since 0.1.0. */
  maxAttempts?: Input<number>;
  /** Wait before the second attempt. Default: "1s". Range: 0s to 1h. A change is applied: hot. Since 0.1.0. */
  delay?: Input<string>;
  /** Factor by which the wait grows with every further attempt. Default: 2. Range: 1.0 to 10.0. A change is applied: hot. Since 0.1.0. */
  backoff?: Input<number>;
  /** The longest wait between two attempts. Default: "5m". Range: 0s to 24h. A change is applied: hot. Since 0.1.0. */
  maxDelay?: Input<string>;
}

/** How long finished tasks and old operations can be looked up. */
export interface TasksRetentionArgs {
  /** How long a completed, failed or cancelled task is kept. Default: "7d". Range: 1m to 365d. A change is applied: hot. Since 0.1.0. */
  finishedTasks?: Input<string>;
  /** Finished tasks kept at most; the oldest go first. Default: 100000. Range: 0 to 10000000. Unit: tasks. A change is applied: hot. Since 0.1.0. */
  maxFinishedTasks?: Input<number>;
  /** Entries of the operations log kept at most; the oldest go first. Default: 1000000. Range: 1000 to 100000000. Unit: operations. A change is applied: hot. Since 0.1.0. */
  maxOperations?: Input<number>;
}

/** JSON values with compare-and-set and watch. */
export interface TasksKeyValueArgs {
  /** Largest value; etcd takes 1.5 MiB in one request. Default: "256Ki". Range: 1Ki to 1Mi. A change is applied: hot. Since 0.1.0. */
  maxValueSize?: Input<string>;
  /** Watches open on one node at the same time; another one gets 503. Default: 1000. Range: 1 to 100000. Unit: watches. A change is applied: hot. Since 0.1.0. */
  maxWatchers?: Input<number>;
}

/** The workload of system ollamamax: requests routed over model servers. Copies of models follow fault_tolerance.redundancy. */
export interface InferenceArgs {
  /** The model servers of this node. By default the Ollama of the host. Default: [{"name":"local","url":"http://127.0.0.1:11434","weight":1,"maxConcurrent":2}]. A change is applied: hot. Since 0.1.0. */
  backends?: Input<Input<InferenceBackendsItemArgs>[]>;
  modelServer?: Input<InferenceModelServerArgs>;
  /** Which model server gets a request: one that has the model loaded (the least loaded of them), the least loaded, or the next one. Default: "model_affinity". A change is applied: hot. Since 0.1.0. */
  scheduling?: Input<"model_affinity" | "least_loaded" | "round_robin">;
  affinity?: Input<InferenceAffinityArgs>;
  latency?: Input<InferenceLatencyArgs>;
  /** Time limit of a request, its whole answer included. Default: "10m". Range: 1s to 24h. A change is applied: hot. Since 0.1.0. */
  requestTimeout?: Input<string>;
  /** Time limit for the first part of a stream. It has to outlast a load: Ollama drops a half-loaded model when its client leaves. Default: "6m". Range: 1s to 1h. A change is applied: hot. Since 0.1.0. */
  firstTokenTimeout?: Input<string>;
  /** How long the model servers that the kit runs keep a model loaded after its last request (OLLAMA_KEEP_ALIVE), where no request says. Default: "5m". Range: 0s to 24h. A change is applied: rolling. Since 0.1.0. */
  keepAlive?: Input<string>;
  /** Models that are kept loaded on every model server that has them. Default: []. A change is applied: hot. Since 0.1.0. */
  preload?: Input<Input<string>[]>;
  queue?: Input<InferenceQueueArgs>;
  retries?: Input<InferenceRetriesArgs>;
  breaker?: Input<InferenceBreakerArgs>;
  hedging?: Input<InferenceHedgingArgs>;
  limits?: Input<InferenceLimitsArgs>;
  pulls?: Input<InferencePullsArgs>;
  /** Sites whose pages may ask models from a browser (CORS), beside those of localhost; `*` for all. Default: []. A change is applied: hot. Since 0.1.0. */
  allowedOrigins?: Input<Input<string>[]>;
  /** Also gives metrics by the names of OpenTelemetry's conventions for generative AI. Default: false. A change is applied: hot. Since 0.1.0. */
  genAiMetrics?: Input<boolean>;
}

/** An Ollama that the node sends requests to. */
export interface InferenceBackendsItemArgs {
  /** Name of the model server on this node. A change is applied: hot. Since 0.1.0. */
  name: Input<string>;
  /** Where it is reached. A path is a prefix of every request. On a loopback address it is reached through its node; any other address is called by every node itself. A change is applied: hot. Since 0.1.0. */
  url: Input<string>;
  /** Share of the requests it gets. Default: 1. Range: 1 to 100. A change is applied: hot. Since 0.1.0. */
  weight?: Input<number>;
  /** Requests it works on at the same time: its OLLAMA_NUM_PARALLEL. Ollama takes more without a word, and lets them wait. Default: 2. Range: 1 to 1000. Unit: requests. A change is applied: hot. Since 0.1.0. */
  maxConcurrent?: Input<number>;
  /** Where this node sees its models (OLLAMA_MODELS). With it copies of models come from other nodes; without it they are pulled. A change is applied: hot. Since 0.1.0. */
  modelsDirectory?: Input<string>;
}

/** An Ollama that the node starts and keeps running beside itself, as the backend `local`. */
export interface InferenceModelServerArgs {
  /** Starts `ollama serve` with the node. Off: the model servers are there already. Default: false. A change is applied: rolling. Since 0.1.0. */
  managed?: Input<boolean>;
  /** The program. Without it QUORUMKIT_OLLAMA, else ollama on PATH. A change is applied: rolling. Since 0.1.0. */
  binary?: Input<string>;
  /** Port it listens on, on 127.0.0.1 alone. Default: 11434. Range: 1 to 65535. A change is applied: rolling. Since 0.1.0. */
  port?: Input<number>;
  /** How long it may take to answer after a start. Default: "60s". Range: 1s to 10m. A change is applied: hot. Since 0.1.0. */
  startTimeout?: Input<string>;
  /** Further variables of it, for example OLLAMA_NUM_PARALLEL or CUDA_VISIBLE_DEVICES. Default: {}. A change is applied: rolling. Since 0.1.0. */
  environment?: Input<Record<string, Input<string>>>;
}

/** What draws a request to one model server rather than another. */
export interface InferenceAffinityArgs {
  /** Sends further requests of a conversation to the server that has its beginning in its cache. Default: true. A change is applied: hot. Since 0.1.0. */
  prefix?: Input<boolean>;
  /** How long it is remembered which server had a conversation last. Default: "10m". Range: 10s to 24h. A change is applied: hot. Since 0.1.0. */
  prefixLifetime?: Input<string>;
  /** Requests more than the least loaded server that affinity may cost. Default: 2. Range: 0 to 1000. Unit: requests. A change is applied: hot. Since 0.1.0. */
  slack?: Input<number>;
}

/** How much the time to the first token counts where servers are equally loaded. */
export interface InferenceLatencyArgs {
  /** Prefers servers that answer sooner. Default: true. A change is applied: hot. Since 0.1.0. */
  enabled?: Input<boolean>;
  /** After which an observation counts half. Default: "30s". Range: 1s to 1h. A change is applied: hot. Since 0.1.0. */
  halfLife?: Input<string>;
}

/** Requests that wait for a model server. */
export interface InferenceQueueArgs {
  /** Requests that may wait on one node; another one gets 503 with Retry-After. Default: 256. Range: 0 to 100000. Unit: requests. A change is applied: hot. Since 0.1.0. */
  maxLength?: Input<number>;
  /** How long a request waits before it gets 503 with Retry-After. Default: "30s". Range: 100ms to 10m. A change is applied: hot. Since 0.1.0. */
  timeout?: Input<string>;
}

/** Requests that are sent to another server before anything was answered. */
export interface InferenceRetriesArgs {
  /** Retries may be this share of requests, so that an outage isn't made worse. Default: 0.2. Range: 0.0 to 1.0. A change is applied: hot. Since 0.1.0. */
  budgetRatio?: Input<number>;
  /** Retries a second that are allowed in any case. Default: 10. Range: 0 to 1000. Unit: retries per second. A change is applied: hot. Since 0.1.0. */
  budgetMinimum?: Input<number>;
}

/** Keeps requests away from a model server that fails; fault_tolerance.circuit_breaker_enabled turns it on. */
export interface InferenceBreakerArgs {
  /** Failures of a model in a row after which it gets only single trials on that server. A server that can't be reached is left at once. Default: 3. Range: 1 to 100. Unit: failures. A change is applied: hot. Since 0.1.0. */
  failures?: Input<number>;
  /** How long until the first probe. Default: "5s". Range: 100ms to 10m. A change is applied: hot. Since 0.1.0. */
  openFor?: Input<string>;
  /** How long a server may have requests without sending a byte before others are asked first; longer where its answers have taken longer. Default: "30s". Range: 1s to 1h. A change is applied: hot. Since 0.1.0. */
  silence?: Input<string>;
  /** Time over which a server that came back gets its whole share again. Default: "30s". Range: 0s to 10m. A change is applied: hot. Since 0.1.0. */
  slowStart?: Input<string>;
}

/** A second request for embeddings where the first one takes long. */
export interface InferenceHedgingArgs {
  /** Sends one; the first answer counts. Default: false. A change is applied: hot. Since 0.1.0. */
  enabled?: Input<boolean>;
  /** After which it is sent. Default: "500ms". Range: 1ms to 1m. A change is applied: hot. Since 0.1.0. */
  delay?: Input<string>;
}

/** What a request may ask for. */
export interface InferenceLimitsArgs {
  /** Body of a request: prompt, images, history. Default: "32Mi". Range: 1Ki to 1Gi. A change is applied: hot. Since 0.1.0. */
  maxBody?: Input<string>;
  /** Text of a request without its images. Default: "1Mi". Range: 1Ki to 1Gi. A change is applied: hot. Since 0.1.0. */
  maxPrompt?: Input<string>;
  /** Tokens that a request may ask for (num_predict, max_tokens). Without it there is no limit. Range: 1 to 10000000. Unit: tokens. A change is applied: hot. Since 0.1.0. */
  maxOutputTokens?: Input<number>;
}

/** Where models may come from. */
export interface InferencePullsArgs {
  /** Lets clients pull, push, create, copy and delete models. Default: true. A change is applied: hot. Since 0.1.0. */
  enabled?: Input<boolean>;
  /** Registries that models may be pulled from, pushed to and created from. Default: ["registry.ollama.ai"]. A change is applied: hot. Since 0.1.0. */
  registries?: Input<Input<string>[]>;
  /** Allows clients to send `insecure`, with which Ollama uses plain HTTP to reach the registry. Default: false. A change is applied: hot. Since 0.1.0. */
  insecure?: Input<boolean>;
}

/** The workload of system grape: collections, documents and search. */
export interface VectorsArgs {
  /** Dimension of a new collection that specifies none and has no embedding model. Existing collections keep theirs. Default: 1536. Range: 1 to 65535. Unit: dimensions. A change is applied: hot. Since 0.1.0. */
  dimension?: Input<number>;
  /** Distance metric of a new collection that specifies none. Existing collections keep theirs. Default: "cosine". A change is applied: hot. Since 0.1.0. */
  distance?: Input<"cosine" | "dot" | "l2">;
  /** Maximum number of documents in all collections together. Further documents get 507. Default: 10000000. Range: 1 to 1000000000. Unit: documents. A change is applied: hot. Since 0.1.0. */
  maxDocuments?: Input<number>;
  /** Maximum number of collections. For many tenants, use one collection and a metadata filter. Default: 1000. Range: 1 to 10000. Unit: collections. A change is applied: hot. Since 0.1.0. */
  maxCollections?: Input<number>;
  /** Compresses content of 1 KiB or more with zstd. A change applies to later writes. Default: true. A change is applied: hot. Since 0.1.0. */
  compression?: Input<boolean>;
  /** Replicas of each shard in Weaviate, each on a different member. The default is 3, or the number of members if that is less. After a change, replicas are added or removed in the background. Range: 1 to 7. Unit: copies. A change is applied: hot. Since 0.1.0. */
  replicationFactor?: Input<number>;
  /** Default consistency of reads and searches. `quorum` and `all` see every acknowledged write. `one` uses the node's own data, which may be stale, and works without a quorum. Default: "quorum". A change is applied: hot. Since 0.1.0. */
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
  /** Upper limit for all caches together. It reserves no memory. Default: "2048Mi". Range: 1Mi to 1Ti. A change is applied: hot. Since 0.1.0. */
  size?: Input<string>;
  /** Planned, no effect yet: Memory for cached vectors. For now the HNSW graph keeps all of its vectors in memory. Range: 1Mi to 1Ti. A change is applied: hot. Since 0.1.0. */
  vectors?: Input<string>;
  /** Memory for cached documents, metadata and keyword postings. The default is 32Mi, or a quarter of `size` if that is less. Range: 1Mi to 1Ti. A change is applied: hot. Since 0.1.0. */
  metadata?: Input<string>;
  /** Memory for cached search results. The default is 32Mi, or a quarter of `size` if that is less. Range: 1Mi to 1Ti. A change is applied: hot. Since 0.1.0. */
  queries?: Input<string>;
  /** Caches search results. A write invalidates the cached results of its collection. Results from Weaviate are not cached, because a replica can catch up without a write. Default: true. A change is applied: hot. Since 0.1.0. */
  queryResults?: Input<boolean>;
  /** How long a cached result is used. Default: "10m". Range: 1s to 24h. A change is applied: hot. Since 0.1.0. */
  queryTtl?: Input<string>;
}

/** Limits for ingesting documents. */
export interface VectorsWritesArgs {
  /** Maximum number of documents in one request. Default: 2000. Range: 1 to 100000. Unit: documents. A change is applied: hot. Since 0.1.0. */
  maxBatchSize?: Input<number>;
  /** Maximum body size of a request that writes documents. It replaces `api.body_limit` and `load_balancer.max_body_size` for these requests. Default: "100Mi". Range: 1Mi to 256Mi. A change is applied: rolling. Since 0.1.0. */
  maxBody?: Input<string>;
  /** Maximum number of documents in one transaction. The store limits a transaction to 100 documents, so only lower values have an effect. Default: 5000. Range: 1 to 100000. Unit: documents. A change is applied: hot. Since 0.1.0. */
  batchSize?: Input<number>;
  /** Total body size of the write requests that a node processes at once. Further requests wait. The node uses at most an eighth of its memory limit for them. Default: "512Mi". Range: 1Mi to 64Gi. A change is applied: hot. Since 0.1.0. */
  bufferSize?: Input<string>;
  /** Batch requests that a node processes at once. Further batches wait. Default: 16. Range: 1 to 1024. Unit: batches. A change is applied: hot. Since 0.1.0. */
  maxConcurrent?: Input<number>;
}

/** How Weaviate splits collections between members. A single node has one shard per collection. */
export interface VectorsShardsArgs {
  /** Shards of a new collection. Existing collections keep theirs. Every search queries all shards, so raise it only if a collection may outgrow one member and there will be more members than replicas. Default: 1. Range: 1 to 1024. Unit: shards. A change is applied: hot. Since 0.1.0. */
  count?: Input<number>;
  /** Planned, no effect yet: Size at which a shard counts as full. For now shards are never split; the memory and disk limits apply instead. Default: "1024Mi". Range: 16Mi to 1Ti. A change is applied: hot. Since 0.1.0. */
  sizeLimit?: Input<string>;
  /** Planned, no effect yet: Compresses a shard's files when they are moved to another node or backed up. For now Weaviate moves the files uncompressed, and backups are always compressed. Default: true. A change is applied: hot. Since 0.1.0. */
  compression?: Input<boolean>;
}

/** The index of the vectors. If `type`, `quantization`, `hnsw.m` or `hnsw.ef_construction` changes, a single node rebuilds its graphs in the background. Weaviate applies them only to new collections. */
export interface VectorsIndexArgs {
  /** The kind of index. `hnsw` searches a graph in memory, and is fast and approximate. `flat` reads every vector from disk, and is exact. Default: "hnsw". A change is applied: hot. Since 0.1.0. */
  type?: Input<"hnsw" | "flat">;
  /** Shrinks the vectors in memory. `binary` keeps one bit per dimension and rescores the results with the full vectors; it suits 1,000 dimensions or more. `product` acts like `none`. Default: "none". A change is applied: hot. Since 0.1.0. */
  quantization?: Input<"none" | "binary" | "product">;
  /** Planned, no effect yet: Segments per vector for product quantization. The number must divide the dimension. For now usearch has no product quantization, and Weaviate blocks writes while it trains one. Default: 8. Range: 1 to 4096. Unit: segments. A change is applied: hot. Since 0.1.0. */
  pqSegments?: Input<number>;
  /** Deleted and replaced vectors after which a collection's graph is rebuilt in the background. Weaviate cleans up continuously instead. Default: 100000. Range: 1000 to 1000000000. Unit: vectors. A change is applied: hot. Since 0.1.0. */
  rebuildThreshold?: Input<number>;
  /** Planned, no effect yet: Threads that build the index. For now parallel inserts in usearch can leave vectors unreachable, and Weaviate uses all cores. Range: 1 to 256. Unit: threads. A change is applied: hot. Since 0.1.0. */
  constructionThreads?: Input<number>;
  hnsw?: Input<VectorsIndexHnswArgs>;
}

/** The graph for approximate search. More links and more candidates raise both recall and cost. */
export interface VectorsIndexHnswArgs {
  /** Links per vector and graph level. Default: 32. Range: 4 to 128. Unit: links. A change is applied: hot. Since 0.1.0. */
  m?: Input<number>;
  /** Candidates considered when a vector is added. Default: 400. Range: 8 to 4096. Unit: candidates. A change is applied: hot. Since 0.1.0. */
  efConstruction?: Input<number>;
  /** Candidates considered in a search. A request can override it with `ef`; on Weaviate, it can only raise it. Default: 128. Range: 1 to 4096. Unit: candidates. A change is applied: hot. Since 0.1.0. */
  efSearch?: Input<number>;
}

/** Limits for searches. */
export interface VectorsSearchArgs {
  /** Maximum threads for concurrent graph searches. The default is the number of cores minus one, and at most 8. Weaviate uses all cores. Range: 1 to 256. Unit: threads. A change is applied: hot. Since 0.1.0. */
  threads?: Input<number>;
  /** Time limit of a search. `api.request_timeout` applies too. Default: "10s". Range: 10ms to 10m. A change is applied: hot. Since 0.1.0. */
  timeout?: Input<string>;
  /** Maximum of `offset` plus `top_k` in a search. Default: 1000. Range: 1 to 10000. Unit: documents. A change is applied: hot. Since 0.1.0. */
  maxResults?: Input<number>;
}

/** An OpenAI-compatible endpoint that embeds documents and queries that have no vector. It receives their text. */
export interface VectorsEmbeddingArgs {
  /** Base URL of the endpoint, without `/embeddings`. If it is unset, text is searched by keyword only. A change is applied: hot. Since 0.1.0. */
  url?: Input<string>;
  /** The model for new collections. A collection keeps the model that it was created with. A change is applied: hot. Since 0.1.0. */
  model?: Input<string>;
  /** Sent to the endpoint as a bearer token. A change is applied: hot. Secret. Since 0.1.0. */
  apiKey?: Input<string>;
  /** The CA certificate (PEM) of an https endpoint with a private CA. A change is applied: hot. Since 0.1.0. */
  caCertificate?: Input<string>;
  /** Maximum number of texts in one request to the endpoint. Default: 32. Range: 1 to 2048. Unit: documents. A change is applied: hot. Since 0.1.0. */
  batchSize?: Input<number>;
  /** Time limit of one request to the endpoint. Default: "1m". Range: 100ms to 10m. A change is applied: hot. Since 0.1.0. */
  timeout?: Input<string>;
}

/** The engine that stores and indexes the documents of a cluster. Each member runs it as a child process. */
export interface VectorsWeaviateArgs {
  /** Uses Weaviate if the members run their own etcd and the cluster is not stretched across regions. Otherwise all documents stay in etcd, and every node indexes them with usearch. Default: true. A change is applied: migrate. Since 0.1.0. */
  enabled?: Input<boolean>;
  /** The executable. The default is QUORUMKIT_WEAVIATE, or else `weaviate` on the PATH. The node image contains it, and `pulumi up` provides it for local processes. A change is applied: rolling. Since 0.1.0. */
  binary?: Input<string>;
  /** The first of four consecutive ports: HTTP, gRPC, gossip and replication. Default: 8380. Range: 1 to 65532. A change is applied: rolling. Since 0.1.0. */
  port?: Input<number>;
  /** The first of two consecutive ports for Weaviate's Raft. All members must use the same. Default: 8300. Range: 1 to 65534. A change is applied: restart. Since 0.1.0. */
  raftPort?: Input<number>;
  /** How long the process may take to accept connections. Loading the shards afterwards has no time limit. Default: "5m". Range: 1s to 1h. A change is applied: rolling. Since 0.1.0. */
  startTimeout?: Input<string>;
  /** How long etcd keeps its copy of a written document. Weaviate does not fsync writes, so a value below the 35 seconds in which Linux flushes them risks data loss in a power failure. Default: "1m". Range: 1s to 10m. A change is applied: hot. Since 0.1.0. */
  offloadAfter?: Input<string>;
}

/** The workload of system maif: an artifact store and OCI registry. */
export interface ArtifactsArgs {
  /** Accepted for compatibility. `node.role` decides: every member accepts writes and stores copies, and a gateway is a cache node. Only checked. A change is applied: rolling. Since 0.1.0. */
  role?: Input<"primary" | "secondary" | "cache">;
  /** Copies of each block on the backend `filesystem`, each on a different member. Default: 3, or the number of members if that is lower. Range: 1 to 20. Unit: copies. A change is applied: hot. Since 0.1.0. */
  replicationFactor?: Input<number>;
  /** Copies that must be on disk before a write is acknowledged; `quorum` is a majority of them. Default: "quorum". A change is applied: hot. Since 0.1.0. */
  consistencyLevel?: Input<"one" | "quorum" | "all">;
  /** Maximum size of the blocks of new blobs. A block is the unit of verification, repair and caching. Default: "4Mi". Range: 64Ki to 64Mi. A change is applied: hot. Since 0.1.0. */
  blockSize?: Input<string>;
  /** Maximum size of one file or layer. Default: "10Gi". Range: 1Mi to 5Ti. A change is applied: hot. Since 0.1.0. */
  maxArtifactSize?: Input<string>;
  /** Disk space for cached blocks on each gateway, and with the backend `s3` on each member too. The least recently used blocks are evicted first. Default: "10Gi". Range: 1Mi to 100Ti. A change is applied: hot. Since 0.1.0. */
  cacheSize?: Input<string>;
  /** Repositories that clients may read without a credential if authentication is enabled. Default: []. A change is applied: hot. Since 0.1.0. */
  publicRepositories?: Input<Input<string>[]>;
  storage?: Input<ArtifactsStorageArgs>;
  retention?: Input<ArtifactsRetentionArgs>;
  garbageCollection?: Input<ArtifactsGarbageCollectionArgs>;
  placement?: Input<ArtifactsPlacementArgs>;
  failureDetection?: Input<ArtifactsFailureDetectionArgs>;
  repair?: Input<ArtifactsRepairArgs>;
}

/** Where the blocks of artifacts are stored. */
export interface ArtifactsStorageArgs {
  /** Stores blocks on the disks of the members (`filesystem`), or in a bucket that all nodes share (`s3`). Default: "filesystem". A change is applied: migrate. Since 0.1.0. */
  backend?: Input<"filesystem" | "s3">;
  /** Directory of the blocks and the cache. Default: `artifacts` in the node's data directory. A change is applied: migrate. Since 0.1.0. */
  directory?: Input<string>;
  s3?: Input<ArtifactsStorageS3Args>;
}

/** Any S3-compatible bucket. Each cluster needs its own bucket or prefix. */
export interface ArtifactsStorageS3Args {
  /** Name of the bucket. A change is applied: migrate. Since 0.1.0. */
  bucket?: Input<string>;
  /** Region of the bucket. Default: "us-east-1". A change is applied: rolling. Since 0.1.0. */
  region?: Input<string>;
  /** URL of an S3-compatible service. Default: the AWS endpoint of the region. A change is applied: rolling. Since 0.1.0. */
  endpoint?: Input<string>;
  /** Prefix of all object keys. Default: "". A change is applied: migrate. Since 0.1.0. */
  prefix?: Input<string>;
  /** Puts the bucket name in the path instead of the host name. Most services other than AWS need this. Default: false. A change is applied: rolling. Since 0.1.0. */
  pathStyle?: Input<boolean>;
  /** Sends CRC32 checksums, which some services require and others reject. Default: only to AWS. Every request is also signed with the SHA-256 of its body. A change is applied: rolling. Since 0.1.0. */
  checksums?: Input<boolean>;
  /** Access key. If it is not set, the AWS SDK's default credential chain is used. A change is applied: rolling. Secret. Since 0.1.0. */
  accessKeyId?: Input<string>;
  /** Secret of the access key. A change is applied: rolling. Secret. Since 0.1.0. */
  secretAccessKey?: Input<string>;
}

/** The default policy of repositories. It deletes untagged versions that exceed either limit. Without limits, nothing expires. */
export interface ArtifactsRetentionArgs {
  /** Number of newest versions to keep in each repository. Range: 1 to 1000000. Unit: versions. A change is applied: hot. Since 0.1.0. */
  keepVersions?: Input<number>;
  /** Age at which an untagged version is deleted. Range: 1s to 36500d. A change is applied: hot. Since 0.1.0. */
  maxAge?: Input<string>;
}

/** Applies retention and deletes unreferenced blobs, while serving. */
export interface ArtifactsGarbageCollectionArgs {
  /** Enables garbage collection. Without it, nothing expires and no space is freed. Default: true. A change is applied: hot. Since 0.1.0. */
  enabled?: Input<boolean>;
  /** Time between two runs. Default: "10m". Range: 1s to 7d. A change is applied: hot. Since 0.1.0. */
  interval?: Input<string>;
  /** How long an unreferenced blob stays available after it was uploaded, mounted or checked with HEAD. It must exceed the slowest push. Default: "12h". Range: 1s to 30d. A change is applied: hot. Since 0.1.0. */
  gracePeriod?: Input<string>;
  /** How long an upload may receive no data before it is discarded. Default: "24h". Range: 1s to 30d. A change is applied: hot. Since 0.1.0. */
  uploadTtl?: Input<string>;
}

/** Which regions may store which repositories. It applies to clusters with `regions`. */
export interface ArtifactsPlacementArgs {
  /** Repositories of the class `sensitive`. A change applies to blobs that are pushed afterwards. Default: []. A change is applied: hot. Since 0.1.0. */
  sensitiveRepositories?: Input<Input<string>[]>;
  /** Repositories of the class `compliance`, which takes precedence over `sensitive`. Default: []. A change is applied: hot. Since 0.1.0. */
  complianceRepositories?: Input<Input<string>[]>;
  /** The regions that may store `sensitive_repositories`. A change does not move or delete existing copies. Default: "anywhere". A change is applied: hot. Since 0.1.0. */
  sensitiveData?: Input<"anywhere" | "on_premises" | "cloud" | "nearest_cluster" | "specific_region">;
  /** The regions that may store all other repositories. A change does not move or delete existing copies. Default: "anywhere". A change is applied: hot. Since 0.1.0. */
  publicData?: Input<"anywhere" | "on_premises" | "cloud" | "nearest_cluster" | "specific_region">;
  /** The regions whose nodes may cache blocks on disk. Default: "anywhere". A change is applied: hot. Since 0.1.0. */
  cachedData?: Input<"anywhere" | "on_premises" | "cloud" | "nearest_cluster" | "specific_region">;
  /** The regions that may store `compliance_repositories`. A change does not move or delete existing copies. Default: "anywhere". A change is applied: hot. Since 0.1.0. */
  complianceData?: Input<"anywhere" | "on_premises" | "cloud" | "nearest_cluster" | "specific_region">;
  /** The regions, by their names in regions.list, that `specific_region` stands for. Default: []. A change is applied: hot. Since 0.1.0. */
  specificRegions?: Input<Input<string>[]>;
  /** The regions that `on_premises` stands for; `cloud` stands for the others. Default: those in regions.list with the provider `on_premises`. A change is applied: hot. Since 0.1.0. */
  onPremisesRegions?: Input<Input<string>[]>;
}

/** When an unreachable member counts as lost, so that other members replace its copies. */
export interface ArtifactsFailureDetectionArgs {
  /** How often each node checks which members are reachable. Default: "10s". Range: 100ms to 10m. A change is applied: hot. Since 0.1.0. */
  interval?: Input<string>;
  /** Consecutive failed checks after which a member counts as lost. Default: 3. Range: 1 to 100. Unit: intervals. A change is applied: hot. Since 0.1.0. */
  threshold?: Input<number>;
}

/** Each member scrubs its blocks, and replaces missing or corrupted ones with copies from other members. */
export interface ArtifactsRepairArgs {
  /** Enables scrubs and background repair. Blocks are verified on every read regardless. Default: true. A change is applied: hot. Since 0.1.0. */
  enabled?: Input<boolean>;
  /** How often each member reads and verifies all of its blocks. Default: "24h". Range: 1m to 30d. A change is applied: hot. Since 0.1.0. */
  interval?: Input<string>;
}

/** The Ollamas that a target makes beside the nodes of system ollamamax. */
export interface ModelServersArgs {
  /** Who makes them. beside: the target, one for each member. external: nobody, those of inference.backends are there already. auto: beside on compose and kubernetes, external on processes of a machine. Default: "auto". A change is applied: migrate. No Output on: compose. Since 0.1.0. */
  placement?: Input<"auto" | "beside" | "external">;
  /** Image of the model server, where it is a container. Default: "ollama/ollama:0.9.6". A change is applied: rolling. Since 0.1.0. */
  image?: Input<string>;
  requests?: Input<ModelServersRequestsArgs>;
  limits?: Input<ModelServersLimitsArgs>;
  gpus?: Input<ModelServersGpusArgs>;
  /** Keeps the volumes with models on destroy. Default: true. A change is applied: hot. No Output on: compose. Since 0.1.0. */
  keepModels?: Input<boolean>;
}

/** What a model server is given in any case. */
export interface ModelServersRequestsArgs {
  /** Cores. Default: "1". Unit: cores. A change is applied: rolling. Since 0.1.0. */
  cpu?: Input<string | number>;
  /** Memory. Default: "2Gi". Range: 64Mi to 64Ti. A change is applied: rolling. Since 0.1.0. */
  memory?: Input<string>;
  /** Size of the volume for its models, on targets that make volumes. They grow in place, and never shrink. Only on target kubernetes. Default: "50Gi". Range: 100Mi to 1000Ti. A change is applied: hot. Since 0.1.0. */
  storage?: Input<string>;
}

/** What a model server can't go beyond. */
export interface ModelServersLimitsArgs {
  /** Cores. Default: "8". Unit: cores. A change is applied: rolling. Since 0.1.0. */
  cpu?: Input<string | number>;
  /** Memory; a model server that takes more is killed. Default: "16Gi". Range: 64Mi to 64Ti. A change is applied: rolling. Since 0.1.0. */
  memory?: Input<string>;
}

/** What each model server gets of its machine's GPUs. */
export interface ModelServersGpusArgs {
  /** GPUs for each model server; 0 runs models on the processor. Default: 0. Range: 0 to 64. Unit: GPUs. A change is applied: rolling. Since 0.1.0. */
  count?: Input<number>;
  /** Name under which Kubernetes gives them out. Only on target kubernetes. Default: "nvidia.com/gpu". A change is applied: rolling. Since 0.1.0. */
  resource?: Input<string>;
  /** Driver of the device request on a Docker host. Only on target compose. Default: "nvidia". A change is applied: rolling. Since 0.1.0. */
  driver?: Input<string>;
  /** Certain devices of a Docker host, by number or UUID, in place of count. Default: []. A change is applied: rolling. Since 0.1.0. */
  deviceIds?: Input<Input<string>[]>;
  /** Runtime class of the pods, where GPUs need one. Only on target kubernetes. A change is applied: rolling. Since 0.1.0. */
  runtimeClass?: Input<string>;
}

/** Adds and takes away gateways by load. Members change only by the spec, one at a time. Only on target kubernetes. */
export interface AutoscalingArgs {
  /** Scales gateways by load. Only on target kubernetes. Default: false. A change is applied: hot. Since 0.1.0. */
  enabled?: Input<boolean>;
  /** Gateways at least. Only on target kubernetes. Default: 3. Range: 0 to 100. Unit: nodes. A change is applied: hot. Since 0.1.0. */
  minGateways?: Input<number>;
  /** Gateways at most. Only on target kubernetes. Default: 10. Range: 1 to 100. Unit: nodes. A change is applied: hot. Since 0.1.0. */
  maxGateways?: Input<number>;
  /** CPU use, of what is requested, that the number of gateways is fitted to. Only on target kubernetes. Default: 70. Range: 1 to 100. Unit: percent. A change is applied: hot. Since 0.1.0. */
  targetCpuUtilization?: Input<number>;
  /** Memory use, of what is requested, that the number of gateways is fitted to. Only on target kubernetes. Default: 80. Range: 1 to 100. Unit: percent. A change is applied: hot. Since 0.1.0. */
  targetMemoryUtilization?: Input<number>;
  scaleUp?: Input<AutoscalingScaleUpArgs>;
  scaleDown?: Input<AutoscalingScaleDownArgs>;
  /** Planned, no effect yet: Steps beside the targets, for targets that know them. A Kubernetes HPA takes the targets and the steps above alone. Default: []. A change is applied: hot. Since 0.1.0. */
  policies?: Input<Input<AutoscalingPoliciesItemArgs>[]>;
  vertical?: Input<AutoscalingVerticalArgs>;
}

/** How fast gateways are added or taken away. */
export interface AutoscalingScaleUpArgs {
  /** How long the need must last before a step. Only on target kubernetes. Default: "5m". Range: 0s to 1h. A change is applied: hot. Since 0.1.0. */
  stabilization?: Input<string>;
  /** Gateways in one step. Only on target kubernetes. Default: 2. Range: 1 to 50. Unit: nodes. A change is applied: hot. Since 0.1.0. */
  pods?: Input<number>;
  /** Time between two steps. Only on target kubernetes. Default: "60s". Range: 1s to 30m. A change is applied: hot. Since 0.1.0. */
  period?: Input<string>;
}

/** How fast gateways are added or taken away. */
export interface AutoscalingScaleDownArgs {
  /** How long the need must last before a step. Only on target kubernetes. Default: "5m". Range: 0s to 1h. A change is applied: hot. Since 0.1.0. */
  stabilization?: Input<string>;
  /** Gateways in one step. Only on target kubernetes. Default: 1. Range: 1 to 50. Unit: nodes. A change is applied: hot. Since 0.1.0. */
  pods?: Input<number>;
  /** Time between two steps. Only on target kubernetes. Default: "60s". Range: 1s to 30m. A change is applied: hot. Since 0.1.0. */
  period?: Input<string>;
}

/** A step that is taken when a threshold is passed. */
export interface AutoscalingPoliciesItemArgs {
  /** Planned, no effect yet: Name of the policy. A change is applied: hot. Since 0.1.0. */
  name: Input<string>;
  /** Planned, no effect yet: What is measured, as the mean of all gateways. A change is applied: hot. Since 0.1.0. */
  metric: Input<"cpu_utilization" | "memory_utilization">;
  /** Planned, no effect yet: Value above which (scale_up) or below which (scale_down) the step is taken. Range: 1 to 100. Unit: percent. A change is applied: hot. Since 0.1.0. */
  threshold: Input<number>;
  /** Planned, no effect yet: Direction of the step. A change is applied: hot. Since 0.1.0. */
  action: Input<"scale_up" | "scale_down">;
  /** Planned, no effect yet: Gateways added or taken away; the direction is that of the action. Default: 1. Range: 1 to 50. Unit: nodes. A change is applied: hot. Since 0.1.0. */
  adjustment?: Input<number>;
  /** Planned, no effect yet: How long the threshold must be passed. Default: "0s". Range: 0s to 24h. A change is applied: hot. Since 0.1.0. */
  duration?: Input<string>;
}

/** Fits CPU, memory and storage of the nodes to their use. */
export interface AutoscalingVerticalArgs {
  /** Nothing; only recommends; or applies, one node at a time, the leader last. Only on target kubernetes. Default: "off". A change is applied: hot. Since 0.1.0. */
  mode?: Input<"off" | "recommend" | "auto">;
  /** Planned, no effect yet: Time between two adjustments. Default: "5m". Range: 1m to 24h. A change is applied: hot. Since 0.1.0. */
  interval?: Input<string>;
  /** Planned, no effect yet: Share that is added to what a node was seen to need. Default: 0.2. Range: 0.0 to 1.0. A change is applied: hot. Since 0.1.0. */
  safetyMargin?: Input<number>;
  cpu?: Input<AutoscalingVerticalCpuArgs>;
  memory?: Input<AutoscalingVerticalMemoryArgs>;
  storage?: Input<AutoscalingVerticalStorageArgs>;
}

/** Bounds of its request. */
export interface AutoscalingVerticalCpuArgs {
  /** At least. Only on target kubernetes. Default: "1". Unit: cores. A change is applied: hot. Since 0.1.0. */
  min?: Input<string | number>;
  /** At most. Only on target kubernetes. Default: "16". Unit: cores. A change is applied: hot. Since 0.1.0. */
  max?: Input<string | number>;
  /** Planned, no effect yet: Use that the request is fitted to. Default: 70. Range: 1 to 100. Unit: percent. A change is applied: hot. Since 0.1.0. */
  targetUtilization?: Input<number>;
  /** Planned, no effect yet: Factor of one step up. Default: 1.5. Range: 1.01 to 10.0. A change is applied: hot. Since 0.1.0. */
  scalingFactor?: Input<number>;
}

/** Bounds of its request. */
export interface AutoscalingVerticalMemoryArgs {
  /** At least. Only on target kubernetes. Default: "4Gi". Range: 64Mi to 16Ti. A change is applied: hot. Since 0.1.0. */
  min?: Input<string>;
  /** At most. Only on target kubernetes. Default: "64Gi". Range: 64Mi to 16Ti. A change is applied: hot. Since 0.1.0. */
  max?: Input<string>;
  /** Planned, no effect yet: Use that the request is fitted to. Default: 80. Range: 1 to 100. Unit: percent. A change is applied: hot. Since 0.1.0. */
  targetUtilization?: Input<number>;
  /** Planned, no effect yet: Factor of one step up. Default: 1.3. Range: 1.01 to 10.0. A change is applied: hot. Since 0.1.0. */
  scalingFactor?: Input<number>;
}

/** Planned, no effect yet: Bounds of its volume. A volume grows, it never shrinks. */
export interface AutoscalingVerticalStorageArgs {
  /** Planned, no effect yet: At least. Default: "100Gi". Range: 1Gi to 1024Ti. A change is applied: hot. Since 0.1.0. */
  min?: Input<string>;
  /** Planned, no effect yet: At most. Default: "10Ti". Range: 1Gi to 1024Ti. A change is applied: hot. Since 0.1.0. */
  max?: Input<string>;
  /** Planned, no effect yet: Use from which the volume grows. Default: 85. Range: 1 to 100. Unit: percent. A change is applied: hot. Since 0.1.0. */
  growthThreshold?: Input<number>;
  /** Planned, no effect yet: Factor of one step up. Default: 2. Range: 1.01 to 10.0. A change is applied: hot. Since 0.1.0. */
  scalingFactor?: Input<number>;
}

/** The places that a multi-region cluster is deployed to. */
export interface RegionsArgs {
  /** One quorum over three regions (stretched), or a cluster in each (standby), of which one takes writes. Without it the list is checked, and nothing is made of it. A change is applied: migrate. No Output on: kubernetes, global. Since 0.1.0. */
  mode?: Input<"stretched" | "standby">;
  /** The region that this stack makes. A stack without it is the global one, which joins the regions. A change is applied: migrate. No Output on: kubernetes. Since 0.1.0. */
  here?: Input<string>;
  /** The same in the stack of each region: tokens and the authority of certificates that regions share are derived from it. Draw it: openssl rand -hex 32. A change is applied: rolling. Secret. Since 0.1.0. */
  secret?: Input<string>;
  /** Law that the data is under: every region that gets data or backups has to name it. Only checked. A change is applied: hot. Since 0.1.0. */
  jurisdiction?: Input<string>;
  /** The regions. Empty: one, where the target is. Default: []. A change is applied: rolling. No Output on: global. Since 0.1.0. */
  list?: Input<Input<RegionsListItemArgs>[]>;
  disasterRecovery?: Input<RegionsDisasterRecoveryArgs>;
  connectivity?: Input<RegionsConnectivityArgs>;
  dns?: Input<RegionsDnsArgs>;
}

/** One place that the cluster is deployed to: a region of a cloud, or own premises. */
export interface RegionsListItemArgs {
  /** Name of the region in this spec. A change is applied: migrate. Since 0.1.0. */
  name: Input<string>;
  /** Standby: the primary is the one that takes writes at first, a secondary keeps a copy and takes over, a witness is a third place without data. Stretched: the leader is kept in the primary. Default: "secondary". A change is applied: rolling. Since 0.1.0. */
  role?: Input<"primary" | "secondary" | "witness">;
  /** Whose machines they are. A change is applied: migrate. Since 0.1.0. */
  provider?: Input<"aws" | "gcp" | "azure" | "on_premises">;
  /** Members of the region's cluster in mode standby. In mode stretched the spec's members are spread over the regions. Default: 3. Unit: nodes. A change is applied: rolling. Since 0.1.0. */
  members?: Input<1 | 3 | 5 | 7>;
  /** Address of the region's load balancer under a name of its own: other regions and health checks go there. A change is applied: hot. Since 0.1.0. */
  endpoint?: Input<string>;
  /** Members that vote across regions are reached at <node id>.<domain>, from every region. A change is applied: migrate. Since 0.1.0. */
  domain?: Input<string>;
  /** Its availability zones. They take the place of placement.zones. Default: []. A change is applied: rolling. Since 0.1.0. */
  zones?: Input<Input<string>[]>;
  /** Addresses that other regions see it at. No two regions may overlap. Only on target kubernetes. Default: []. A change is applied: hot. Since 0.1.0. */
  networks?: Input<Input<string>[]>;
  /** Measured time to other regions and back, by their names; one of a pair is enough. Time limits of members follow from the longest. Default: {}. A change is applied: rolling. Since 0.1.0. */
  roundTrips?: Input<Record<string, Input<string>>>;
  /** Whether other regions reach it over the internet or over a private network. Default: "private". A change is applied: rolling. Since 0.1.0. */
  exposure?: Input<"public" | "private">;
  /** Laws that data in the region is under, for data residency. Empty: not said. Only checked. Default: []. A change is applied: hot. Since 0.1.0. */
  jurisdictions?: Input<Input<string>[]>;
  backups?: Input<RegionsListBackupsItemArgs>;
  location?: Input<RegionsListLocationItemArgs>;
  capacity?: Input<RegionsListCapacityItemArgs>;
  machines?: Input<RegionsListMachinesItemArgs>;
}

/** The region's own bucket, and where that is copied to. */
export interface RegionsListBackupsItemArgs {
  /** Takes the place of backup.storage.bucket in this region. A change is applied: hot. Since 0.1.0. */
  bucket?: Input<string>;
  /** Region of this list that gets a copy of the bucket. A change is applied: hot. Since 0.1.0. */
  copyTo?: Input<string>;
}

/** Planned, no effect yet: Where the region is, for geographic balancing. */
export interface RegionsListLocationItemArgs {
  /** Planned, no effect yet: Degrees north. Range: -90.0 to 90.0. Unit: degrees. A change is applied: hot. Since 0.1.0. */
  latitude: Input<number>;
  /** Planned, no effect yet: Degrees east. Range: -180.0 to 180.0. Unit: degrees. A change is applied: hot. Since 0.1.0. */
  longitude: Input<number>;
}

/** Planned, no effect yet: What the region can bear. Balancing and placement go by it. */
export interface RegionsListCapacityItemArgs {
  /** Planned, no effect yet: Requests a second that it is sent at most. Range: 1 to . Unit: requests per second. A change is applied: hot. Since 0.1.0. */
  requests?: Input<number>;
  /** Planned, no effect yet: Cores of all its machines. Range: 1 to . Unit: cores. A change is applied: hot. Since 0.1.0. */
  cpu?: Input<number>;
  /** Planned, no effect yet: Memory of all its machines. Range: 1Gi to . A change is applied: hot. Since 0.1.0. */
  memory?: Input<string>;
  /** Planned, no effect yet: Storage of all its machines. Range: 1Gi to . A change is applied: hot. Since 0.1.0. */
  storage?: Input<string>;
}

/** What is rented from a cloud provider, in the provider's own words. */
export interface RegionsListMachinesItemArgs {
  /** The provider's name of the region. Without it, the region's own name. A change is applied: migrate. Since 0.1.0. */
  region?: Input<string>;
  /** Planned, no effect yet: Type of the machines (instance_type, machine_type, vm_size). A change is applied: hot. Since 0.1.0. */
  machineType?: Input<string>;
  /** Planned, no effect yet: Type of their volumes. A change is applied: hot. Since 0.1.0. */
  storageType?: Input<string>;
  /** Planned, no effect yet: Existing network (VPC, VNet) that they join. A change is applied: hot. Since 0.1.0. */
  network?: Input<string>;
}

/** What is promised when a region is lost, and how it is kept. */
export interface RegionsDisasterRecoveryArgs {
  /** Time until the cluster works again. Drills measure it; an alert fires when it isn't kept. Default: "15m". Range: 1s to 7d. A change is applied: hot. Since 0.1.0. */
  rtoTarget?: Input<string>;
  /** How much of the latest writes may be lost. Default: "5m". Range: 0s to 7d. A change is applied: hot. Since 0.1.0. */
  rpoTarget?: Input<string>;
  /** How far a secondary region may be behind before an alert fires. Default: "30s". Range: 100ms to 24h. A change is applied: hot. Since 0.1.0. */
  replicationLagThreshold?: Input<string>;
  /** Makes a secondary the primary when the primary is lost. Off, a person does it. Default: true. A change is applied: hot. Since 0.1.0. */
  automatedFailover?: Input<boolean>;
  /** How long the primary takes writes without word from the witnesses; another region waits that long, and a fifth more. A change holds from the next switch on. Default: "15s". Range: 3s to 10m. A change is applied: hot. Since 0.1.0. */
  lease?: Input<string>;
  /** When the primary is given up for a drill, and taken back, in UTC. Without it drills are run by hand. A change is applied: hot. Since 0.1.0. */
  drillSchedule?: Input<string>;
  /** Compares the data of both regions in a switch, while neither takes writes. Default: true. A change is applied: hot. Since 0.1.0. */
  validateData?: Input<boolean>;
  /** Planned, no effect yet: Writes that a failover left behind are set aside, to be sent again. For now they are always set aside. Default: true. A change is applied: hot. Since 0.1.0. */
  rollback?: Input<boolean>;
}

/** Planned, no effect yet: How regions talk to each other. It is always TLS with AES-256 or better. */
export interface RegionsConnectivityArgs {
  /** Planned, no effect yet: Both sides show a certificate. Default: true. A change is applied: hot. Since 0.1.0. */
  mutualTls?: Input<boolean>;
  /** Planned, no effect yet: The regions are joined by VPN tunnels that exist already, and are reached at private addresses. Default: false. A change is applied: hot. Since 0.1.0. */
  vpnTunnels?: Input<boolean>;
}

/** Latency records of Route 53 with a health check for each region, which the global stack makes. */
export interface RegionsDnsArgs {
  /** The name that clients use. It leads to the endpoint of the nearest region whose check passes. A change is applied: rolling. Since 0.1.0. */
  host: Input<string>;
  /** Public hosted zone that gets the records. Without it one is made for the domain above host. A change is applied: hot. Since 0.1.0. */
  zoneId?: Input<string>;
  /** For regions of the list that aren't on AWS, by their names: the region of AWS that is nearest. Default: {}. A change is applied: hot. Since 0.1.0. */
  nearest?: Input<Record<string, Input<string>>>;
  /** How long resolvers keep an answer, in whole seconds. Default: "30s". Range: 1s to 60s. A change is applied: hot. Since 0.1.0. */
  ttl?: Input<string>;
  /** How often each checker asks a region. A change makes new checks. Default: "10s". A change is applied: hot. Since 0.1.0. */
  checkInterval?: Input<"10s" | "30s">;
  /** Answers in a row after which a check changes its verdict, either way. Default: 3. Range: 1 to 10. Unit: checks. A change is applied: hot. Since 0.1.0. */
  failureThreshold?: Input<number>;
}

/** What stands in front of the nodes. Only on target compose or kubernetes. */
export interface LoadBalancerArgs {
  /** Puts a load balancer in front of the nodes. Only on target compose or kubernetes. Default: true. A change is applied: hot. No Output on: compose, kubernetes. Since 0.1.0. */
  enabled?: Input<boolean>;
  /** Type of the Kubernetes Service that clients use. Only on target compose or kubernetes. Default: "LoadBalancer". A change is applied: hot. Since 0.1.0. */
  serviceType?: Input<"ClusterIP" | "NodePort" | "LoadBalancer">;
  /** Image of the load balancer; it has to be on the host or in a registry that the host can reach. Only on target compose or kubernetes. Default: "quorumkit/load-balancer:0.1.0". A change is applied: rolling. Since 0.1.0. */
  image?: Input<string>;
  /** How requests are spread. `adaptive` is `least_connections`, with reads going to the gateways where there are some. Only on target compose or kubernetes. Default: "least_connections". A change is applied: hot. Since 0.1.0. */
  strategy?: Input<"least_connections" | "round_robin" | "ip_hash" | "consistent_hash" | "adaptive">;
  /** What `consistent_hash` goes by: the path, the client's address, or its credential. Only on target compose or kubernetes. Default: "path". A change is applied: hot. Since 0.1.0. */
  hashKey?: Input<"path" | "client" | "credential">;
  /** Share of the requests that a member gets, next to the other role's. Only on target compose or kubernetes. Default: 1. Range: 1 to 100. A change is applied: hot. Since 0.1.0. */
  memberWeight?: Input<number>;
  /** Share of the requests that a gateway gets, next to the other role's. Only on target compose or kubernetes. Default: 1. Range: 1 to 100. A change is applied: hot. Since 0.1.0. */
  gatewayWeight?: Input<number>;
  /** Host name that clients use. Without it any is accepted. Only on target compose or kubernetes. A change is applied: hot. Since 0.1.0. */
  serverName?: Input<string>;
  /** Networks of proxies in front of the load balancer, whose X-Forwarded-For is believed: of a cloud's load balancer or a CDN. Without them all of their clients share one rate limit. Only on target compose or kubernetes. Default: []. A change is applied: hot. Since 0.1.0. */
  trustedProxies?: Input<Input<string>[]>;
  /** Port for HTTP. Only on target compose or kubernetes. Default: 80. Range: 1 to 65535. A change is applied: rolling. Since 0.1.0. */
  httpPort?: Input<number>;
  /** Port for HTTPS. Only on target compose or kubernetes. Default: 443. Range: 1 to 65535. A change is applied: rolling. Since 0.1.0. */
  httpsPort?: Input<number>;
  /** Speaks HTTP/2 with clients, over TLS. Only on target compose or kubernetes. Default: true. A change is applied: hot. Since 0.1.0. */
  http2?: Input<boolean>;
  /** Largest request body (client_max_body_size). Only on target compose or kubernetes. Default: "100Mi". Range: 1Ki to 1Ti. A change is applied: hot. Since 0.1.0. */
  maxBodySize?: Input<string>;
  /** Reads a request whole before a node gets it; answers are never buffered for streams. Only on target compose or kubernetes. Default: true. A change is applied: hot. Since 0.1.0. */
  requestBuffering?: Input<boolean>;
  /** Adds X-Frame-Options: DENY and X-Content-Type-Options: nosniff. Only on target compose or kubernetes. Default: true. A change is applied: hot. Since 0.1.0. */
  securityHeaders?: Input<boolean>;
  healthCheck?: Input<LoadBalancerHealthCheckArgs>;
  adaptive?: Input<LoadBalancerAdaptiveArgs>;
  timeouts?: Input<LoadBalancerTimeoutsArgs>;
  rateLimits?: Input<LoadBalancerRateLimitsArgs>;
  connections?: Input<LoadBalancerConnectionsArgs>;
  tls?: Input<LoadBalancerTlsArgs>;
  /** Redirects HTTP to HTTPS, where TLS is on. Only on target compose or kubernetes. Default: true. A change is applied: hot. Since 0.1.0. */
  redirectHttp?: Input<boolean>;
  cache?: Input<LoadBalancerCacheArgs>;
  access?: Input<LoadBalancerAccessArgs>;
  geographic?: Input<LoadBalancerGeographicArgs>;
}

/** Which nodes get requests. The balancer's own /health asks a node, it isn't always 200. */
export interface LoadBalancerHealthCheckArgs {
  /** How often every node is asked whether it is ready, and whether it leads. Only on target compose or kubernetes. Default: "500ms". Range: 50ms to 10m. A change is applied: hot. Since 0.1.0. */
  interval?: Input<string>;
  /** How long a node may take to answer. Only on target compose or kubernetes. Default: "500ms". Range: 100ms to 24h. A change is applied: hot. Since 0.1.0. */
  timeout?: Input<string>;
  /** Failures in a row after which a node gets no requests (max_fails). Only on target compose or kubernetes. Default: 3. Range: 1 to 100. Unit: failures. A change is applied: hot. Since 0.1.0. */
  failureThreshold?: Input<number>;
  /** Successes in a row after which it gets requests again. Only on target compose or kubernetes. Default: 2. Range: 1 to 100. Unit: successes. A change is applied: hot. Since 0.1.0. */
  recoveryThreshold?: Input<number>;
  /** How long failures are counted, and how long a failed node is left alone (fail_timeout). Only on target compose or kubernetes. Default: "30s". Range: 1s to 1h. A change is applied: hot. Since 0.1.0. */
  failTimeout?: Input<string>;
  /** Writes health checks to the access log. Only on target compose or kubernetes. Default: false. A change is applied: hot. Since 0.1.0. */
  logRequests?: Input<boolean>;
}

/** Planned, no effect yet: Used by strategy `adaptive`: one strategy, and another while that one does badly. */
export interface LoadBalancerAdaptiveArgs {
  /** Planned, no effect yet: Strategy in normal times. Default: "latency_aware". A change is applied: hot. Since 0.1.0. */
  primary?: Input<"latency_aware" | "least_connections" | "round_robin">;
  /** Planned, no effect yet: Strategy while the latency is above switch_threshold. Default: "least_connections". A change is applied: hot. Since 0.1.0. */
  fallback?: Input<"least_connections" | "round_robin">;
  /** Planned, no effect yet: Latency (p95 of a node) from which the fallback is used. Default: "100ms". Range: 1ms to 1m. A change is applied: hot. Since 0.1.0. */
  switchThreshold?: Input<string>;
}

/** How long the balancer waits for a node. */
export interface LoadBalancerTimeoutsArgs {
  /** For a connection. Only on target compose or kubernetes. Default: "5s". Range: 100ms to 24h. A change is applied: hot. Since 0.1.0. */
  connect?: Input<string>;
  /** Between two parts of a request that is sent. Only on target compose or kubernetes. Default: "60s". Range: 100ms to 24h. A change is applied: hot. Since 0.1.0. */
  send?: Input<string>;
  /** Between two parts of an answer. Only on target compose or kubernetes. Default: "60s". Range: 100ms to 24h. A change is applied: hot. Since 0.1.0. */
  read?: Input<string>;
  /** The same for searches, sending and reading. Only on target compose or kubernetes. Default: "30s". Range: 100ms to 24h. A change is applied: hot. Since 0.1.0. */
  search?: Input<string>;
  /** The same for inference: a model may have to be loaded first. Only on target compose or kubernetes. Default: "10m". Range: 100ms to 24h. A change is applied: hot. Since 0.1.0. */
  inference?: Input<string>;
}

/** Limits for each client address, and for each credential. */
export interface LoadBalancerRateLimitsArgs {
  /** Turns the limits on. Only on target compose or kubernetes. Default: true. A change is applied: hot. Since 0.1.0. */
  enabled?: Input<boolean>;
  /** Memory for client addresses; 1 MiB holds about 16,000. Only on target compose or kubernetes. Default: "10Mi". Range: 1Mi to 1Gi. A change is applied: hot. Since 0.1.0. */
  zoneSize?: Input<string>;
  api?: Input<LoadBalancerRateLimitsApiArgs>;
  search?: Input<LoadBalancerRateLimitsSearchArgs>;
  credential?: Input<LoadBalancerRateLimitsCredentialArgs>;
}

/** How fast one client may send; what is beyond gets 429. */
export interface LoadBalancerRateLimitsApiArgs {
  /** Requests a second in the long run. Only on target compose or kubernetes. Default: 100. Range: 1 to 1000000. Unit: requests per second. A change is applied: hot. Since 0.1.0. */
  requestsPerSecond?: Input<number>;
  /** Requests beyond that which are taken at once. Only on target compose or kubernetes. Default: 50. Range: 0 to 1000000. Unit: requests. A change is applied: hot. Since 0.1.0. */
  burst?: Input<number>;
}

/** How fast one client may send; what is beyond gets 429. */
export interface LoadBalancerRateLimitsSearchArgs {
  /** Requests a second in the long run. Only on target compose or kubernetes. Default: 50. Range: 1 to 1000000. Unit: requests per second. A change is applied: hot. Since 0.1.0. */
  requestsPerSecond?: Input<number>;
  /** Requests beyond that which are taken at once. Only on target compose or kubernetes. Default: 20. Range: 0 to 1000000. Unit: requests. A change is applied: hot. Since 0.1.0. */
  burst?: Input<number>;
}

/** How fast one client may send; what is beyond gets 429. */
export interface LoadBalancerRateLimitsCredentialArgs {
  /** Requests a second in the long run. Only on target compose or kubernetes. Default: 1000. Range: 1 to 1000000. Unit: requests per second. A change is applied: hot. Since 0.1.0. */
  requestsPerSecond?: Input<number>;
  /** Requests beyond that which are taken at once. Only on target compose or kubernetes. Default: 2000. Range: 0 to 1000000. Unit: requests. A change is applied: hot. Since 0.1.0. */
  burst?: Input<number>;
}

/** How many there may be. */
export interface LoadBalancerConnectionsArgs {
  /** Connections of one worker process (worker_connections). Only on target compose or kubernetes. Default: 1024. Range: 64 to 1000000. Unit: connections. A change is applied: hot. Since 0.1.0. */
  perWorker?: Input<number>;
  /** Idle connections to nodes that are kept open. Only on target compose or kubernetes. Default: 64. Range: 0 to 10000. Unit: connections. A change is applied: hot. Since 0.1.0. */
  keepAlive?: Input<number>;
  /** Connections of one client address at most; 0 is no limit. Only on target compose or kubernetes. Default: 256. Range: 0 to 100000. Unit: connections. A change is applied: hot. Since 0.1.0. */
  perClient?: Input<number>;
  /** Connections to one node at most: as many for reads, for writes, and for requests that another node has failed; 0 is no limit. Only on target compose or kubernetes. Default: 200. Range: 0 to 100000. Unit: connections. A change is applied: hot. Since 0.1.0. */
  perNode?: Input<number>;
}

/** HTTPS for clients. On by default where others than this machine reach it. Ciphers are those of security.tls. Without a certificate the kit issues one, for load_balancer.server_name and security.tls.names. */
export interface LoadBalancerTlsArgs {
  /** Turns TLS on. Only on target compose or kubernetes. Default: false. A change is applied: rolling. Since 0.1.0. */
  enabled?: Input<boolean>;
  /** Certificate in PEM, with its intermediates. Only on target compose or kubernetes. A change is applied: rolling. Since 0.1.0. */
  certFile?: Input<string>;
  /** Private key of the certificate, in PEM. Only on target compose or kubernetes. A change is applied: rolling. Since 0.1.0. */
  keyFile?: Input<string>;
  /** Authorities that sign the certificates of the other side; the system's own where none is given. Only on target compose or kubernetes. A change is applied: rolling. Since 0.1.0. */
  caFile?: Input<string>;
  /** Refuses whoever shows no certificate that an authority of ca_file signed. Only on target compose or kubernetes. Default: false. A change is applied: rolling. Since 0.1.0. */
  verifyPeer?: Input<boolean>;
  /** Oldest protocol version that is spoken. Only on target compose or kubernetes. Default: "TLSv1.2". A change is applied: rolling. Since 0.1.0. */
  minVersion?: Input<"TLSv1.2" | "TLSv1.3">;
}

/** Keeps answers of searches; the key holds path, body and credential, so that nobody gets another's answer. */
export interface LoadBalancerCacheArgs {
  /** Turns the cache on. An answer may be as old as ttl, whatever was written since. Only on target compose or kubernetes. Default: false. A change is applied: hot. Since 0.1.0. */
  enabled?: Input<boolean>;
  /** Directory of the cache. Only on target compose or kubernetes. Default: "/var/cache/nginx". A change is applied: hot. Since 0.1.0. */
  path?: Input<string>;
  /** How long an answer is used. Only on target compose or kubernetes. Default: "5m". Range: 1s to 24h. A change is applied: hot. Since 0.1.0. */
  ttl?: Input<string>;
  /** Room on disk. Only on target compose or kubernetes. Default: "1Gi". Range: 1Mi to 1Ti. A change is applied: hot. Since 0.1.0. */
  maxSize?: Input<string>;
  /** An answer that nobody asked for in this time is dropped. Only on target compose or kubernetes. Default: "60m". Range: 1s to 30d. A change is applied: hot. Since 0.1.0. */
  inactive?: Input<string>;
  /** Memory for the keys. Only on target compose or kubernetes. Default: "10Mi". Range: 1Mi to 1Gi. A change is applied: hot. Since 0.1.0. */
  zoneSize?: Input<string>;
}

/** What only some clients may reach through the balancer. */
export interface LoadBalancerAccessArgs {
  /** Networks that may reach admin paths. Empty: every network; a credential is needed in any case. Only on target compose or kubernetes. Default: []. A change is applied: hot. Since 0.1.0. */
  adminNetworks?: Input<Input<string>[]>;
  /** File made by htpasswd; with it admin paths ask for a password (basic auth) before the node asks for its credential. Only on target compose or kubernetes. A change is applied: hot. Since 0.1.0. */
  adminPasswordFile?: Input<string>;
  /** Networks that may read /metrics. Empty: none, the balancer doesn't serve it. Only on target compose or kubernetes. Default: []. A change is applied: hot. Since 0.1.0. */
  metricsNetworks?: Input<Input<string>[]>;
}

/** Planned, no effect yet: Which region a client gets, by DNS in front of the regions' balancers. */
export interface LoadBalancerGeographicArgs {
  /** Planned, no effect yet: Turns it on; regions need a location. Default: false. A change is applied: hot. Since 0.1.0. */
  enabled?: Input<boolean>;
  /** Planned, no effect yet: Takes measured latency into account beside distance. Default: true. A change is applied: hot. Since 0.1.0. */
  latencyOptimization?: Input<boolean>;
  /** Planned, no effect yet: Which region is taken. Default: "closest_region". A change is applied: hot. Since 0.1.0. */
  primary?: Input<"closest_region" | "least_loaded_region">;
  /** Planned, no effect yet: Which is taken while that one is down or full. Default: "least_loaded_region". A change is applied: hot. Since 0.1.0. */
  fallback?: Input<"closest_region" | "least_loaded_region">;
  /** Planned, no effect yet: Prefers a region that holds the data asked for. Default: true. A change is applied: hot. Since 0.1.0. */
  dataLocality?: Input<boolean>;
  /** Planned, no effect yet: Never takes a region outside the client's jurisdictions (regions.list[].jurisdictions). Default: true. A change is applied: hot. Since 0.1.0. */
  complianceAware?: Input<boolean>;
}

/** What watches a cluster. Only on target compose or kubernetes. */
export interface ObservabilityArgs {
  prometheus?: Input<ObservabilityPrometheusArgs>;
  alerts?: Input<ObservabilityAlertsArgs>;
  alertmanager?: Input<ObservabilityAlertmanagerArgs>;
  grafana?: Input<ObservabilityGrafanaArgs>;
  nodeExporter?: Input<ObservabilityNodeExporterArgs>;
  nginxExporter?: Input<ObservabilityNginxExporterArgs>;
}

/** Collects the metrics; monitoring.scrape_interval and metrics_retention say how. */
export interface ObservabilityPrometheusArgs {
  /** Runs a Prometheus beside the nodes, on targets that have more than one. Only on target compose or kubernetes. Default: true. A change is applied: hot. No Output on: compose, kubernetes. Since 0.1.0. */
  enabled?: Input<boolean>;
  /** Image of Prometheus; it has to be on the host or in a registry that the host can reach. Only on target compose or kubernetes. Default: "prom/prometheus:v2.53.5". A change is applied: rolling. Since 0.1.0. */
  image?: Input<string>;
  /** Port of the host for its pages. Only on target compose or kubernetes. Default: 9090. Range: 1 to 65535. A change is applied: rolling. Since 0.1.0. */
  port?: Input<number>;
}

/** The alert rules; monitoring.alerting_enabled loads them. */
export interface ObservabilityAlertsArgs {
  thresholds?: Input<ObservabilityAlertsThresholdsArgs>;
  objectives?: Input<ObservabilityAlertsObjectivesArgs>;
  /** URL of your copy of docs/runbooks, in a Git host or on the docs site. The runbook_url of each alert and the links in dashboards append /<AlertName>.md to it. Defaults to the runbooks in quorumkit's repository. Only on target compose or kubernetes. A change is applied: hot. Since 0.1.0. */
  runbookBaseUrl?: Input<string>;
}

/** From which value on alerts fire. */
export interface ObservabilityAlertsThresholdsArgs {
  /** The 95th percentile of the time of a request. Only on target compose or kubernetes. Default: "5s". Range: 1ms to 365d. A change is applied: hot. Since 0.1.0. */
  requestLatency?: Input<string>;
  /** The 95th percentile of the time of a search. Only on target compose or kubernetes. Default: "500ms". Range: 1ms to 365d. A change is applied: hot. Since 0.1.0. */
  searchLatency?: Input<string>;
  /** The 95th percentile of the time that a task waits to be claimed. Only on target compose or kubernetes. Default: "1m". Range: 1ms to 365d. A change is applied: hot. Since 0.1.0. */
  queueWait?: Input<string>;
  /** The 99th percentile of the time that the consensus log needs to reach the disk. Only on target compose or kubernetes. Default: "10ms". Range: 1ms to 365d. A change is applied: hot. Since 0.1.0. */
  fsync?: Input<string>;
  /** The 99th percentile of the time of a commit of the consensus database. Only on target compose or kubernetes. Default: "25ms". Range: 1ms to 365d. A change is applied: hot. Since 0.1.0. */
  commit?: Input<string>;
  /** Difference between the clocks of two nodes. Only on target compose or kubernetes. Default: "500ms". Range: 1ms to 365d. A change is applied: hot. Since 0.1.0. */
  clockSkew?: Input<string>;
  /** Used share of the disk of the data. Only on target compose or kubernetes. Default: 0.8. Range: 0.01 to 1.0. A change is applied: hot. Since 0.1.0. */
  diskUsage?: Input<number>;
  /** Used share of the memory that a node may have. Only on target compose or kubernetes. Default: 0.9. Range: 0.01 to 1.0. A change is applied: hot. Since 0.1.0. */
  memoryUsage?: Input<number>;
  /** Used share of the processor of a machine. Only on target compose or kubernetes. Default: 0.9. Range: 0.01 to 1.0. A change is applied: hot. Since 0.1.0. */
  cpuUsage?: Input<number>;
  /** Used share of the quota of the consensus database. Only on target compose or kubernetes. Default: 0.8. Range: 0.01 to 1.0. A change is applied: hot. Since 0.1.0. */
  quotaUsage?: Input<number>;
  /** Share of healing attempts that must succeed. Only on target compose or kubernetes. Default: 0.8. Range: 0.01 to 1.0. A change is applied: hot. Since 0.1.0. */
  healingSuccess?: Input<number>;
  /** Time before the end of a certificate; at a third of it the alert is critical. Only on target compose or kubernetes. Default: "21d". Range: 1ms to 365d. A change is applied: hot. Since 0.1.0. */
  certificateExpiry?: Input<string>;
  /** Age of the latest backup; a daily one may take two hours. Only on target compose or kubernetes. Default: "26h". Range: 1ms to 365d. A change is applied: hot. Since 0.1.0. */
  backupAge?: Input<string>;
  /** Age of the latest backup that was restored to check it. Only on target compose or kubernetes. Default: "8d". Range: 1ms to 365d. A change is applied: hot. Since 0.1.0. */
  verificationAge?: Input<string>;
  /** Changes of the leader within an hour from which it is flapping. Only on target compose or kubernetes. Default: 3. Range: 1 to 1000. Unit: changes. A change is applied: hot. Since 0.1.0. */
  leaderChanges?: Input<number>;
}

/** What the service promises (SLO). Alerts tell of an error budget that is used up too fast, over several windows. */
export interface ObservabilityAlertsObjectivesArgs {
  /** Share of requests that must not fail (5xx), over 30 days. Only on target compose or kubernetes. Default: 0.999. Range: 0.5 to 0.99999. A change is applied: hot. Since 0.1.0. */
  availability?: Input<number>;
  /** Time within which a request counts as fast; one of the histogram's bounds is taken. Only on target compose or kubernetes. Default: "250ms". Range: 1ms to 10s. A change is applied: hot. Since 0.1.0. */
  latency?: Input<string>;
  /** Share of requests that must be fast, over 30 days. Only on target compose or kubernetes. Default: 0.99. Range: 0.5 to 0.99999. A change is applied: hot. Since 0.1.0. */
  fast?: Input<number>;
}

/** Groups alerts and sends them on. */
export interface ObservabilityAlertmanagerArgs {
  /** Runs an Alertmanager, where there is a Prometheus and alerting is on. Only on target compose or kubernetes. Default: true. A change is applied: hot. No Output on: compose, kubernetes. Since 0.1.0. */
  enabled?: Input<boolean>;
  /** Image of Alertmanager; it has to be on the host or in a registry that the host can reach. Only on target compose or kubernetes. Default: "prom/alertmanager:v0.28.1". A change is applied: rolling. Since 0.1.0. */
  image?: Input<string>;
  /** Port of the host for its pages. Only on target compose or kubernetes. Default: 9093. Range: 1 to 65535. A change is applied: rolling. Since 0.1.0. */
  port?: Input<number>;
  /** Alerts that have these labels and their severity in common are told of together. Only on target compose or kubernetes. Default: ["cluster","alertname"]. A change is applied: hot. Since 0.1.0. */
  groupBy?: Input<Input<string>[]>;
  /** How long a new group is held, so that what fires together is told together. Only on target compose or kubernetes. Default: "30s". Range: 0s to 1h. A change is applied: hot. Since 0.1.0. */
  groupWait?: Input<string>;
  /** How long until a group that has changed is told of again. Only on target compose or kubernetes. Default: "5m". Range: 1s to 24h. A change is applied: hot. Since 0.1.0. */
  groupInterval?: Input<string>;
  /** How long until a group that goes on is told of again. Only on target compose or kubernetes. Default: "4h". Range: 1m to 30d. A change is applied: hot. Since 0.1.0. */
  repeatInterval?: Input<string>;
  /** A critical alert keeps warnings about the same thing back, a cluster without quorum those of its nodes. Only on target compose or kubernetes. Default: true. A change is applied: hot. Since 0.1.0. */
  inhibition?: Input<boolean>;
  /** Where alerts are sent. Without any they are only seen in Alertmanager. Only on target compose or kubernetes. Default: []. A change is applied: hot. Since 0.1.0. */
  receivers?: Input<Input<ObservabilityAlertmanagerReceiversItemArgs>[]>;
  /** A dead man's switch: it is called all the time, and has to raise the alarm when it is not. Only on target compose or kubernetes. A change is applied: hot. Secret. Since 0.1.0. */
  watchdogUrl?: Input<string>;
}

/** Where alerts are sent. Each gets those of the severities that it names. */
export interface ObservabilityAlertmanagerReceiversItemArgs {
  /** Name of the receiver. Only on target compose or kubernetes. A change is applied: hot. Since 0.1.0. */
  name: Input<string>;
  /** Which alerts it gets. Only on target compose or kubernetes. Default: ["critical","warning"]. A change is applied: hot. Since 0.1.0. */
  severities?: Input<Input<"critical" | "warning" | "info">[]>;
  /** How it is told: webhook and slack need url, pagerduty needs key. Only on target compose or kubernetes. Default: "webhook". A change is applied: hot. Since 0.1.0. */
  type?: Input<"webhook" | "slack" | "pagerduty">;
  /** Where alerts are posted; whoever knows it can post there. Only on target compose or kubernetes. A change is applied: hot. Secret. Since 0.1.0. */
  url?: Input<string>;
  /** Routing key of PagerDuty. Only on target compose or kubernetes. A change is applied: hot. Secret. Since 0.1.0. */
  key?: Input<string>;
  /** Channel of Slack; the one of the url where none is given. Only on target compose or kubernetes. A change is applied: hot. Since 0.1.0. */
  channel?: Input<string>;
  /** Also tells when an alert is over. Only on target compose or kubernetes. Default: true. A change is applied: hot. Since 0.1.0. */
  sendResolved?: Input<boolean>;
}

/** Dashboards, with the Prometheus above as their source. */
export interface ObservabilityGrafanaArgs {
  /** Runs a Grafana, where there is a Prometheus. Only on target compose or kubernetes. Default: true. A change is applied: hot. No Output on: compose, kubernetes. Since 0.1.0. */
  enabled?: Input<boolean>;
  /** Image of Grafana; it has to be on the host or in a registry that the host can reach. Only on target compose or kubernetes. Default: "grafana/grafana:12.0.2". A change is applied: rolling. Since 0.1.0. */
  image?: Input<string>;
  /** Port of the host for its pages. Only on target compose or kubernetes. Default: 3000. Range: 1 to 65535. A change is applied: rolling. Since 0.1.0. */
  port?: Input<number>;
  /** Account of the administrator, made at the first start. Only on target compose or kubernetes. Default: "admin". A change is applied: rolling. Since 0.1.0. */
  adminUser?: Input<string>;
  /** Its password. A random one, an output of the stack, where none is given. Only on target compose or kubernetes. A change is applied: rolling. Secret. Since 0.1.0. */
  adminPassword?: Input<string>;
  /** Host name under which people open it, for links in alerts. Only on target compose or kubernetes. A change is applied: rolling. Since 0.1.0. */
  hostName?: Input<string>;
}

/** Metrics of the machine. */
export interface ObservabilityNodeExporterArgs {
  /** Runs it. Only on target compose or kubernetes. Default: true. A change is applied: hot. No Output on: compose. Since 0.1.0. */
  enabled?: Input<boolean>;
  /** Image of the exporter; it has to be on the host or in a registry that the host can reach. Only on target compose or kubernetes. Default: "prom/node-exporter:v1.9.1". A change is applied: rolling. Since 0.1.0. */
  image?: Input<string>;
}

/** Metrics of the load balancer's nginx. */
export interface ObservabilityNginxExporterArgs {
  /** Runs it. Only on target compose or kubernetes. Default: true. A change is applied: hot. No Output on: compose. Since 0.1.0. */
  enabled?: Input<boolean>;
  /** Image of the exporter; it has to be on the host or in a registry that the host can reach. Only on target compose or kubernetes. Default: "nginx/nginx-prometheus-exporter:1.4.2". A change is applied: rolling. Since 0.1.0. */
  image?: Input<string>;
}
