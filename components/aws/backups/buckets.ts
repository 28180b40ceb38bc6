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
import { createChild, type ResourceClass } from "../children.ts";
import { toPolicyDocument, formatRolePrefix, createServiceTrustPolicy } from "../iam.ts";
import { tags } from "../tags.ts";
import { getBucketArn, replicationStatements, type BucketLocation, tlsOnlyStatements } from "./permissions.ts";
import type { ChildName } from "./spec.ts";

const bucketMigrationHint =
  "A bucket cannot change its name or region. Create a second bucket, back up to it, and delete the first when you no longer need its backups.";

export const replicationRuleId = "copy";

/** Creates a bucket. Returns the resources that must exist before the first object is written. */
export function createBucket(
  parent: Parent<ChildName>,
  which: "copy" | undefined,
  store: BucketLocation,
  lockDays: number,
): pulumi.Resource[] {
  const { region, kmsKeyArn } = store;
  const option = which === undefined ? "" : `${which}.`;
  const fixed = new FixedOptions(
    [parent.name, ...(which === undefined ? [] : [which]), "fixed"].join("-"),
    { values: { [`${option}bucket`]: store.bucket, [`${option}region`]: region }, way: bucketMigrationHint },
    { parent: parent.component },
  );
  const bucket = createChild(
    parent,
    Bucket,
    ["bucket", which],
    { bucket: store.bucket, region, objectLockEnabled: true, tags },
    { protect: true, dependsOn: [fixed] },
  );
  const location = { bucket: bucket.bucket, region };
  // The bucket outlives `pulumi destroy`, and must stay locked and private. Creating a setting again overwrites it.
  const createSetting = <Args extends object>(
    type: ResourceClass<pulumi.Resource, Args>,
    kind: ChildName,
    args: NoInfer<Args>,
    dependsOn: pulumi.Resource[] = [],
  ) => createChild(parent, type, [kind, which], args, { retainOnDelete: true, dependsOn });
  const versioningConfiguration = { status: "Enabled" };
  const versioning = createSetting(BucketVersioning, "versioning", { ...location, versioningConfiguration });
  const rule = { defaultRetention: { mode: "GOVERNANCE", days: lockDays } };
  const lock = createSetting(BucketObjectLockConfiguration, "lock", { ...location, rule }, [versioning]);
  // Current versions never expire: the nodes track dependencies between backups and always keep the newest.
  const lifecycleRule = {
    id: "hidden-versions",
    status: "Enabled",
    filter: {},
    noncurrentVersionExpiration: { noncurrentDays: lockDays },
    expiration: { expiredObjectDeleteMarker: true },
    abortIncompleteMultipartUpload: { daysAfterInitiation: 7 },
  };
  createSetting(BucketLifecycleConfiguration, "lifecycle", { ...location, rules: [lifecycleRule] }, [lock]);
  const defaultEncryption =
    kmsKeyArn === undefined ? { sseAlgorithm: "AES256" } : { sseAlgorithm: "aws:kms", kmsMasterKeyId: kmsKeyArn };
  const encryption = createSetting(BucketServerSideEncryptionConfiguration, "encryption", {
    ...location,
    rules: [{ applyServerSideEncryptionByDefault: defaultEncryption }],
  });
  const publicAccessBlock = createSetting(BucketPublicAccessBlock, "private", {
    ...location,
    blockPublicAcls: true,
    blockPublicPolicy: true,
    ignorePublicAcls: true,
    restrictPublicBuckets: true,
  });
  const policy = toPolicyDocument(tlsOnlyStatements(store));
  createSetting(BucketPolicy, "bucket-policy", { ...location, policy }, [publicAccessBlock]);
  return [versioning, lock, encryption];
}

/** Replicates objects written from now on. `after` is the result of {@link createBucket} for both buckets. */
export function createReplication(
  parent: Parent<ChildName>,
  source: BucketLocation,
  copy: BucketLocation,
  after: pulumi.Resource[],
): pulumi.Resource {
  const role = createChild(parent, Role, ["replication-role"], {
    namePrefix: formatRolePrefix(source.bucket, "copy"),
    assumeRolePolicy: createServiceTrustPolicy("s3"),
    tags,
  });
  const policy = createChild(parent, RolePolicy, ["replication-policy"], {
    role: role.name,
    policy: toPolicyDocument(replicationStatements(source, copy)),
  });
  const key = copy.kmsKeyArn;
  const rule = {
    id: replicationRuleId,
    status: "Enabled",
    filter: {},
    // Otherwise the replica would grow forever. Versions behind a delete marker are kept for the lock period.
    deleteMarkerReplication: { status: "Enabled" },
    ...(key === undefined ? {} : { sourceSelectionCriteria: { sseKmsEncryptedObjects: { status: "Enabled" } } }),
    destination: {
      bucket: getBucketArn(copy),
      metrics: { status: "Enabled" },
      ...(key === undefined ? {} : { encryptionConfiguration: { replicaKmsKeyId: key } }),
    },
  };
  return createChild(
    parent,
    BucketReplicationConfig,
    ["replication"],
    { bucket: source.bucket, region: source.region, role: role.arn, rules: [rule] },
    { dependsOn: [...after, policy] },
  );
}
