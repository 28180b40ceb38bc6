/** The DNS records of a region with `platform: eks`, and the wait until they work. */
import { Record as DnsRecord } from "@pulumi/aws/route53/record.js";
import * as pulumi from "@pulumi/pulumi";
import type { ClusterSpec, Region } from "@quorumkit/schema";
import { nlbAnnotations } from "../../plan/regions/clouds.ts";
import { endpointHost } from "../../plan/regions/hosts.ts";
import { EndpointReady } from "../../resources/host/cloud.ts";
import type { KubernetesAddress } from "../../resources/host/kubernetes.ts";
import { findNetworkFilter } from "../../targets/kubernetes/addons/client-filters.ts";
import type { Children } from "../../targets/kubernetes/children.ts";
import type { KubernetesCluster } from "../../targets/kubernetes/kubernetes-cluster.ts";
import { getLocalVoters } from "../../targets/kubernetes/nodes/voters.ts";
import { type KubernetesPlan, witnessPrefix } from "../../targets/kubernetes/plan.ts";
import { createChild, withoutOverrides } from "../children.ts";

/** A DNS name, and the load balancer that it points to. */
export interface ServiceHost {
  host: string;
  option: "endpoint" | "domain";
  /** The key of its Service. */
  key: string;
  getAddress: (resources: Children) => KubernetesAddress | undefined;
}

export function listHosts(plan: KubernetesPlan, region: Region): ServiceHost[] {
  const listVoters = (part: KubernetesPlan, prefix: string, select: (all: Children) => Children | undefined) =>
    getLocalVoters(part).map(({ host }, index): ServiceHost => ({
      host,
      option: "domain",
      key: `${prefix}voter-${index + 1}`,
      getAddress: (resources) => select(resources)?.voterAddresses[index],
    }));
  const host = region.role === "witness" ? undefined : endpointHost(region);
  const endpoint: ServiceHost[] =
    host === undefined ? [] : [{ host, option: "endpoint", key: "public", getAddress: ({ address }) => address }];
  return [
    ...endpoint,
    ...listVoters(plan, "", (resources) => resources),
    ...(plan.witness === undefined ? [] : listVoters(plan.witness, witnessPrefix, ({ witness }) => witness)),
  ];
}

/**
 * The record does not wait for the members, which need it to become ready. The name of an internal load balancer resolves
 * everywhere, to private addresses, so a record in the public zone serves all peered VPCs.
 */
export function createRecord(
  name: string,
  cluster: KubernetesCluster,
  zoneId: string,
  { host, key, getAddress }: ServiceHost,
): DnsRecord {
  const target = pulumi.output(getAddress(cluster.resources)?.host ?? "").apply((address) => {
    if (address !== "") return address;
    throw new pulumi.RunError(
      `EKS created no load balancer for ${host}. Fix: find the cause with kubectl describe services --all-namespaces, and run pulumi up again`,
    );
  });
  const record = { zoneId, name: host, type: "CNAME", ttl: 60, records: [target] };
  return createChild(withoutOverrides(cluster, name), DnsRecord, ["dns-record", key], record);
}

/** Skips an endpoint that may not admit this host. ServiceAddress has then said how long it takes. */
export function waitForEndpoint(
  name: string,
  cluster: KubernetesCluster,
  spec: ClusterSpec,
  { endpoint, exposure, role }: Region,
  records: pulumi.Resource[],
): void {
  const { address, ready } = cluster.resources;
  const isFiltered =
    findNetworkFilter(spec) !== undefined || nlbAnnotations.securityGroups in spec.target.kubernetes.annotations;
  const isOpen = exposure === "public" && spec.loadBalancer.enabled && !isFiltered;
  if (address === undefined || endpoint === undefined || !isOpen) return;
  const shared = new URL(endpoint);
  shared.hostname = spec.regions.dns?.host ?? shared.hostname;
  // The shared name needs a region that serves.
  const urls = role === "primary" && spec.regions.mode === "standby" ? [endpoint, shared.origin] : [endpoint];
  new EndpointReady(
    `${name}-endpoint-ready`,
    { loadBalancer: address.host, urls },
    { parent: cluster, dependsOn: [ready, ...records] },
  );
}
