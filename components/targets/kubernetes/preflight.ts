/** Derives the inputs of the kit's own resources from a plan. Pure. */
import { type ClusterSpec, clientTlsOf, mapAt, metricsOf } from "@quorumkit/schema";
import { localImages } from "@quorumkit/schema/internal/concerns/default-images.ts";
import { getCloudSettings, toProvider } from "../../plan/regions/clouds.ts";
import { issuesNodeCertificates } from "../../plan/clustered.ts";
import {
  balancerSubject,
  type CertificateSubject,
  clientNames,
  issuesClientFacingCertificate,
  loopbackNames,
} from "../../plan/credentials.ts";
import { apiEndpoint } from "../../plan/endpoints.ts";
import { getNamespace, objectName, serviceFqdn, serviceHost } from "../../plan/kubernetes-names.ts";
import { findPlaceholderHosts } from "../../plan/placeholder-hosts.ts";
import { findSidecar, planVolumes } from "../../plan/sidecar.ts";
import { getRemoteVoters } from "../../plan/regions/parts.ts";
import type {
  KubernetesConnection,
  RemoteMember,
  RequiredCrd,
  RequiredObject,
} from "../../resources/host/kubernetes.ts";
import { toQuantity, getNodesByRole } from "./common.ts";
import { hostnameAnnotation } from "./nodes/index.ts";
import { dataVolume } from "./nodes/volumes.ts";
import { deferredName, type PlannedObject } from "./object.ts";
import { getNodeDnsNames, getVoterDnsNames } from "./placement.ts";
import type { KubernetesPlan } from "./plan.ts";
import { externalMetricName, listSignals } from "./signals.ts";

/** The in-cluster host name of the clients' Service. */
export function publicName(spec: ClusterSpec): string {
  return serviceHost(spec, "public");
}

/** Returns the subjects that the kit's CA issues certificates for: members, gateways and the load balancer. */
export function certificateSubjects({ spec, plan, certificates, part }: KubernetesPlan): CertificateSubject[] {
  const nodes = certificates === "kit" && issuesNodeCertificates(spec, false) ? plan.nodes : [];
  const balanced = clientTlsOf(spec) === "loadBalancer" && issuesClientFacingCertificate(spec);
  return [
    ...nodes.map(({ id }) => ({
      id,
      hosts: [...getNodeDnsNames(spec, id), ...getVoterDnsNames(part, id), ...clientNames(spec), ...loopbackNames],
    })),
    ...(balanced ? [balancerSubject([...clientNames(spec), publicName(spec), serviceFqdn(spec, "public")])] : []),
  ];
}

export function getConnection({ spec }: KubernetesPlan): KubernetesConnection {
  const { kubeconfig, context } = spec.target.kubernetes;
  return { ...(kubeconfig === undefined ? {} : { kubeconfig }), ...(context === undefined ? {} : { context }) };
}

/** Returns how the provider reaches each member, and the checksum of the config that it must run. */
export function getMembers(plan: KubernetesPlan) {
  return getNodesByRole(plan, "member").map((node) => {
    const { port, purpose } = apiEndpoint(node);
    return { id: node.id, port, secure: purpose === "api-tls", checksum: node.checksum };
  });
}

/** Returns the members in other regions and their required ports, or undefined if there are none. */
export function getRemoteMembers({ plan: { nodes }, part }: KubernetesPlan): RemoteMember[] | undefined {
  const others = getRemoteVoters(part);
  const peers = nodes[0]?.config.cluster.peers.filter((peer) => others.some(({ id }) => id === peer.id)) ?? [];
  if (peers.length === 0) return undefined;
  return peers.map(({ id, host, port, peerPort }) => ({
    id,
    host,
    ports: [port, peerPort],
  }));
}

export function getMemberVolumes({ spec: cluster, objects }: KubernetesPlan) {
  const sizeOptions = new Map(planVolumes(cluster).map(({ name, options }) => [name, options.size]));
  sizeOptions.set("data", "resources.requests.storage");
  const members = objects.find(({ key }) => key === "nodes")?.manifest["spec"] as WorkloadSpec;
  return (members.volumeClaimTemplates ?? []).map(({ metadata: { name }, spec }) => ({
    name,
    size: spec.resources.requests.storage,
    option: sizeOptions.get(name) ?? "overrides.nodes",
    ...(spec.storageClassName === undefined ? {} : { storageClass: spec.storageClassName }),
  }));
}

