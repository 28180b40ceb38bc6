import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { test } from "node:test";
import * as pulumi from "@pulumi/pulumi";
import { expectedTags, getRejection, run, OutputConsumer } from "../testing/pulumi-mocks.ts";
import { BackupBucket, type BackupBucketArgs } from "./backup-bucket.ts";

const writer = { namespace: "shop", serviceAccount: "orders" };
const baseArgs = { bucket: "west", region: "us-west-2", prefix: "orders", writer };
const copy = { bucket: "east", region: "us-east-1" };
const keyIn = (region: string) => `arn:aws:kms:${region}:111122223333:key/1`;
const deploy = (changes: Partial<BackupBucketArgs> = {}) =>
  run(() => new OutputConsumer(new BackupBucket("b", { ...baseArgs, ...changes }).bucket));
const allow = (Action: string[], resource: string, Condition?: object) => ({
  Effect: "Allow",
  Action,
  Resource: [resource],
  ...(Condition && { Condition }),
});
const reads = (bucket: string) => [
  allow(["s3:GetObject", "s3:GetObjectVersion"], `arn:aws:s3:::${bucket}/orders/*`),
  allow(["s3:ListBucket", "s3:ListBucketVersions"], `arn:aws:s3:::${bucket}`, {
    StringLikeIfExists: { "s3:prefix": "orders/*" },
  }),
];

test("creates one bucket and the nodes' role if there is no replica", async () => {
  assert.deepEqual((await deploy()).list, [
    "b BackupBucket",
    "b-bucket Bucket",
    "b-bucket-policy BucketPolicy",
    "b-encryption BucketServerSideEncryptionConfiguration",
    "b-fixed FixedOptions",
    "b-lifecycle BucketLifecycleConfiguration",
    "b-lock BucketObjectLockConfiguration",
    "b-private BucketPublicAccessBlock",
    "b-versioning BucketVersioning",
    "b-writer-policy RolePolicy",
    "b-writer-role Role",
    "taker Taker",
  ]);
});

test("gives both buckets the same protection, lock, access block and lifecycle, each in its own region", async () => {
  const { getResource, assertDependsOn, statements } = await deploy({ copy, lockDays: 14 });
  for (const [name, at] of [
    ["b", { bucket: "west", region: "us-west-2" }],
    ["b-copy", copy],
  ] as const) {
    const parts = {
      bucket: { objectLockEnabled: true, tags: expectedTags },
      versioning: { versioningConfiguration: { status: "Enabled" } },
      lock: { rule: { defaultRetention: { mode: "GOVERNANCE", days: 14 } } },
      encryption: { rules: [{ applyServerSideEncryptionByDefault: { sseAlgorithm: "AES256" } }] },
      private: { blockPublicAcls: true, blockPublicPolicy: true, ignorePublicAcls: true, restrictPublicBuckets: true },
      lifecycle: {
        rules: [
          {
            id: "hidden-versions",
            status: "Enabled",
            filter: {},
            noncurrentVersionExpiration: { noncurrentDays: 14 },
            expiration: { expiredObjectDeleteMarker: true },
            abortIncompleteMultipartUpload: { daysAfterInitiation: 7 },
          },
        ],
      },
    };
    for (const [part, inputs] of Object.entries(parts)) {
      assert.deepEqual(getResource(`${name}-${part}`).inputs, { ...at, ...inputs });
    }
    assert.deepEqual(statements(`${name}-bucket-policy`), [
      {
        Effect: "Deny",
        Principal: "*",
        Action: ["s3:*"],
        Resource: [`arn:aws:s3:::${at.bucket}`, `arn:aws:s3:::${at.bucket}/*`],
        Condition: { Bool: { "aws:SecureTransport": "false" } },
      },
    ]);
    assert.equal(getResource(`${name}-bucket`).protect, true);
    assertDependsOn(`${name}-bucket`, [`${name}-fixed`]);
    assertDependsOn(`${name}-lock`, [`${name}-versioning`]);
  }
  assert.deepEqual(getResource("b-copy-fixed").inputs["values"], { "copy.bucket": "east", "copy.region": "us-east-1" });
});

