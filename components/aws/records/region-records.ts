/** The Route 53 DNS names that all regions share. */
import { HealthCheck } from "@pulumi/aws/route53/healthCheck.js";
import { Record as DnsRecord, type RecordArgs } from "@pulumi/aws/route53/record.js";
import * as pulumi from "@pulumi/pulumi";
import { parseDuration, regionChecks } from "@quorumkit/schema";
import { hideSecrets } from "../../plan/args/secrets.ts";
import { createInstanceCheck } from "../../resources/host/resource-class.ts";
import type { Parent } from "../../resources/children.ts";
import { requireComponentArgs } from "../args.ts";
import { createChild, afterCreated } from "../children.ts";
import { tags } from "../tags.ts";
import { formatCoordinates, getBias } from "./geoproximity.ts";
import {
  type ChildName,
  childNames,
  model,
  type RecordedRegion,
  type RegionRecordsArgs,
  timingSchema,
} from "./spec.ts";
import { provideZone } from "./zone.ts";

export type { RegionRecordsArgs };

const type = "quorumkit:aws:RegionRecords";

/**
 * A latency record and a health check for each region. They follow a change of primary and never trigger one, so a failover
 * changes nothing in AWS. `readHost` adds a name that also resolves to standbys. Tested with mocks only.
 *
 * ```typescript
 * new RegionRecords("orders", {
 *   host: "orders.example.com",
 *   zone: "example.com",
 *   mode: "standby",
 *   regions: [
 *     { name: "west", region: "us-west-2", endpoint: "https://west.orders.example.com" },
 *     { name: "east", region: "us-east-1", endpoint: "https://east.orders.example.com" },
 *   ],
 * });
 * ```
 *
 * Cost: a health check for each region (two with `readHost` in standby mode), the queries, and the hosted zone if this component creates one.
 */
export class RegionRecords extends pulumi.ComponentResource {
  static override readonly isInstance = createInstanceCheck<RegionRecords>(type);

  /** The URL that clients use for all regions. */
  readonly address: pulumi.Output<string>;
  /** The URL for reads that may be stale, if `readHost` is set. */
  readonly readAddress: pulumi.Output<string> | undefined;
  /** The ID of the hosted zone. */
  readonly zoneId: pulumi.Output<string>;
  /** The name servers to delegate the domain to if this component creates the zone; otherwise empty. */
  readonly nameServers: pulumi.Output<string[]>;

  /** Throws a single `pulumi.InputPropertiesError` that lists every problem in the args. */
  constructor(name: string, args: RegionRecordsArgs, opts?: pulumi.ComponentResourceOptions) {
    const { overrides, given } = requireComponentArgs(`${name} (${type})`, args, model, childNames);
    super(type, name, given, opts);
    const parent = { component: this, name, overrides: hideSecrets(overrides) };
    const { host, readHost, mode, regions } = given;
    const zone = provideZone(parent, given);
    const context = { parent, args: given, timing: timingSchema.parse(given), zoneId: zone.zoneId };

    const path = mode === "standby" ? regionChecks.primary : regionChecks.readable;
    const targets = regions.map((region) => ({ region, check: createCheck(context, region.name, host, region, path) }));
    const records = targets.map((target) =>
      createRecord(context, target.region.name, target, { name: host, ...getLatencyPolicy(target.region) }),
    );

    this.address = afterCreated(records, getAddress(host, regions));
    this.readAddress =
      readHost === undefined
        ? undefined
        : afterCreated([createReadName(context, readHost, targets)], getAddress(readHost, regions));
    this.zoneId = pulumi.output(zone.zoneId);
    this.nameServers = pulumi.output(zone.nameServers);
    const { address, readAddress, zoneId, nameServers } = this;
    this.registerOutputs({ address, ...(readAddress && { readAddress }), zoneId, nameServers });
  }
}

