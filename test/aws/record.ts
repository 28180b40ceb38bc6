/** Records the AWS resources and lookups of a program under Pulumi's mocks. */
import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import * as pulumi from "@pulumi/pulumi";
import { getCertificateOutputs, lookUpAccount } from "@quorumkit/components/internal/aws/testing/account-limits.ts";
import { eksLookup, regionsSecret } from "@quorumkit/components/internal/aws/testing/eks-account.ts";
import { mockOutputs, recordResources, type RegisteredResource } from "../engine/mocks.ts";
import { findTerraformType, type ProviderSchema, toCamelCase } from "./provider-schema.ts";

export const account = "123456789012";

/** The outputs that must have a certain format, or that are not strings. */
const specialOutputs: Record<string, Record<string, unknown>> = {
  "aws:ec2/eip:Eip": { publicIp: "198.51.100.1" },
  "aws:ecr/repository:Repository": { repositoryUrl: "ecr.example/orders/node" },
  "aws:ec2/launchTemplate:LaunchTemplate": { id: "lt-0123456789abcdef0", latestVersion: 1 },
  "aws:eks/cluster:Cluster": {
    version: "1.35",
    endpoint: "https://eks.example",
    certificateAuthority: { data: "Y2E=" },
  },
  "aws:route53/zone:Zone": { nameServers: ["ns.example.net"] },
  "quorumkit:security:RandomToken": { token: regionsSecret },
};

/**
 * Returns a value for each string that the provider computes. The provider validates only known values, so these are more
 * useful than references: it rejects a name in place of an ARN, for example.
 */
function getOutputs(schema: ProviderSchema, token: string, inputs: object, name: string): Record<string, unknown> {
  const { attributes = {} } = findTerraformType(schema, token).block;
  const service = /^aws:(\w+)/.exec(token)?.[1] ?? "";
  const arn =
    service === "iam" ? `arn:aws:iam::${account}:role/${name}` : `arn:aws:${service}:us-west-2:${account}:${name}`;
  const computed = Object.entries(attributes)
    .filter(([, { type, computed }]) => computed === true && type === "string")
    .map(([key]): [string, string] => [toCamelCase(key), key.endsWith("arn") ? arn : `${name}-${key}`.slice(-60)]);
  const special = token.endsWith(":Certificate") ? getCertificateOutputs({ ...inputs }) : specialOutputs[token];
  return { ...Object.fromEntries(computed), ...special, ...inputs };
}

function revealSecrets(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (pulumi.runtime.isRpcSecret(value)) return revealSecrets(pulumi.runtime.unwrapRpcSecret(value));
  if (Array.isArray(value)) return value.map(revealSecrets);
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, revealSecrets(item)]));
}

/** Returns the values of the secrets in Secrets Manager, by `region/name`. */
function listSecrets(resources: RegisteredResource[]): Record<string, string> {
  const versions = resources.filter(({ type }) => type.endsWith(":SecretVersion"));
  return Object.fromEntries(
    versions.map(({ name, inputs: { region, secretString } }) => {
      const secret = resources.find((one) => `${one.name}-version` === name);
      return [`${String(region)}/${String(secret?.inputs["name"])}`, String(secretString)];
    }),
  );
}

/** An Output that fails drops the resources that depend on it, and shows only as an unhandled rejection. */
async function runToCompletion(program: () => unknown): Promise<void> {
  const errors: unknown[] = [];
  const collect = (error: unknown) => errors.push(error);
  process.on("unhandledRejection", collect);
  try {
    await program();
    await pulumi.runtime.disconnect();
    await setImmediate();
  } finally {
    process.off("unhandledRejection", collect);
  }
  assert.ifError(errors[0]);
}

/**
 * Runs the programs in order in one mock account, so a region's stack reads the secrets that its global stack wrote. A lookup is
 * recorded like a resource, with its token as the type. Each name gets the prefix of its scenario.
 */
export async function recordAws(
  schema: ProviderSchema,
  scenarios: Record<string, () => unknown>,
): Promise<RegisteredResource[]> {
  const recorded: RegisteredResource[] = [];
  for (const [scenario, program] of Object.entries(scenarios)) {
    const lookUp = eksLookup(listSecrets(recorded));
    const lookups: RegisteredResource[] = [];
    const resources = await recordResources(
      false,
      (type, inputs, name) =>
        type.startsWith("aws:")
          ? getOutputs(schema, type, inputs as object, name)
          : (specialOutputs[type] ?? mockOutputs(type, inputs, name)),
      (type, inputs) => {
        lookups.push({ type, name: "lookup", inputs });
        return lookUpAccount(type, inputs, { clusters: { "orders-us-east": "1.35" } }) ?? lookUp(type, inputs);
      },
    );
    await runToCompletion(program);
    for (const { type, name, inputs } of [...resources, ...lookups].filter((one) => one.type.startsWith("aws:")))
      recorded.push({ type, name: `${scenario}/${name}`, inputs: revealSecrets(inputs) as typeof inputs });
  }
  return recorded;
}
