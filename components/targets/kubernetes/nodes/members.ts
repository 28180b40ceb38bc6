/** The members' StatefulSet, Services and disruption budget. Pure. */
import { decideStop, type MemberView } from "@quorumkit/schema/internal/stop-rule.ts";
import { getWorkload } from "@quorumkit/schema/internal/workloads.ts";
import { hasMemberCopies } from "@quorumkit/schema/internal/workloads/data.ts";
import type { types } from "@pulumi/kubernetes";
import { issuesNodeCertificates } from "../../../plan/clustered.ts";
import { headlessName, objectName, selectorLabels } from "../../../plan/kubernetes-names.ts";
import type { Endpoint } from "../../../plan/endpoints.ts";
import { planVolumes } from "../../../plan/sidecar.ts";
import { claimSpec, planObject, getNodesByRole, portName, servicePort } from "../common.ts";
import type { Layout, PlannedObject } from "../object.ts";
import { nodeSelector, podTemplate } from "./pod.ts";
import { backupsVolume, dataVolume, hasBackupsVolume } from "./volumes.ts";
import { getLocalVoters } from "./voters.ts";

/** Returns the keys of the objects that node pods need before they start. */
export function podDependencies({ spec, certificates }: Layout): string[] {
  const issued = issuesNodeCertificates(spec, certificates === "own")
    ? [certificates === "kit" ? "tls" : "certificate"]
    : [];
  const account = spec.target.kubernetes.serviceAccount === undefined ? ["account"] : [];
  return [...account, "config-cold", "config", "secret", "credentials", ...issued];
}

export function planMembers(layout: Layout): PlannedObject[] {
  const { spec } = layout;
  const [first] = getNodesByRole(layout, "member");
  if (first === undefined) throw new Error(`${spec.name} has no members`);
  const { keepData } = spec.target.kubernetes;
  const selector = { matchLabels: selectorLabels(spec, "node") };
  const backupsClaim = objectName(spec, "backups");
  const backups = hasBackupsVolume(spec)
    ? [{ name: backupsVolume, persistentVolumeClaim: { claimName: backupsClaim } }]
    : [];
  const claims = [{ name: dataVolume, size: spec.resources.requests.storage }, ...planVolumes(spec)];
  const serviceName = headlessName(spec);
  const headless = {
    type: "ClusterIP",
    clusterIP: "None",
    // A node needs its DNS name before it is ready, because it becomes ready by reaching its peers.
    publishNotReadyAddresses: true,
    selector: nodeSelector(spec),
    ports: servicePorts(first.endpoints),
  } satisfies types.input.core.v1.ServiceSpec;
  // Routes in-cluster clients to any ready node.
  const client = {
    type: "ClusterIP",
    sessionAffinity: "None",
    selector: nodeSelector(spec),
    ports: servicePorts(first.endpoints.filter(({ purpose }) => purpose === "api" || purpose === "api-tls")),
  } satisfies types.input.core.v1.ServiceSpec;
  const budget = {
    // A single member has no quorum to protect, and a budget that never allowed its eviction would block node drains.
    // All sizes use minAvailable, because a budget with both fields is rejected and a field manager may own only one.
    minAvailable: spec.members === 1 ? 0 : minAvailableMembers(layout),
    selector,
    // AlwaysAllow could lose the quorum: an unready member still votes, and no member is ready during an election. A
    // broken member can still be evicted as long as enough others are healthy.
    unhealthyPodEvictionPolicy: "IfHealthyBudget",
  } satisfies types.input.policy.v1.PodDisruptionBudgetSpec;
  const statefulSet = {
    serviceName,
    replicas: spec.members,
    ...nodeSet,
    selector,
    template: podTemplate(layout, first, backups),
    volumeClaimTemplates: claims.map((claim) => ({
      apiVersion: "v1",
      kind: "PersistentVolumeClaim",
      metadata: { name: claim.name, labels: selectorLabels(spec, "node") },
      spec: claimSpec(spec, claim.size),
    })),
    persistentVolumeClaimRetentionPolicy: {
      // A removed member's volume contains its removal record.
      whenScaled: "Retain",
      whenDeleted: keepData ? "Retain" : "Delete",
    },
  } satisfies types.input.apps.v1.StatefulSetSpec;
  const head = { name: objectName(spec), component: "node" } as const;
  // Separate from the StatefulSet, whose claim templates are immutable, so that backups can be enabled later.
  const claim = planObject(
    layout,
    { ...head, key: "backups-claim", kind: "PersistentVolumeClaim", name: backupsClaim, keep: keepData },
    { spec: claimSpec(spec, spec.resources.requests.storage) },
  );
  const after = [...podDependencies(layout), "nodes-headless", ...(hasBackupsVolume(spec) ? [claim.key] : [])];
  return [
    planObject(layout, { ...head, key: "nodes-headless", kind: "Service", name: serviceName }, { spec: headless }),
    planObject(layout, { ...head, key: "client", kind: "Service" }, { spec: client }),
    planObject(layout, { ...head, key: "nodes-disruption", kind: "PodDisruptionBudget" }, { spec: budget }),
    ...(hasBackupsVolume(spec) ? [claim] : []),
    planObject(layout, { ...head, key: "nodes", kind: "StatefulSet", after }, { spec: statefulSet }),
  ];
}

/**
 * A budget cannot see other regions, so it allows one cross-region voter to be down. The member's own shutdown checks the
 * quorum.
 */
function minAvailableMembers(layout: Layout): number {
  const { members, system } = layout.spec;
  if (getLocalVoters(layout).length > 0) return members - 1;
  const redundancy = hasMemberCopies(getWorkload(system).data) ? { missingCopies: 0, acceptsWrites: true } : undefined;
  const ids = Array.from({ length: members }, (_, index) => String(index));
  const views = ids.map((id): MemberView => ({ id, voter: true, state: "ready", redundancy }));
  return ids.filter((_, available) => !decideStop(views, ids.slice(available), "planned").allowed).length;
}

/** StatefulSet settings that members and gateways share. */
export const nodeSet = {
  ordinals: { start: 1 },
  // Members bootstrap the cluster together, so none can wait for its predecessor.
  podManagementPolicy: "Parallel",
  // One pod at a time, from the highest ordinal down. With Pulumi, the kit rolls the members itself (object-resources.ts).
  updateStrategy: { type: "RollingUpdate", rollingUpdate: { partition: 0 } },
  // A pod that crashes right after starting halts the rollout.
  minReadySeconds: 5,
  // Older revisions refer to a ConfigMap and a Secret that have been deleted.
  revisionHistoryLimit: 2,
} satisfies Partial<types.input.apps.v1.StatefulSetSpec>;

function servicePorts(endpoints: readonly Endpoint[]) {
  const protocols: Partial<Record<Endpoint["purpose"], string>> = { api: "http", "api-tls": "https" };
  return endpoints.map((endpoint) => {
    const appProtocol = protocols[endpoint.purpose];
    return { ...servicePort(portName(endpoint), endpoint.port), ...(appProtocol === undefined ? {} : { appProtocol }) };
  }) satisfies types.input.core.v1.ServicePort[];
}
