/** A bucket with Object Lock, and its replication rule. */
import { Role } from "@pulumi/aws/iam/role.js";
import { RolePolicy } from "@pulumi/aws/iam/rolePolicy.js";
import { Bucket } from "@pulumi/aws/s3/bucket.js";
import { BucketLifecycleConfiguration } from "@pulumi/aws/s3/bucketLifecycleConfiguration.js";
import { BucketObjectLockConfiguration } from "@pulumi/aws/s3/bucketObjectLockConfiguration.js";
import { BucketPolicy } from "@pulumi/aws/s3/bucketPolicy.js";
import { BucketPublicAccessBlock } from "@pulumi/aws/s3/bucketPublicAccessBlock.js";
import { BucketReplicationConfig } from "@pulumi/aws/s3/bucketReplicationConfig.js";
import { BucketServerSideEncryptionConfiguration } from "@pulumi/aws/s3/bucketServerSideEncryptionConfiguration.js";
import { BucketVersioning } from "@pulumi/aws/s3/bucketVersioning.js";
import type * as pulumi from "@pulumi/pulumi";
import type { Parent } from "../../resources/children.ts";
import { FixedOptions } from "../../resources/host/cloud.ts";
import { child } from "../children.ts";
import { policyOf, rolePrefixOf, trustOf } from "../iam.ts";
import { tags } from "../tags.ts";
import { arnOf, copying, type Store, tlsOnly } from "./permissions.ts";
import type { ChildName } from "./spec.ts";

/** Explains how to move to a different name or region. */
const movingABucket =
  "A bucket keeps its name and region: make a second one, let the cluster back up there, and give up the first when its backups are old enough.";

/** Creates a bucket. Returns the resources that must exist before the first object is written. */
export function createBucket(
  parent: Parent<ChildName>,
  which: "copy" | undefined,
  store: Store,
  lockDays: number,
): pulumi.Resource[] {
  const { region, kmsKeyArn } = store;
  const option = which === undefined ? "" : `${which}.`;
  const fixed = new FixedOptions(
    [parent.name, ...(which === undefined ? [] : [which]), "fixed"].join("-"),
    { values: { [`${option}bucket`]: store.bucket, [`${option}region`]: region }, way: movingABucket },
    { parent: parent.component },
  );
  const made = child(
    parent,
    Bucket,
    ["bucket", which],
    { bucket: store.bucket, region, objectLockEnabled: true, tags },
    { protect: true, dependsOn: [fixed] },
  );
  const at = { bucket: made.bucket, region };
  const versioning = child(parent, BucketVersioning, ["versioning", which], {
    ...at,
    versioningConfiguration: { status: "Enabled" },
  });
  const lock = child(
    parent,
    BucketObjectLockConfiguration,
    ["lock", which],
    { ...at, rule: { defaultRetention: { mode: "GOVERNANCE", days: lockDays } } },
    { dependsOn: [versioning] },
  );
  // Current versions never expire: the nodes track dependencies between backups and always keep the newest.
  const tidy = {
    id: "hidden-versions",
    status: "Enabled",
    filter: {},
    noncurrentVersionExpiration: { noncurrentDays: lockDays },
    expiration: { expiredObjectDeleteMarker: true },
    abortIncompleteMultipartUpload: { daysAfterInitiation: 7 },
  };
  child(parent, BucketLifecycleConfiguration, ["lifecycle", which], { ...at, rules: [tidy] }, { dependsOn: [lock] });
  const byDefault =
    kmsKeyArn === undefined ? { sseAlgorithm: "AES256" } : { sseAlgorithm: "aws:kms", kmsMasterKeyId: kmsKeyArn };
  const encryption = child(parent, BucketServerSideEncryptionConfiguration, ["encryption", which], {
    ...at,
    rules: [{ applyServerSideEncryptionByDefault: byDefault }],
  });
  const closed = child(parent, BucketPublicAccessBlock, ["private", which], {
    ...at,
    blockPublicAcls: true,
    blockPublicPolicy: true,
    ignorePublicAcls: true,
    restrictPublicBuckets: true,
  });
  const policy = policyOf(tlsOnly(store));
  child(parent, BucketPolicy, ["bucket-policy", which], { ...at, policy }, { dependsOn: [closed] });
  return [versioning, lock, encryption];
}

/** Replicates objects written from now on. `after` is the result of {@link createBucket} for both buckets. */
export function createReplication(
  parent: Parent<ChildName>,
  source: Store,
  copy: Store,
  after: pulumi.Resource[],
): pulumi.Resource {
  const role = child(parent, Role, ["replication-role"], {
    namePrefix: rolePrefixOf(source.bucket, "copy"),
    assumeRolePolicy: trustOf("s3"),
    tags,
  });
  const policy = child(parent, RolePolicy, ["replication-policy"], {
    role: role.name,
    policy: policyOf(copying(source, copy)),
  });
  const key = copy.kmsKeyArn;
  const rule = {
    id: "copy",
    status: "Enabled",
    filter: {},
    // Otherwise the replica would grow forever. Versions behind a delete marker are kept for the lock period.
    deleteMarkerReplication: { status: "Enabled" },
    ...(key === undefined ? {} : { sourceSelectionCriteria: { sseKmsEncryptedObjects: { status: "Enabled" } } }),
    destination: {
      bucket: arnOf(copy),
      ...(key === undefined ? {} : { encryptionConfiguration: { replicaKmsKeyId: key } }),
    },
  };
  return child(
    parent,
    BucketReplicationConfig,
    ["replication"],
    { bucket: source.bucket, region: source.region, role: role.arn, rules: [rule] },
    { dependsOn: [...after, policy] },
  );
}
