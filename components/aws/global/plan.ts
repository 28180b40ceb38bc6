/** Plans the global stack's AWS resources from the shared spec alone: no regional stack is read or required. Pure. */
import { type ClusterSpec, type Problem, type Region, regionsWithData, type Validation } from "@quorumkit/schema";
import { namespaceOf } from "../../plan/kubernetes-names.ts";
import { accountName } from "../../targets/kubernetes/nodes/objects.ts";
import { awsRegion, problem } from "../args.ts";
import { type BackupBucketArgs, prefixShape } from "../backups/spec.ts";
import { recordProblems, type RegionRecordsArgs } from "../records/spec.ts";

export interface GlobalPlan {
  /** `of` and `copyTo` are region names from the spec. */
  buckets: { of: string; copyTo: string | undefined; args: BackupBucketArgs }[];
  records: RegionRecordsArgs | undefined;
  /** The AWS regions of the buckets, keyed by the option that sets them. */
  places: Record<string, string>;
}

/** A spec and the problems found in it so far. */
interface Reading {
  spec: ClusterSpec;
  problems: Problem[];
}

const copySuffix = "-copy";
const longestBucketName = 63;

export function planGlobal(spec: ClusterSpec): Validation<GlobalPlan> {
  const reading: Reading = { spec, problems: [] };
  const { list } = spec.regions;
  // If an endpoint is set, the buckets are not on AWS.
  const buckets = spec.backup.storage.endpoint === undefined ? list.flatMap((one) => planBucket(reading, one)) : [];
  const records = planRecords(reading);
  const holding = list.filter(({ name }) => buckets.some(({ of, copyTo }) => name === of || name === copyTo));
  const places = Object.fromEntries(holding.map((one) => [`machines.region of ${one.name}`, placeOf(reading, one)]));
  // Deduplicate: a region is validated once for each of its resources.
  const problems = [...new Map(reading.problems.map((found) => [found.path + found.message, found])).values()];
  const errors = problems.filter(({ severity }) => severity === "error");
  const warnings = problems.filter(({ severity }) => severity === "warning");
  return { value: errors.length === 0 ? { buckets, records, places } : undefined, errors, warnings };
}

function pathOf({ spec }: Reading, region: Region, option: string): string {
  return `regions.list[${spec.regions.list.indexOf(region)}].${option}`;
}

function warning(path: string, message: string, want: string): Problem {
  return { ...problem(path, message, want), severity: "warning" };
}

function checkedPlace({ problems }: Reading, path: string, place: string): string {
  if (!awsRegion.safeParse(place).success) {
    problems.push(problem(path, `${place} is no commercial region of AWS`, "one like us-west-2"));
  }
  return place;
}

/** Returns the AWS name of a region that is on AWS. */
function placeOf(reading: Reading, region: Region): string {
  return checkedPlace(reading, pathOf(reading, region, "machines.region"), region.machines.region ?? region.name);
}

function planBucket(reading: Reading, region: Region): GlobalPlan["buckets"] {
  const { spec, problems } = reading;
  const { bucket, copyTo } = region.backups;
  const path = (option: string) => pathOf(reading, region, `backups.${option}`);
  const target = spec.regions.list.find(({ name }) => name === copyTo);
  const copies = region.provider === "aws" && target?.provider === "aws";
  if (copyTo !== undefined && !copies) {
    const message = `S3 copies between regions with provider aws only, so nothing here copies ${region.name} to ${copyTo}`;
    problems.push(warning(path("copy_to"), message, "two regions on aws, or a copy of your own"));
  }
  if (region.provider !== "aws") return [];
  if (bucket === undefined) {
    if (copies) problems.push(problem(path("bucket"), "copy_to copies the region's own bucket", "a name for it"));
    return [];
  }
  const prefix = spec.backup.storage.prefix ?? spec.name;
  if (!prefixShape.safeParse(prefix).success) {
    problems.push(problem("backup.storage.prefix", "IAM would read it as a pattern", "a prefix without *, ? and $"));
  }
  const place = placeOf(reading, region);
  // A separate bucket: in the other region's bucket, both clusters would write under the same prefix.
  const copy = copies ? { bucket: bucket + copySuffix, region: placeOf(reading, target) } : undefined;
  if (copy !== undefined && copy.bucket.length > longestBucketName) {
    const want = `at most ${longestBucketName - copySuffix.length} characters`;
    problems.push(problem(path("bucket"), `the copy would be ${copy.bucket}, which is too long for S3`, want));
  }
  if (copy?.region === place) {
    problems.push(problem(path("copy_to"), `a copy in ${place} is lost with the bucket`, "a region elsewhere"));
  }
  const others = spec.regions.list.filter((other) => other !== region && other.provider === "aws");
  const sharing = others.find(({ backups }) => [bucket, copy?.bucket ?? bucket].includes(backups.bucket ?? ""));
  if (sharing !== undefined) {
    const message = `it or its copy has the name of the bucket of ${sharing.name}`;
    problems.push(problem(path("bucket"), message, "a name of its own"));
  }
  const writer = { namespace: namespaceOf(spec), serviceAccount: accountName({ spec }) };
  const args = { bucket, region: place, prefix, writer, ...(copy === undefined ? {} : { copy }) };
  return [{ of: region.name, copyTo: copies ? copyTo : undefined, args }];
}

function planRecords(reading: Reading): RegionRecordsArgs | undefined {
  const { spec, problems } = reading;
  const { dns, mode } = spec.regions;
  if (dns === undefined || mode === undefined) return undefined;
  const { nearest, ...options } = dns;
  const served = regionsWithData(spec.regions);
  for (const name of Object.keys(nearest).filter((key) => !served.some((region) => region.name === key))) {
    problems.push(
      problem(`regions.dns.nearest.${name}`, `no region with data is called ${name}`, "a name of the list"),
    );
  }
  const recorded = served.flatMap((one) => {
    const { name, endpoint, provider, exposure } = one;
    const near = nearest[name];
    const paths = {
      name: pathOf(reading, one, "name"),
      endpoint: pathOf(reading, one, "endpoint"),
      region: `regions.dns.nearest.${name}`,
    };
    if (endpoint === undefined) {
      problems.push(problem(paths.endpoint, "regions.dns has nothing to lead to", "the region's public address"));
      return [];
    }
    if (near === undefined && provider !== "aws") {
      const message = `Route 53 measures latency to regions of AWS, and ${name} is in none`;
      problems.push(problem(paths.region, message, "the nearest one, like us-east-1"));
      return [];
    }
    if (exposure === "private") {
      const message = "checks of Route 53 come from the internet; where none passes, clients are sent to any region";
      problems.push(warning(pathOf(reading, one, "exposure"), message, "public, with an endpoint that they reach"));
    }
    const region = near === undefined ? placeOf(reading, one) : checkedPlace(reading, paths.region, near);
    return [{ paths, value: { name, endpoint, region } }];
  });
  const args = { ...options, mode, regions: recorded.map(({ value }) => value) };
  problems.push(...recordProblems(args, "regions.dns.host", (index, key) => recorded[index]?.paths[key] ?? ""));
  return args;
}
