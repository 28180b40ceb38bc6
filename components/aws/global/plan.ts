/** Plans the global stack's AWS resources from the shared spec alone: no regional stack is read or required. Pure. */
import { type ClusterSpec, type Problem, type Region, regionsWithData, type Validation } from "@quorumkit/schema";
import { getWorkload } from "@quorumkit/schema/internal/workloads.ts";
import { getNamespace } from "../../plan/kubernetes-names.ts";
import { accountName } from "../../targets/kubernetes/nodes/objects.ts";
import { awsRegion, createProblem, createWarning, getRegionPath } from "../args.ts";
import { type BackupBucketArgs, prefixSchema, validateBucketName } from "../backups/spec.ts";
import { validateGeoproximity, validateRecords, type RegionRecordsArgs } from "../records/spec.ts";

export interface GlobalPlan {
  /** `of` and `copyTo` are region names from the spec. */
  buckets: { of: string; copyTo: string | undefined; args: BackupBucketArgs }[];
  records: RegionRecordsArgs | undefined;
  /** The AWS regions of the buckets, keyed by the option that sets them. */
  awsRegions: Record<string, string>;
}

interface PlanContext {
  spec: ClusterSpec;
  problems: Problem[];
  reject: (path: string, message: string, want: string) => void;
}

const copySuffix = "-copy";
const maxBucketNameLength = 63;

export function planGlobal(spec: ClusterSpec): Validation<GlobalPlan> {
  const context: PlanContext = {
    spec,
    problems: [],
    reject: (...args) => context.problems.push(createProblem(...args)),
  };
  const { list } = spec.regions;
  // If an endpoint is set, the buckets are not on AWS.
  const buckets = spec.backup.storage.endpoint === undefined ? list.flatMap((one) => planBucket(context, one)) : [];
  const records = planRecords(context);
  const regionsWithBuckets = list.filter(({ name }) =>
    buckets.some(({ of, copyTo }) => name === of || name === copyTo),
  );
  const awsRegions = Object.fromEntries(
    regionsWithBuckets.map((one) => [`machines.region of ${one.name}`, getAwsRegion(context, one)]),
  );
  // Deduplicate: a region is validated once for each of its resources.
  const problems = [...new Map(context.problems.map((found) => [found.path + found.message, found])).values()];
  const errors = problems.filter(({ severity }) => severity === "error");
  const warnings = problems.filter(({ severity }) => severity === "warning");
  return { value: errors.length === 0 ? { buckets, records, awsRegions } : undefined, errors, warnings };
}

function validateAwsRegion({ reject }: PlanContext, path: string, awsRegionName: string): string {
  if (!awsRegion.safeParse(awsRegionName).success) {
    reject(path, `${awsRegionName} is not a commercial AWS region`, "a region such as us-west-2");
  }
  return awsRegionName;
}

function getAwsRegion(context: PlanContext, region: Region): string {
  const path = getRegionPath(context.spec, region, "machines.region");
  return validateAwsRegion(context, path, region.machines.region ?? region.name);
}

function planBucket(context: PlanContext, region: Region): GlobalPlan["buckets"] {
  const { spec, problems, reject } = context;
  const { bucket, copyTo } = region.backups;
  const path = (option: string) => getRegionPath(spec, region, `backups.${option}`);
  const target = spec.regions.list.find(({ name }) => name === copyTo);
  const copies = region.provider === "aws" && target?.provider === "aws";
  if (copyTo !== undefined && !copies) {
    const message = `S3 replication requires provider aws in both regions, so the backups of ${region.name} are not replicated to ${copyTo}`;
    problems.push(
      createWarning(path("copy_to"), message, "provider aws in both regions, or replication that you set up yourself"),
    );
  }
  if (region.provider !== "aws") return [];
  if (bucket === undefined) {
    if (copies) reject(path("bucket"), "copy_to requires the region to have its own bucket", "a bucket name");
    return [];
  }
  problems.push(...validateBucketName(path("bucket"), bucket));
  const prefix = spec.backup.storage.prefix ?? spec.name;
  if (!prefixSchema.safeParse(prefix).success) {
    reject("backup.storage.prefix", "IAM would interpret the prefix as a pattern", "a prefix without *, ? and $");
  }
  const awsRegionName = getAwsRegion(context, region);
  // A separate bucket: in the other region's bucket, both clusters would write under the same prefix.
  const copy = copies ? { bucket: bucket + copySuffix, region: getAwsRegion(context, target) } : undefined;
  if (copy !== undefined && copy.bucket.length > maxBucketNameLength) {
    const want = `at most ${maxBucketNameLength - copySuffix.length} characters`;
    reject(path("bucket"), `the replica bucket would be named ${copy.bucket}, which is too long for S3`, want);
  }
  if (copy?.region === awsRegionName) {
    reject(
      path("copy_to"),
      `a replica in ${awsRegionName} would be lost together with the source bucket`,
      "a region in a different AWS region",
    );
  }
  const others = spec.regions.list.filter((other) => other !== region && other.provider === "aws");
  const sharing = others.find(({ backups }) => [bucket, copy?.bucket ?? bucket].includes(backups.bucket ?? ""));
  if (sharing !== undefined) {
    const message = `the bucket or its replica has the same name as the bucket of ${sharing.name}`;
    reject(path("bucket"), message, "a unique name");
  }
  const writer = { namespace: getNamespace(spec), serviceAccount: accountName({ spec }) };
  const args = { bucket, region: awsRegionName, prefix, writer, ...(copy && { copy }), ...planStandby(spec, region) };
  return [{ of: region.name, copyTo: copies ? copyTo : undefined, args }];
}

