/** The pod template of members and gateways. Pure. */
import type { types } from "@pulumi/kubernetes";
import { checksumOf, type ClusterSpec } from "@quorumkit/schema";
import { isClustered } from "../../../plan/clustered.ts";
import { nodeLabel, selectorLabels } from "../../../plan/kubernetes-names.ts";
import type { PlannedNode } from "../../../plan/plan.ts";
import type { Layout } from "../object.ts";
import { componentByRole, restrictedPodSpec, podMetadata, pullSecrets, toSeconds } from "../common.ts";
import { nodeContainer } from "./container.ts";
import { accountName } from "./objects.ts";
import { planSidecarContainer } from "./sidecar.ts";
import { planPodVolumes } from "./volumes.ts";
import { hostsFile, getLocalVoters } from "./voters.ts";

type Toleration = ClusterSpec["target"]["kubernetes"]["scheduling"]["tolerations"][number];

const nodeLabels = { [nodeLabel]: "true" };

export function nodeSelector(spec: Pick<ClusterSpec, "name">): Record<string, string> {
  return { ...selectorLabels(spec), ...nodeLabels };
}

/**
 * Returns a role's pod template. It does not depend on the number of nodes or on hot-reloadable options, which are in
 * objects that it only refers to.
 */
export function podTemplate(layout: Layout, node: PlannedNode, dataVolumes: readonly types.input.core.v1.Volume[]) {
  const { spec } = layout;
  const { scheduling, stopTimeout } = spec.target.kubernetes;
  const mounted = planPodVolumes(layout);
  const { nodeSelector: hostSelector, tolerations, priorityClass } = scheduling;
  const sidecar = planSidecarContainer(spec, node);
  const { runtimeClassName } = sidecar;
  return {
    metadata: podMetadata(spec, componentByRole[node.role], {
      labels: nodeLabels,
      annotations: restartAnnotations(layout),
    }),
    spec: {
      serviceAccountName: accountName(layout),
      ...restrictedPodSpec(spec),
      terminationGracePeriodSeconds: toSeconds(stopTimeout),
      ...planScheduling(spec, node.role),
      ...pullSecrets(spec),
      // Otherwise every connection to another region would first try the name in each search domain.
      ...(layout.part === undefined ? {} : { dnsConfig: { options: [{ name: "ndots", value: "2" }] } }),
      ...(Object.keys(hostSelector).length === 0 ? {} : { nodeSelector: hostSelector }),
      ...(tolerations.length === 0 ? {} : { tolerations: tolerations.map(toToleration) }),
      ...(priorityClass === undefined ? {} : { priorityClassName: priorityClass }),
      ...(runtimeClassName === undefined ? {} : { runtimeClassName }),
      containers: [withHostsFile(layout, nodeContainer(spec, node, mounted)), ...sidecar.containers],
      volumes: [...mounted.map(({ volume }) => volume), ...sidecar.volumes, ...dataVolumes],
    },
  } satisfies types.input.core.v1.PodTemplateSpec;
}

/** A cross-region voter resolves its own name through a dedicated hosts file. */
function withHostsFile(layout: Layout, container: types.input.core.v1.Container): types.input.core.v1.Container {
  if (getLocalVoters(layout).length === 0) return container;
  const hosts = { name: "hot", mountPath: "/etc/hosts", subPathExpr: hostsFile("$(POD_NAME)"), readOnly: true };
  return { ...container, volumeMounts: [...(container.volumeMounts as types.input.core.v1.VolumeMount[]), hosts] };
}

function toToleration({ key, operator, value, effect }: Toleration): types.input.core.v1.Toleration {
  return {
    operator,
    ...(key === undefined ? {} : { key }),
    ...(value === undefined ? {} : { value }),
    ...(effect === undefined ? {} : { effect }),
  };
}

/** Covers the options that require a restart but are in the hot file because they differ per node. */
function restartAnnotations(layout: Layout): Record<string, string> {
  const { spec, certificates, part } = layout;
  const { certFile, keyFile } = spec.p2p.tls;
  const files = certificates === "own" ? checksumOf({ certFile, keyFile }) : certificates;
  return {
    "quorumkit.io/placement": checksumOf(spec.placement),
    ...(isClustered(spec) ? { "quorumkit.io/certificates": files } : {}),
    ...(getLocalVoters(layout).length > 0 ? { "quorumkit.io/domain": part?.region.domain ?? "" } : {}),
  };
}

/** Zone spreading is best effort, except in EKS Auto Mode. The spec determines whether members must be on different hosts. */
function planScheduling(spec: ClusterSpec, role: PlannedNode["role"]) {
  const labelSelector = { matchLabels: selectorLabels(spec, componentByRole[role]) };
  const spread = (topologyKey: string) => ({
    maxSkew: 1,
    topologyKey,
    whenUnsatisfiable: "ScheduleAnyway",
    labelSelector,
  });
  // Auto Mode launches Kubernetes nodes on demand. All members would start on the first one, and their volumes keep them in its zone.
  const minDomains = spec.placement.zones.length;
  const needsAllZones = role === "member" && spec.target.kubernetes.cloud === "aws_auto_mode" && minDomains > 1;
  const perZone = {
    ...spread("topology.kubernetes.io/zone"),
    ...(needsAllZones && { whenUnsatisfiable: "DoNotSchedule", minDomains }),
  };
  const perHost = { topologyKey: "kubernetes.io/hostname", labelSelector };
  const required = role === "member" && spec.target.kubernetes.scheduling.spread === "required";
  return {
    topologySpreadConstraints: [perZone, spread("kubernetes.io/hostname")],
    affinity: {
      podAntiAffinity: required
        ? { requiredDuringSchedulingIgnoredDuringExecution: [perHost] }
        : { preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, podAffinityTerm: perHost }] },
    },
  };
}
