/** The add-ons of every test cluster: DNS, metrics and a storage class. Their binaries are mounted from the host. */
import { dirname } from "node:path";
import type { ClusterContext } from "./control-plane.ts";
import { podImage } from "./containerd.ts";

const namespace = "kube-system";

/** The provisioner of the storage class `standard`. */
export const provisionerName = "quorumkit.test/shared-folder";

/** Returns the add-on objects for `kubectl apply`. */
export function addOnObjects(setting: ClusterContext, workers: number): object[] {
  return [...storageObjects(), ...dnsObjects(setting, Math.min(2, workers)), ...metricsObjects(setting)];
}

function storageObjects(): object[] {
  const annotations = { "storageclass.kubernetes.io/is-default-class": "true" };
  return [
    {
      apiVersion: "storage.k8s.io/v1",
      kind: "StorageClass",
      metadata: { name: "standard", annotations },
      provisioner: provisionerName,
      reclaimPolicy: "Delete",
      volumeBindingMode: "Immediate",
      allowVolumeExpansion: true,
    },
  ];
}

const corefile = `.:53 {
    errors
    health {
        lameduck 2s
    }
    ready
    kubernetes cluster.local in-addr.arpa ip6.arpa {
        pods insecure
        fallthrough in-addr.arpa ip6.arpa
        ttl 5
    }
    forward . /etc/resolv.conf
    cache 5
    loop
}
`;

function dnsObjects({ addresses, programs }: ClusterContext, replicas: number): object[] {
  const name = "coredns";
  const rules = [
    { apiGroups: [""], resources: ["endpoints", "services", "pods", "namespaces"], verbs: ["list", "watch"] },
    { apiGroups: ["discovery.k8s.io"], resources: ["endpointslices"], verbs: ["list", "watch"] },
  ];
  const ports = [
    { name: "dns", port: 53, protocol: "UDP" },
    { name: "dns-tcp", port: 53, protocol: "TCP" },
  ];
  return [
    ...account(name, rules),
    { apiVersion: "v1", kind: "ConfigMap", metadata: { name, namespace }, data: { Corefile: corefile } },
    {
      apiVersion: "v1",
      kind: "Service",
      metadata: { name: "kube-dns", namespace, labels: { "k8s-app": "kube-dns" } },
      spec: { clusterIP: addresses.dnsService, selector: { "k8s-app": "kube-dns" }, ports },
    },
    deployment(name, { "k8s-app": "kube-dns" }, replicas, programs.coredns, {
      args: ["-conf", "/etc/coredns/Corefile"],
      readinessProbe: { httpGet: { path: "/ready", port: 8181 }, periodSeconds: 1 },
      mounts: { "/etc/coredns": { configMap: { name } } },
      dnsPolicy: "Default",
    }),
  ];
}

function metricsObjects({ programs }: ClusterContext): object[] {
  const name = "metrics-server";
  const rules = [
    { apiGroups: [""], resources: ["nodes/metrics"], verbs: ["get"] },
    { apiGroups: [""], resources: ["pods", "nodes"], verbs: ["get", "list", "watch"] },
  ];
  return [
    ...account(name, rules),
    ...aggregatedApi(name, "metrics.k8s.io"),
    deployment(name, { "k8s-app": name }, 1, programs.metricsServer, {
      args: [
        "--cert-dir=/tmp",
        "--secure-port=10250",
        "--kubelet-preferred-address-types=InternalIP",
        "--kubelet-certificate-authority=/var/run/secrets/kubernetes.io/serviceaccount/ca.crt",
        "--metric-resolution=10s",
        "--kubelet-request-timeout=5s",
      ],
      readinessProbe: { httpGet: { path: "/readyz", port: 10250, scheme: "HTTPS" }, periodSeconds: 2 },
      mounts: { "/tmp": { emptyDir: {} } },
    }),
  ];
}

/** Returns the objects of prometheus-adapter as the server of the external metrics API. Only tests that need it apply them. */
export function prometheusAdapterObjects(program: string, prometheusUrl: string, config: string): object[] {
  const name = "prometheus-adapter";
  const rules = [{ apiGroups: [""], resources: ["namespaces", "pods", "services"], verbs: ["get", "list", "watch"] }];
  return [
    ...account(name, rules),
    ...aggregatedApi(name, "external.metrics.k8s.io"),
    { apiVersion: "v1", kind: "ConfigMap", metadata: { name, namespace }, data: { "config.yaml": config } },
    deployment(name, { "k8s-app": name }, 1, program, {
      args: [
        "--cert-dir=/tmp",
        "--secure-port=10250",
        "--config=/etc/adapter/config.yaml",
        `--prometheus-url=${prometheusUrl}`,
        "--metrics-relist-interval=10s",
        "--metrics-max-age=1m",
      ],
      readinessProbe: { httpGet: { path: "/readyz", port: 10250, scheme: "HTTPS" }, periodSeconds: 2 },
      mounts: { "/tmp": { emptyDir: {} }, "/etc/adapter": { configMap: { name } } },
    }),
  ];
}

