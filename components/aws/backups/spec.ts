/** What a {@link BackupBucket} takes. */
import * as pulumi from "@pulumi/pulumi";
import { clusterSpecSchema, type Problem } from "@quorumkit/schema";
import { z } from "zod";
import type { Override } from "../../plan/args/overrides.ts";
import { problemsError } from "../../plan/args/problems.ts";
import { argsPath } from "../../plan/args/wire.ts";
import { type ArgsModel, awsRegion, problem } from "../args.ts";
import type { Store } from "./permissions.ts";

export const childNames = [
  ...["bucket", "versioning", "lock", "lifecycle", "encryption", "private", "bucket-policy"],
  ...["replication-role", "replication-policy", "replication", "writer-role", "writer-policy", "reader-policy"],
  "pod-identity",
] as const;

export type ChildName = (typeof childNames)[number];

/** The bucket of a cluster's backups. */
export interface BackupBucketArgs {
  /** Its name, which no other bucket of any account may have. */
  bucket: string;
  /** The region of AWS, whatever that of the provider is. */
  region: string;
  /** `backup.storage.prefix` of the cluster, or else its name. The nodes get nothing beside it. */
  prefix: string;
  /** Days that a version can't be removed after it was written, and that it stays after it was hidden. Default: 30. */
  lockDays?: number;
  /** ARN of a key of KMS in the bucket's region. Default: S3's own keys. */
  kmsKeyArn?: pulumi.Input<string>;
  /** A second bucket in another region, which gets all that is written. It needs a key where the first has one. */
  copy?: { bucket: string; region: string; kmsKeyArn?: pulumi.Input<string> };
  /** The pods of the nodes. With the name of their EKS cluster, in the bucket's region, they are given the role. */
  writer: { namespace: pulumi.Input<string>; serviceAccount: pulumi.Input<string>; clusterName?: pulumi.Input<string> };
  /** Changes of the children's arguments; one of a bucket's parts holds for the copy, too. */
  overrides?: Partial<Record<ChildName, Override>>;
}

const store = {
  bucket: clusterSpecSchema.shape.backup.unwrap().shape.storage.unwrap().shape.bucket.unwrap(),
  region: awsRegion,
  kmsKeyArn: z.string().optional(),
};

/** IAM would read the others as patterns and variables. */
export const prefixShape = z.string().regex(/^[^*?$]*$/, "a prefix without *, ? and $");

const schema = z.strictObject({
  ...store,
  prefix: prefixShape,
  lockDays: z.int().min(1).max(3_650).optional(),
  copy: z.strictObject(store).optional(),
  writer: z.strictObject({
    namespace: z.string().min(1),
    serviceAccount: z.string().min(1),
    clusterName: z.string().min(1).optional(),
  }),
});

/** Stands for a key that isn't known yet. */
const laterKey = "(later)";

export const model: ArgsModel<z.output<typeof schema>> = {
  schema,
  late: {
    kmsKeyArn: laterKey,
    "copy.kmsKeyArn": laterKey,
    "writer.namespace": "a",
    "writer.serviceAccount": "a",
    "writer.clusterName": "a",
  },
  between: ({ copy, ...source }) => [
    ...keyProblems("kms_key_arn", source.kmsKeyArn, source.region),
    ...(copy === undefined ? [] : keyProblems("copy.kms_key_arn", copy.kmsKeyArn, copy.region)),
    ...(copy?.bucket === source.bucket
      ? [problem("copy.bucket", "the copy has the name of the bucket", "another name")]
      : []),
    ...(copy?.region === source.region
      ? [problem("copy.region", `a copy in ${source.region} is lost with the bucket`, "another region")]
      : []),
    ...(copy !== undefined && (copy.kmsKeyArn === undefined) !== (source.kmsKeyArn === undefined)
      ? [problem("copy.kms_key_arn", "only one of the two buckets has a key", "a key for each, or for neither")]
      : []),
  ],
};

/** S3 takes any text for a key, and then copies nothing. */
function keyProblems(path: string, key: string | undefined, region: string): Problem[] {
  if (key === undefined || key === laterKey || new RegExp(`^arn:aws:kms:${region}:\\d{12}:key/.`).test(key)) return [];
  return [problem(path, `${key} is no key of the bucket's region`, `arn:aws:kms:${region}:<account>:key/<id>`)];
}

/** The store with a key that is checked as soon as it is known. */
export function withCheckedKey(subject: string, path: string, { bucket, region, kmsKeyArn }: Store): Store {
  if (kmsKeyArn === undefined) return { bucket, region };
  const checked = pulumi.output(kmsKeyArn).apply((key) => {
    const problems = keyProblems(path, key, region);
    if (problems.length > 0) throw problemsError(subject, problems, argsPath);
    return key;
  });
  return { bucket, region, kmsKeyArn: checked };
}
