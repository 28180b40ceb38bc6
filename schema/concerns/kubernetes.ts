/** Options specific to the Kubernetes target. None of them is part of a node config. */
import { z } from "zod";
import { host, imageName } from "../kit/address.ts";
import { duration } from "../kit/duration.ts";
import { option, section } from "../kit/option.ts";
import { absolutePath, cidr, dnsLabel, labelValue, objectName, port } from "../kit/string-formats.ts";
import { keepData, startTimeout } from "./target-lifecycle.ts";

/**
 * Returns a shared name that is in the certificates of all nodes of one domain. etcd uses it to recognize peers at any
 * address, and to reject other holders of a certificate from the same CA.
 */
export function commonHostOf(address: string): string {
  return address.replace(/^[^.]*/, "quorumkit");
}

/**
 * The minimum delay between a pod's termination request and the node's stop, because requests keep arriving for a few
 * seconds.
 */
export const leastStopSeconds = 5;

/** How long a node may take to stop after draining: the timeouts of its phases (node-runtime/node/node-phases.ts). */
export const stopPhasesSeconds = 145;

const labelKey = () =>
  z
    .string()
    .regex(
      /^(?:[a-z0-9]([-a-z0-9.]*[a-z0-9])?\/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$/,
      "a label key: up to 63 letters (A to Z) and digits, with . _ - inside, and perhaps a domain and a slash before them, for example team or example.com/team",
    );
const labels = () => z.record(labelKey(), labelValue());

const mount = section(
  { title: "Mount", description: "An existing Secret or ConfigMap that nodes and load balancer see as files." },
  {
    secret: option(objectName().optional(), {
      description: "Secret to mount; either this or config_map.",
      apply: "rolling",
      example: "api-certificate",
    }),
    configMap: option(objectName().optional(), {
      description: "ConfigMap to mount; either this or secret.",
      apply: "rolling",
      example: "api-authorities",
    }),
    directory: option(absolutePath(), {
      description: "Where its keys are seen as files. Options that name files, as api.tls.cert_file, name them there.",
      apply: "rolling",
      example: "/etc/orders/tls",
    }),
  },
);

const toleration = section(
  { title: "Toleration", description: "A taint of machines that nodes may stand on all the same." },
  {
    key: option(labelKey().optional(), {
      description: "Key of the taint; every taint where none is given.",
      apply: "rolling",
      example: "dedicated",
    }),
    operator: option(z.enum(["Equal", "Exists"]).default("Equal"), {
      description: "Whether the value has to be the same.",
      apply: "rolling",
    }),
    value: option(labelValue().optional(), { description: "Its value.", apply: "rolling", example: "orders" }),
    effect: option(z.enum(["NoSchedule", "PreferNoSchedule", "NoExecute"]).optional(), {
      description: "Its effect; every effect where none is given.",
      apply: "rolling",
    }),
  },
);

const scheduling = section(
  { title: "Scheduling", description: "On which machines the nodes stand." },
  {
    spread: option(z.enum(["required", "preferred"]).default("preferred"), {
      description:
        "Whether two members may share a machine where there are too few. Zones are always spread over as far as they go.",
      apply: "rolling",
    }),
    nodeSelector: option(labels().default({}), {
      description: "Labels that a machine must have.",
      apply: "rolling",
      example: { disk: "nvme" },
    }),
    tolerations: option(z.array(toleration).max(32).default([]), {
      description: "Taints of machines that are accepted.",
      apply: "rolling",
    }),
    priorityClass: option(objectName().optional(), {
      description: "Existing priority class of the nodes, so that others are evicted before them.",
      apply: "rolling",
      example: "high-priority",
    }),
  },
);

const certificates = section(
  { title: "Certificates", description: "Who issues the certificates for the traffic between nodes." },
  {
    from: option(z.enum(["auto", "kit", "cert-manager"]).default("auto"), {
      description:
        "The kit's own authority, whose key stays in the state of Pulumi, or cert-manager. auto takes cert-manager where it is there and issuer is set.",
      apply: "migrate",
    }),
    issuer: option(objectName().optional(), {
      description: "Existing issuer of cert-manager; it has to issue from an authority of its own (ca.crt).",
      apply: "rolling",
      example: "cluster-ca",
    }),
    issuerKind: option(z.enum(["Issuer", "ClusterIssuer"]).default("Issuer"), {
      description: "Kind of that issuer.",
      apply: "rolling",
    }),
    duration: option(duration({ min: "1h", max: "87600h" }).default("2160h"), {
      description: "How long a certificate of cert-manager is valid; it is renewed when a third of it is left.",
      apply: "hot",
    }),
  },
);

const networkPolicies = section(
  {
    title: "Network policies",
    description: "Everything is denied but what is named.",
  },
  {
    enabled: option(z.boolean().default(true), {
      description: "Makes them. They need a network plug-in that enforces them.",
      apply: "hot",
    }),
    clientNamespaces: option(z.array(dnsLabel()).max(64).default([]), {
      description: "Namespaces whose pods may use the API. Everybody may where neither these nor networks are given.",
      apply: "hot",
      example: ["shop"],
    }),
    clientNetworks: option(z.array(cidr()).max(64).default([]), {
      description: "Networks outside of Kubernetes that may use the API, through the load balancer's address.",
      apply: "hot",
      example: ["10.0.0.0/8"],
    }),
    monitoringNamespaces: option(z.array(dnsLabel()).max(16).default(["monitoring"]), {
      description: "Namespaces whose pods may read metrics.",
      apply: "hot",
    }),
    egressNetworks: option(z.array(cidr()).max(64).default([]), {
      description:
        "Networks that nodes and Alertmanager may reach beyond the cluster: webhooks, buckets, model servers.",
      apply: "hot",
      example: ["10.0.0.0/8"],
    }),
  },
);

const ingress = section(
  { title: "Ingress", description: "A way in by host name, beside or instead of a LoadBalancer service." },
  {
    kind: option(z.enum(["none", "ingress", "http-route"]).default("none"), {
      description: "None, an Ingress, or an HTTPRoute of the Gateway API.",
      apply: "hot",
    }),
    host: option(host().optional(), {
      description: "Host name; required where there is a way in.",
      apply: "hot",
      example: "orders.example.com",
    }),
    className: option(objectName().optional(), {
      description: "Ingress class; the cluster's default where none is given.",
      apply: "hot",
      example: "nginx",
    }),
    tlsSecret: option(objectName().optional(), {
      description: "Existing Secret with the certificate of the host name.",
      apply: "hot",
      example: "orders-certificate",
    }),
    gateway: option(objectName().optional(), {
      description: "Existing Gateway that an HTTPRoute is attached to.",
      apply: "hot",
      example: "public",
    }),
    gatewayNamespace: option(dnsLabel().optional(), {
      description: "Its namespace; that of the cluster where none is given.",
      apply: "hot",
      example: "gateways",
    }),
    annotations: option(z.record(labelKey(), z.string()).default({}), {
      description: "Annotations, for example those of an ingress controller.",
      apply: "hot",
      example: { "example.com/owner": "orders" },
    }),
  },
);

const monitoring = section(
  { title: "Monitoring", description: "Who watches the cluster." },
  {
    by: option(z.enum(["auto", "operator", "bundled"]).default("auto"), {
      description:
        "The Prometheus operator, which finds monitors and rules by itself, or a Prometheus, Alertmanager and Grafana of the cluster's own. auto takes the operator where its resource definitions are there.",
      apply: "hot",
    }),
    labels: option(labels().default({}), {
      description: "Labels that the operator's Prometheus selects monitors and rules by.",
      apply: "hot",
      example: { release: "kube-prometheus-stack" },
    }),
  },
);

export const kubernetes = section(
  { title: "Kubernetes", description: "A cluster with everything around it on Kubernetes 1.31 or later." },
  {
    kubeconfig: option(absolutePath().optional(), {
      description: "Kubeconfig file. Without it: KUBECONFIG, then ~/.kube/config.",
      apply: "hot",
      example: "/home/ada/.kube/config",
    }),
    context: option(z.string().min(1).optional(), {
      description: "Context of the kubeconfig; its current one where none is given.",
      apply: "migrate",
      example: "production",
    }),
    namespace: option(dnsLabel().optional(), {
      description: "Namespace; the name of the cluster where none is given.",
      apply: "migrate",
      decides: ["global"],
      example: "orders",
    }),
    createNamespace: option(z.boolean().default(true), {
      description: "Makes the namespace, with restricted pod security. Off: it has to be there.",
      apply: "hot",
    }),
    serviceAccount: option(objectName().optional(), {
      description: "Existing service account of the nodes; one is made where none is given.",
      apply: "rolling",
      decides: ["global"],
      example: "orders-nodes",
    }),
    joinTokenSecret: option(objectName().optional(), {
      description: "Existing Secret with the key join-token; one is made where none is given.",
      apply: "rolling",
      example: "orders-join-token",
    }),
    image: option(imageName().default("quorumkit/node:0.1.0"), {
      description: "Image of the node.",
      apply: "rolling",
    }),
    imagePullPolicy: option(z.enum(["IfNotPresent", "Always", "Never"]).default("IfNotPresent"), {
      description: "When images are pulled.",
      apply: "rolling",
    }),
    imagePullSecrets: option(z.array(objectName()).max(16).default([]), {
      description: "Existing Secrets that registries are entered with.",
      apply: "rolling",
      example: ["registry-login"],
    }),
    storageClass: option(objectName().optional(), {
      description: "Storage class of the volumes; the cluster's default where none is given.",
      apply: "migrate",
      example: "fast-ssd",
    }),
    clusterDomain: option(host().default("cluster.local"), {
      description: "Domain of the names of Services.",
      apply: "rolling",
    }),
    labels: option(labels().default({}), {
      description: "Labels that every object gets beside the kit's own.",
      apply: "hot",
      example: { team: "orders" },
    }),
    annotations: option(z.record(labelKey(), z.string()).default({}), {
      description: "Annotations of the load balancer's Service, for example those of a cloud.",
      apply: "hot",
      example: { "example.com/owner": "orders" },
    }),
    balancers: option(z.int().min(1).max(10).default(2), {
      description: "Load balancers (load_balancer) behind the Service; with that off the Service leads to the nodes.",
      unit: "pods",
      apply: "hot",
    }),
    nodePort: option(port().min(30_000).max(32_767).optional(), {
      description:
        "Port of every machine, where load_balancer.service_type is NodePort; Kubernetes chooses without it.",
      apply: "hot",
    }),
    mounts: option(z.array(mount).max(16).default([]), {
      description: "Existing Secrets and ConfigMaps with files that options name.",
      apply: "rolling",
    }),
    scheduling: scheduling.prefault({}),
    certificates: certificates.prefault({}),
    networkPolicies: networkPolicies.prefault({}),
    ingress: ingress.prefault({}),
    monitoring: monitoring.prefault({}),
    admissionPolicy: option(z.boolean().default(true), {
      description:
        "Makes a ValidatingAdmissionPolicy that refuses a ConfigMap with options out of their range. It is an object of the whole Kubernetes cluster.",
      apply: "hot",
    }),
    startTimeout: startTimeout("5m", "the whole cluster"),
    stopTimeout: option(duration({ min: "10s", max: "30m" }).default("5m"), {
      description:
        "Grace period: how long a pod may take to stop before it is killed. A member that the quorum can't spare waits for what api.drain_timeout and the stop of the node leave of it.",
      apply: "rolling",
    }),
    limitCpu: option(z.boolean().default(false), {
      description:
        "Holds members to resources.limits.cpu, as gateways are. A member that has used it up stands still for the rest of each 100 ms, and the others may elect another leader.",
      apply: "rolling",
    }),
    keepData: keepData("the volumes of the nodes, and with them the namespace,"),
  },
);
