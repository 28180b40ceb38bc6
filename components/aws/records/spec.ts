/** The args of {@link RegionRecords}. */
import { isIP } from "node:net";
import type * as pulumi from "@pulumi/pulumi";
import { type ClusterSpec, clusterSpecSchema, type Problem } from "@quorumkit/schema";
import { z } from "zod";
import type { Override } from "../../plan/args/overrides.ts";
import { type ArgsModel, awsRegion, createProblem } from "../args.ts";

export const childNames = ["zone", "check", "record"] as const;

export type ChildName = (typeof childNames)[number];

/** A region that clients can be routed to. */
export interface RecordedRegion {
  /** The region's name in `regions.list`. */
  name: string;
  /** The URL of the region's load balancer, with a public host name of its own. */
  endpoint: string;
  /** The AWS region that it is in or nearest to. */
  region: string;
}

/** A single DNS name for all regions. Except for `mode` and `regions`, these are the options of `regions.dns`. */
export interface RegionRecordsArgs {
  /** The host name that clients use. */
  host: string;
  /** The ID of a public hosted zone. Default: a new zone for the parent domain of `host`. */
  zoneId?: pulumi.Input<string> | undefined;
  /** Selects what the health checks test: that a region is the primary (standby) or can serve reads (stretched). */
  mode: NonNullable<ClusterSpec["regions"]["mode"]>;
  /** The regions that clients can be routed to. */
  regions: RecordedRegion[];
  /** The TTL of the records, at most `60s`. Default: `30s`. */
  ttl?: string;
  /** The interval between health checks. Default: `10s`. */
  checkInterval?: "10s" | "30s";
  /** The number of consecutive health checks that must fail or pass to change a region's status. Default: 3. */
  failureThreshold?: number;
  /** Overrides for the arguments of child resources. An override of `check` or `record` applies to every region. */
  overrides?: Partial<Record<ChildName, Override>>;
}

const { dns, mode, list } = clusterSpecSchema.shape.regions.unwrap().shape;
const listed = list.unwrap().element.shape;

/** The timing options of `regions.dns`, with their defaults. */
export const timingSchema = z
  .object(dns.unwrap().shape)
  .pick({ ttl: true, checkInterval: true, failureThreshold: true });

const schema = dns
  .unwrap()
  .omit({ nearest: true })
  .extend({
    mode: mode.unwrap(),
    regions: z
      .array(z.strictObject({ name: listed.name, endpoint: listed.endpoint.unwrap(), region: awsRegion }))
      .min(1),
  });

export const model: ArgsModel<z.output<typeof schema>> = {
  schema,
  late: { zoneId: "Z0" },
  crossValidate: (args) => validateRecords(args, "host", (index, key) => `regions[${index}].${key}`),
};

/**
 * Finds input that Route 53 would reject, or accept and route incorrectly. The paths locate the host and each region's
 * values.
 */
export function validateRecords(
  { host, regions }: Pick<RegionRecordsArgs, "host" | "regions">,
  hostPath: string,
  getPath: (index: number, key: keyof RecordedRegion) => string,
): Problem[] {
  const problems: Problem[] = [];
  if (host.split(".").length < 3) {
    problems.push(
      createProblem(
        hostPath,
        `${host} is a zone apex, which cannot have a CNAME record`,
        `a subdomain such as api.${host}`,
      ),
    );
  }
  const urls = regions.map(({ endpoint }) => new URL(endpoint));
  for (const [index, { name, endpoint, region }] of regions.entries()) {
    const report = (key: keyof RecordedRegion, message: string, want: string) =>
      problems.push(createProblem(getPath(index, key), message, want));
    const { hostname, protocol, port } = new URL(endpoint);
    const before = regions.slice(0, index);
    if (before.some((other) => other.name === name)) report("name", `two regions are named ${name}`, "a unique name");
    if (before.some((other) => other.region === region)) {
      report(
        "region",
        `Route 53 allows only one latency record for ${region}, and ${name} would be the second`,
        "a different region",
      );
    }
    if (hostname === host || urls.slice(0, index).some((other) => other.hostname === hostname)) {
      report(
        "endpoint",
        `a health check of ${hostname} could reach a different region`,
        `a host name that resolves only to ${name}`,
      );
    } else if (isIP(hostname) !== 0 || !hostname.includes(".") || /\.(?:internal|local|localhost)$/.test(hostname)) {
      report("endpoint", `Route 53 records and health checks cannot point to ${hostname}`, "a public host name");
    } else if (protocol !== urls[0]?.protocol || port !== urls[0].port) {
      report("endpoint", "clients use one URL for all regions", "the scheme and port of the first region");
    }
  }
  return problems;
}
