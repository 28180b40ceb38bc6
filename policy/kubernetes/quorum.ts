/** Policies for members: evictions, rolling updates and volume retention. Pure. */
import { isMap, mapAt, show } from "@quorumkit/schema";
import { managedRollout } from "@quorumkit/components/internal/plan/kubernetes-names.ts";
import { matchesSelector } from "@quorumkit/components/internal/plan/label-selector.ts";
import type { Finding, Policy, PolicyOptions } from "../policy.ts";
import { at, holdsUnknown, listAt, textsAt, unknownValue } from "../resource.ts";
import {
  clusterOf,
  hasUnknownPodLabels,
  isMemberSet,
  memberSetsOf,
  objectOf,
  objectsOf,
  titleOf,
  type KubernetesObject,
} from "./object.ts";

/** A PodDisruptionBudget must preserve the quorum. */
const disruptionBudget: Policy = {
  name: "disruption-budget-keeps-the-quorum",
  description:
    "A PodDisruptionBudget lets no more members go at once than the quorum can spare: a majority has to stay.",
  severity: "error",
  all: (resources) => {
    const objects = objectsOf(resources);
    return memberSetsOf(objects).flatMap(({ set, members }) =>
      // A single member has no quorum to preserve.
      members === undefined || members < 2 || hasUnknownPodLabels(set) ? [] : budgetFindings(set, members, objects),
    );
  },
};

function budgetFindings(set: KubernetesObject, members: number, objects: readonly KubernetesObject[]): Finding[] {
  const quorum = Math.floor(members / 2) + 1;
  const labels = textsAt(set.manifest, "spec", "template", "metadata", "labels");
  const budgets = objects.filter(
    ({ kind, namespace, manifest }) =>
      kind === "PodDisruptionBudget" &&
      namespace === set.namespace &&
      (holdsUnknown(at(manifest, "spec", "selector")) || matchesSelector(mapAt(manifest, "spec", "selector"), labels)),
  );
  const fix = `minAvailable: ${quorum}, which is the quorum of ${members}`;
  if (budgets.length === 0) {
    const message = `no PodDisruptionBudget selects the pods of ${titleOf(set)}: a drained machine could take the quorum along; add one with ${fix}`;
    return [{ urn: set.resource.urn, message }];
  }
  return budgets
    .filter(({ manifest }) => !holdsUnknown(manifest["spec"]) && staying(mapAt(manifest, "spec"), members) < quorum)
    .map((budget) => ({
      urn: budget.resource.urn,
      message: `${titleOf(budget)} lets ${members - staying(mapAt(budget.manifest, "spec"), members)} of ${members} members go at once; set ${fix}`,
    }));
}

/** Returns the number of members that a budget keeps available. */
function staying(spec: unknown, members: number): number {
  const least = at(spec, "minAvailable");
  const most = at(spec, "maxUnavailable");
  if (least !== undefined) return countOf(least, members);
  return members - (most === undefined ? 1 : countOf(most, members));
}

/** Resolves a pod count or a percentage, which Kubernetes rounds up. */
function countOf(value: unknown, members: number): number {
  if (typeof value === "number") return value;
  const share = /^(\d+)%$/.exec(typeof value === "string" ? value : "")?.[1];
  return share === undefined ? 0 : Math.ceil((Number(share) * members) / 100);
}

/** Kubernetes or KubernetesCluster updates the members, one at a time. */
const rollingUpdate: Policy = {
  name: "members-roll-one-at-a-time",
  description:
    "Members are a StatefulSet that is updated one pod at a time, by RollingUpdate or by KubernetesCluster, and never by a second pod beside the first: two processes on one volume, or a lost quorum, lose data.",
  severity: "error",
  each: (resource) => {
    const object = objectOf(resource);
    if (object === undefined) return [];
    if (object.kind === "Deployment" && isMemberSet({ ...object, kind: "StatefulSet" })) {
      const message = `${titleOf(object)} runs members: a Deployment starts the new pod beside the old one; make it a StatefulSet`;
      return [{ urn: resource.urn, message }];
    }
    if (!isMemberSet(object)) return [];
    const strategy = at(object.manifest, "spec", "updateStrategy");
    const { type = "RollingUpdate" } = mapAt(strategy);
    const unavailable = at(strategy, "rollingUpdate", "maxUnavailable") ?? 1;
    const rollout = at(object.manifest, "metadata", "annotations", managedRollout.key);
    const managed = type === "OnDelete" && (rollout === managedRollout.value || rollout === unknownValue);
    return [
      ...(type === "RollingUpdate" || type === unknownValue || managed
        ? []
        : [
            {
              urn: resource.urn,
              message: `spec.updateStrategy.type of ${titleOf(object)} is ${show(type)}: no controller would update its pods; set RollingUpdate`,
            },
          ]),
      ...(unavailable === 1 || unavailable === unknownValue
        ? []
        : [
            {
              urn: resource.urn,
              message: `spec.updateStrategy.rollingUpdate.maxUnavailable of ${titleOf(object)} is ${show(unavailable)}: several members would be away at once; set 1, or leave it out`,
            },
          ]),
    ];
  },
};

const deletable = "clusters_that_may_lose_their_data";

/** The members' data must outlive their StatefulSet. */
const keptVolumes: Policy = {
  name: "members-keep-their-volumes",
  description:
    "Members write to volumes of their own, which are deleted neither with the StatefulSet nor when it gets smaller. A cluster whose spec says keep_data: false has to be named in this policy's options.",
  severity: "error",
  options: {
    [deletable]: {
      type: "array",
      items: { type: "string" },
      default: [],
      description: "Names of clusters whose data may go with them.",
    },
  },
  each: (resource, options) => {
    const object = objectOf(resource);
    return object === undefined || !isMemberSet(object) ? [] : volumeFindings(object, options);
  },
};

function volumeFindings(set: KubernetesObject, options: PolicyOptions): Finding[] {
  const { manifest, resource } = set;
  const retention = mapAt(manifest, "spec", "persistentVolumeClaimRetentionPolicy");
  const cluster = clusterOf(set) ?? "";
  const mayGo = listAt(options, deletable).includes(cluster);
  const where = `of ${titleOf(set)} is Delete`;
  const field = "spec.persistentVolumeClaimRetentionPolicy";
  const claims = at(manifest, "spec", "volumeClaimTemplates");
  const messages = [
    ...(retention["whenDeleted"] === "Delete" && !mayGo
      ? [
          `${field}.whenDeleted ${where}: its data would go with it; set Retain (target.kubernetes.keep_data: true), or name ${cluster} in ${deletable} of this policy`,
        ]
      : []),
    ...(retention["whenScaled"] === "Delete"
      ? [`${field}.whenScaled ${where}: a member that left couldn't say that it was removed; set Retain`]
      : []),
    ...(claims === unknownValue || (Array.isArray(claims) && claims.length > 0) || hasClaim(set)
      ? []
      : [
          `${titleOf(set)} has no volumeClaimTemplates: its members' data would be lost with their pods; add one for the data directory`,
        ]),
  ];
  return messages.map((message) => ({ urn: resource.urn, message }));
}

/** Returns whether the pods share a claim that was created outside the StatefulSet. */
function hasClaim({ manifest }: KubernetesObject): boolean {
  const volumes = listAt(manifest, "spec", "template", "spec", "volumes");
  return volumes.some((volume) => isMap(volume) && "persistentVolumeClaim" in volume);
}

export const memberPolicies: readonly Policy[] = [disruptionBudget, rollingUpdate, keptVolumes];
