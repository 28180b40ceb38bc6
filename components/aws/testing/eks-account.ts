/** A mock AWS account for EksCluster and the regions with `platform: eks`. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { readClusterArgs } from "@quorumkit/schema";
import type { StackArgs } from "../../plan/stack-file/stack-file.ts";
import type { ProgramContext } from "../global/account.ts";
import { getPlatformSettings, type Handoff } from "../platform/handoff.ts";
import { lookUpAccount } from "./account-limits.ts";
import type { Lookup } from "./pulumi-mocks.ts";

export const account: ProgramContext = {
  config: { "aws:region": "us-west-2" },
  env: { AWS_ACCESS_KEY_ID: "none", PATH: join(import.meta.dirname, "../../../test/support/stand-ins/aws") },
  home: "/nonexistent",
};

export const regionsSecret = "0123456789abcdef".repeat(3);

/** Responds to the lookups of the EKS components. `secrets` are those in Secrets Manager, by `region/name`. */
export function eksLookup(secrets: Readonly<Record<string, string>> = {}): Lookup {
  return (token, args) => {
    const { region = "", ...text } = args as Record<string, string | undefined>;
    switch (token.split(":").at(-1)) {
      case "getAvailabilityZones": {
        // In this account, us-east-1e is the zone without EKS.
        const excluded = (args["excludeZoneIds"] as string[]).includes("use1-az3") ? "us-east-1e" : "";
        return { names: ["a", "b", "c", "e"].map((letter) => region + letter).filter((zone) => zone !== excluded) };
      }
      case "getAddonVersion":
        return { version: `v${text["kubernetesVersion"] ?? ""}.0-eksbuild.1` };
      case "getParameter":
        return { insecureValue: `${/1\.\d+/.exec(text["name"] ?? "")?.[0] ?? ""}.0-20260101` };
      case "getAuthorizationToken":
        return { userName: "AWS", password: "the-ecr-token" };
      case "getZone":
        return { zoneId: "Z1", name: text["name"] ?? "kit.home.arpa" };
      case "getSecretVersion":
        return {
          secretString: secrets[`${region}/${text["secretId"] ?? ""}`] ?? assert.fail("couldn't find resource"),
        };
      default:
        return lookUpAccount(token, args) ?? assert.fail(`unexpected lookup: ${token}`);
    }
  };
}

/** Returns a spec whose regions `west` (the primary), `east` and `eu` have `platform: eks`. `changes` has one entry per region. */
export function createEksArgs(regions: object = {}, changes: readonly object[] = [], more: object = {}): StackArgs {
  const list = Object.entries({ west: "us-west-2", east: "us-east-1", eu: "eu-west-1" }).map(
    ([name, region], index) => ({
      name,
      role: index === 0 ? "primary" : "secondary",
      platform: "eks",
      exposure: "public",
      machines: { region },
      zones: ["a", "b", "c"].map((letter) => region + letter),
      networks: [`10.${index + 1}.0.0/16`],
      endpoint: `https://${name}.kit.home.arpa`,
      domain: `${name}.internal.kit.home.arpa`,
      // Without it, the stack would ask AWS for this host's address.
      eks: { apiNetworks: ["203.0.113.0/24"] },
      ...changes[index],
    }),
  );
  return {
    name: "orders",
    system: "coordinator",
    preset: "production",
    members: 3,
    backup: { storage: { type: "s3" } },
    target: { kind: "kubernetes" },
    regions: { mode: "standby", dns: { host: "orders.kit.home.arpa", zoneId: "Z1" }, list, ...regions },
    ...more,
  } as StackArgs;
}

/** Returns a lookup in an account in which the global stack of these args has been deployed. */
export function afterGlobalStack(args: StackArgs): Lookup {
  const { value: spec, errors } = readClusterArgs(args);
  assert.ok(spec, JSON.stringify(errors));
  const secrets = spec.regions.list.map((region) => {
    const settings = getPlatformSettings(spec, region);
    const subnets = settings.zones.map((zone) => ({
      publicSubnetId: `subnet-public-${zone}`,
      privateSubnetId: `subnet-private-${zone}`,
      routeTableId: `rtb-${zone}`,
    }));
    const handoff: Handoff = {
      settings,
      regionsSecret,
      vpc: { id: `vpc-${region.name}`, subnets },
      hostedZone: { id: "Z1", name: "kit.home.arpa" },
      ...(settings.bucket === "" ? {} : { backupRoleArn: `arn:aws:iam::111122223333:role/${region.name}-writer` }),
    };
    return [`${settings.region}/quorumkit/${settings.name}`, JSON.stringify(handoff)] as const;
  });
  return eksLookup(Object.fromEntries(secrets));
}
