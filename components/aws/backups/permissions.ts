/** IAM permissions for backup buckets. No role may delete a version, lift a lock or reconfigure a bucket. */
import type * as pulumi from "@pulumi/pulumi";
import type { Statement } from "../iam.ts";

/** A bucket, and its KMS key if it does not use S3-managed keys. */
export interface BucketLocation {
  bucket: string;
  region: string;
  kmsKeyArn?: pulumi.Input<string> | undefined;
}

export const getBucketArn = ({ bucket }: Pick<BucketLocation, "bucket">): string => `arn:aws:s3:::${bucket}`;

/** `keyPrefix` is empty or ends with a slash. */
const getObjectArns = (store: BucketLocation, keyPrefix = ""): string[] => [`${getBucketArn(store)}/${keyPrefix}*`];

function kmsStatements({ kmsKeyArn, region }: BucketLocation, ...actions: string[]): Statement[] {
  if (kmsKeyArn === undefined) return [];
  const Condition = { StringEquals: { "kms:ViaService": `s3.${region}.amazonaws.com` } };
  return [{ Action: actions, Resource: [kmsKeyArn], Condition }];
}

/** Returns the permissions for a restore, including one from the noncurrent versions of deleted objects. */
export function readStatements(store: BucketLocation, keyPrefix: string): Statement[] {
  return [
    { Action: ["s3:GetObject", "s3:GetObjectVersion"], Resource: getObjectArns(store, keyPrefix) },
    // IfExists: S3 reports a missing object only to callers that may list, and a read carries no prefix. Nodes must
    // distinguish a missing backup key from denied access.
    {
      Action: ["s3:ListBucket", "s3:ListBucketVersions"],
      Resource: [getBucketArn(store)],
      Condition: { StringLikeIfExists: { "s3:prefix": `${keyPrefix}*` } },
    },
    ...kmsStatements(store, "kms:Decrypt"),
  ];
}

/**
 * Returns the permissions that nodes need in addition to `readStatements` (node-runtime/object-store/s3/).
 * DeleteObject only hides a version.
 */
export function writeStatements(store: BucketLocation, keyPrefix: string): Statement[] {
  return [
    {
      Action: ["s3:PutObject", "s3:DeleteObject", "s3:AbortMultipartUpload"],
      Resource: getObjectArns(store, keyPrefix),
    },
    { Action: ["s3:ListBucketMultipartUploads"], Resource: [getBucketArn(store)] },
    ...kmsStatements(store, "kms:GenerateDataKey"),
  ];
}

/** Identifies a region of a cluster in standby mode. */
export interface StandbyRegion {
  /** The cluster's name. */
  cluster: string;
  /** The region's name in `regions.list`. */
  region: string;
  /** The backup buckets of the other regions that store data. */
  otherBuckets: string[];
}

/**
 * Returns the permissions with which a region records that it exists, and checks whether any other region ever has. It can
 * list the other regions' buckets but cannot read their objects (node-runtime/regions/markers.ts).
 */
export function standbyStatements(store: BucketLocation, keyPrefix: string, standby: StandbyRegion): Statement[] {
  const markerPrefix = `quorumkit-regions/${standby.cluster}/`;
  const write = { Action: ["s3:PutObject"], Resource: [`${getBucketArn(store)}/${markerPrefix}${standby.region}`] };
  const list = {
    Action: ["s3:ListBucket"],
    Resource: [store.bucket, ...standby.otherBuckets].map((bucket) => getBucketArn({ bucket })),
    // A listing of the entire bucket has no s3:prefix for a condition to match.
    ...(keyPrefix === "" ? {} : { Condition: { StringLike: { "s3:prefix": [`${markerPrefix}*`, `${keyPrefix}*`] } } }),
  };
  return [write, list];
}

/** Returns the permissions that S3 needs to replicate locked objects. */
export function replicationStatements(source: BucketLocation, copy: BucketLocation): Statement[] {
  return [
    { Action: ["s3:GetReplicationConfiguration", "s3:ListBucket"], Resource: [getBucketArn(source)] },
    {
      Action: [
        "s3:GetObjectVersionForReplication",
        "s3:GetObjectVersionAcl",
        "s3:GetObjectVersionTagging",
        "s3:GetObjectRetention",
        "s3:GetObjectLegalHold",
      ],
      Resource: getObjectArns(source),
    },
    { Action: ["s3:ReplicateObject", "s3:ReplicateDelete", "s3:ReplicateTags"], Resource: getObjectArns(copy) },
    ...kmsStatements(source, "kms:Decrypt"),
    ...kmsStatements(copy, "kms:Encrypt"),
  ];
}

export function tlsOnlyStatements(store: BucketLocation): Statement[] {
  return [
    {
      Effect: "Deny",
      Principal: "*",
      Action: ["s3:*"],
      Resource: [getBucketArn(store), ...getObjectArns(store)],
      Condition: { Bool: { "aws:SecureTransport": "false" } },
    },
  ];
}
