/** The nodes' supporting objects: namespace, service account, certificate and vertical autoscaler. Pure. */
import type { types } from "@pulumi/kubernetes";
import { clusterSpecSchema, formatDuration, parseDuration, rangeOf } from "@quorumkit/schema";
import { issuesNodeCertificates } from "../../../plan/clustered.ts";
import { commonLabels, getNamespace, nodeContainerName, objectName } from "../../../plan/kubernetes-names.ts";
import { formatNodeId } from "../../../plan/plan.ts";
import { getNamespaceLabels } from "../../../plan/regions/clouds.ts";
import { findSidecar } from "../../../plan/sidecar.ts";
import { planObject, getNodesByRole, toQuantity } from "../common.ts";
import type { Layout, PlannedObject } from "../object.ts";
import { getNodeDnsNames } from "../placement.ts";
import { mountedNames } from "./config.ts";

/** Plans the namespace if the kit creates it. It is retained whenever its volumes are. */
export function planNamespace({ spec }: Layout): PlannedObject[] {
  const { createNamespace, keepData } = spec.target.kubernetes;
  if (!createNamespace) return [];
  const labels = { ...getNamespaceLabels(spec), ...commonLabels(spec) };
  for (const mode of ["enforce", "audit", "warn"]) {
    labels[`pod-security.kubernetes.io/${mode}`] = "restricted";
    labels[`pod-security.kubernetes.io/${mode}-version`] = "latest";
  }
  const manifest = {
    apiVersion: "v1",
    kind: "Namespace",
    metadata: { name: getNamespace(spec), labels },
  } satisfies types.input.core.v1.Namespace;
  return [{ key: "namespace", manifest, after: [], ...(keepData ? { keep: true } : {}) }];
}

/** Returns the name of the nodes' service account: an existing one, or the cluster's own. */
export function accountName({ spec, part }: Pick<Layout, "spec" | "part">): string {
  // Every region uses the cluster's name, because cloud roles are bound to the account by name.
  return spec.target.kubernetes.serviceAccount ?? part?.cluster ?? objectName(spec);
}

/** Nodes do not use the Kubernetes API, so the account has no role and its pods have no token. */
export function planAccount(layout: Layout): PlannedObject[] {
  const { spec } = layout;
  if (spec.target.kubernetes.serviceAccount !== undefined) return [];
  const head = { key: "account", kind: "ServiceAccount", name: accountName(layout) } as const;
  return [planObject(layout, head, { automountServiceAccountToken: false })];
}

const maxMembers = Number(rangeOf(clusterSpecSchema.shape.members)?.max);

/** One cert-manager certificate covers all current and future nodes, so adding a node needs no new one. */
export function planCertificate(layout: Layout): PlannedObject[] {
  const { spec, certificates: source } = layout;
  if (source !== "cert-manager" || !issuesNodeCertificates(spec, false)) return [];
  const { certificates } = spec.target.kubernetes;
  const lifetime = parseDuration(certificates.duration);
  const secretName = mountedNames.tls(layout);
  const members = Array.from({ length: maxMembers }, (_, index) => formatNodeId(spec.name, "member", index + 1));
  const ids = [...members, ...getNodesByRole(layout, "gateway").map(({ id }) => id)];
  const certificate = {
    secretName,
    secretTemplate: { labels: commonLabels(spec, "node") },
    dnsNames: [...new Set(ids.flatMap((id) => getNodeDnsNames(spec, id))), "localhost"],
    ipAddresses: ["127.0.0.1", "::1"],
    // Nodes act as both servers and clients.
    usages: ["server auth", "client auth"],
    privateKey: { algorithm: "ECDSA", size: 256, rotationPolicy: "Always" },
    duration: formatDuration(lifetime),
    renewBefore: formatDuration(Math.floor(lifetime / 3_000) * 1_000),
    issuerRef: { group: "cert-manager.io", kind: certificates.issuerKind, name: certificates.issuer },
  };
  const head = { key: "certificate", kind: "Certificate", name: secretName, component: "node" } as const;
  return [planObject(layout, head, { spec: certificate })];
}

/**
 * `auto` maps to Initial, so a member applies the recommendation when it is recreated anyway. Otherwise the autoscaler would
 * evict members regardless of leadership.
 */
const updateModes = { recommend: "Off", auto: "Initial" } as const;

/** Plans a VerticalPodAutoscaler for the members' requests, if the spec enables it. */
export function planVertical(layout: Layout): PlannedObject[] {
  const { spec } = layout;
  const { mode, cpu, memory } = spec.autoscaling.vertical;
  if (mode === "off") return [];
  const name = objectName(spec);
  const sidecar = findSidecar(spec);
  const autoscaler = {
    targetRef: { apiVersion: "apps/v1", kind: "StatefulSet", name },
    updatePolicy: { updateMode: updateModes[mode] },
    resourcePolicy: {
      containerPolicies: [
        {
          containerName: nodeContainerName,
          controlledResources: ["cpu", "memory"],
          // Limits stay as in the spec.
          controlledValues: "RequestsOnly",
          minAllowed: { cpu: cpu.min, memory: toQuantity(memory.min) },
          maxAllowed: { cpu: cpu.max, memory: toQuantity(memory.max) },
        },
        // The engine's memory use comes in bursts, and a lower request would get it killed.
        ...(sidecar === undefined ? [] : [{ containerName: sidecar.engine.name, mode: "Off" }]),
      ],
    },
  };
  const head = { key: "vertical", kind: "VerticalPodAutoscaler", name, component: "node", after: ["nodes"] } as const;
  return [planObject(layout, head, { spec: autoscaler })];
}
