import assert from "node:assert/strict";
import { test } from "node:test";
import { tags } from "../components/aws/tags.ts";
import { awsPolicies } from "./aws.ts";
import { evaluatePolicy } from "./policy.ts";
import type { Values } from "./resource.ts";

function getViolatedPolicies(type: string, props: Values, protect: boolean): string[] {
  const resource = { type, name: "a", urn: "urn:a", props, protect };
  return awsPolicies.filter((policy) => evaluatePolicy(policy, [resource]).length > 0).map(({ name }) => name);
}

test("requires both protections on a cluster", () => {
  const cluster = (deletionProtection: boolean | undefined, protect: boolean) =>
    getViolatedPolicies("aws:eks/cluster:Cluster", { tags, deletionProtection }, protect);
  assert.deepEqual(cluster(true, true), []);
  for (const found of [cluster(true, false), cluster(false, true), cluster(undefined, true)]) {
    assert.deepEqual(found, ["eks-cluster-is-never-replaced"]);
  }
});

test("rejects forceDestroy on a bucket", () => {
  assert.deepEqual(getViolatedPolicies("aws:s3/bucket:Bucket", { tags }, true), []);
  assert.deepEqual(getViolatedPolicies("aws:s3/bucket:Bucket", { tags, forceDestroy: true }, true), [
    "backup-bucket-is-never-emptied",
  ]);
});

test("ignores clusters and buckets that the kit did not create", () => {
  assert.deepEqual(getViolatedPolicies("aws:eks/cluster:Cluster", {}, false), []);
  assert.deepEqual(getViolatedPolicies("aws:s3/bucket:Bucket", { forceDestroy: true }, false), []);
});