/** Registers an add-on's pods as the server of an API group. */
function aggregatedApi(name: string, group: string): object[] {
  return [
    binding(`${name}:system:auth-delegator`, "system:auth-delegator", name),
    {
      apiVersion: "rbac.authorization.k8s.io/v1",
      kind: "RoleBinding",
      metadata: { name: `${name}-auth-reader`, namespace },
      roleRef: {
        apiGroup: "rbac.authorization.k8s.io",
        kind: "Role",
        name: "extension-apiserver-authentication-reader",
      },
      subjects: [{ kind: "ServiceAccount", name, namespace }],
    },
    {
      apiVersion: "v1",
      kind: "Service",
      metadata: { name, namespace },
      spec: { selector: { "k8s-app": name }, ports: [{ name: "https", port: 443, targetPort: 10250 }] },
    },
    {
      apiVersion: "apiregistration.k8s.io/v1",
      kind: "APIService",
      metadata: { name: `v1beta1.${group}` },
      spec: {
        group,
        version: "v1beta1",
        groupPriorityMinimum: 100,
        versionPriority: 100,
        insecureSkipTLSVerify: true,
        service: { name, namespace },
      },
    },
  ];
}

function account(name: string, rules: readonly object[]): object[] {
  const role = `${name}-reader`;
  return [
    { apiVersion: "v1", kind: "ServiceAccount", metadata: { name, namespace } },
    { apiVersion: "rbac.authorization.k8s.io/v1", kind: "ClusterRole", metadata: { name: role }, rules },
    binding(role, role, name),
  ];
}

function binding(name: string, role: string, to: string): object {
  return {
    apiVersion: "rbac.authorization.k8s.io/v1",
    kind: "ClusterRoleBinding",
    metadata: { name },
    roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "ClusterRole", name: role },
    subjects: [{ kind: "ServiceAccount", name: to, namespace }],
  };
}

interface Container {
  args: readonly string[];
  readinessProbe: object;
  /** Volumes by mount path. */
  mounts: Readonly<Record<string, object>>;
  dnsPolicy?: string;
}

/** Replicas run on different Kubernetes nodes, so that DNS works while one is down. */
function deployment(
  name: string,
  labels: Readonly<Record<string, string>>,
  replicas: number,
  program: string,
  { args, readinessProbe, mounts, dnsPolicy }: Container,
): object {
  const volumes = Object.entries(mounts).map(([mountPath, source], at) => ({
    mountPath,
    name: `volume-${at}`,
    source,
  }));
  const container = {
    name,
    image: podImage,
    imagePullPolicy: "IfNotPresent",
    command: [program],
    args,
    readinessProbe,
    // Without a CPU request it starves on a busy host, and DNS lookups time out.
    resources: { requests: { cpu: "50m" } },
    volumeMounts: [
      { name: "programs", mountPath: dirname(program), readOnly: true },
      ...volumes.map(({ mountPath, name: volume }) => ({ mountPath, name: volume })),
    ],
    securityContext: { runAsUser: 0, allowPrivilegeEscalation: false, readOnlyRootFilesystem: true },
  };
  const spread = { labelSelector: { matchLabels: labels }, topologyKey: "kubernetes.io/hostname" };
  const podAntiAffinity = { requiredDuringSchedulingIgnoredDuringExecution: [spread] };
  return {
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: { name, namespace },
    spec: {
      replicas,
      selector: { matchLabels: labels },
      template: {
        metadata: { labels },
        spec: {
          serviceAccountName: name,
          priorityClassName: "system-cluster-critical",
          ...(dnsPolicy === undefined ? {} : { dnsPolicy }),
          affinity: { podAntiAffinity },
          containers: [container],
          volumes: [
            { name: "programs", hostPath: { path: dirname(program), type: "Directory" } },
            ...volumes.map(({ name: volume, source }) => ({ name: volume, ...source })),
          ],
        },
      },
    },
  };
}
