/** The args of {@link BackupBucket}. */
import * as pulumi from "@pulumi/pulumi";
import { clusterSpecSchema, type Problem } from "@quorumkit/schema";
import * as z from "zod";
import type { Override } from "../../plan/args/overrides.ts";
import { problemsError } from "../../plan/args/problems.ts";
import { argsPath } from "../../plan/args/wire.ts";
import { type ArgsModel, awsRegion, createProblem } from "../args.ts";
import type { BucketLocation } from "./permissions.ts";

export const childNames = [
  "bucket",
  "versioning",
  "lock",
  "lifecycle",
  "encryption",
  "private",
  "bucket-policy",
  "replication-role",
  "replication-policy",
  "replication",
  "writer-role",
  "writer-policy",
  "reader-policy",
  "pod-identity",
  "alarm-topic",
  "failed-alarm",
  "late-alarm",
] as const;

export type ChildName = (typeof childNames)[number];

/** A cluster's backup bucket. */
export interface BackupBucketArgs {
  /** The bucket name, which must be unique across all AWS accounts. */
  bucket: string;
  /** The AWS region, independent of the provider's region. */
  region: string;
  /** The cluster's `backup.storage.prefix`, or its name if that is unset. Nodes have no access outside it. */
  prefix: string;
  /** Days that a version is locked after it is written, and kept after it becomes noncurrent. Default: 30. */
  lockDays?: number;
  /** ARN of a KMS key in the bucket's region. Default: S3-managed keys. */
  kmsKeyArn?: pulumi.Input<string>;
  /** A bucket in another region to which all writes are replicated. It needs a KMS key if the source has one. */
  copy?: { bucket: string; region: string; kmsKeyArn?: pulumi.Input<string> };
  /**
   * The namespace and ServiceAccount of the nodes' pods. If `clusterName` names their EKS cluster (in the bucket's region),
   * a Pod Identity association gives them the IAM role.
   */
  writer: { namespace: pulumi.Input<string>; serviceAccount: pulumi.Input<string>; clusterName?: pulumi.Input<string> };
  /**
   * For a region of a cluster in standby mode: the cluster's name, the region's name in `regions.list`, and the buckets of the
   * other regions that store data. It lets the nodes check whether another region has ever existed.
   */
  standby?: { cluster: string; region: string; otherBuckets: string[] };
  /** Overrides for the arguments of child resources. An override of a bucket setting also applies to the replica. */
  overrides?: Partial<Record<ChildName, Override>>;
}

const bucketName = clusterSpecSchema.shape.backup.unwrap().shape.storage.unwrap().shape.bucket.unwrap();

/** What S3 rejects in the name of a new bucket. The spec allows these names, because other object stores do. */
const forbiddenNames: [pattern: RegExp, want: string][] = [
  [/\.\.|\.-|-\./, "a letter or digit on both sides of each dot"],
  [/^\d+\.\d+\.\d+\.\d+$/, "a name that does not look like an IP address"],
  [/^(?:xn--|sthree-|amzn-s3-demo-)/, "none of the reserved prefixes xn--, sthree- and amzn-s3-demo-"],
  [
    /(?:-s3alias|--ol-s3|\.mrap|--x-s3|--table-s3)$/,
    "none of the reserved suffixes -s3alias, --ol-s3, .mrap, --x-s3 and --table-s3",
  ],
];

export function validateBucketName(path: string, name: string): Problem[] {
  return forbiddenNames
    .filter(([pattern]) => pattern.test(name))
    .map(([, want]) => createProblem(path, `S3 does not allow the bucket name ${name}`, want));
}

const bucketFields = {
  bucket: bucketName,
  region: awsRegion,
  kmsKeyArn: z.string().optional(),
};

/** IAM would interpret the excluded characters as wildcards and variables. */
export const prefixSchema = z.string().regex(/^[^*?$]*$/, "a prefix without *, ? and $");

const schema = z.strictObject({
  ...bucketFields,
  prefix: prefixSchema,
  lockDays: z.int().min(1).max(3_650).optional(),
  copy: z.strictObject(bucketFields).optional(),
  writer: z.strictObject({
    namespace: z.string().min(1),
    serviceAccount: z.string().min(1),
    clusterName: z.string().min(1).optional(),
  }),
  standby: z
    .strictObject({
      cluster: clusterSpecSchema.shape.name,
      region: clusterSpecSchema.shape.regions.unwrap().shape.list.unwrap().element.shape.name,
      otherBuckets: z.array(bucketName),
    })
    .optional(),
});

const unknownKeyPlaceholder = "(later)";

export const model: ArgsModel<z.output<typeof schema>> = {
  schema,
  late: {
    kmsKeyArn: unknownKeyPlaceholder,
    "copy.kmsKeyArn": unknownKeyPlaceholder,
    "writer.namespace": "a",
    "writer.serviceAccount": "a",
    "writer.clusterName": "a",
  },
  crossValidate: ({ copy, ...source }) => {
    const problems = [
      ...validateBucketName("bucket", source.bucket),
      ...(copy === undefined ? [] : validateBucketName("copy.bucket", copy.bucket)),
      ...validateKmsKey("kms_key_arn", source.kmsKeyArn, source.region),
    ];
    if (copy === undefined) return problems;
    problems.push(...validateKmsKey("copy.kms_key_arn", copy.kmsKeyArn, copy.region));
    if (copy.bucket === source.bucket) {
      const message = "the replica bucket has the same name as the source bucket";
      problems.push(createProblem("copy.bucket", message, "a different name"));
    }
    if (copy.region === source.region) {
      const message = `a replica in ${source.region} would be lost together with the source bucket`;
      problems.push(createProblem("copy.region", message, "a different region"));
    }
    if ((copy.kmsKeyArn === undefined) !== (source.kmsKeyArn === undefined)) {
      const message = "only one of the two buckets has a KMS key";
      problems.push(createProblem("copy.kms_key_arn", message, "a KMS key for both buckets or for neither"));
    }
    return problems;
  },
};

/** S3 accepts any string as a key and then replicates nothing. */
function validateKmsKey(path: string, key: string | undefined, region: string): Problem[] {
  if (
    key === undefined ||
    key === unknownKeyPlaceholder ||
    new RegExp(`^arn:aws:kms:${region}:\\d{12}:key/.`).test(key)
  )
    return [];
  return [
    createProblem(path, `${key} is not a KMS key in the bucket's region`, `arn:aws:kms:${region}:<account>:key/<id>`),
  ];
}

/** Returns the bucket with a key that is validated as soon as it resolves. */
export function withCheckedKey(
  subject: string,
  path: string,
  { bucket, region, kmsKeyArn }: BucketLocation,
): BucketLocation {
  if (kmsKeyArn === undefined) return { bucket, region };
  const checked = pulumi.output(kmsKeyArn).apply((key) => {
    const problems = validateKmsKey(path, key, region);
    if (problems.length > 0) throw problemsError(subject, problems, argsPath);
    return key;
  });
  return { bucket, region, kmsKeyArn: checked };
}
