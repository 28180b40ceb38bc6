/**
 * The secret in AWS Secrets Manager through which the global stack passes its results to a region's stack. It is stored in the
 * region's own AWS region, so an update depends neither on another stack's state nor on another region.
 */
import { isDeepStrictEqual } from "node:util";
import { getSecretVersion } from "@pulumi/aws/secretsmanager/getSecretVersion.js";
import * as pulumi from "@pulumi/pulumi";
import type { ClusterSpec, Region } from "@quorumkit/schema";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import * as z from "zod";
import { getNamespace } from "../../plan/kubernetes-names.ts";
import { accountName } from "../../targets/kubernetes/nodes/objects.ts";

const handoffSchema = z.object({
  /** The settings that the global stack used. */
  settings: z.record(z.string(), z.unknown()),
  regionsSecret: z.string(),
  vpc: z.object({
    id: z.string(),
    subnets: z.array(z.object({ publicSubnetId: z.string(), privateSubnetId: z.string(), routeTableId: z.string() })),
  }),
  hostedZone: z.object({ id: z.string(), name: z.string() }),
  /** Omitted if the region has no bucket. */
  backupRoleArn: z.string().optional(),
});

export type Handoff = z.output<typeof handoffSchema>;

/** The settings on which the global stack and a region's stack must agree. */
export type PlatformSettings = ReturnType<typeof getPlatformSettings>;

export function getPlatformSettings(spec: ClusterSpec, { name, machines, zones, networks, backups }: Region) {
  return {
    name: `${spec.name}-${name}`,
    region: machines.region ?? name,
    zones,
    network: networks[0] ?? "",
    bucket: backups.bucket ?? "",
    namespace: getNamespace(spec),
    serviceAccount: accountName({ spec }),
  };
}

export function getHandoffName({ name }: PlatformSettings): string {
  return `quorumkit/${name}`;
}

/** @throws pulumi.RunError if the global stack has not been deployed with these settings */
export async function readHandoff(settings: PlatformSettings, opts: pulumi.InvokeOptions): Promise<Handoff> {
  const { region } = settings;
  const secretId = getHandoffName(settings);
  const fix = "Fix: run pulumi up for the global stack first, with the same spec and AWS account";
  const { secretString } = await getSecretVersion({ region, secretId }, opts).catch((error: unknown) => {
    throw new pulumi.RunError(
      `cannot read the secret ${secretId} in ${region}, which the global stack creates. ${fix}. The cause: ${(error as Error).message}`,
    );
  });
  // A parser's message would quote the secret.
  const { data: handoff } = handoffSchema.safeParse(parseJson(secretString));
  if (handoff === undefined)
    throw new pulumi.RunError(`the secret ${secretId} in ${region} has an unknown format. ${fix}`);
  const changes = Object.entries(settings)
    .filter(([key, value]) => !isDeepStrictEqual(value, handoff.settings[key]))
    .map(
      ([key, value]) => `${key} is ${JSON.stringify(handoff.settings[key])} there and ${JSON.stringify(value)} here`,
    );
  if (changes.length === 0) return handoff;
  throw new pulumi.RunError(`the global stack was deployed with different settings: ${changes.join("; ")}. ${fix}`);
}
