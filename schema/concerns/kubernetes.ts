/** Options specific to the Kubernetes target. None of them is part of a node config. */
import * as z from "zod";
import { host, imageName } from "../kit/address.ts";
import { duration } from "../kit/duration.ts";
import { option, section } from "../kit/option.ts";
import { absolutePath, cidr, dnsLabel, labelValue, objectName, port } from "../kit/string-formats.ts";
import { matching } from "../kit/matching.ts";
import { keepData, startTimeout } from "./target-lifecycle.ts";
import { defaultImages } from "./default-images.ts";
import { coversNetwork, isSame } from "../kit/covers.ts";
import { hides, locksOut, weakens, type OptionChange } from "../kit/impact.ts";
import {
  assigned,
  changed,
  disabled,
  enabled,
  extended,
  lowered,
  movedTowards,
  narrowed,
  onlyIf,
  reduced,
  removed,
  replaced,
  when,
  widened,
} from "../kit/triggers.ts";
import { toList } from "../kit/entries.ts";
import { valueAt } from "../kit/problems.ts";

function allowsAnyClient(_list: readonly string[], policies: unknown): boolean {
  return ["clientNamespaces", "clientNetworks"].every((name) => toList(valueAt(policies, [name])).length === 0);
}

function hasRoute({ parents }: OptionChange): boolean {
  return parents.every((ingress) => valueAt(ingress, ["kind"]) !== "none");
}

const routeChanged = onlyIf("`kind` is not `none`", hasRoute, changed);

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
export const minStopDelaySeconds = 5;

/** How long a node may take to stop after draining: the timeouts of its phases (node-runtime/node/node-phases.ts). */
export const stopPhasesSeconds = 145;

