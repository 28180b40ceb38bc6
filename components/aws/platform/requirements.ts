/** What a region with `platform: eks` needs from the account and from the host that runs Pulumi. */
import { type ClusterSpec, coresOf, parseSize, type Problem, type Region } from "@quorumkit/schema";
import { findOnPath } from "@quorumkit/schema/internal/kit/find-on-path.ts";
import { getAwsCliInstallCommand } from "../../plan/regions/clouds.ts";
import { getRegionParts } from "../../plan/regions/parts.ts";
import { createProblem, getRegionPath } from "../args.ts";
import type { Quantities } from "../costs.ts";
import { checkEks } from "../eks/preflight.ts";
import { type StackOptions, withProvider } from "../global/account.ts";
import { getPlatformSettings } from "./handoff.ts";

const gibibyte = 2 ** 30;

/** The smallest instance that Auto Mode launches, with its default disks. */
const instance = { vcpus: 2, memory: 4 * gibibyte, disk: 84 * gibibyte };

/** A lower bound from the nodes' requests. Model servers, workload volumes and autoscaling add to it. */
export function estimateRegion(spec: ClusterSpec, region: Region): { vcpus: number; quantities: Quantities } {
  // The global stack may not have generated the secret yet, and the sizes do not depend on it.
  const parts = getRegionParts({ ...spec, regions: { ...spec.regions, secret: "unused" } }, region);
  const sum = (measure: (part: ClusterSpec) => number) => parts.reduce((total, part) => total + measure(part.spec), 0);
  const requested = (measure: (requests: ClusterSpec["resources"]["requests"]) => number) =>
    sum(({ members, gateways, resources }) => (members + gateways) * measure(resources.requests));
  const zones = region.zones.length;
  const spread = parts.flatMap(({ spec: { members, loadBalancer, target } }) => [
    target.kubernetes.scheduling.spread === "required" ? members : Math.min(members, zones),
    loadBalancer.enabled ? target.kubernetes.balancers : 0,
  ]);
  const forCpu = Math.max(...spread, Math.ceil(requested(({ cpu }) => coresOf(cpu)) / instance.vcpus));
  const instances = Math.max(forCpu, Math.ceil(requested(({ memory }) => parseSize(memory)) / instance.memory));
  const volumes = sum(({ members, resources }) => members * parseSize(resources.requests.storage));
  const endpoints = region.role === "witness" ? 0 : 1;
  const voters = parts.flatMap((part) => part.voters).filter((voter) => voter.region === region.name);
  return {
    vcpus: forCpu * instance.vcpus,
    quantities: {
      "EKS cluster": 1,
      "NAT gateway": zones,
      "public IPv4 address": zones + (region.exposure === "public" ? endpoints * zones : 0),
      "Network Load Balancer": endpoints + voters.length,
      "c6a.large with the Auto Mode fee": instances,
      "GiB of gp3": Math.ceil((instances * instance.disk + volumes) / gibibyte),
    },
  };
}

export function checkRegionAccount(
  spec: ClusterSpec,
  region: Region,
  { providers }: StackOptions,
): ReturnType<typeof checkEks> {
  const paths = {
    region: getRegionPath(spec, region, "machines.region"),
    version: getRegionPath(spec, region, "eks.version"),
  };
  const { vcpus } = estimateRegion(spec, region);
  return checkEks(
    { ...getPlatformSettings(spec, region), version: region.eks.version, vcpus, paths },
    withProvider(providers?.aws),
  );
}

export function checkAwsCli(spec: ClusterSpec, region: Region, { env }: StackOptions): Problem[] {
  if (findOnPath("aws", env?.["PATH"]) !== undefined) return [];
  const message = "the AWS CLI is not on PATH, and the Kubernetes API of EKS needs its tokens";
  return [createProblem(getRegionPath(spec, region, "platform"), message, `the AWS CLI: ${getAwsCliInstallCommand()}`)];
}
