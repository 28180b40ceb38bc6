/** Checks that the AWS provider has what it needs to start. Reads only settings and files, and sends no request. */
import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import * as pulumi from "@pulumi/pulumi";
import type { Problem } from "@quorumkit/schema";
import { createProblem } from "../args.ts";

export interface ProgramContext {
  config: Readonly<Record<string, string>>;
  env: Readonly<Record<string, string | undefined>>;
  home: string;
}

/** Options of `joinRegions` and `createEksRegion`. `config`, `env` and `home` default to those of the program. */
export interface StackOptions extends Partial<ProgramContext> {
  /** Explicit providers, for stacks with `pulumi:disable-default-providers`. Default: the stack's default providers. */
  providers?: Providers;
}

export type Providers = Partial<Record<"aws" | "quorumkit", pulumi.ProviderResource>>;

export function completeOptions(options: StackOptions): Required<StackOptions> {
  return { config: pulumi.runtime.allConfig(), env: process.env, home: homedir(), providers: {}, ...options };
}

/** Returns the options of a lookup, or of a resource without a parent. */
export function withProvider(provider: pulumi.ProviderResource | undefined): { provider?: pulumi.ProviderResource } {
  return provider === undefined ? {} : { provider };
}

const credentialVariables = [
  "AWS_ACCESS_KEY_ID",
  "AWS_WEB_IDENTITY_TOKEN_FILE",
  "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
  "AWS_CONTAINER_CREDENTIALS_FULL_URI",
];

const credentialSettings = ["accessKey", "assumeRoleWithWebIdentity", "sharedCredentialsFiles", "sharedConfigFiles"];

function hasCredentials({ config, env, home }: ProgramContext): boolean {
  // The files that can contain a profile.
  const files = [
    env["AWS_SHARED_CREDENTIALS_FILE"] ?? join(home, ".aws", "credentials"),
    env["AWS_CONFIG_FILE"] ?? join(home, ".aws", "config"),
  ];
  return (
    credentialVariables.some((name) => (env[name] ?? "") !== "") ||
    credentialSettings.some((name) => `aws:${name}` in config) ||
    config["aws:skipMetadataApiCheck"] === "false" ||
    files.some((file) => existsSync(file))
  );
}

export function checkAwsAccount(context: ProgramContext & StackOptions): Problem[] {
  if (context.providers?.aws !== undefined) return [];
  const region = createProblem(
    "aws:region",
    "the AWS provider needs a region that is the same wherever Pulumi runs, although no bucket or DNS record depends on it",
    "a region in the stack file: pulumi config set aws:region us-west-2",
  );
  const credentials = createProblem(
    "aws:profile",
    "no AWS credentials were found in the environment or in ~/.aws",
    "a profile (aws configure sso, then pulumi config set aws:profile NAME), or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or aws:skipMetadataApiCheck set to false to use an EC2 instance role",
  );
  return [...("aws:region" in context.config ? [] : [region]), ...(hasCredentials(context) ? [] : [credentials])];
}
