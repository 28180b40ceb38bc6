/** What S3 services refuse, for people. */
import { BackupError, type BackupErrorCode } from "../../backup/errors.ts";

/** What an S3 service refuses, in one sentence that says what to do. */
type Answer = readonly [BackupErrorCode, string];

const keys: Answer = [
  "backup-permission",
  "doesn't know these credentials: check backup.storage.access_key_id and backup.storage.secret_access_key, and for temporary credentials backup.storage.session_token or AWS_SESSION_TOKEN",
];
const full: Answer = [
  "backup-storage-full",
  "has no room left: raise its quota, free some, or shorten backup.retention",
];
const forbidden: Answer = [
  "backup-permission",
  "isn't allowed for these credentials: grant them s3:ListBucket, s3:GetObject, s3:PutObject, s3:DeleteObject, s3:AbortMultipartUpload and s3:ListBucketMultipartUploads on it",
];
const forbiddenVersions: Answer = [
  "backup-permission",
  "denies these credentials access to object versions: grant them s3:ListBucketVersions and s3:GetObjectVersion on it",
];
const wrongRegion: Answer = ["backup-config", "is in another region: set backup.storage.region to that one"];
const unreachable: Answer = [
  "backup-storage-unavailable",
  "can't be reached: check backup.storage.endpoint and the network",
];

const known: Readonly<Record<string, Answer>> = {
  NoSuchBucket: ["backup-config", "doesn't exist: make it, or correct backup.storage.bucket"],
  InvalidBucketName: ["backup-config", "has a name that isn't one: correct backup.storage.bucket"],
  InvalidAccessKeyId: keys,
  SignatureDoesNotMatch: keys,
  InvalidToken: keys,
  ExpiredToken: ["backup-permission", "was used with credentials that have expired: renew them"],
  CredentialsProviderError: [
    "backup-config",
    "needs credentials: set backup.storage.access_key_id and backup.storage.secret_access_key, or give the machine a role",
  ],
  InvalidObjectState: [
    "backup-archived",
    "has moved an object to an archive tier: restore the object from the archive tier (aws s3api restore-object), and exclude this prefix from lifecycle transitions",
  ],
  AccessDenied: forbidden,
  AllAccessDisabled: forbidden,
  AccountProblem: forbidden,
  MethodNotAllowed: forbidden,
  QuotaExceeded: full,
  InsufficientStorage: full,
  ServiceQuotaExceededException: full,
  XMinioStorageFull: full,
  XMinioAdminBucketQuotaExceeded: full,
  EntityTooLarge: ["backup-storage-full", "takes no object this large: raise its limit"],
  PermanentRedirect: wrongRegion,
  AuthorizationHeaderMalformed: wrongRegion,
  IllegalLocationConstraintException: wrongRegion,
  RequestTimeTooSkewed: ["backup-config", "refuses this machine's time: set its clock"],
  ECONNREFUSED: unreachable,
  ENOTFOUND: unreachable,
  EAI_AGAIN: unreachable,
  EHOSTUNREACH: unreachable,
  ENETUNREACH: unreachable,
  NoSuchUpload: [
    "backup-storage-unavailable",
    "has lost an upload that was under way: where another cluster has its backups there, too, give each a backup.storage.prefix of its own",
  ],
  TimeoutError: ["backup-storage-unavailable", "doesn't answer in time: check the network and the service"],
};

const byStatus: Readonly<Record<number, Answer>> = { 403: forbidden, 507: full };

/** The right that each deed needs, by its first word. */
const rights: Readonly<Record<string, string>> = {
  opening: "s3:ListBucket",
  listing: "s3:ListBucket",
  reading: "s3:GetObject",
  writing: "s3:PutObject",
  removing: "s3:DeleteObject",
  ending: "s3:ListBucketMultipartUploads and s3:AbortMultipartUpload",
};

/** What a service says that doesn't take CRC32 checksums, or that asks for them. */
function aboutChecksums({ name, message, status }: Facts, sent: boolean): Answer | undefined {
  if (name === "BadDigest") return undefined;
  if (!/checksum/i.test(message) && !(sent && (name === "NotImplemented" || status === 501))) return undefined;
  return sent
    ? ["backup-config", "doesn't take the CRC32 checksums of objects: set backup.storage.checksums to false"]
    : ["backup-config", "asks for CRC32 checksums of objects: set backup.storage.checksums to true"];
}

/**
 * @param place e.g. `s3://backups/orders`
 * @param deed e.g. `writing full/x.data`
 * @param checksums whether CRC32 checksums were sent along
 */
export function bucketError(place: string, deed: string, error: unknown, checksums = false): BackupError {
  if (error instanceof BackupError) return error;
  const facts = factsOf(error);
  const { name, code, message, status } = facts;
  const answer = known[name] ??
    known[code] ??
    aboutChecksums(facts, checksums) ??
    (/no space left|quota exceeded|storage full|insufficient storage/i.test(message) ? full : undefined) ??
    byStatus[status] ?? [
      "backup-storage-unavailable" as const,
      `failed (${[name, code, message].filter((part) => part !== "").join(", ")}): look at the service, then run it again`,
    ];
  const deniesVersions = answer === forbidden && /^(listing versions|reading a version)/.test(deed);
  const [kind, advice] = deniesVersions ? forbiddenVersions : answer;
  const right = answer === forbidden && !deniesVersions ? rights[deed.split(" ", 1)[0] ?? ""] : undefined;
  const what = right === undefined ? deed : `${deed} needs ${right}`;
  const detail = [what, code === "" ? name : code].filter((part) => part !== "" && part !== "Error").join(": ");
  return new BackupError(kind, `the bucket of ${place} ${advice} (${detail})`, { cause: error });
}

/** A missing bucket is a 404 too, but has its own error code. */
export function isMissing(error: unknown): boolean {
  const { name, status } = factsOf(error);
  return name === "NoSuchKey" || name === "NoSuchVersion" || (name === "NotFound" && status === 404);
}

export function isPreconditionFailed(error: unknown): boolean {
  const { name, status } = factsOf(error);
  return name === "PreconditionFailed" || status === 412;
}

/** The bucket's real region, if the error says that the request went to a different one. */
export function bucketRegionOf(error: unknown): string | undefined {
  const { name, status } = factsOf(error);
  if (known[name] !== wrongRegion && status !== 301 && status !== 307) return undefined;
  const { $response, Region } = error as { $response?: { headers?: Record<string, string> }; Region?: string };
  return $response?.headers?.["x-amz-bucket-region"] ?? Region;
}

export interface Facts {
  readonly name: string;
  /** Of a failed connection. */
  readonly code: string;
  readonly message: string;
  /** Of the HTTP answer; 0 where there was none. */
  readonly status: number;
}

export function factsOf(error: unknown): Facts {
  if (!(error instanceof Error)) return { name: "", code: "", message: String(error), status: 0 };
  const metadata = "$metadata" in error ? error.$metadata : undefined;
  const status = typeof metadata === "object" && metadata !== null && "httpStatusCode" in metadata;
  return {
    name: error.name,
    code: "code" in error && typeof error.code === "string" ? error.code : "",
    message: error.message.split("\n", 1)[0] ?? "",
    status: status ? Number(metadata.httpStatusCode) : 0,
  };
}
