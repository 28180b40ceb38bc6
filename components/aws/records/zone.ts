/** Finds or creates the hosted zone. A zone is created only on request, because a new zone hides all records of its domain. */
import { getZone, type GetZoneArgs, type GetZoneResult } from "@pulumi/aws/route53/getZone.js";
import { Record as DnsRecord } from "@pulumi/aws/route53/record.js";
import { Zone } from "@pulumi/aws/route53/zone.js";
import * as pulumi from "@pulumi/pulumi";
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import type { Parent } from "../../resources/children.ts";
import { createChild } from "../children.ts";
import { tags } from "../tags.ts";
import { type ChildName, getParentDomain, type RegionRecordsArgs, type ZoneOptions } from "./spec.ts";

/** Distinguishes a zone that `createZone` requested from one that an earlier release created implicitly. */
const explicitTag = "quorumkit.io/explicit-zone";

interface HostedZone {
  zoneId: pulumi.Input<string>;
  /** Empty unless the component manages the zone. */
  nameServers: pulumi.Input<string[]>;
}

/**
 * Returns the ID of the public hosted zone that `regions.dns` names, for additional records. It creates nothing, so a zone with
 * `createZone` must already be deployed. Fails the update unless exactly one zone matches.
 */
export function getZoneId(options: ZoneOptions, opts?: pulumi.InvokeOptions): pulumi.Output<string> {
  const { host, zone, zoneId } = options;
  return pulumi.output(zoneId ?? (zone === undefined ? findImplicitZone(host, opts) : findNamedZone(zone, opts)));
}

export function provideZone(parent: Parent<ChildName>, options: RegionRecordsArgs): HostedZone {
  const { host, zone, zoneId, createZone } = options;
  const opts = { parent: parent.component };
  if (createZone === true && zone !== undefined) {
    const created = manageZone(parent, zone, { [explicitTag]: "true" });
    shortenNegativeCaching(parent, created);
    if (options.certificate === "acm") allowAcm(parent, created);
    return created;
  }
  if (zone !== undefined || zoneId !== undefined) return { zoneId: getZoneId(options, opts), nameServers: [] };
  const name = getParentDomain(host);
  const kept = getZoneId(options, opts).apply((id) => {
    const message = `The hosted zone ${name} was created implicitly. To keep it without this warning, set zone to ${name} and create_zone to true.`;
    void pulumi.log.warn(message, parent.component);
    // `import` has no effect on a zone that is in the state, and it prevents the creation of a second one.
    const { zoneId, nameServers } = manageZone(parent, name, {}, { import: id });
    return { zoneId, nameServers };
  });
  return { zoneId: kept.zoneId, nameServers: kept.nameServers };
}

/** Protected, because a new zone gets different name servers from those set at the registrar. */
function manageZone(
  parent: Parent<ChildName>,
  name: string,
  extraTags: Record<string, string>,
  options: pulumi.CustomResourceOptions = {},
): Zone {
  const args = { name, enableAcceleratedRecovery: true, tags: { ...tags, ...extraTags } };
  return createChild(parent, Zone, ["zone"], args, { ...options, protect: true });
}

/**
 * Health checks and other regions ask for a region's names before they exist. Resolvers remember that for the TTL of the SOA
 * record, which is 15 minutes by default. The other values are Route 53's defaults. The record cannot be deleted.
 */
function shortenNegativeCaching(parent: Parent<ChildName>, { zoneId, name, primaryNameServer }: Zone): void {
  const value = pulumi.interpolate`${primaryNameServer}. awsdns-hostmaster.amazon.com. 1 7200 900 1209600 86400`;
  const record = { zoneId, name, type: "SOA", ttl: 60, records: [value], allowOverwrite: true };
  createChild(parent, DnsRecord, ["soa"], record, { retainOnDelete: true });
}

/** A zone without a CAA record inherits that of its parent domain, which may allow only other CAs. */
function allowAcm(parent: Parent<ChildName>, { zoneId, name }: Zone): void {
  createChild(parent, DnsRecord, ["caa"], { zoneId, name, type: "CAA", ttl: 300, records: ['0 issue "amazon.com"'] });
}

async function findNamedZone(name: string, opts?: pulumi.InvokeOptions): Promise<string> {
  const problem =
    `The public hosted zone ${name} could not be looked up. Set zone to a domain that has one in this AWS account, or set zone_id if ` +
    "several zones have that name. For a new zone, set create_zone to true and deploy the global stack first.";
  return (await lookUp({ name }, problem, opts)).zoneId;
}

/** Earlier releases created a zone for the parent domain of `host`. Rejects unless that zone exists. */
export async function findImplicitZone(host: string, opts?: pulumi.InvokeOptions): Promise<string> {
  const name = getParentDomain(host);
  const problem =
    `The records of ${host} need a hosted zone. In regions.dns or the args of RegionRecords, set zone to the name of an existing public ` +
    `zone, such as ${name}, or set zone_id. Add create_zone: true only for a domain without DNS records, or if this stack created the zone.`;
  // The result is empty in a preview in which the provider's configuration is unknown.
  const found: Partial<GetZoneResult> = await lookUp({ name, tags }, problem, opts);
  if (found.zoneId === undefined || found.tags?.[explicitTag] !== undefined) throw new pulumi.RunError(problem);
  return found.zoneId;
}

async function lookUp(filter: GetZoneArgs, problem: string, opts?: pulumi.InvokeOptions): Promise<GetZoneResult> {
  try {
    return await getZone({ ...filter, privateZone: false }, opts);
  } catch (error) {
    throw new pulumi.RunError(`${problem}\nLookup error: ${getErrorMessage(error)}`);
  }
}
