/** Properties of a cluster spec that several modes depend on. */
import type { ClusterSpec } from "../../cluster-spec.ts";
import { engineOf } from "../../concerns/consensus.ts";
import { serviceTargets } from "../../kit/option.ts";

export function hasServices({ target }: ClusterSpec): boolean {
  return serviceTargets.some((kind) => kind === target.kind);
}

export function runsInContainers({ target: { kind, singleNode } }: ClusterSpec): boolean {
  return kind === "compose" || kind === "kubernetes" || (kind === "single-node" && singleNode.runOn === "container");
}

export function hasGateways({ gateways, autoscaling, target }: ClusterSpec): boolean {
  return gateways > 0 || (autoscaling.enabled && target.kind === "kubernetes");
}

/** A region uses etcd even if it has one member. */
export function usesEtcd(spec: ClusterSpec): boolean {
  // This is all that a node config can show.
  if (spec.consensus.engine !== undefined) return spec.consensus.engine === "etcd";
  const engine = engineOf(spec.consensus, spec.members, Number(hasGateways(spec)));
  return spec.regions.mode !== undefined || engine === "etcd";
}