const labelKey = () =>
  matching(
    /^(?:[a-z0-9]([-a-z0-9.]*[a-z0-9])?\/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$/,
    "a label key: an optional domain and slash, then up to 63 letters (A to Z) and digits, with . _ - inside, for example team or example.com/team",
  );
const labels = () => z.record(labelKey(), labelValue());

const mount = section(
  {
    title: "Mount",
    description: "An existing Secret or ConfigMap that is mounted into the node and load balancer pods.",
  },
  {
    secret: option(objectName().optional(), {
      description: "Name of the Secret to mount. Set either secret or config_map.",
      apply: "rolling",
      impact: "none",
      example: "api-certificate",
    }),
    configMap: option(objectName().optional(), {
      description: "Name of the ConfigMap to mount. Set either config_map or secret.",
      apply: "rolling",
      impact: "none",
      example: "api-authorities",
    }),
    directory: option(absolutePath(), {
      description:
        "Mount path. Each key becomes a file in this directory, which options such as api.tls.cert_file can refer to.",
      apply: "rolling",
      impact: "none",
      example: "/etc/orders/tls",
    }),
  },
);

const toleration = section(
  { title: "Toleration", description: "A toleration that lets the pods run on tainted Kubernetes nodes." },
  {
    key: option(labelKey().optional(), {
      description: "Taint key to tolerate. If unset, all keys match.",
      apply: "rolling",
      impact: "none",
      example: "dedicated",
    }),
    operator: option(z.enum(["Equal", "Exists"]).default("Equal"), {
      description: "Whether the taint's value must match (`Equal`) or only its key (`Exists`).",
      apply: "rolling",
      impact: "none",
    }),
    value: option(labelValue().optional(), {
      description: "Taint value to tolerate.",
      apply: "rolling",
      impact: "none",
      example: "orders",
    }),
    effect: option(z.enum(["NoSchedule", "PreferNoSchedule", "NoExecute"]).optional(), {
      description: "Taint effect to tolerate. If unset, all effects match.",
      apply: "rolling",
      impact: "none",
    }),
  },
);

const scheduling = section(
  {
    title: "Scheduling",
    description:
      "Controls which Kubernetes nodes the members and gateways are scheduled on. Other pods are not affected.",
  },
  {
    spread: option(z.enum(["required", "preferred"]).default("preferred"), {
      description:
        "Pod anti-affinity of the members. With `preferred`, two members may share a Kubernetes node if there are too few. Members are always spread across zones as far as possible.",
      apply: "rolling",
      impact: weakens(movedTowards("required", "preferred"), "redundancy"),
    }),
    nodeSelector: option(labels().default({}), {
      description: "Labels that a Kubernetes node must have to run a member or a gateway.",
      apply: "rolling",
      impact: "none",
      example: { disk: "nvme" },
    }),
    tolerations: option(z.array(toleration).max(32).default([]), {
      description: "Tolerations of the member and gateway pods, for tainted Kubernetes nodes.",
      apply: "rolling",
      impact: "none",
    }),
    priorityClass: option(objectName().optional(), {
      description: "Name of an existing PriorityClass for the node pods, so that other pods are evicted first.",
      apply: "rolling",
      impact: "none",
      example: "high-priority",
    }),
  },
);

const certificates = section(
  { title: "Certificates", description: "The certificates for mTLS between nodes." },
  {
    from: option(z.enum(["auto", "kit", "cert-manager"]).default("auto"), {
      description:
        "Source of the certificates. `kit` uses quorumkit's own CA, whose key stays in the Pulumi state. `auto` uses cert-manager if it is installed and issuer is set, and otherwise `kit`.",
      apply: "rolling",
      impact: locksOut(changed, "clients that trust only the old CA"),
    }),
    issuer: option(objectName().optional(), {
      description: "Name of an existing cert-manager issuer. It must issue from its own CA and provide ca.crt.",
      apply: "rolling",
      impact: locksOut(changed, "clients that trust only the old CA"),
      example: "cluster-ca",
    }),
    issuerKind: option(z.enum(["Issuer", "ClusterIssuer"]).default("Issuer"), {
      description: "Kind of the cert-manager issuer.",
      apply: "rolling",
      impact: locksOut(changed, "clients that trust only the old CA"),
    }),
    duration: option(duration({ min: "1h", max: "87600h" }).default("2160h"), {
      description:
        "Lifetime of the certificates that cert-manager issues. They are renewed when a third of it remains.",
      apply: "hot",
      impact: "none",
    }),
  },
);

const networkPolicies = section(
  {
    title: "Network policies",
    description: "NetworkPolicies that deny all traffic that is not explicitly allowed.",
  },
  {
    enabled: option(z.boolean().default(true), {
      description: "Creates the NetworkPolicies. They take effect only with a network plugin (CNI) that enforces them.",
      apply: "hot",
      impact: [locksOut(enabled, "clients that the policies do not allow"), weakens(disabled, "network isolation")],
    }),
    clientNamespaces: option(z.array(dnsLabel()).max(64).default([]), {
      description:
        "Namespaces whose pods may reach the API. If both this and client_networks are empty, any client may.",
      apply: "hot",
      impact: [
        locksOut(narrowed(isSame, allowsAnyClient), "clients in other namespaces"),
        weakens(widened(isSame, allowsAnyClient), "network isolation"),
      ],
      example: ["shop"],
    }),
    clientNetworks: option(z.array(cidr()).max(64).default([]), {
      description:
        "Networks outside Kubernetes that may reach the API through the load balancer's address. They are also the source ranges of a LoadBalancer Service.",
      apply: "hot",
      impact: [
        locksOut(narrowed(coversNetwork, allowsAnyClient), "clients in other networks"),
        weakens(widened(coversNetwork, allowsAnyClient), "network isolation"),
      ],
      example: ["10.0.0.0/8"],
    }),
    monitoringNamespaces: option(z.array(dnsLabel()).max(16).default(["monitoring"]), {
      description: "Namespaces whose pods may scrape metrics and query the bundled Prometheus.",
      apply: "hot",
      impact: [locksOut(reduced(), "monitoring in those namespaces"), weakens(extended(), "network isolation")],
    }),
    egressNetworks: option(z.array(cidr()).max(64).default([]), {
      description:
        "External networks that the nodes and Alertmanager may connect to, for example for model servers and OIDC providers. Buckets and alert receivers are allowed automatically.",
      apply: "hot",
      impact: [
        locksOut(reduced(coversNetwork), "clients that depend on a model server or OIDC provider there"),
        weakens(extended(coversNetwork), "network isolation"),
      ],
      example: ["10.0.0.0/8"],
    }),
  },
);

const ingress = section(
  {
    title: "Ingress",
    description: "Exposes the API under a host name, in addition to or instead of a LoadBalancer Service.",
  },
  {
    kind: option(z.enum(["none", "ingress", "http-route"]).default("none"), {
      description: "Object that exposes the API: none, an Ingress, or a Gateway API HTTPRoute.",
      apply: "hot",
      impact: locksOut(
        onlyIf("it is not `none`", ({ before }) => before !== "none", changed),
        "clients that use the old route",
      ),
    }),
    host: option(host().optional(), {
      description: "Host name of the Ingress or HTTPRoute. Required unless kind is `none`.",
      apply: "hot",
      impact: locksOut(replaced, "clients that use the old host name"),
      example: "orders.example.com",
    }),
    className: option(objectName().optional(), {
      description: "Name of the IngressClass. Defaults to the Kubernetes cluster's default class.",
      apply: "hot",
      impact: locksOut(routeChanged, "clients that use the old address"),
      example: "nginx",
    }),
    tlsSecret: option(objectName().optional(), {
      description: "Name of an existing Secret with the TLS certificate for the host name.",
      apply: "hot",
      impact: [
        locksOut(routeChanged, "clients that expect the old certificate or plain HTTP"),
        weakens(removed, "TLS"),
      ],
      example: "orders-certificate",
    }),
    gateway: option(objectName().optional(), {
      description: "Name of the existing Gateway that the HTTPRoute attaches to.",
      apply: "hot",
      impact: locksOut(routeChanged, "clients that use the old address"),
      example: "public",
    }),
    gatewayNamespace: option(dnsLabel().optional(), {
      description: "Namespace of the Gateway. Defaults to the cluster's namespace.",
      apply: "hot",
      impact: locksOut(routeChanged, "clients that use the old address"),
      example: "gateways",
    }),
    annotations: option(z.record(labelKey(), z.string()).default({}), {
      description: "Annotations of the Ingress or HTTPRoute, for example to configure an ingress controller.",
      apply: "hot",
      impact: "none",
      example: { "example.com/owner": "orders" },
    }),
  },
);

const monitoring = section(
  { title: "Monitoring", description: "How the cluster is monitored on Kubernetes." },
  {
    by: option(z.enum(["auto", "operator", "bundled"]).default("auto"), {
      description:
        "Monitoring stack to use. `operator` creates monitors and rules for the Prometheus Operator. `bundled` deploys a dedicated Prometheus, Alertmanager and Grafana. `auto` uses the operator if `discoverKubernetes` or `render --discover` has found its CRDs, and is otherwise `bundled`.",
      apply: "hot",
      impact: "none",
    }),
    labels: option(labels().default({}), {
      description: "Labels for the monitors and rules, so that the Prometheus Operator selects them.",
      apply: "hot",
      impact: "none",
      example: { release: "kube-prometheus-stack" },
    }),
  },
);

export const kubernetes = section(
  { title: "Kubernetes", description: "Deploys a cluster and its supporting services on Kubernetes 1.31 or later." },
  {
    kubeconfig: option(absolutePath().optional(), {
      description:
        "Path of the kubeconfig file. Defaults to KUBECONFIG, then to ~/.kube/config. In a program, it may also be the text of the file, or an Output.",
      apply: "hot",
      impact: "none",
      example: "/home/ada/.kube/config",
    }),
    context: option(z.string().min(1).optional(), {
      description: "Name of the kubeconfig context. Defaults to the current context.",
      apply: "migrate",
      impact: hides(changed, "the data in the old volumes"),
      example: "production",
    }),
    namespace: option(dnsLabel().optional(), {
      description: "Namespace to deploy to. Defaults to the cluster name.",
      apply: "migrate",
      impact: hides(changed, "the data in the old volumes"),
      decides: ["global"],
      example: "orders",
    }),
    createNamespace: option(z.boolean().default(true), {
      description:
        "Creates the namespace, with the restricted Pod Security Standard. If false, the namespace must exist.",
      apply: "hot",
      impact: "none",
    }),
    serviceAccount: option(objectName().optional(), {
      description: "Name of an existing ServiceAccount for the node pods. If unset, one is created.",
      apply: "rolling",
      impact: "none",
      decides: ["global"],
      example: "orders-nodes",
    }),
    joinTokenSecret: option(objectName().optional(), {
      description:
        "Name of an existing Secret that has the join token under the key `join-token`. If unset, one is created.",
      apply: "rolling",
      impact: "none",
      example: "orders-join-token",
    }),
    image: option(imageName().default(defaultImages.node), {
      description: "Container image of the nodes.",
      apply: "rolling",
      impact: "none",
    }),
    imagePullPolicy: option(z.enum(["IfNotPresent", "Always", "Never"]).default("IfNotPresent"), {
      description: "Image pull policy of the pods.",
      apply: "rolling",
      impact: "none",
    }),
    imagePullSecrets: option(z.array(objectName()).max(16).default([]), {
      description: "Names of existing Secrets with credentials for image registries.",
      apply: "rolling",
      impact: "none",
      example: ["registry-login"],
    }),
    cloud: option(z.enum(["aws", "aws_auto_mode", "gcp", "azure", "on_premises"]).optional(), {
      description:
        "Where Kubernetes runs, which selects the StorageClass and the kind of load balancer. `aws` is EKS with the AWS Load Balancer Controller, and `aws_auto_mode` is EKS Auto Mode. Defaults to the region's provider, and otherwise to `on_premises`.",
      apply: "migrate",
      impact: hides(changed, "the data in the old volumes"),
      decides: ["kubernetes"],
      example: "aws",
    }),
    exposure: option(z.enum(["public", "private"]).optional(), {
      description:
        "Whether the cloud's load balancer is reachable from the internet (`public`) or only from private networks (`private`). It requires `cloud`. Defaults to the region's exposure, and otherwise to `private`.",
      apply: "rolling",
      impact: [
        locksOut(changed, "clients that use the load balancer's old address"),
        weakens(
          when("set to `public`", ({ after }) => after === "public"),
          "network isolation",
        ),
      ],
      example: "public",
    }),
    storageClass: option(objectName().optional(), {
      description:
        "StorageClass of the PersistentVolumeClaims (PVCs). Defaults to the class for `cloud`, and otherwise to the Kubernetes cluster's default class.",
      apply: "migrate",
      impact: hides(changed, "the data in the old volumes"),
      example: "fast-ssd",
    }),
    clusterDomain: option(host().default("cluster.local"), {
      description: "DNS domain of the Kubernetes cluster, as used in the names of Services.",
      apply: "rolling",
      impact: "none",
    }),
    labels: option(labels().default({}), {
      description:
        "Additional labels for the Kubernetes objects that quorumkit creates. Pods (see pod_labels) and the PVCs of StatefulSets do not get them, so a change restarts nothing.",
      apply: "hot",
      impact: "none",
      example: { team: "orders" },
    }),
    annotations: option(z.record(labelKey(), z.string()).default({}), {
      description: "Annotations of the load balancer's Service, for example to configure a cloud load balancer.",
      apply: "hot",
      impact: "none",
      example: { "example.com/owner": "orders" },
    }),
    podLabels: option(labels().default({}), {
      description: "Additional labels for all pods, for example for a policy engine or a service mesh.",
      apply: "rolling",
      impact: "none",
      example: { team: "orders" },
    }),
    podAnnotations: option(z.record(labelKey(), z.string()).default({}), {
      description: "Additional annotations for all pods.",
      apply: "rolling",
      impact: "none",
      example: { "linkerd.io/inject": "disabled" },
    }),
    userIds: option(z.enum(["fixed", "platform"]).default("fixed"), {
      description:
        "Source of the pods' user and group IDs. `platform` omits runAsUser, runAsGroup and fsGroup, for a platform that assigns them, such as OpenShift.",
      apply: "rolling",
      impact: "none",
      example: "platform",
    }),
    balancers: option(z.int().min(1).max(10).default(2), {
      description:
        "Number of load balancer pods behind the Service. If load_balancer.enabled is false, the Service routes directly to the nodes.",
      unit: "pods",
      apply: "hot",
      impact: weakens(lowered, "redundancy"),
    }),
    nodePort: option(port().min(30_000).max(32_767).optional(), {
      description:
        "Node port of the Service if load_balancer.service_type is NodePort. If unset, Kubernetes assigns one.",
      apply: "hot",
      impact: locksOut(assigned, "clients that connect to the old port"),
    }),
    mounts: option(z.array(mount).max(16).default([]), {
      description: "Existing Secrets and ConfigMaps to mount, for options that refer to files.",
      apply: "rolling",
      impact: "none",
    }),
    scheduling: scheduling.prefault({}),
    certificates: certificates.prefault({}),
    networkPolicies: networkPolicies.prefault({}),
    ingress: ingress.prefault({}),
    monitoring: monitoring.prefault({}),
    admissionPolicy: option(z.boolean().default(true), {
      description:
        "Creates a cluster-scoped ValidatingAdmissionPolicy that rejects a ConfigMap whose options are out of range.",
      apply: "hot",
      impact: weakens(disabled, "the validation of manual changes"),
    }),
    startTimeout: startTimeout("5m", "the whole cluster"),
    stopTimeout: option(duration({ min: "10s", max: "30m" }).default("5m"), {
      description:
        "Termination grace period of the member and gateway pods. A member that is needed for the quorum delays its shutdown by at most this period, minus api.drain_timeout and the time needed to shut down.",
      apply: "rolling",
      impact: "none",
    }),
    limitCpu: option(z.boolean().default(false), {
      description:
        "Applies resources.limits.cpu to members as well as gateways. A throttled member pauses for the rest of each 100 ms period, which can trigger a leader election.",
      apply: "rolling",
      impact: "none",
    }),
    keepData: keepData("the nodes' PVCs, and therefore the namespace,"),
  },
);
