/** The members: their pods, the Services that lead to nodes, and how many may be away at once. Pure. */
import type { types } from "@pulumi/kubernetes";
import { isIssued, quorumOf } from "../../../plan/clustered.ts";
import { headlessName, objectName, selectorLabels } from "../../../plan/kubernetes-names.ts";
import type { Endpoint } from "../../../plan/endpoints.ts";
import { planVolumes } from "../../../plan/sidecar.ts";
import { claimSpec, makeObject, nodesOf, portName } from "../common.ts";
import type { Layout, PlannedObject } from "../object.ts";
import { nodeSelector, podTemplate } from "./pod.ts";
import { backupsVolume, dataVolume, hasBackupsVolume } from "./volumes.ts";
import { ownVoters } from "./voters.ts";

/** Everything that pods of nodes need before they start. */
export function afterFiles({ spec, certificates }: Layout): string[] {
  const issued = isIssued(spec, certificates === "own") ? [certificates === "kit" ? "tls" : "certificate"] : [];
  const account = spec.target.kubernetes.serviceAccount === undefined ? ["account"] : [];
  return [...account, "config-cold", "config", "secret", "credentials", ...issued];
}

/** Services of the nodes, the members' StatefulSet and its disruption budget. */
export function planMembers(layout: Layout): PlannedObject[] {
  const { spec } = layout;
  const [first] = nodesOf(layout, "member");
  if (first === undefined) throw new Error(`${spec.name} has no member`);
  const { keepData } = spec.target.kubernetes;
  const name = objectName(spec);
  const selector = { matchLabels: selectorLabels(spec, "node") };
  const backupsClaim = objectName(spec, "backups");
  const claims = [{ name: dataVolume, size: spec.resources.requests.storage }, ...planVolumes(spec)];
  return [
    makeObject(
      layout,
      { key: "nodes-headless", kind: "Service", name: headlessName(spec), component: "node" },
      {
        spec: {
          type: "ClusterIP",
          clusterIP: "None",
          // Every node has a name before it is ready, too: it becomes ready by reaching the others.
          publishNotReadyAddresses: true,
          selector: nodeSelector(spec),
          ports: servicePorts(first.endpoints),
        } satisfies types.input.core.v1.ServiceSpec,
      },
    ),
    // Leads to any ready node, for clients inside of Kubernetes.
    makeObject(
      layout,
      { key: "client", kind: "Service", name, component: "node" },
      {
        spec: {
          type: "ClusterIP",
          sessionAffinity: "None",
          selector: nodeSelector(spec),
          ports: servicePorts(first.endpoints.filter(({ purpose }) => purpose === "api" || purpose === "api-tls")),
        } satisfies types.input.core.v1.ServiceSpec,
      },
    ),
    makeObject(
      layout,
      { key: "nodes-disruption", kind: "PodDisruptionBudget", name, component: "node" },
      {
        spec: {
          // A lone member has no quorum to keep: a budget that never let it go would keep its machine from being drained.
          // It is the same field for every size, since a budget with both is refused, and whoever applies it may own one
          // alone.
          minAvailable: spec.members === 1 ? 0 : leastMembers(layout),
          selector,
          // AlwaysAllow could cost the quorum: a member that isn't ready votes all the same, and while a leader is elected
          // none of them is ready. A member that is broken can be evicted anyway as long as the others are enough.
          unhealthyPodEvictionPolicy: "IfHealthyBudget",
        } satisfies types.input.policy.v1.PodDisruptionBudgetSpec,
      },
    ),
    ...(hasBackupsVolume(spec)
      ? [
          // Apart from the StatefulSet, whose claims never change: backups may be turned on later.
          makeObject(
            layout,
            {
              key: "backups-claim",
              kind: "PersistentVolumeClaim",
              name: backupsClaim,
              component: "node",
              keep: keepData,
            },
            { spec: claimSpec(spec, spec.resources.requests.storage) },
          ),
        ]
      : []),
    makeObject(
      layout,
      {
        key: "nodes",
        kind: "StatefulSet",
        name,
        component: "node",
        after: [...afterFiles(layout), "nodes-headless", ...(hasBackupsVolume(spec) ? ["backups-claim"] : [])],
      },
      {
        spec: {
          serviceName: headlessName(spec),
          replicas: spec.members,
          ...nodeSet,
          selector,
          template: podTemplate(
            layout,
            first,
            hasBackupsVolume(spec) ? [{ name: backupsVolume, persistentVolumeClaim: { claimName: backupsClaim } }] : [],
          ),
          volumeClaimTemplates: claims.map((claim) => ({
            apiVersion: "v1",
            kind: "PersistentVolumeClaim",
            metadata: { name: claim.name, labels: selectorLabels(spec, "node") },
            spec: claimSpec(spec, claim.size),
          })),
          persistentVolumeClaimRetentionPolicy: {
            // The data of a member that left is what its mark of removal lies in.
            whenScaled: "Retain",
            whenDeleted: keepData ? "Retain" : "Delete",
          },
        } satisfies types.input.apps.v1.StatefulSetSpec,
      },
    ),
  ];
}

/** A budget sees no other regions: of members that vote across them one may be away, and its own stop minds the quorum. */
function leastMembers(layout: Layout): number {
  const { members } = layout.spec;
  return ownVoters(layout).length > 0 ? members - 1 : quorumOf(members);
}

/** How the pods of nodes are numbered and replaced, members and gateways alike. */
export const nodeSet = {
  ordinals: { start: 1 },
  // Members form a cluster together, so that none can wait for the one before it.
  podManagementPolicy: "Parallel",
  // From the highest number down, one at a time, each ready before the next. For members Pulumi does better (children.ts).
  updateStrategy: { type: "RollingUpdate", rollingUpdate: { partition: 0 } },
  // One that falls over right after its start stops the roll there.
  minReadySeconds: 5,
  // Older ones need a ConfigMap and a Secret that are gone.
  revisionHistoryLimit: 2,
} satisfies Partial<types.input.apps.v1.StatefulSetSpec>;

/** Ports of a Service that leads to nodes: a name leads to the port of that name, whatever its number. */
function servicePorts(endpoints: readonly Endpoint[]) {
  const protocols: Partial<Record<Endpoint["purpose"], string>> = { api: "http", "api-tls": "https" };
  return endpoints.map((endpoint) => {
    const appProtocol = protocols[endpoint.purpose];
    const name = portName(endpoint);
    return {
      name,
      port: endpoint.port,
      targetPort: name,
      protocol: "TCP",
      ...(appProtocol === undefined ? {} : { appProtocol }),
    };
  }) satisfies types.input.core.v1.ServicePort[];
}