test("creates the replication rule in the source region, after both buckets and before the first backup", async () => {
  const { getResource, assertDependsOn, statements } = await deploy({ copy });
  assert.deepEqual(getResource("b-replication").inputs, {
    bucket: "west",
    region: "us-west-2",
    role: "b-replication-role-arn",
    rules: [
      {
        id: "copy",
        status: "Enabled",
        filter: {},
        deleteMarkerReplication: { status: "Enabled" },
        destination: { bucket: "arn:aws:s3:::east", metrics: { status: "Enabled" } },
      },
    ],
  });
  assertDependsOn("b-replication", ["b-versioning", "b-copy-versioning", "b-copy-lock", "b-replication-policy"]);
  assertDependsOn("b-writer-policy", ["b-replication", "b-lock", "b-encryption"]);
  assertDependsOn("taker", ["b-writer-policy"]);
  assert.deepEqual(statements("b-replication-role", "assumeRolePolicy"), [
    { Effect: "Allow", Principal: { Service: "s3.amazonaws.com" }, Action: ["sts:AssumeRole"] },
  ]);
  const ofObjects = ["VersionForReplication", "VersionAcl", "VersionTagging", "Retention", "LegalHold"];
  assert.deepEqual(statements("b-replication-policy"), [
    allow(["s3:GetReplicationConfiguration", "s3:ListBucket"], "arn:aws:s3:::west"),
    allow(
      ofObjects.map((what) => `s3:GetObject${what}`),
      "arn:aws:s3:::west/*",
    ),
    allow(["s3:ReplicateObject", "s3:ReplicateDelete", "s3:ReplicateTags"], "arn:aws:s3:::east/*"),
  ]);
});

test("alarms on failed replication in the source region, and on late replication in the replica's region", async () => {
  const { getResource } = await deploy({ bucket: "orders.west", copy });
  const [rule] = getResource("b-replication").inputs["rules"] as { id: string }[];
  for (const [which, region, metric] of [
    ["failed", "us-west-2", { metricName: "OperationsFailedReplication", statistic: "Sum", threshold: 0 }],
    ["late", "us-east-1", { metricName: "ReplicationLatency", statistic: "Maximum", threshold: 3600 }],
  ] as const) {
    const location = { name: `orders_west-replication-${which}`, region, tags: expectedTags };
    assert.deepEqual(getResource(`b-${which}-alarm-topic`).inputs, location);
    assert.partialDeepStrictEqual(getResource(`b-${which}-alarm`).inputs, {
      ...location,
      ...metric,
      namespace: "AWS/S3",
      dimensions: { SourceBucket: "orders.west", DestinationBucket: "east", RuleId: rule?.id },
      comparisonOperator: "GreaterThanThreshold",
      treatMissingData: "ignore",
      alarmActions: [`b-${which}-alarm-topic-arn`],
    });
  }
});

test("configures replication for KMS and grants each role its use of the keys", async () => {
  const west = keyIn("us-west-2");
  const east = keyIn("us-east-1");
  const { getResource, statements } = await deploy({
    kmsKeyArn: west,
    copy: { ...copy, kmsKeyArn: pulumi.output(east) },
  });
  const [rule] = getResource("b-replication").inputs["rules"] as Record<string, unknown>[];
  assert.deepEqual(rule?.["sourceSelectionCriteria"], { sseKmsEncryptedObjects: { status: "Enabled" } });
  assert.deepEqual(rule["destination"], {
    bucket: "arn:aws:s3:::east",
    metrics: { status: "Enabled" },
    encryptionConfiguration: { replicaKmsKeyId: east },
  });
  assert.deepEqual(getResource("b-copy-encryption").inputs["rules"], [
    { applyServerSideEncryptionByDefault: { sseAlgorithm: "aws:kms", kmsMasterKeyId: east } },
  ]);
  const use = (action: string, region: string) =>
    allow([action], keyIn(region), { StringEquals: { "kms:ViaService": `s3.${region}.amazonaws.com` } });
  const ofKeys = (name: string) => statements(name).filter((statement) => JSON.stringify(statement).includes("kms:"));
  assert.deepEqual(ofKeys("b-replication-policy"), [use("kms:Decrypt", "us-west-2"), use("kms:Encrypt", "us-east-1")]);
  assert.deepEqual(ofKeys("b-writer-policy"), [
    use("kms:Decrypt", "us-west-2"),
    use("kms:GenerateDataKey", "us-west-2"),
    use("kms:Decrypt", "us-east-1"),
  ]);
});

test("lets the pods of one service account write under their prefix and only read the replica", async () => {
  const clusterName = pulumi.output("prod");
  const { getResource, statements, assertDependsOn } = await deploy({
    copy,
    prefix: "/orders//",
    writer: { ...writer, clusterName },
  });
  assert.deepEqual(statements("b-writer-policy"), [
    ...reads("west"),
    allow(["s3:PutObject", "s3:DeleteObject", "s3:AbortMultipartUpload"], "arn:aws:s3:::west/orders/*"),
    allow(["s3:ListBucketMultipartUploads"], "arn:aws:s3:::west"),
    ...reads("east"),
  ]);
  assert.deepEqual(statements("b-writer-role", "assumeRolePolicy"), [
    {
      Effect: "Allow",
      Principal: { Service: "pods.eks.amazonaws.com" },
      Action: ["sts:AssumeRole", "sts:TagSession"],
      Condition: {
        StringEquals: {
          "aws:RequestTag/kubernetes-namespace": "shop",
          "aws:RequestTag/kubernetes-service-account": "orders",
        },
      },
    },
  ]);
  const identity = {
    ...writer,
    region: "us-west-2",
    clusterName: "prod",
    roleArn: "b-writer-role-arn",
    tags: expectedTags,
  };
  assert.deepEqual(getResource("b-pod-identity").inputs, identity);
  assertDependsOn("taker", ["b-pod-identity"]);
});

