/** Lints the IAM policies in recorded resources. */
import assert from "node:assert/strict";
import { ManagedPolicy } from "@pulumi/aws/types/enums/iam/index.js";
import type { RegisteredResource } from "../engine/mocks.ts";
import { runCfnLint } from "./tools.ts";

/** For each Pulumi type, the CloudFormation resource in which cfn-lint applies the rules for its kind of policy. */
const containers: Record<string, (document: unknown, index: number) => object> = {
  "aws:iam/role:Role": (document) => ({ Type: "AWS::IAM::Role", Properties: { AssumeRolePolicyDocument: document } }),
  "aws:iam/rolePolicy:RolePolicy": (PolicyDocument) => ({
    Type: "AWS::IAM::ManagedPolicy",
    Properties: { PolicyDocument },
  }),
  "aws:s3/bucketPolicy:BucketPolicy": (PolicyDocument, index) => ({
    Type: "AWS::S3::BucketPolicy",
    Properties: { Bucket: `bucket-${index}`, PolicyDocument },
  }),
};

/** cfn-lint has no list of AWS managed policies, and the list in @pulumi/aws lacks these. Check each addition in AWS's reference. */
const newerManagedPolicies = [
  "AmazonEBSCSIDriverPolicyV2",
  "AmazonEC2ContainerRegistryPullOnly",
  "AmazonEKSWorkerNodeMinimalPolicy",
  "AmazonEKSBlockStoragePolicy",
  "AmazonEKSComputePolicy",
  "AmazonEKSLoadBalancingPolicy",
  "AmazonEKSNetworkingPolicy",
];

const managedPolicyPrefix = "arn:aws:iam::aws:policy/";
const managedPolicies = new Set([
  ...Object.values(ManagedPolicy),
  ...newerManagedPolicies.map((name) => managedPolicyPrefix + name),
]);

interface Match {
  Rule: { Id: string };
  Message: string;
  Location: { Path: (string | number)[] | null };
}

function listStrings(value: unknown): string[] {
  if (typeof value === "string") return [value];
  return typeof value === "object" && value !== null ? Object.values(value).flatMap(listStrings) : [];
}

/** Returns one line for each problem. Throws for a policy in a type of resource that has no container. */
export async function lintPolicies(resources: RegisteredResource[]): Promise<string[]> {
  const strings = resources.flatMap(({ type, name, inputs }) =>
    listStrings(inputs).map((text) => ({ type, name, text })),
  );
  const policies = strings.filter(({ text }) => text.includes('"Statement"'));
  const Resources = Object.fromEntries(
    policies.map(({ type, text }, index) => {
      const contain = containers[type];
      assert.ok(contain, `${type} has a policy that is not linted: add it to containers`);
      return [`Policy${index}`, contain(JSON.parse(text), index)];
    }),
  );
  const matches = (await runCfnLint({ Resources })) as Match[];
  return [
    ...matches.map(({ Rule, Message, Location }) => {
      const policy = policies[Number(String(Location.Path?.[1]).replace("Policy", ""))];
      // A message may list every action of a service.
      return `${policy?.name ?? "template"}: ${Rule.Id} ${Message.slice(0, 300)}`;
    }),
    ...strings
      .filter(({ text }) => text.startsWith(managedPolicyPrefix) && !managedPolicies.has(text))
      .map(({ name, text }) => `${name}: ${text} is not a known managed policy`),
  ];
}
