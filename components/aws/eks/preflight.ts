/** Checks that the account can run an EKS cluster. AWS would report these problems only after billing has started. */
import { getEips } from "@pulumi/aws/ec2/getEips.js";
import { getCluster } from "@pulumi/aws/eks/getCluster.js";
import { getClusters } from "@pulumi/aws/eks/getClusters.js";
import { getClusterVersions } from "@pulumi/aws/eks/getClusterVersions.js";
import { getServiceQuota } from "@pulumi/aws/servicequotas/getServiceQuota.js";
import type * as pulumi from "@pulumi/pulumi";
import type { Problem } from "@quorumkit/schema";
import { createProblem, createWarning } from "../args.ts";
import { extendedSupportSurcharge } from "../costs.ts";

export interface PlannedCluster {
  name: string;
  region: string;
  zones: readonly string[];
  version: string | undefined;
  /** The least that its instances need. Undefined if that is unknown. */
  vcpus: number | undefined;
  /** The options that problems are reported for. */
  paths: Record<"region" | "version", string>;
}

/** The preview warns this long before a version leaves standard support. */
const supportNoticeMs = 90 * 86_400_000;

/** Only a cluster that is known not to exist has errors. Nothing here may block the update of one that is running. */
export async function checkEks(
  cluster: PlannedCluster,
  opts: pulumi.InvokeOptions,
): Promise<{ isNew: boolean; problems: Problem[] }> {
  const { name, region, paths } = cluster;
  const unchecked = (what: string) => (error: unknown) => [
    createWarning(
      paths.region,
      `${what} in ${region} could not be checked: ${(error as Error).message}`,
      "permission to read that",
    ),
  ];
  let found: { names?: string[] };
  try {
    found = await getClusters({ region }, opts);
  } catch (error) {
    return { isNew: false, problems: unchecked("the EKS clusters and quotas")(error) };
  }
  // The result is empty in a preview in which the provider's configuration is unknown.
  if (found.names === undefined) return { isNew: false, problems: [] };
  const isNew = !found.names.includes(name);
  const results = await Promise.all([
    checkVcpus(cluster, opts).catch(unchecked("the vCPU quota")),
    isNew ? checkAddresses(cluster, opts).catch(unchecked("the Elastic IP quota")) : [],
    checkVersion(cluster, isNew, opts).catch(unchecked("the support of the EKS version")),
  ]);
  return { isNew, problems: isNew ? results.flat() : toWarnings(results.flat()) };
}

export function toWarnings(problems: readonly Problem[]): Problem[] {
  return problems.map((problem) => ({ ...problem, severity: "warning" }));
}

async function checkVcpus(cluster: PlannedCluster, opts: pulumi.InvokeOptions): Promise<Problem[]> {
  const { vcpus } = cluster;
  if (vcpus === undefined) return [];
  // A new instance starts before the one that it replaces stops.
  const quota = { code: "L-1216C47A", what: "vCPUs of On-Demand standard instances", needed: vcpus + 2 };
  return checkQuota(cluster, { ...quota, suggested: Math.max(32, 2 * vcpus) }, opts);
}

async function checkAddresses(cluster: PlannedCluster, opts: pulumi.InvokeOptions): Promise<Problem[]> {
  const { name, region, zones } = cluster;
  // An interrupted update may have allocated some already.
  const filters = [{ name: "tag:Name", values: zones.map((zone) => `${name}-${zone}`) }];
  const [all, own] = await Promise.all([getEips({ region }, opts), getEips({ region, filters }, opts)]);
  // The provider omits an empty list.
  const count = ({ allocationIds }: { allocationIds?: string[] | null }) => allocationIds?.length ?? 0;
  const others = count(all) - count(own);
  const needed = others + zones.length;
  return checkQuota(
    cluster,
    { code: "L-0263D0A3", what: `Elastic IPs (${others} are in use)`, needed, suggested: needed + 2 },
    opts,
  );
}

async function checkQuota(
  { name, region, paths }: PlannedCluster,
  { code, what, needed, suggested }: { code: string; what: string; needed: number; suggested: number },
  opts: pulumi.InvokeOptions,
): Promise<Problem[]> {
  const { value } = await getServiceQuota({ region, serviceCode: "ec2", quotaCode: code }, opts);
  if (value >= needed) return [];
  const message = `the quota in ${region} is ${value} ${what}, but ${name} needs a quota of at least ${needed}`;
  const command = `aws service-quotas request-service-quota-increase --region ${region} --service-code ec2 --quota-code ${code} --desired-value ${suggested}`;
  return [createProblem(paths.region, message, `a higher quota: ${command}`)];
}

async function checkVersion(cluster: PlannedCluster, isNew: boolean, opts: pulumi.InvokeOptions): Promise<Problem[]> {
  const { name, region, paths } = cluster;
  const version = cluster.version ?? (isNew ? undefined : (await getCluster({ region, name }, opts)).version);
  // EKS chooses a version in standard support.
  if (version === undefined) return [];
  const { clusterVersions } = await getClusterVersions({ region, includeAll: true }, opts);
  const standard = clusterVersions.filter(({ versionStatus }) => versionStatus === "STANDARD_SUPPORT");
  const want = `a version in standard support: ${standard.map(({ clusterVersion }) => clusterVersion).join(", ")}`;
  const found = clusterVersions.find(({ clusterVersion }) => clusterVersion === version);
  if (found === undefined || found.versionStatus === "UNSUPPORTED")
    return [createProblem(paths.version, `EKS does not support ${version} in ${region}`, want)];
  const left = Date.parse(found.endOfStandardSupportDate) - Date.now();
  if (left > supportNoticeMs) return [];
  const end = `standard support for EKS ${version} ${left > 0 ? "ends" : "ended"} on ${found.endOfStandardSupportDate.slice(0, 10)}`;
  return [
    createWarning(paths.version, `${end}. Extended support costs $${extendedSupportSurcharge} a month more`, want),
  ];
}