/** Returns how the members' data volumes grow, or undefined if they keep their size. */
export function getVolumeGrowth({ spec }: KubernetesPlan) {
  const { mode, storage } = spec.autoscaling.vertical;
  if (mode !== "auto") return undefined;
  const { enabled, metricsPort, tls } = spec.monitoring;
  const { diskFree, diskTotal } = metricsOf(spec.system).node;
  return {
    volume: dataVolume,
    threshold: storage.growthThreshold,
    factor: storage.scalingFactor,
    min: toQuantity(storage.min),
    max: toQuantity(storage.max),
    ...(enabled ? { metrics: { port: metricsPort, secure: tls, free: diskFree, total: diskTotal } } : {}),
  };
}

export function getPreflightInputs(plan: KubernetesPlan) {
  const { spec, witness } = plan;
  const { kubernetes } = spec.target;
  const objects = [...plan.objects, ...(witness?.objects ?? [])];
  const services = objects.map(({ manifest }) => manifest).filter(({ kind }) => kind === "Service");
  return {
    connection: getConnection(plan),
    namespace: getNamespace(spec),
    statefulSet: objectName(spec),
    ...(witness && { witness: objectName(witness.spec) }),
    createNamespace: kubernetes.createNamespace,
    keepData: kubernetes.keepData,
    defaultStorageClass: kubernetes.storageClass === undefined,
    objects: requiredObjects(plan),
    definitions: requiredCrds(plan),
    made: objects.flatMap(({ manifest: { apiVersion, kind, metadata } }) =>
      // A deferred name contains a checksum, so it cannot conflict.
      metadata.namespace === undefined || deferredName(metadata.name) !== undefined
        ? []
        : { apiVersion, kind, name: metadata.name },
    ),
    unpublishedImages: findUnpublishedImages(objects),
    placeholderHosts: findPlaceholderHosts(spec),
    cloudProvider: toProvider(getCloudSettings(spec).cloud),
    loadBalancers: services.flatMap(({ metadata, spec: service }) => {
      const className = mapAt(service)["loadBalancerClass"];
      return typeof className === "string" ? { service: metadata.name, className } : [];
    }),
    // With platform: eks, the stack creates the records.
    dnsNames:
      plan.part?.region.platform === "eks"
        ? []
        : services.flatMap(({ metadata }) => metadata.annotations?.[hostnameAnnotation] ?? []),
    nodeSelector: kubernetes.scheduling.nodeSelector,
  };
}

/** Reads the pods rather than the options, because an override may replace an image. */
function findUnpublishedImages(objects: readonly PlannedObject[]) {
  const containers = objects.flatMap(
    ({ manifest }) => (mapAt(manifest, "spec", "template", "spec")["containers"] as Container[] | undefined) ?? [],
  );
  return [
    { name: localImages.node, option: "target.kubernetes.image" },
    { name: localImages.loadBalancer, option: "load_balancer.image" },
  ].flatMap((image) => {
    const pulling = containers.filter(
      ({ image: name, imagePullPolicy }) => name === image.name && imagePullPolicy !== "Never",
    );
    const alwaysPulled = pulling.some(({ imagePullPolicy }) => imagePullPolicy === "Always");
    return pulling.length === 0 ? [] : { ...image, alwaysPulled };
  });
}

interface Container {
  image: string;
  imagePullPolicy?: string;
}

