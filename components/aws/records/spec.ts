/** The args of {@link RegionRecords}. */
import { isIP } from "node:net";
import type * as pulumi from "@pulumi/pulumi";
import { type ClusterSpec, clusterSpecSchema, type Problem } from "@quorumkit/schema";
import * as z from "zod";
import type { Override } from "../../plan/args/overrides.ts";
import { type ArgsModel, awsRegion, createProblem } from "../args.ts";
import { formatCoordinates, type RegionLocation } from "./geoproximity.ts";

export const childNames = ["zone", "soa", "caa", "check", "record", "alias"] as const;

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

/** The options of `regions.dns` that select the hosted zone. Set `zone` or `zoneId`. */
export interface ZoneOptions {
  /** The host name that clients use. */
  host: string;
  /** The name of a public hosted zone that is a parent domain of `host`. */
  zone?: string | undefined;
  /** Creates `zone` instead of looking it up. Use it only for a domain without DNS records. Default: false. */
  createZone?: boolean | undefined;
  /** The ID of a public hosted zone. If it is set, the zone is not looked up by name. */
  zoneId?: pulumi.Input<string> | undefined;
}

/** The DNS names that all regions share. Except for `mode`, `regions` and `geoproximity`, these are the options of `regions.dns`. */
export interface RegionRecordsArgs extends ZoneOptions {
  /** Selects what the health checks test: that a region is the primary (standby) or can serve reads (stretched). */
  mode: NonNullable<ClusterSpec["regions"]["mode"]>;
  /** The regions that clients can be routed to. */
  regions: RecordedRegion[];
  /** A second host name, which resolves to the nearest region whose data is current, even if that is a standby. */
  readHost?: string | undefined;
  /** Routes `readHost` by location and capacity instead of by latency, and only to these regions. Keyed by region name. */
  geoproximity?: Record<string, RegionLocation> | undefined;
  /** With `acm`, a zone that `createZone` creates gets a CAA record that allows only Amazon's CA. */
  certificate?: NonNullable<ClusterSpec["regions"]["dns"]>["certificate"];
  /** The TTL of the records, at most `60s`. Default: `30s`. */
  ttl?: string;
  /** The interval between health checks. Default: `10s`. */
  checkInterval?: "10s" | "30s";
  /** The number of consecutive health checks that must fail or pass to change a region's status. Default: 3. */
  failureThreshold?: number;
  /** Overrides for the arguments of child resources. An override of `check` or `record` applies to every region and both names. */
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
    geoproximity: z
      .record(listed.name, listed.location.unwrap().extend({ capacity: z.number().positive().optional() }))
      .optional(),
  });

export const model: ArgsModel<z.output<typeof schema>> = {
  schema,
  late: { zoneId: "Z0" },
  crossValidate: (args) => [
    ...validateRecords(args, "", (index, key) => `regions[${index}].${key}`),
    ...validateGeoproximity(args, "geoproximity", (name) => `geoproximity.${name}`),
  ],
};

export const getParentDomain = (host: string): string => host.slice(host.indexOf(".") + 1);

/**
 * Matches top-level domains, and the usual registries below a country code, such as co.uk. It approximates the Public Suffix
 * List, so `zone_id` is exempt from it.
 */
const publicSuffix = /^(?:[^.]+|(?:ac|co|com|edu|go|gob|gov|ltd|me|mil|ne|net|nom|or|org|plc|sch)\.[a-z]{2})$/;

function validateZone({ host, zone, createZone, zoneId }: ZoneOptions, section: string): Problem[] {
  const problem = (option: string, message: string, want: string) => [createProblem(section + option, message, want)];
  const name = zone ?? (zoneId === undefined ? getParentDomain(host) : undefined);
  if (zone !== undefined && publicSuffix.test(zone))
    return problem("zone", `${zone} is a public suffix`, "a domain that you own, or zone_id");
  if (host === zone || host.split(".").length < 3 || (name !== undefined && publicSuffix.test(name)))
    return problem(
      "host",
      `${host} is a zone apex, which cannot have a CNAME record`,
      `a subdomain such as api.${host}`,
    );
  if (zone !== undefined && !host.endsWith(`.${zone}`))
    return problem("zone", `${host} is not in the zone ${zone}`, `a parent domain such as ${getParentDomain(host)}`);
  if (createZone === true && zoneId !== undefined)
    return problem("create_zone", "zone_id names a zone that already exists", "either create_zone or zone_id");
  if (createZone === true && zone === undefined)
    return problem("zone", "create_zone requires the name of the zone", "a domain without DNS records");
  return [];
}

type NameArgs = ZoneOptions & Pick<RegionRecordsArgs, "regions" | "readHost" | "geoproximity">;

/** The routing policies of `readHost`. The records of each are named `<policy>.<readHost>`. */
const readPolicies = ["latency", "geoproximity"] as const;
const maxNameLength = 253;
const maxGeoproximityRecords = 30;

function validateReadHost({ host, readHost, zone, regions }: NameArgs, section: string): Problem[] {
  if (readHost === undefined) return [];
  const problem = (message: string, want: string) => [createProblem(`${section}read_host`, message, want)];
  // The AWS provider would append the zone's name to a name outside the zone.
  const parent = zone ?? getParentDomain(host);
  if (!readHost.endsWith(`.${parent}`))
    return problem(
      `${readHost} is not below ${parent}`,
      `a name such as read.${host}, or a zone that contains both names`,
    );
  const names = [readHost, ...readPolicies.map((policy) => `${policy}.${readHost}`)];
  const taken = [host, ...regions.map(({ endpoint }) => new URL(endpoint).hostname)].find((name) =>
    names.includes(name),
  );
  if (taken !== undefined)
    return problem(`its records would conflict with those of ${taken}`, `an unused name such as read.${host}`);
  if (names.some((name) => name.length > maxNameLength))
    return problem(`geoproximity.${readHost} is longer than ${maxNameLength} characters`, "a shorter name");
  return [];
}

/** `path` is the option that selects geoproximity routing, and `getPath` locates a region's coordinates. */
export function validateGeoproximity(
  { readHost, regions, geoproximity }: NameArgs,
  path: string,
  getPath: (name: string) => string,
): Problem[] {
  if (geoproximity === undefined) return [];
  if (readHost === undefined)
    return [createProblem(path, "geoproximity routing applies only to readHost", "a readHost")];
  const points = Object.entries(geoproximity).map(([name, location]) => ({
    name,
    point: Object.values(formatCoordinates(location)).join(", "),
  }));
  if (points.length === 0 || points.length > maxGeoproximityRecords) {
    const message = `${readHost} would have ${points.length} geoproximity records`;
    return [createProblem(path, message, `between 1 and ${maxGeoproximityRecords} regions`)];
  }
  return points.flatMap(({ name, point }, index) => {
    if (!regions.some((region) => region.name === name))
      return createProblem(getPath(name), `no region is named ${name}`, "a name from regions");
    const twin = points.slice(0, index).find((other) => other.point === point);
    if (twin === undefined) return [];
    return createProblem(getPath(name), `${twin.name} and ${name} are both at ${point}`, "different coordinates");
  });
}

/**
 * Finds input that Route 53 would reject, or accept and route incorrectly. `section` is the prefix of the zone options' paths,
 * and `getPath` locates each region's values.
 */
export function validateRecords(
  args: NameArgs,
  section: string,
  getPath: (index: number, key: keyof RecordedRegion) => string,
): Problem[] {
  const { host, regions } = args;
  const problems = [...validateZone(args, section), ...validateReadHost(args, section)];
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