test("allows exactly the S3 calls that nodes make", async () => {
  const permissionOf: Record<string, string> = {
    CreateMultipartUpload: "PutObject",
    UploadPart: "PutObject",
    CompleteMultipartUpload: "PutObject",
    HeadObject: "GetObject",
    ListObjectsV2: "ListBucket",
    ListObjectVersions: "ListBucketVersions",
    ListMultipartUploads: "ListBucketMultipartUploads",
  };
  const folder = new URL("../../../node-runtime/", import.meta.url);
  const source = globSync(["backup/repository/bucket*.ts", "object-store/s3/*.ts"], { cwd: folder })
    .filter((name) => !name.endsWith(".test.ts"))
    .map((name) => readFileSync(new URL(name, folder), "utf8"))
    .join();
  const calls = [...source.matchAll(/new (\w+)Command\(|paginate(\w+)\(/g)].map(
    ([, call, paged]) => call ?? paged ?? "",
  );
  // A GetObject request with a VersionId needs its own permission.
  const called = [...calls, "GetObjectVersion"].map((call) => `s3:${permissionOf[call] ?? call}`);
  const allowed = ((await deploy()).statements("b-writer-policy") as { Action: string[] }[]).flatMap(
    ({ Action }) => Action,
  );
  assert.deepEqual(new Set(allowed), new Set(called));
});

test("derives a valid IAM role prefix from the longest bucket name", async () => {
  const { getResource } = await deploy({ bucket: "a.".repeat(31) + "a" });
  assert.match(String(getResource("b-writer-role").inputs["namePrefix"]), /^[\w-]{30}-writer-$/);
});

test("applies an override of a bucket setting to both buckets", async () => {
  const { getResource } = await deploy({
    copy,
    overrides: { lock: { merge: { rule: { defaultRetention: { mode: "COMPLIANCE" } } } } },
  });
  for (const name of ["b-lock", "b-copy-lock"]) {
    assert.deepEqual(getResource(name).inputs["rule"], { defaultRetention: { mode: "COMPLIANCE", days: 30 } });
  }
});

test("rejects the bucket names that S3 rejects", async () => {
  const getErrors = (changes: object) => getRejection(() => new BackupBucket("b", { ...baseArgs, ...changes }));
  const reserved = ["xn--a", "sthree-a", "amzn-s3-demo-a", "a-s3alias", "a--ol-s3", "a.mrap", "a--x-s3", "a--table-s3"];
  for (const bucket of [...reserved, "a..b", "a.-b", "a-.b", "192.0.2.1"])
    assert.match((await getErrors({ bucket })).join(), /^bucket: S3 does not allow the bucket name /, bucket);
  assert.deepEqual(await getErrors({ copy: { ...copy, bucket: "xn--orders" } }), [
    "copy.bucket: S3 does not allow the bucket name xn--orders; want none of the reserved prefixes xn--, sthree- and amzn-s3-demo-",
  ]);
  const bucket = "my-xn--s3alias.192.0.2.1";
  assert.equal((await deploy({ bucket })).getResource("b-bucket").inputs["bucket"], bucket);
});

test("reports invalid args with a fix", async () => {
  const getErrors = (changes: object) => getRejection(() => new BackupBucket("b", { ...baseArgs, ...changes }));
  assert.deepEqual(await getErrors({ kmsKeyArn: keyIn("us-east-1"), copy: { bucket: "west", region: "us-west-2" } }), [
    `kmsKeyArn: ${keyIn("us-east-1")} is not a KMS key in the bucket's region; want arn:aws:kms:us-west-2:<account>:key/<id>`,
    "copy.bucket: the replica bucket has the same name as the source bucket; want a different name",
    "copy.region: a replica in us-west-2 would be lost together with the source bucket; want a different region",
    "copy.kmsKeyArn: only one of the two buckets has a KMS key; want a KMS key for both buckets or for neither",
  ]);
  assert.deepEqual(await getErrors({ region: "west", prefix: "*", lockDays: 0 }), [
    'region: region must be a commercial AWS region, for example us-west-2, got "west"',
    'prefix: prefix must be a prefix without *, ? and $, got "*"',
    "lockDays: lock_days must be between 1 and 3650, got 0",
  ]);
  assert.match((await getErrors({ region: pulumi.output("us-west-2") })).join(), /^region: .* must be a plain value/);
  assert.match((await getErrors({ overrides: { locks: {} } })).join(), /did you mean lock\?/);
});
