/** IAM permissions for backup buckets. No role may delete a version, lift a lock or reconfigure a bucket. */
import type * as pulumi from "@pulumi/pulumi";
import type { Statement } from "../iam.ts";

/** A bucket, and its KMS key if it does not use S3-managed keys. */
export interface Store {
  bucket: string;
  region: string;
  kmsKeyArn?: pulumi.Input<string> | undefined;
}

export const arnOf = ({ bucket }: Store): string => `arn:aws:s3:::${bucket}`;

/** `keyPrefix` is empty or ends with a slash. */
const objectsOf = (store: Store, folder = ""): string[] => [`${arnOf(store)}/${folder}*`];

function withKey({ kmsKeyArn, region }: Store, ...actions: string[]): Statement[] {
  if (kmsKeyArn === undefined) return [];
  const Condition = { StringEquals: { "kms:ViaService": `s3.${region}.amazonaws.com` } };
  return [{ Action: actions, Resource: [kmsKeyArn], Condition }];
}

/** Returns the permissions for a restore, including one from the noncurrent versions of deleted objects. */
export function reading(store: Store, folder: string): Statement[] {
  return [
    { Action: ["s3:GetObject", "s3:GetObjectVersion"], Resource: objectsOf(store, folder) },
    // IfExists: S3 reports a missing object only to callers that may list, and a read carries no prefix. Nodes must
    // distinguish a missing backup key from denied access.
    {
      Action: ["s3:ListBucket", "s3:ListBucketVersions"],
      Resource: [arnOf(store)],
      Condition: { StringLikeIfExists: { "s3:prefix": `${folder}*` } },
    },
    ...withKey(store, "kms:Decrypt"),
  ];
}

/** What nodes call beside that (node-runtime/storage/s3/). DeleteObject only hides a version. */
export function writing(store: Store, folder: string): Statement[] {
  return [
    { Action: ["s3:PutObject", "s3:DeleteObject", "s3:AbortMultipartUpload"], Resource: objectsOf(store, folder) },
    { Action: ["s3:ListBucketMultipartUploads"], Resource: [arnOf(store)] },
    ...withKey(store, "kms:GenerateDataKey"),
  ];
}

/** Returns the permissions that S3 needs to replicate locked objects. */
export function copying(source: Store, copy: Store): Statement[] {
  return [
    { Action: ["s3:GetReplicationConfiguration", "s3:ListBucket"], Resource: [arnOf(source)] },
    {
      Action: [
        ...["s3:GetObjectVersionForReplication", "s3:GetObjectVersionAcl", "s3:GetObjectVersionTagging"],
        ...["s3:GetObjectRetention", "s3:GetObjectLegalHold"],
      ],
      Resource: objectsOf(source),
    },
    { Action: ["s3:ReplicateObject", "s3:ReplicateDelete", "s3:ReplicateTags"], Resource: objectsOf(copy) },
    ...withKey(source, "kms:Decrypt"),
    ...withKey(copy, "kms:Encrypt"),
  ];
}

export function tlsOnly(store: Store): Statement[] {
  return [
    {
      Effect: "Deny",
      Principal: "*",
      Action: ["s3:*"],
      Resource: [arnOf(store), ...objectsOf(store)],
      Condition: { Bool: { "aws:SecureTransport": "false" } },
    },
  ];
}
