/** The kubeconfig of an EKS cluster. */
import type { Cluster } from "@pulumi/aws/eks/cluster.js";
import * as pulumi from "@pulumi/pulumi";
import type { EksClusterArgs } from "./spec.ts";

type Credentials = NonNullable<EksClusterArgs["credentials"]>;

/** The `aws` CLI must request tokens for the identity that the AWS provider uses, because only that one has access. */
export function createKubeconfig(
  { endpoint, certificateAuthority }: Cluster,
  { name, region, credentials: { profile, roleArn } = readProviderCredentials() }: EksClusterArgs,
): pulumi.Output<string> {
  const exec = {
    apiVersion: "client.authentication.k8s.io/v1beta1",
    command: "aws",
    args: [
      "eks",
      "get-token",
      "--region",
      region,
      "--cluster-name",
      name,
      "--output",
      "json",
      ...(profile === undefined ? [] : ["--profile", profile]),
      ...(roleArn === undefined ? [] : ["--role-arn", roleArn]),
    ],
  };
  return pulumi.jsonStringify({
    apiVersion: "v1",
    kind: "Config",
    clusters: [{ name, cluster: { server: endpoint, "certificate-authority-data": certificateAuthority.data } }],
    users: [{ name, user: { exec } }],
    contexts: [{ name, context: { cluster: name, user: name } }],
    "current-context": name,
  });
}

/** Reads the settings of the stack's default AWS provider. */
function readProviderCredentials(): Credentials {
  const { "aws:profile": profile, "aws:assumeRoles": roles = "[]" } = pulumi.runtime.allConfig();
  const chain = JSON.parse(roles) as { roleArn?: string; externalId?: string }[];
  if (chain.length > 1 || chain.some(({ externalId }) => externalId !== undefined)) {
    void pulumi.log.warn(
      "aws:assumeRoles: aws eks get-token supports neither a chain of roles nor an external ID, so Kubernetes may reject its tokens. " +
        "Fix: define the roles in a profile in ~/.aws/config, and set aws:profile instead",
    );
  }
  return { profile, roleArn: chain.at(-1)?.roleArn };
}