interface Context {
  parent: Parent<ChildName>;
  args: Omit<RegionRecordsArgs, "overrides">;
  timing: ReturnType<typeof timingSchema.parse>;
  zoneId: pulumi.Input<string>;
}

interface Target {
  region: RecordedRegion;
  check: HealthCheck;
}

type Routing = Pick<RecordArgs, "latencyRoutingPolicies" | "geoproximityRoutingPolicy">;

/**
 * Route 53 rejects records with different routing policies under one name, and Pulumi updates one record at a time. So each
 * policy has its own name, and `readHost` is an alias that moves to it once its records exist. Region names have no dots, so
 * the resource names cannot collide with those of `host`.
 */
function createReadName(context: Context, readHost: string, targets: readonly Target[]): DnsRecord {
  const { parent, args, zoneId } = context;
  const policy = args.geoproximity === undefined ? "latency" : "geoproximity";
  const name = `${policy}.${readHost}`;
  const records = targets.flatMap(({ region, check: hostCheck }) => {
    const routing = getReadPolicy(args, region);
    if (routing === undefined) return [];
    // A stretched region has no replication lag.
    const check =
      args.mode === "stretched"
        ? hostCheck
        : createCheck(context, `${region.name}.read`, readHost, region, regionChecks.fresh);
    return createRecord(context, `${region.name}.${policy}`, { region, check }, { name, ...routing });
  });
  const aliases = [{ name, zoneId, evaluateTargetHealth: false }];
  const alias = { zoneId, name: readHost, type: "CNAME", aliases };
  return createChild(parent, DnsRecord, ["alias", "read"], alias, { dependsOn: records });
}

/** Returns undefined if the region receives no reads. */
function getReadPolicy({ geoproximity }: Context["args"], region: RecordedRegion): Routing | undefined {
  if (geoproximity === undefined) return getLatencyPolicy(region);
  const location = new Map(Object.entries(geoproximity)).get(region.name);
  if (location === undefined) return undefined;
  const bias = getBias(location, Object.values(geoproximity));
  return { geoproximityRoutingPolicy: { coordinates: [formatCoordinates(location)], bias } };
}

function getLatencyPolicy({ region }: RecordedRegion): Routing {
  return { latencyRoutingPolicies: [{ region }] };
}

function createCheck(
  { parent, timing }: Context,
  which: string,
  host: string,
  { name, endpoint }: RecordedRegion,
  path: string,
): HealthCheck {
  const { hostname, protocol, port } = new URL(endpoint);
  const secure = protocol === "https:";
  return createChild(parent, HealthCheck, ["check", which], {
    type: secure ? "HTTPS" : "HTTP",
    fqdn: hostname,
    port: port === "" ? (secure ? 443 : 80) : Number(port),
    enableSni: secure,
    resourcePath: pathPrefix(endpoint) + path,
    requestInterval: toSeconds(timing.checkInterval),
    failureThreshold: timing.failureThreshold,
    tags: { ...tags, Name: `${host} in ${name}` },
  });
}

function createRecord(
  { parent, timing, zoneId }: Context,
  which: string,
  { region, check }: Target,
  routing: Routing & { name: string },
): DnsRecord {
  return createChild(parent, DnsRecord, ["record", which], {
    zoneId,
    type: "CNAME",
    ttl: toSeconds(timing.ttl),
    records: [new URL(region.endpoint).hostname],
    setIdentifier: region.name,
    healthCheckId: check.id,
    ...routing,
  });
}

/** The URL of a shared name has the scheme, port and path of the first region's endpoint. */
function getAddress(host: string, [first]: readonly RecordedRegion[]): string {
  const address = new URL(first?.endpoint ?? "");
  address.hostname = host;
  return address.origin + pathPrefix(address.href);
}

function toSeconds(duration: string): number {
  return Math.floor(parseDuration(duration) / 1_000);
}

/** The path of an endpoint without its trailing slash; empty if it has none. */
function pathPrefix(endpoint: string): string {
  return new URL(endpoint).pathname.replace(/\/+$/, "");
}
