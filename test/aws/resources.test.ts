/** Checks the resources of all AWS components against the real provider's schema and cfn-lint. It needs no AWS account. */
import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { RegisteredResource } from "../engine/mocks.ts";
import { root } from "../support/toolchain.ts";
import { lintPolicies } from "./policies.ts";
import { loadProviderSchema } from "./provider-schema.ts";
import { recordAws } from "./record.ts";
import { scenarios } from "./scenarios.ts";
import { validateResources } from "./terraform.ts";

const schema = await loadProviderSchema();
const recorded = await recordAws(schema, scenarios);

/** Returns a recorded resource of this type, with `from` replaced in the JSON of its inputs. */
function plantFault(type: string, from: string, to: string): RegisteredResource {
  const resource = recorded.find((one) => one.type.endsWith(`:${type}`) && JSON.stringify(one.inputs).includes(from));
  assert.ok(resource, `no ${type} contains ${from}`);
  const inputs = JSON.parse(JSON.stringify(resource.inputs).replace(from, to)) as RegisteredResource["inputs"];
  return { ...resource, name: "planted", inputs };
}

/** Asserts that each pattern matches one problem, and that there are no others. */
function assertProblems(problems: string[], patterns: RegExp[]): void {
  const counts = patterns.map((pattern) => problems.filter((problem) => pattern.test(problem)).length);
  assert.deepEqual([counts, problems.length], [patterns.map(() => 1), patterns.length], problems.join("\n"));
}

test("the scenarios cover every AWS resource type and lookup that the product imports", () => {
  const exclude = ["**/node_modules", "**/testing", "**/*.test.ts"];
  const imported = globSync("{components,stacks,examples}/**/*.ts", { cwd: root, exclude }).flatMap((file) =>
    // An import of the whole package or of a service cannot be covered, because it does not show which types are used.
    [...readFileSync(join(root, file), "utf8").matchAll(/(import type [^;]*)?(?:from |import\()"@pulumi\/aws([^"]*)"/g)]
      .filter(([, typeOnly]) => typeOnly === undefined)
      .map(([, , path = ""]) => path),
  );
  // aws:s3/bucket:Bucket is in /s3/bucket.js, and aws:index/getRegion:getRegion in /getRegion.js.
  const covered = recorded.map(({ type }) => `/${type.split(":")[1]?.replace(/^index\//, "") ?? ""}.js`);
  assert.deepEqual([...new Set(imported)].sort(), [...new Set(covered)].sort());
});

test("the provider accepts every resource and lookup", async (t) => {
  assert.deepEqual(await validateResources(schema, recorded), []);
  t.diagnostic(`${recorded.length} resources and lookups of ${new Set(recorded.map(({ type }) => type)).size} types`);
});

test("cfn-lint accepts every IAM policy, and every managed policy exists", async () => {
  assert.deepEqual(await lintPolicies(recorded), []);
});

test("the provider rejects wrong values and a missing argument", async () => {
  const faults = [
    plantFault("HealthCheck", '"requestInterval":10', '"requestInterval":15'),
    plantFault("BucketObjectLockConfiguration", "GOVERNANCE", "GOVERNMENT"),
    plantFault("PodIdentityAssociation", '"roleArn":"arn:', '"roleArn":"'),
    plantFault("Record", '"type":"CNAME"', '"allowOverwrite":true'),
    plantFault("Record", '"bias":23', '"bias":100'),
  ];
  assertProblems(await validateResources(schema, faults), [
    /aws_route53_health_check.*request_interval/,
    /aws_s3_bucket_object_lock_configuration.*GOVERNMENT/,
    /aws_eks_pod_identity_association.*ARN/,
    /aws_route53_record.*"type" is required/,
    /aws_route53_record.*bias.*\(-99 - 99\)/,
  ]);
});

test("an unknown attribute or type cannot be translated", async () => {
  const validate = (resource: RegisteredResource) => validateResources(schema, [resource]);
  await assert.rejects(
    validate(plantFault("BucketReplicationConfig", '"metrics"', '"metricz"')),
    /aws_s3_bucket_replication_configuration.rule.destination has no attribute metricz/,
  );
  await assert.rejects(validate({ type: "aws:s3/pail:Pail", name: "planted", inputs: {} }), /no type for aws:s3\/pail/);
});

test("the linter finds misspelt actions, operators and managed policies, and an action on the wrong resource", async () => {
  const faults = [
    plantFault("RolePolicy", "s3:PutObject", "s3:PutObjekt"),
    plantFault("Role", "sts:TagSession", "sts:TagSesion"),
    plantFault("BucketPolicy", "Bool", "Boolean"),
    plantFault("RolePolicy", "kms:GenerateDataKey", "s3:DeleteBucket"),
    plantFault("RolePolicyAttachment", "policy/AmazonEKSClusterPolicy", "policy/service-role/AmazonEKSClusterPolicy"),
  ];
  assertProblems(await lintPolicies(faults), [
    /^planted: W3037 'putobjekt'/,
    /^planted: W3037 'tagsesion'/,
    /^planted: E3512 .*Boolean/,
    /^planted: I3510 .*s3:DeleteBucket/,
    /^planted: .*service-role.* is not a known managed policy/,
  ]);
  await assert.rejects(
    lintPolicies([{ ...plantFault("RolePolicy", "s3", "s3"), type: "aws:kms/key:Key" }]),
    /not linted/,
  );
});
