/** Validation rules for `backup.copies`. */
import { posix } from "node:path";
import type { ClusterSpec } from "../cluster-spec.ts";
import type { BackupCopy } from "../concerns/backup.ts";
import type { NodeConfig } from "../node-config.ts";
import { threeRegions } from "./region-examples.ts";
import { eksRegion, usesEks, withDns } from "./region-platform.ts";
import { checkEach, type Rule, violationIf } from "./rule.ts";

type Scope = ClusterSpec | NodeConfig;
type Location = Pick<BackupCopy, "type" | "path" | "bucket" | "prefix" | "endpoint">;

/** Returns a string that is the same for two spellings of one location; undefined if the location is incomplete. */
function identify({ type, path, bucket, prefix, endpoint }: Location, cluster: string): string | undefined {
  const root = type === "s3" ? bucket : path;
  if (root === undefined) return undefined;
  const url = type === "s3" && endpoint !== undefined ? URL.parse(endpoint) : null;
  // Bucket names are unique across the regional endpoints of Amazon S3.
  const service = url === null || /^s3[.-].*amazonaws\.com$/.test(url.hostname) ? "" : url.host + url.pathname;
  return `${type} ${posix.join("/", service, root, prefix ?? cluster, "/")}`;
}

function listPrimaryLocations(scope: Scope): Location[] {
  const { storage } = scope.backup;
  const own = { ...storage, path: storage.path ?? `${scope.storage.dataDir.replace(/\/+$/, "")}-backups` };
  const regions = "regions" in scope ? scope.regions.list : [];
  return [own, ...regions.map(({ backups }) => ({ ...own, bucket: backups.bucket ?? own.bucket }))];
}

const offsite = { name: "offsite", type: "s3", bucket: "orders-offsite" };
const withCopies = (...copies: object[]): Record<string, unknown> => ({ backup: { copies } });

export const backupCopyRules: readonly Rule<Scope>[] = [
  {
    id: "backup-copies-have-unique-names",
    severity: "error",
    description: "The names in backup.copies must be unique.",
    reads: ["backup.copies"],
    check: (scope) =>
      checkEach("backup.copies", scope.backup.copies ?? [], ({ name }, earlier) => {
        const message = `backup.copies has two copies named ${name}`;
        return earlier.some((other) => other.name === name) && { path: "name", message, want: "a unique name" };
      }),
    counterexample: withCopies(offsite, { ...offsite, bucket: "orders-other" }),
  },
  {
    id: "backup-copies-have-a-location",
    severity: "error",
    description: "A copy of type s3 requires a bucket, and one of type filesystem requires a path.",
    reads: ["backup.copies"],
    check: (scope) =>
      checkEach("backup.copies", scope.backup.copies ?? [], (copy) => {
        const [path, want] =
          copy.type === "s3" ? (["bucket", "a bucket name"] as const) : (["path", "an absolute path"] as const);
        const message = `the copy ${copy.name} has type ${copy.type}, which requires a ${path}`;
        return copy[path] === undefined && { path, message, want };
      }),
    counterexample: withCopies({ name: "offsite", type: "s3" }),
  },
  {
    id: "backup-copy-keys-come-in-pairs",
    severity: "error",
    description: "A copy's access_key_id and secret_access_key must be set together, and session_token requires both.",
    reads: ["backup.copies"],
    check: (scope) =>
      checkEach("backup.copies", scope.backup.copies ?? [], ({ name, accessKeyId, secretAccessKey, sessionToken }) => {
        const hasAny = (accessKeyId ?? secretAccessKey ?? sessionToken) !== undefined;
        return violationIf(hasAny && (accessKeyId === undefined || secretAccessKey === undefined), {
          path: accessKeyId === undefined ? "accessKeyId" : "secretAccessKey",
          message: `the credentials of the copy ${name} are incomplete`,
          want: "both access_key_id and secret_access_key, or no credentials to use the host's IAM role",
        });
      }),
    counterexample: withCopies({ ...offsite, access_key_id: "example" }),
  },
  {
    id: "backup-locations-are-distinct",
    severity: "error",
    description: "A copy must not be the same location as backup.storage or as a different copy.",
    reads: ["backup.copies", "backup.storage", "storage.dataDir"],
    check: (scope) =>
      checkEach("backup.copies", scope.backup.copies ?? [], (copy, earlier) => {
        const cluster = "name" in scope ? scope.name : scope.cluster.name;
        const own = identify(copy, cluster);
        const isSame = (other: Location): boolean => own !== undefined && identify(other, cluster) === own;
        const other = listPrimaryLocations(scope).some(isSame) ? "backup.storage" : earlier.find(isSame)?.name;
        return (
          other !== undefined && {
            path: copy.type === "s3" ? "bucket" : "path",
            message: `the copy ${copy.name} is the same location as ${other}`,
            want: "a location that does not fail together with the others",
          }
        );
      }),
    counterexample: withCopies(offsite, { ...offsite, name: "second" }),
  },
];

export const regionalBackupCopyRules: readonly Rule<ClusterSpec>[] = [
  {
    id: "eks-role-lacks-backup-copies",
    severity: "warning",
    description: "The IAM role of a region with platform: eks has no access to backup.copies until you grant it.",
    reads: ["backup.copies", "regions.list"],
    check: (spec) =>
      checkEach("backup.copies", spec.backup.copies ?? [], ({ name, type, bucket = "", accessKeyId }) =>
        violationIf(type === "s3" && accessKeyId === undefined && spec.regions.list.some(usesEks), {
          path: "accessKeyId",
          message: `the global stack neither creates the bucket ${bucket} of the copy ${name} nor grants access to it`,
          want: "access keys, or a bucket policy that grants each region's backup role s3:ListBucket, s3:GetObject, s3:PutObject, s3:DeleteObject, s3:AbortMultipartUpload and s3:ListBucketMultipartUploads",
        }),
      ),
    counterexample: threeRegions("standby", [eksRegion], { ...withCopies(offsite), regions: withDns }),
  },
  {
    id: "backup-copies-stay-in-the-jurisdiction",
    severity: "warning",
    description:
      "With regions.jurisdiction, a copy's region should be that of a region in regions.list that is in the jurisdiction.",
    reads: ["backup.copies", "regions.list", "regions.jurisdiction"],
    check: (spec) => {
      const { jurisdiction, list } = spec.regions;
      if (jurisdiction === undefined) return [];
      const allowed = list
        .filter(({ jurisdictions }) => jurisdictions.includes(jurisdiction))
        .map(({ name, machines }) => machines.region ?? name);
      return checkEach("backup.copies", spec.backup.copies ?? [], ({ name, region = "" }) =>
        violationIf(!allowed.includes(region), {
          path: "region",
          message: `the copy ${name} receives all data, but is not known to be in ${jurisdiction} (regions.jurisdiction)`,
          want: `a location in ${jurisdiction}, such as ${allowed.join(" or ")}`,
        }),
      );
    },
    counterexample: {
      ...withCopies(offsite),
      regions: { jurisdiction: "EU", list: [{ name: "eu-west-1", role: "primary", jurisdictions: ["EU"] }] },
    },
  },
];
