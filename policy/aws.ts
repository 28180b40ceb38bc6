/** Policies for the resources that the `quorumkit/aws` components create, identified by their tags. Pure. */
import { tags } from "@quorumkit/components/internal/aws/tags.ts";
import type { Policy } from "./policy.ts";
import { at, type Resource } from "./resource.ts";

function isKitResource({ type, props }: Resource, expectedType: string): boolean {
  return type === expectedType && Object.entries(tags).every(([key, value]) => at(props, "tags", key) === value);
}

/** A policy sees neither the state nor the planned steps, but it sees `protect`, with which Pulumi rejects a replacement. */
const eksClusterProtected: Policy = {
  name: "eks-cluster-is-never-replaced",
  description:
    "An EKS cluster must have deletion protection in both Pulumi and AWS, so that an update cannot replace or delete it.",
  severity: "error",
  each: (resource) => {
    if (!isKitResource(resource, "aws:eks/cluster:Cluster")) return [];
    if (resource.protect === true && (resource.props["deletionProtection"] ?? false) !== false) return [];
    const message = `an update could replace ${resource.name} and everything that runs in it; enable deletionProtection and the protect resource option`;
    return [{ urn: resource.urn, message }];
  },
};

const backupBucketProtected: Policy = {
  name: "backup-bucket-is-never-emptied",
  description: "A backup bucket must not set forceDestroy, which deletes even locked object versions.",
  severity: "error",
  each: (resource) =>
    isKitResource(resource, "aws:s3/bucket:Bucket") && resource.props["forceDestroy"] === true
      ? [{ urn: resource.urn, message: `destroying ${resource.name} would delete all backups; remove forceDestroy` }]
      : [],
};

export const awsPolicies: readonly Policy[] = [eksClusterProtected, backupBucketProtected];
