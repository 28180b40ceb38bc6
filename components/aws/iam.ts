/** Documents of IAM. */
import * as pulumi from "@pulumi/pulumi";

/** One that allows, unless it says otherwise. */
export interface Statement {
  Effect?: "Deny";
  Principal?: "*" | { Service: string };
  Action: string[];
  Resource?: pulumi.Input<string>[];
  Condition?: Record<string, Record<string, pulumi.Input<string>>>;
}

export function policyOf(statements: readonly Statement[]): pulumi.Output<string> {
  return pulumi.jsonStringify({
    Version: "2012-10-17",
    Statement: statements.map((statement) => ({ Effect: "Allow", ...statement })),
  });
}

/** Lets a service of AWS take a role. */
export function trustOf(service: string): pulumi.Output<string> {
  return policyOf([{ Principal: { Service: `${service}.amazonaws.com` }, Action: ["sts:AssumeRole"] }]);
}

/** Lets pods of one service account take a role, by EKS Pod Identity. */
export function podTrustOf(
  namespace: pulumi.Input<string>,
  serviceAccount: pulumi.Input<string>,
): pulumi.Output<string> {
  return policyOf([
    {
      Principal: { Service: "pods.eks.amazonaws.com" },
      Action: ["sts:AssumeRole", "sts:TagSession"],
      Condition: {
        StringEquals: {
          "aws:RequestTag/kubernetes-namespace": namespace,
          "aws:RequestTag/kubernetes-service-account": serviceAccount,
        },
      },
    },
  ]);
}

/** IAM takes 64 characters, of which Pulumi's own names for a long component would have more. */
export function rolePrefixOf(name: string, purpose: string): string {
  return `${name.replaceAll(/[^\w-]/g, "-").slice(0, 36 - purpose.length)}-${purpose}-`;
}
