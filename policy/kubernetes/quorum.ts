/** Policies for members: evictions, rolling updates and volume retention. Pure. */
import { isMap, mapAt, show } from "@quorumkit/schema";
import { managedRollout } from "@quorumkit/components/internal/plan/kubernetes-names.ts";
import { matchesSelector } from "@quorumkit/components/internal/plan/label-selector.ts";
import { quorumSize } from "@quorumkit/schema/internal/stop-rule.ts";
import type { Finding, Policy, PolicyOptions } from "../policy.ts";
import { at, containsUnknown, listAt, stringMapAt, unknownValue } from "../resource.ts";
import {
  describeObject,
  eachKitObject,
  findMemberSets,
  getClusterName,
  hasUnknownPodLabels,
  isMemberSet,
  type KubernetesObject,
  listKubernetesObjects,
} from "./object.ts";

const disruptionBudget: Policy = {
  name: "disruption-budget-keeps-the-quorum",
  description: "A PodDisruptionBudget must keep a majority of the members available.",
  severity: "error",
  all: (resources) => {
    const objects = listKubernetesObjects(resources);
    return findMemberSets(objects).flatMap(({ set, members }) =>
      // A single member has no quorum to preserve.
      members === undefined || members < 2 || hasUnknownPodLabels(set)
        ? []
        : checkDisruptionBudgets(set, members, objects),
    );
  },
};

function checkDisruptionBudgets(
  set: KubernetesObject,
  members: number,
  objects: readonly KubernetesObject[],
): Finding[] {
  const quorum = quorumSize(members);
  const labels = stringMapAt(set.manifest, "spec", "template", "metadata", "labels");
  const budgets = objects.filter(
    ({ kind, namespace, manifest }) =>
      kind === "PodDisruptionBudget" &&
      namespace === set.namespace &&
      (containsUnknown(at(manifest, "spec", "selector")) ||
        matchesSelector(mapAt(manifest, "spec", "selector"), labels)),
  );
  const fix = `minAvailable: ${quorum} (the quorum of ${members} members)`;
  if (budgets.length === 0) {
    const message = `no PodDisruptionBudget selects the pods of ${describeObject(set)}, so draining a Kubernetes node could break the quorum; add one with ${fix}`;
    return [{ urn: set.resource.urn, message }];
  }
  return budgets
    .filter(
      ({ manifest }) =>
        !containsUnknown(manifest["spec"]) && countMinAvailable(mapAt(manifest, "spec"), members) < quorum,
    )
    .map((budget) => ({
      urn: budget.resource.urn,
      message: `${describeObject(budget)} allows ${members - countMinAvailable(mapAt(budget.manifest, "spec"), members)} of ${members} members to be evicted at once; set ${fix}`,
    }));
}

function countMinAvailable(spec: unknown, members: number): number {
  const minAvailable = at(spec, "minAvailable");
  const maxUnavailable = at(spec, "maxUnavailable");
  if (minAvailable !== undefined) return resolvePodCount(minAvailable, members);
  return members - (maxUnavailable === undefined ? 1 : resolvePodCount(maxUnavailable, members));
}

/** Resolves a pod count or a percentage, which Kubernetes rounds up. */
function resolvePodCount(value: unknown, members: number): number {
  if (typeof value === "number") return value;
  const percentage = /^(\d+)%$/.exec(typeof value === "string" ? value : "")?.[1];
  return percentage === undefined ? 0 : Math.ceil((Number(percentage) * members) / 100);
}

/** Kubernetes or KubernetesCluster updates the members, one at a time. */
const rollingUpdate: Policy = {
  name: "members-roll-one-at-a-time",
  description:
    "Members must run in a StatefulSet that is updated one pod at a time, by RollingUpdate or by KubernetesCluster. A new pod must never run next to the old one: two processes on one volume, or a lost quorum, can lose data.",
  severity: "error",
  each: eachKitObject((object) => {
    if (object.kind === "Deployment" && isMemberSet({ ...object, kind: "StatefulSet" })) {
      const message = `${describeObject(object)} runs members, but a Deployment starts the new pod before it stops the old one; use a StatefulSet`;
      return [message];
    }
    if (!isMemberSet(object)) return [];
    const strategy = at(object.manifest, "spec", "updateStrategy");
    const { type = "RollingUpdate" } = mapAt(strategy);
    const unavailable = at(strategy, "rollingUpdate", "maxUnavailable") ?? 1;
    const rollout = at(object.manifest, "metadata", "annotations", managedRollout.key);
    const managed = type === "OnDelete" && (rollout === managedRollout.value || rollout === unknownValue);
    const messages: string[] = [];
    if (type !== "RollingUpdate" && type !== unknownValue && !managed) {
      const message = `spec.updateStrategy.type of ${describeObject(object)} is ${show(type)}, so no controller would update its pods; set RollingUpdate`;
      messages.push(message);
    }
    if (unavailable !== 1 && unavailable !== unknownValue) {
      const message = `spec.updateStrategy.rollingUpdate.maxUnavailable of ${describeObject(object)} is ${show(unavailable)}, so several members would be down at once; set it to 1 or omit it`;
      messages.push(message);
    }
    return messages;
  }),
};

const disposableClustersOption = "clusters_that_may_lose_their_data";

const retainedVolumes: Policy = {
  name: "members-keep-their-volumes",
  description:
    "Each member must have its own PVC, which is retained when the StatefulSet is deleted or scaled down. A cluster with keep_data: false must be listed in this policy's configuration.",
  severity: "error",
  options: {
    [disposableClustersOption]: {
      type: "array",
      items: { type: "string" },
      default: [],
      description: "Names of the clusters whose data may be deleted with them.",
    },
  },
  each: eachKitObject((object, options) => (isMemberSet(object) ? checkVolumes(object, options) : [])),
};

function checkVolumes(set: KubernetesObject, options: PolicyOptions): string[] {
  const { manifest } = set;
  const retention = mapAt(manifest, "spec", "persistentVolumeClaimRetentionPolicy");
  const cluster = getClusterName(set) ?? "";
  const isDisposable = listAt(options, disposableClustersOption).includes(cluster);
  const suffix = `of ${describeObject(set)} is Delete`;
  const field = "spec.persistentVolumeClaimRetentionPolicy";
  const claims = at(manifest, "spec", "volumeClaimTemplates");
  return [
    ...(retention["whenDeleted"] === "Delete" && !isDisposable
      ? [
          `${field}.whenDeleted ${suffix}, so its data would be deleted with it; set Retain (target.kubernetes.keep_data: true), or list ${cluster} in this policy's ${disposableClustersOption}`,
        ]
      : []),
    ...(retention["whenScaled"] === "Delete"
      ? [`${field}.whenScaled ${suffix}, so a removed member would lose the record of its removal; set Retain`]
      : []),
    ...(claims === unknownValue || (Array.isArray(claims) && claims.length > 0) || hasClaim(set)
      ? []
      : [
          `${describeObject(set)} has no volumeClaimTemplates, so its members would lose their data with their pods; add one for the data directory`,
        ]),
  ];
}

/** Returns whether the pods share a claim that was created outside the StatefulSet. */
function hasClaim({ manifest }: KubernetesObject): boolean {
  const volumes = listAt(manifest, "spec", "template", "spec", "volumes");
  return volumes.some((volume) => isMap(volume) && "persistentVolumeClaim" in volume);
}

export const memberPolicies: readonly Policy[] = [disruptionBudget, rollingUpdate, retainedVolumes];
