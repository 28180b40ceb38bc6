/** Translates the errors of S3 services into messages with advice. */
import type { FailureKind, ObjectStore } from "../object-store.ts";

/** `{options}` and `{freeSpaceAdvice}` in the advice are placeholders for those properties of the store's owner. */
type Diagnosis = readonly [kind: FailureKind, advice: string];

const badCredentials: Diagnosis = [
  "permission",
  "rejects these credentials: check {options}.access_key_id and {options}.secret_access_key, and for temporary credentials {options}.session_token or AWS_SESSION_TOKEN",
];
const full: Diagnosis = ["storage-full", "is full: raise its quota, free space, or {freeSpaceAdvice}"];
const forbidden: Diagnosis = [
  "permission",
  "denies these credentials access: grant them s3:ListBucket, s3:GetObject, s3:PutObject, s3:DeleteObject, s3:AbortMultipartUpload and s3:ListBucketMultipartUploads on it",
];
const forbiddenVersions: Diagnosis = [
  "permission",
  "denies these credentials access to object versions: grant them s3:ListBucketVersions and s3:GetObjectVersion on it",
];
const wrongRegion: Diagnosis = ["config", "is in a different region: set {options}.region to the bucket's region"];
const unreachable: Diagnosis = ["storage-unavailable", "is unreachable: check {options}.endpoint and the network"];

const known: Readonly<Record<string, Diagnosis>> = {
  NoSuchBucket: ["config", "does not exist: create it, or correct {options}.bucket"],
  InvalidBucketName: ["config", "has an invalid name: correct {options}.bucket"],
  InvalidAccessKeyId: badCredentials,
  SignatureDoesNotMatch: badCredentials,
  InvalidToken: badCredentials,
  ExpiredToken: ["permission", "was accessed with expired credentials: renew them"],
  CredentialsProviderError: [
    "config",
    "requires credentials: set {options}.access_key_id and {options}.secret_access_key, or give the host an IAM role",
  ],
  InvalidObjectState: [
    "archived",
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
  EntityTooLarge: ["storage-full", "does not allow an object this large: raise its object size limit"],
  PermanentRedirect: wrongRegion,
  AuthorizationHeaderMalformed: wrongRegion,
  IllegalLocationConstraintException: wrongRegion,
  RequestTimeTooSkewed: ["config", "rejects requests because of clock skew: correct this host's clock"],
  ECONNREFUSED: unreachable,
  ENOTFOUND: unreachable,
  EAI_AGAIN: unreachable,
  EHOSTUNREACH: unreachable,
  ENETUNREACH: unreachable,
  NoSuchUpload: [
    "storage-unavailable",
    "has lost an upload in progress: if another cluster uses the same bucket, give each cluster its own {options}.prefix",
  ],
  TimeoutError: ["storage-unavailable", "did not respond in time: check the network and the service"],
};

const byStatus: Readonly<Record<number, Diagnosis>> = { 403: forbidden, 507: full };

/** The permission that each action needs, by its first word. */
const permissions: Readonly<Record<string, string>> = {
  opening: "s3:ListBucket",
  listing: "s3:ListBucket",
  reading: "s3:GetObject",
  writing: "s3:PutObject",
  removing: "s3:DeleteObject",
  aborting: "s3:ListBucketMultipartUploads and s3:AbortMultipartUpload",
};

/** Detects a service that rejects or requires CRC32 checksums. */
function diagnoseChecksums({ name, message, status }: ErrorDetails, sent: boolean): Diagnosis | undefined {
  if (name === "BadDigest") return undefined;
  if (!/checksum/i.test(message) && !(sent && (name === "NotImplemented" || status === 501))) return undefined;
  return sent
    ? ["config", "does not support CRC32 checksums: set {options}.checksums to false"]
    : ["config", "requires CRC32 checksums: set {options}.checksums to true"];
}

/**
 * @param action e.g. `writing full/x.data`
 * @param checksums whether CRC32 checksums were sent
 */
export function bucketError(
  { owner, description }: Pick<ObjectStore, "owner" | "description">,
  action: string,
  error: unknown,
  checksums = false,
): Error {
  if (owner.failureKind(error) !== undefined) return error as Error;
  const details = describeError(error);
  const { name, code, message, status } = details;
  const diagnosis = known[name] ??
    known[code] ??
    diagnoseChecksums(details, checksums) ??
    (/no space left|quota exceeded|storage full|insufficient storage/i.test(message) ? full : undefined) ??
    byStatus[status] ?? [
      "storage-unavailable" as const,
      `failed (${[name, code, message].filter((part) => part !== "").join(", ")}): check the service, then try again`,
    ];
  const deniesVersions = diagnosis === forbidden && /^(listing versions|reading a version)/.test(action);
  const [kind, template] = deniesVersions ? forbiddenVersions : diagnosis;
  const advice = template.replaceAll("{options}", owner.options).replace("{freeSpaceAdvice}", owner.freeSpaceAdvice);
  const note = diagnosis === wrongRegion && owner.regionSource !== undefined ? `; ${owner.regionSource}` : "";
  const permission =
    diagnosis === forbidden && !deniesVersions ? permissions[action.split(" ", 1)[0] ?? ""] : undefined;
  const what = permission === undefined ? action : `${action} needs ${permission}`;
  const detail = [what, code === "" ? name : code].filter((part) => part !== "" && part !== "Error").join(": ");
  return owner.createError(kind, `the bucket of ${description} ${advice}${note} (${detail})`, { cause: error });
}

/** A missing bucket is a 404 too, but has its own error code. */
export function isMissing(error: unknown): boolean {
  const { name, status } = describeError(error);
  return name === "NoSuchKey" || name === "NoSuchVersion" || (name === "NotFound" && status === 404);
}

export function isPreconditionFailed(error: unknown): boolean {
  const { name, status } = describeError(error);
  return name === "PreconditionFailed" || status === 412;
}

/** Returns the bucket's actual region if the error indicates that the request went to a different one. */
export function findBucketRegion(error: unknown): string | undefined {
  const { name, status } = describeError(error);
  if (known[name] !== wrongRegion && status !== 301 && status !== 307) return undefined;
  const { $response, Region } = error as { $response?: { headers?: Record<string, string> }; Region?: string };
  return $response?.headers?.["x-amz-bucket-region"] ?? Region;
}

export interface ErrorDetails {
  readonly name: string;
  /** The code of a connection error. */
  readonly code: string;
  readonly message: string;
  /** The HTTP status; 0 if there was no response. */
  readonly status: number;
}

export function describeError(error: unknown): ErrorDetails {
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