function requiredObjects({ spec, certificates }: KubernetesPlan): RequiredObject[] {
  const { kubernetes } = spec.target;
  const base = "target.kubernetes";
  const objects: RequiredObject[] = [];
  const want = (
    kind: RequiredObject["kind"],
    name: string | undefined,
    option: string,
    more: Partial<RequiredObject> = {},
  ) => {
    if (name !== undefined) objects.push({ kind, name, option: `${base}.${option}`, ...more });
  };
  want("StorageClass", kubernetes.storageClass, "storage_class");
  want("PriorityClass", kubernetes.scheduling.priorityClass, "scheduling.priority_class");
  want("ServiceAccount", kubernetes.serviceAccount, "service_account");
  want("Secret", kubernetes.joinTokenSecret, "join_token_secret", { keys: ["join-token"] });
  for (const [index, name] of kubernetes.imagePullSecrets.entries()) {
    want("Secret", name, `image_pull_secrets[${index}]`, { keys: [".dockerconfigjson"] });
  }
  for (const [index, mount] of kubernetes.mounts.entries()) {
    want("Secret", mount.secret, `mounts[${index}].secret`);
    want("ConfigMap", mount.configMap, `mounts[${index}].config_map`);
  }
  const sidecar = findSidecar(spec);
  if (sidecar?.gpus?.runtimeClass !== undefined) {
    const option = `${sidecar.engine.options.deployment}.gpus.runtime_class`;
    objects.push({ kind: "RuntimeClass", name: sidecar.gpus.runtimeClass, option });
  }
  if (certificates === "cert-manager") {
    const { issuer, issuerKind } = kubernetes.certificates;
    const other = issuerKind === "Issuer" ? "ClusterIssuer" : "Issuer";
    want(issuerKind, issuer, "certificates.issuer", {
      remedy: `create it, set ${base}.certificates.issuer to an existing issuer, or set issuer_kind to ${other}`,
    });
  }
  const { kind, className, gateway, gatewayNamespace, tlsSecret } = kubernetes.ingress;
  if (kind === "ingress") want("IngressClass", className, "ingress.class_name");
  if (kind === "http-route") {
    want("Gateway", gateway, "ingress.gateway", gatewayNamespace === undefined ? {} : { namespace: gatewayNamespace });
  }
  if (kind === "ingress") want("Secret", tlsSecret, "ingress.tls_secret", { keys: ["tls.crt", "tls.key"] });
  return objects;
}

/** Kinds that require a third-party API, and the option that enables each. `version` defaults to the object's. */
const crdsByKind: Readonly<Record<string, Omit<RequiredCrd, "version"> & { version?: string }>> = {
  Certificate: {
    name: "certificates.cert-manager.io",
    option: "target.kubernetes.certificates.from",
    value: "cert-manager",
    remedy: "install cert-manager, or set the option to kit",
  },
  ServiceMonitor: monitoringDefinition("servicemonitors"),
  PodMonitor: monitoringDefinition("podmonitors"),
  PrometheusRule: monitoringDefinition("prometheusrules"),
  HTTPRoute: {
    name: "httproutes.gateway.networking.k8s.io",
    option: "target.kubernetes.ingress.kind",
    value: "http-route",
    remedy: "install the Gateway API, or set the option to ingress",
  },
  VerticalPodAutoscaler: {
    name: "verticalpodautoscalers.autoscaling.k8s.io",
    option: "autoscaling.vertical.mode",
    value: "recommend",
    remedy: "install the Vertical Pod Autoscaler, or set the option to off",
  },
  HorizontalPodAutoscaler: {
    name: "pods.metrics.k8s.io",
    version: "v1beta1",
    option: "autoscaling.enabled",
    value: "true",
    remedy: "install metrics-server, or set the option to false",
    loss: "gateways are not autoscaled",
  },
};

function monitoringDefinition(plural: string) {
  return {
    name: `${plural}.monitoring.coreos.com`,
    option: "target.kubernetes.monitoring.by",
    value: "operator",
    remedy: "install the Prometheus Operator, or set the option to bundled",
  };
}

function requiredCrds({ spec, objects }: KubernetesPlan): RequiredCrd[] {
  const wanted = new Map<string, RequiredCrd>();
  for (const { manifest } of objects) {
    const definition = crdsByKind[manifest.kind];
    const version = manifest.apiVersion.split("/")[1] ?? "";
    if (definition !== undefined) wanted.set(definition.name, { version, ...definition });
  }
  // The external metrics API lists each metric as a resource, so this also detects a missing adapter rule.
  const signals = listSignals(spec).map((signal) => ({
    name: `${externalMetricName(signal)}.external.metrics.k8s.io`,
    version: "v1beta1",
    option: "autoscaling.policies",
    value: signal,
    remedy:
      "install prometheus-adapter with the rule in docs/autoscaling.md. If it has the rule, the metric appears a few minutes after the update that adds the policy",
    loss: "the HPA ignores this metric and removes no gateways",
  }));
  return [...wanted.values(), ...signals];
}

interface WorkloadSpec {
  volumeClaimTemplates?: {
    metadata: { name: string };
    spec: { storageClassName?: string; resources: { requests: { storage: string } } };
  }[];
}
