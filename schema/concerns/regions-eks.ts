/** Options for the EKS cluster that a region's stack creates. */
import * as z from "zod";
import { isMap, layer, mapAt } from "../kit/maps.ts";
import { option, section } from "../kit/option.ts";
import { matching } from "../kit/matching.ts";
import { coversNetwork } from "../kit/covers.ts";
import { locksOut, weakens } from "../kit/impact.ts";
import { disabled, extended, reduced } from "../kit/triggers.ts";

export const regionEks = section(
  { title: "EKS", description: "The EKS cluster of a region with `platform: eks`." },
  {
    version: option(
      matching(/^1\.(?:3[1-9]|[4-9]\d)$/, 'a minor version from 1.31 on, for example "1.35"').optional(),
      {
        description: "Kubernetes version. If unset, the cluster keeps the version that EKS chose at its creation.",
        apply: "rolling",
        impact: "none",
        example: "1.35",
      },
    ),
    apiNetworks: option(z.array(z.cidrv4()).max(40).optional(), {
      description:
        "Networks that may reach the Kubernetes API from the internet. If unset, only the public address of the host that runs Pulumi may. If empty, the API is reachable only from the VPC.",
      apply: "hot",
      impact: [
        locksOut(reduced(coversNetwork), "Kubernetes clients in those networks"),
        weakens(extended(coversNetwork), "network isolation"),
      ],
      example: ["203.0.113.0/24"],
    }),
    adminRoles: option(
      z
        .array(matching(/^arn:aws:iam::\d{12}:role\/.+$/, "the ARN of an IAM role, not of an assumed-role session"))
        .max(32)
        .default([]),
      {
        description:
          "IAM roles that administer the cluster, in addition to the principal that created it. Do not list that one.",
        apply: "hot",
        impact: locksOut(reduced(), "those roles from Kubernetes"),
        example: ["arn:aws:iam::111122223333:role/oncall"],
      },
    ),
    deletionProtection: option(z.boolean().default(true), {
      description: "Prevents the deletion of the EKS cluster and, in the global stack, of the region's VPC and secret.",
      apply: "hot",
      impact: weakens(disabled, "the protection against deletion"),
    }),
  },
);

/**
 * Adds the defaults of the regions with `platform: eks` to unvalidated args. Bucket names must be globally unique, so they
 * are derived from the DNS name.
 */
export function withPlatformDefaults(args: unknown): unknown {
  const { list, dns } = mapAt(args, "regions");
  if (!isMap(args) || !Array.isArray(list)) return args;
  const { host } = mapAt(dns);
  const storage = mapAt(args, "backup", "storage");
  const needsBuckets = storage["type"] === "s3" && storage["bucket"] === undefined && storage["endpoint"] === undefined;
  const withDefaults = (region: unknown) => {
    if (!isMap(region) || region["platform"] !== "eks") return region;
    const { name, role } = region;
    const named = needsBuckets && role !== "witness" && typeof host === "string" && typeof name === "string";
    const backups = named ? { backups: { bucket: `${host.replaceAll(".", "-")}-${name}` } } : {};
    return layer({ provider: "aws", ...backups }, region);
  };
  return layer(args, { regions: { list: list.map(withDefaults) } });
}