function planStandby({ name, regions }: ClusterSpec, region: Region): Pick<BackupBucketArgs, "standby"> {
  if (regions.mode !== "standby" || region.role === "witness") return {};
  const otherBuckets = regionsWithData(regions)
    .filter((other) => other !== region && other.provider === "aws")
    .flatMap((other) => other.backups.bucket ?? []);
  return { standby: { cluster: name, region: region.name, otherBuckets } };
}

function planRecords(context: PlanContext): RegionRecordsArgs | undefined {
  const { spec, problems, reject } = context;
  const { dns, mode } = spec.regions;
  if (dns === undefined || mode === undefined) return undefined;
  const { nearest, ...options } = dns;
  const served = regionsWithData(spec.regions);
  for (const name of Object.keys(nearest).filter((key) => !served.some((region) => region.name === key))) {
    reject(`regions.dns.nearest.${name}`, `no region that stores data is named ${name}`, "a name from regions.list");
  }
  const recorded = served.flatMap((one) => {
    const { name, endpoint, provider, exposure } = one;
    const near = nearest[name];
    const paths = {
      name: getRegionPath(spec, one, "name"),
      endpoint: getRegionPath(spec, one, "endpoint"),
      region: `regions.dns.nearest.${name}`,
    };
    if (endpoint === undefined) {
      reject(paths.endpoint, "regions.dns requires an endpoint for this region", "the region's public address");
      return [];
    }
    if (near === undefined && provider !== "aws") {
      const message = `Route 53 latency routing requires an AWS region, but ${name} is not on AWS`;
      reject(paths.region, message, "the nearest AWS region, such as us-east-1");
      return [];
    }
    if (exposure === "private") {
      const message =
        "Route 53 health checks come from the internet; if all of them fail, clients may be routed to any region";
      problems.push(
        createWarning(
          getRegionPath(spec, one, "exposure"),
          message,
          "public, with an endpoint that the health checks can reach",
        ),
      );
    }
    const region = near === undefined ? getAwsRegion(context, one) : validateAwsRegion(context, paths.region, near);
    return [{ paths, value: { name, endpoint, region } }];
  });
  const args = { ...options, mode, regions: recorded.map(({ value }) => value) };
  problems.push(...validateRecords(args, "regions.dns.", (index, key) => recorded[index]?.paths[key] ?? ""));
  return { ...args, ...planGeoproximity(context, args) };
}

function planGeoproximity(context: PlanContext, args: RegionRecordsArgs): Pick<RegionRecordsArgs, "geoproximity"> {
  const { spec, problems, reject } = context;
  const { enabled, dataLocality } = spec.loadBalancer.geographic;
  if (!enabled || args.readHost === undefined) return {};
  const { storesAllData } = getWorkload(spec.system);
  const served = regionsWithData(spec.regions).filter(
    ({ name }) => !dataLocality || (storesAllData?.(spec, name) ?? true),
  );
  if (served.length === 0) {
    const message = "no region may store all of the data, so regions.dns.read_host would have no records";
    reject("load_balancer.geographic.data_locality", message, "false");
    return {};
  }
  // The rule geographic-balancing-needs-locations guarantees the locations.
  const geoproximity = Object.fromEntries(
    served.flatMap(({ name, location, capacity }) =>
      location === undefined ? [] : [[name, { ...location, capacity: capacity.requests }] as const],
    ),
  );
  const getPath = (name: string) => `regions.list[${spec.regions.list.findIndex((one) => one.name === name)}].location`;
  // A region that is missing from the records has already been reported.
  if (served.every(({ name }) => args.regions.some((region) => region.name === name)))
    problems.push(...validateGeoproximity({ ...args, geoproximity }, "load_balancer.geographic.enabled", getPath));
  return { geoproximity };
}
